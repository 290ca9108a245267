"""A MinIO on the loopback interface, and a proxy that loses the response to one conditional PUT."""

import os
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

from loopback import free_ports, request, temporary_servers, until

ACCOUNT = "minioadmin"  # MinIO's default name and password
os.environ.update(AWS_EC2_METADATA_DISABLED="true", MINIO_BROWSER="off", MINIO_UPDATE="off")


class Store(ThreadingHTTPServer):
    """Clients reach MinIO at `direct`, and through the proxy at `proxied`."""

    def __init__(self, port: int) -> None:
        super().__init__(("127.0.0.1", 0), Proxy)
        self.port = port
        self.direct = f"http://127.0.0.1:{port}"
        self.proxied = f"http://127.0.0.1:{self.server_port}"
        self.meanwhile: Callable[[], object] | None = None

    def lose_next_commit(self, meanwhile: Callable[[], object]) -> None:
        """MinIO applies it, `meanwhile` runs, and then the client gets a 500."""
        self.meanwhile = meanwhile


class Proxy(BaseHTTPRequestHandler):
    server: Store

    def forward(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        connection = HTTPConnection("127.0.0.1", self.server.port)
        connection.request(self.command, self.path, body, dict(self.headers))
        response = connection.getresponse()
        status, headers, content = response.status, response.getheaders(), response.read()
        is_conditional = "If-None-Match" in self.headers or "If-Match" in self.headers
        if self.command == "PUT" and is_conditional and (meanwhile := self.server.meanwhile):
            self.server.meanwhile = None
            meanwhile()
            status, headers, content = 500, [("Content-Length", "0")], b""
        self.send_response_only(status)
        for name, value in headers:
            if name.lower() != "transfer-encoding":
                self.send_header(name, value)
        self.end_headers()
        self.wfile.write(content)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward


@contextmanager
def store() -> Iterator[Store]:
    """Starts both, with the bucket `bucket`."""
    [port] = free_ports(1)
    with temporary_servers() as servers, Store(port) as proxy:
        servers.start(port, "minio", "server", f"--address=127.0.0.1:{port}", "--certs-dir=.", "d")
        until(lambda: request(port, "GET", "/minio/health/cluster")[0] == 200)
        subprocess.check_call([
            "curl", "-sf", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "-X", "PUT",
            "-u", f"{ACCOUNT}:{ACCOUNT}", f"{proxy.direct}/bucket",
        ])
        Thread(target=proxy.serve_forever, daemon=True).start()
        yield proxy
