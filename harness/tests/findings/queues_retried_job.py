"""RQ and BullMQ enqueue a job twice if the connection closes instead of the response.

usage: queues_retried_job.py    (needs redis-server, rq, and bullmq and ioredis for node in the
current directory; exits with 0 if reproduced)
"""

import select
import socket
import subprocess
import sys
from socketserver import BaseRequestHandler, ThreadingTCPServer
from threading import Thread

from loopback import free_ports, temporary_servers, until
from redis import Redis
from rq import Queue

JOB = "job-to-lose"
BULLMQ = """
const [name, port, job] = process.argv.slice(1);
const queue = new (require("bullmq").Queue)(name, { connection: { host: "127.0.0.1", port } });
queue.add(job, {}).then(() => queue.count()).then(n => { console.log(`${n}`); process.exit(); });
"""


class Proxy(ThreadingTCPServer):
    daemon_threads = True
    redis_port = 0
    is_armed = False


class Relay(BaseRequestHandler):
    """If the proxy is armed, closes the connection when Redis responds to the job."""

    server: Proxy

    def handle(self) -> None:
        with socket.create_connection(("127.0.0.1", self.server.redis_port)) as redis:
            has_job = False
            while True:
                source = select.select([self.request, redis], [], [])[0][0]
                if not (data := source.recv(1 << 16)):
                    return
                if source is not redis:
                    has_job |= JOB.encode() in data
                    redis.sendall(data)
                elif has_job and self.server.is_armed:
                    self.server.is_armed = False
                    return
                else:
                    self.request.sendall(data)


def with_rq(name: str, port: int) -> int:
    queue = Queue(name, connection=Redis("127.0.0.1", port))
    queue.enqueue("builtins.print", job_id=JOB)
    return int(queue.count)


def with_bullmq(name: str, port: int) -> int:
    return int(subprocess.check_output(["node", "-e", BULLMQ, name, str(port), JOB]))


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


with temporary_servers() as servers, Proxy(("127.0.0.1", 0), Relay) as proxy:
    [proxy.redis_port] = free_ports(1)
    address = ["--bind", "127.0.0.1", "--port", str(proxy.redis_port)]
    servers.start(proxy.redis_port, "redis-server", *address)
    until(lambda: is_listening(proxy.redis_port))
    Thread(target=proxy.serve_forever, daemon=True).start()
    results = []
    for enqueue in (with_rq, with_bullmq):
        name, port = enqueue.__name__, proxy.server_address[1]
        control = enqueue(f"control_{name}", port)
        proxy.is_armed = True
        jobs = enqueue(name, port)
        print(f"{name}: {control} job without a fault; {jobs} after a lost response")
        results.append((control, jobs))
sys.exit(0 if set(results) == {(1, 2)} else 1)
