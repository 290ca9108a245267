"""A broker with ordered partitions: partitioned_broker.py correct|hiding.

A connection is a consumer, and counts its own deliveries. Each partition has one message in flight,
which returns when its consumer disconnects. `hiding` gives the first message of the last partition
to a consumer without sending it, and again if that consumer crashes with another message.
"""
import collections
import http.server
import json
import sys
import threading

PARTITIONS = 8
partitions = [collections.deque() for _ in range(PARTITIONS)]
holders, guard = {}, threading.Lock()  # by partition: the consumer and the delivery
state = {"published": 0, "hides": sys.argv[1] == "hiding"}


class Consumer(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1
    deliveries = 0
    holds_hidden = False

    def log_message(self, *_):
        pass

    def handle(self):
        try:
            super().handle()
        finally:
            with guard:
                held = [it for it, (holder, _) in holders.items() if holder is self]
                if self.holds_hidden and len(held) > 1:
                    state["hides"] = True
                for number in held:
                    del holders[number]

    def do_POST(self):
        argument = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        with guard:
            body = json.dumps(getattr(self, self.path[1:])(argument)).encode()
        self.wfile.write(b"HTTP/1.1 200 X\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

    def publish(self, message):
        state["published"] += 1
        partitions[state["published"] % PARTITIONS].append(message)

    def receive(self, _):
        for number, messages in enumerate(partitions):
            if messages and number not in holders:
                self.deliveries += 1
                holders[number] = self, self.deliveries
                if number == PARTITIONS - 1 and state["hides"]:
                    state["hides"] = False
                    self.holds_hidden = True
                    return None
                return [self.deliveries, messages[0]]
        return None

    def ack(self, delivery):
        for number in [it for it, held in holders.items() if held == (self, delivery)]:
            del holders[number]
            partitions[number].popleft()


http.server.ThreadingHTTPServer(("", 8000), Consumer).serve_forever()
