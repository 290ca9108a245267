"""A worker: job_worker.py naive|careful.

If the response to a fetch is lost, the job belongs to a worker that does not know it. The careful
worker then returns its jobs. The naive one does not, so the job waits until that worker dies.
"""
import http.client
import json
import sys
import uuid

worker, is_unsure = uuid.uuid4().hex, False


def call(path, queue=None, job=None):
    connection.request("POST", path, json.dumps([worker, queue, job]))
    return json.loads(connection.getresponse().read())


for line in sys.stdin:
    request = json.loads(line)["body"]
    reply = {"type": request["type"] + "_ok"}
    try:
        if is_unsure and sys.argv[1] == "careful":
            call("/return")
        is_unsure = False
        if request["type"] == "init":
            connection = http.client.HTTPConnection(request["target"], 8000)
        elif request["type"] == "publish":
            call("/publish", request["key"], request["value"])
        elif request["type"] == "ack":
            call("/ack", request["key"], request["delivery"])
        else:
            job = call("/fetch", request["key"])
            reply["value"] = None if job is None else [job, job]
    except (OSError, http.client.HTTPException) as error:
        connection.close()
        is_unsure, reply = True, {"type": "error", "code": 13, "text": repr(error)}
    print(json.dumps({"body": {**reply, "in_reply_to": request["msg_id"]}}), flush=True)
