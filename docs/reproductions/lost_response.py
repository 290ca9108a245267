"""A TCP proxy on the loopback interface that closes a connection instead of one response."""

import select
import socket
from collections.abc import Iterator
from contextlib import contextmanager
from socketserver import BaseRequestHandler, ThreadingTCPServer
from threading import Thread


class Proxy(ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, server_port: int) -> None:
        super().__init__(("127.0.0.1", 0), Relay)
        self.server_port, self.port = server_port, self.server_address[1]
        self.texts: list[bytes] = []

    def lose_response_after(self, *texts: bytes) -> None:
        """Closes the first connection that has sent all of these, when the server responds."""
        self.texts = list(texts)


class Relay(BaseRequestHandler):
    server: Proxy

    def handle(self) -> None:
        with socket.create_connection(("127.0.0.1", self.server.server_port)) as upstream:
            sent = b""
            while True:
                source = select.select([self.request, upstream], [], [])[0][0]
                if not (data := source.recv(1 << 16)):
                    return
                if source is not upstream:
                    sent = sent + data if self.server.texts else b""
                    upstream.sendall(data)
                elif self.server.texts and all(text in sent for text in self.server.texts):
                    self.server.texts = []
                    return
                else:
                    self.request.sendall(data)


@contextmanager
def proxy_to(port: int) -> Iterator[Proxy]:
    with Proxy(port) as proxy:
        Thread(target=proxy.serve_forever, daemon=True).start()
        yield proxy
