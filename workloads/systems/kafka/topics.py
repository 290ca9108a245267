"""Creates a topic with one partition for each key: topics.py BROKER SETTINGS KEY,KEY,..."""

import json
import sys

try:
    from confluent_kafka import KafkaError, KafkaException  # type: ignore
    from confluent_kafka.admin import AdminClient, NewTopic  # type: ignore
except ImportError:
    sys.exit("the clients of Kafka need `pip install confluent-kafka`")

if len(sys.argv) < 4:
    sys.exit()  # test commands have no keys, and create their own topics
broker, settings, keys = sys.argv[1:]
config = {name: str(value) for name, value in json.loads(settings).items()}
admin = AdminClient({"bootstrap.servers": broker})
topics = [NewTopic(key, 1, config=config) for key in keys.split(",")]
for created in admin.create_topics(topics, request_timeout=20).values():
    try:
        created.result()
    except KafkaException as exception:
        if exception.args[0].code() != KafkaError.TOPIC_ALREADY_EXISTS:
            sys.exit(exception.args[0].str())
