"""RQ and BullMQ enqueue a job twice if the connection closes instead of the response.

usage: queues_retried_job.py    (needs redis-server, rq, and bullmq and ioredis for node in the
current directory; exits with 0 if reproduced)
"""

import subprocess
import sys

from loopback import free_ports, is_listening, temporary_servers, until
from lost_response import proxy_to
from redis import Redis
from rq import Queue

JOB = "job-to-lose"
BULLMQ = """
const [name, port, job] = process.argv.slice(1);
const queue = new (require("bullmq").Queue)(name, { connection: { host: "127.0.0.1", port } });
queue.add(job, {}).then(() => queue.count()).then(n => { console.log(`${n}`); process.exit(); });
"""


def with_rq(name: str, port: int) -> int:
    queue = Queue(name, connection=Redis("127.0.0.1", port))
    queue.enqueue("builtins.print", job_id=JOB)
    return int(queue.count)


def with_bullmq(name: str, port: int) -> int:
    return int(subprocess.check_output(["node", "-e", BULLMQ, name, str(port), JOB]))


[redis_port] = free_ports(1)
with temporary_servers() as servers, proxy_to(redis_port) as proxy:
    servers.start(redis_port, "redis-server", "--bind", "127.0.0.1", "--port", str(redis_port))
    until(lambda: is_listening(redis_port))
    results = []
    for enqueue in (with_rq, with_bullmq):
        name = enqueue.__name__
        control = enqueue(f"control_{name}", proxy.port)
        proxy.lose_response_after(JOB.encode())
        jobs = enqueue(name, proxy.port)
        print(f"{name}: {control} job without a fault; {jobs} after a lost response")
        results.append((control, jobs))
sys.exit(0 if set(results) == {(1, 2)} else 1)
