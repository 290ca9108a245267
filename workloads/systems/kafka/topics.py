"""Checks the settings, and creates a topic for each key: topics.py BROKER SETTINGS KEY,KEY,..."""

import json
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

try:
    import client_settings
    from confluent_kafka import Consumer, KafkaException, Producer  # type: ignore
    from confluent_kafka.admin import AdminClient, NewTopic  # type: ignore
except ImportError:
    sys.exit("the clients of Kafka need `pip install confluent-kafka`")

CONNECTION = {"bootstrap.servers": sys.argv[1], "log_level": 0}
# Test commands have no keys, and create their own topics.
KEYS = sys.argv[3].split(",") if sys.argv[3:] else []


@contextmanager
def settings(name: str) -> Iterator[dict[str, Any]]:
    try:
        yield json.loads(sys.argv[2])[name]
    except KafkaException as exception:
        sys.exit(f"cannot create a {name} from `system.with.{name}`: {exception.args[0].str()}")


with settings("producer") as own:
    Producer({**CONNECTION, **client_settings.of_producer(own)})
with settings("consumer") as own:
    Consumer({"log_level": 0, **client_settings.of_consumer(own)})
with settings("topic") as own:
    admin, config = AdminClient(CONNECTION), {name: str(value) for name, value in own.items()}
    for key in KEYS:
        admin.create_topics([NewTopic(key, 1, config=config)])[key].result()
