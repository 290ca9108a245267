"""kazoo's Counter adds twice if the connection closes instead of the response to its write.

usage: kazoo_retried_add.py CLASSPATH    (needs kazoo, and ZooKeeper on the class path; exits with
0 if reproduced)
"""

import sys

from kazoo.client import KazooClient
from loopback import free_ports, is_listening, temporary_servers, until
from lost_response import proxy_to

MAIN = "org.apache.zookeeper.server.ZooKeeperServerMain"

[port] = free_ports(1)
with temporary_servers() as servers, proxy_to(port) as proxy:
    (servers.home / "zoo.cfg").write_text(
        f"dataDir={servers.home}\nclientPort={port}\nclientPortAddress=127.0.0.1\n"
        "admin.enableServer=false\n"
    )
    servers.start(port, "java", "-cp", sys.argv[1], MAIN, "zoo.cfg")
    until(lambda: is_listening(port))
    client = KazooClient(f"127.0.0.1:{proxy.port}")
    client.start(90)

    counter = client.Counter("/counter")
    counter += 700
    proxy.lose_response_after(b"701")
    counter += 1
    value = counter.value
    client.stop()
print(f"700 + 1 = {value}")
sys.exit(0 if value == 702 else 1)
