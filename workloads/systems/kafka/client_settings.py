"""The settings of the clients: those of `system.with`, on top of Faultline's defaults."""

from typing import Any

import confluent_kafka as kafka  # type: ignore

Settings = dict[str, Any]

COMMON = {"reconnect.backoff.max.ms": 1000}


def of_producer(own: Settings) -> Settings:
    settings = {**COMMON, "linger.ms": 0, "transaction.timeout.ms": 10000, **own}
    # As in the Java client, idempotence is on unless a setting such as `retries: 0` rules it out.
    return with_optional(kafka.Producer, settings, {"enable.idempotence": True})


def of_consumer(own: Settings) -> Settings:
    settings = {
        **COMMON,
        "group.id": "faultline",
        "enable.auto.commit": False,
        "auto.offset.reset": "earliest",
        "isolation.level": "read_committed",
        **own,
    }
    # With `group.protocol: consumer`, these are settings of the broker.
    timeouts = {"session.timeout.ms": 4000, "heartbeat.interval.ms": 500}
    return with_optional(kafka.Consumer, settings, timeouts)


def with_optional(client: Any, settings: Settings, defaults: Settings) -> Settings:
    """Adds defaults, unless librdkafka refuses them beside these settings."""
    combined = {**defaults, **settings}
    try:
        client({**combined, "log_level": 0})
    except kafka.KafkaException:
        return settings
    return combined
