"""A correct job store. A job belongs to the worker that fetched it, until that worker has been silent for 2 s."""
import collections
import http.server
import json
import threading
import time

ready, taken, last_seen, guard = collections.defaultdict(list), {}, {}, threading.Lock()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def do_GET(self):
        self.wfile.write(b"HTTP/1.1 200 X\r\nContent-Length: 0\r\n\r\n")

    def do_POST(self):
        worker, queue, job = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        with guard:
            last_seen[worker], result = time.monotonic(), None
            for it, owner in list(taken.items()):
                if time.monotonic() - last_seen[owner] > 2 or (self.path == "/return" and owner == worker):
                    del taken[it]
                    ready[it[0]].append(it[1])
            if self.path == "/publish":
                ready[queue].append(job)
            elif self.path == "/fetch" and ready[queue]:
                result = ready[queue].pop(0)
                taken[queue, result] = worker
            elif self.path == "/ack":
                taken.pop((queue, job), None)
        body = json.dumps(result).encode()
        self.wfile.write(b"HTTP/1.1 200 X\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))


http.server.ThreadingHTTPServer(("", 8000), Handler).serve_forever()
