"""What redis-py's Lock, Dramatiq and Kombu do if the connection closes instead of one response.

usage: redis_lost_fetch.py    (needs redis-server, redis, dramatiq and kombu; exits with 0 if all
three are reproduced)
"""

import sys
import time
from contextlib import suppress
from queue import Empty

import dramatiq
import kombu
import redis
from dramatiq.brokers.redis import RedisBroker
from loopback import free_ports, is_listening, temporary_servers, until
from lost_response import Proxy, proxy_to


def lock_blocks_itself(proxy: Proxy) -> bool:
    client = redis.Redis("127.0.0.1", proxy.port)
    proxy.lose_response_after(b"NX")
    has_acquired = client.lock("lock").acquire(blocking_timeout=3, token="mine")
    holder = client.get("lock")
    print(f"redis-py: acquire returned {has_acquired}, and the key holds {holder!r}")
    return not has_acquired and holder == b"mine"


def jobs_that_ran(proxy: Proxy, is_lost: bool) -> list[int]:
    """Sends two jobs to a worker, which looks for the jobs of dead workers at every request."""
    broker = RedisBroker(
        host="127.0.0.1",
        port=proxy.port,
        namespace=f"lost-{is_lost}",
        heartbeat_timeout=3000,
        maintenance_chance=1_000_000,
    )
    ran: list[int] = []
    job = dramatiq.actor(lambda number: ran.append(number), actor_name="job", broker=broker)
    job.send(1)
    if is_lost:
        proxy.lose_response_after(b"fetch")
    worker = dramatiq.Worker(broker, worker_threads=1, worker_timeout=100)
    worker.start()
    time.sleep(2)
    job.send(2)
    time.sleep(12)  # four times the timeout of a dead worker
    worker.stop()
    return ran


def dramatiq_keeps_job(proxy: Proxy) -> bool:
    control = jobs_that_ran(proxy, is_lost=False)
    ran = jobs_that_ran(proxy, is_lost=True)
    print(f"Dramatiq: jobs {control} ran without a fault, and {ran} after a lost response")
    return control == [1, 2] and ran == [2]


def kombu_loses_job(proxy: Proxy) -> bool:
    with kombu.Connection(f"redis://127.0.0.1:{proxy.port}/1") as connection:
        queue = connection.SimpleQueue("jobs")
        queue.put("the-job")
        proxy.lose_response_after(b"BRPOP")
        message = None
        with suppress(Empty, redis.ConnectionError):
            message = queue.get(timeout=2)
        store = redis.Redis("127.0.0.1", proxy.server_port, db=1)
        is_stored = bool(store.exists("jobs", "unacked"))
    print(f"Kombu: the consumer got {message}; Redis still has the job: {is_stored}")
    return message is None and not is_stored


[port] = free_ports(1)
with temporary_servers() as servers, proxy_to(port) as proxy:
    servers.start(port, "redis-server", "--bind", "127.0.0.1", "--port", str(port))
    until(lambda: is_listening(port))
    results = [show(proxy) for show in (lock_blocks_itself, dramatiq_keeps_job, kombu_loses_job)]
sys.exit(0 if all(results) else 1)
