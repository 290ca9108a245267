"""One server that syncs every write. The bug: after three seconds without a request it merges its file, and drops the newer half."""
import http.server
import json
import os
import sys
import threading
import time

address, path = sys.argv[1], sys.argv[2] + "/elements"
file, lock, idle = os.open(path, os.O_RDWR | os.O_CREAT | os.O_APPEND), threading.Lock(), [0]


def lines():
    return os.pread(file, 1 << 24, 0).splitlines(keepends=True)


def merge_when_idle():
    while True:
        time.sleep(0.1)
        idle[0] += 1  # counts ticks, so a pause is no idle time
        if idle[0] == 30:
            with lock:
                os.ftruncate(file, len(b"".join(lines()[: len(lines()) // 2])))


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version, wbufsize = "HTTP/1.1", -1

    def do_POST(self):
        key, *value = self.path[1:].split("/")
        idle[0], result = 0, None
        with lock:
            if value:
                os.write(file, f"{key} {value[0]}\n".encode())
                os.fsync(file)
            else:
                result = [int(line.split()[1]) for line in lines() if line.split()[0] == key.encode()]
        body = json.dumps({"result": result}).encode()
        self.send_response_only(200)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)


threading.Thread(target=merge_when_idle, daemon=True).start()
server = http.server.ThreadingHTTPServer((address, 8000), Handler)
server.handle_error = lambda *_: None
server.serve_forever()
