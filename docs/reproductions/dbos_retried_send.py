"""One call of DBOS.send stores its message twice if the response to its COMMIT is lost.

usage: dbos_retried_send.py PORT    (of an empty PostgreSQL on 127.0.0.1 that trusts the user
postgres; needs dbos; exits with 0 if reproduced)
"""

import sys

import psycopg
from dbos import DBOS
from lost_response import proxy_to

URL = "postgresql://postgres@127.0.0.1:{}/postgres?sslmode=disable"
COUNT = "select count(*) from dbos.notifications where topic = %s"


@DBOS.workflow()
def inbox() -> None:
    pass


with proxy_to(int(sys.argv[1])) as proxy:
    DBOS(config={"name": "app", "system_database_url": URL.format(proxy.port)})
    DBOS.launch()
    receiver = DBOS.start_workflow(inbox).workflow_id
    DBOS.send(receiver, 1, topic="control")
    proxy.lose_response_after(b"without-key", b"COMMIT\0")
    DBOS.send(receiver, 1, topic="without-key")
    proxy.lose_response_after(b"with-key", b"COMMIT\0")
    DBOS.send(receiver, 1, topic="with-key", idempotency_key="once")
    DBOS.destroy()
with psycopg.connect(URL.format(sys.argv[1])) as database:
    topics = ["control", "without-key", "with-key"]
    counts = {topic: next(database.execute(COUNT, [topic]))[0] for topic in topics}
print(f"messages: {counts}")
sys.exit(0 if list(counts.values()) == [1, 2, 1] else 1)
