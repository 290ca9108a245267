# yaml-language-server: $schema=../../../docs/schema/system.json
# Apache Kafka in KRaft mode (see README.md). Every node is a broker and a controller, and each key
# of the workload is a topic with one partition. Clients use librdkafka.
name: kafka
install: install Java 17, unpack Kafka to /opt/kafka, and run `pip install confluent-kafka`
tmp: per-node

with:
  home: /opt/kafka   # the directory that contains `libs`
  heap: 256m
  replicas: 3        # of each topic, if there are that many nodes
  processing_ms: 0   # how long a transaction stays open after its last step
  # Settings by Kafka's and librdkafka's own names, such as { min.insync.replicas: 1 }.
  broker: {}
  topic: {}
  producer: {}
  consumer: {}

node:
  program: java
  arguments:
    - -Dlog4j.configuration=file:{{ node.files }}/log4j.properties
    - "@{{ node.files }}/java.options"
    - -cp
    - "{{ with.home }}/libs/*"
    - kafka.Kafka
    - "{{ node.files }}/server.properties"
  initialize:
    - [sh, -c, 'test -d "$0/libs" || { echo "no Kafka in $0: set system.with.home" >&2; exit 1; }',
       "{{ with.home }}"]
    - [java, "@{{ node.files }}/java.options", -cp, "{{ with.home }}/libs/*", kafka.tools.StorageTool,
       format, --cluster-id, ZmF1bHRsaW5lLWthZmthAA, --config, "{{ node.files }}/server.properties"]
  stop: { grace: 30s }   # a broker hands over its partitions first
  files:
    # Three JVMs must start on two cores, so they do as little as they can.
    java.options: |
      -Xmx{{ with.heap }} -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData
      -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote
    # The format of Log4j 1, which Log4j 2 reads through its bridge.
    log4j.properties: |
      log4j.rootLogger=INFO, out
      log4j.appender.out=org.apache.log4j.ConsoleAppender
      log4j.appender.out.layout=org.apache.log4j.PatternLayout
      log4j.appender.out.layout.ConversionPattern=%p %m (%c)%n
    server.properties: |
      process.roles=broker,controller
      node.id={{ node.number }}
      controller.quorum.voters={% for it in nodes %}{{ it.number }}@{{ it.address }}:9093{{ '' if loop.last else ',' }}{% endfor %}
      controller.listener.names=CONTROLLER
      listeners=PLAINTEXT://{{ node.address }}:9092,CONTROLLER://{{ node.address }}:9093
      log.dirs={{ node.data }}
      auto.create.topics.enable=false
      {% set replicas = [with.replicas, nodes | length] | min %}
      default.replication.factor={{ replicas }}
      offsets.topic.replication.factor={{ replicas }}
      transaction.state.log.replication.factor={{ replicas }}
      min.insync.replicas={{ replicas // 2 + 1 }}
      transaction.state.log.min.isr={{ replicas // 2 + 1 }}
      # Less memory and fewer files than by default.
      offsets.topic.num.partitions=1
      transaction.state.log.num.partitions=1
      log.cleaner.dedupe.buffer.size=4000000
      log.index.size.max.bytes=100000
      # Shorter timeouts than by default, so that a failover takes seconds.
      replica.lag.time.max.ms=5000
      broker.session.timeout.ms=4000
      broker.heartbeat.interval.ms=500
      group.initial.rebalance.delay.ms=0
      group.min.session.timeout.ms=1000
      transaction.abort.timed.out.transaction.cleanup.interval.ms=1000
      # The last line for a setting counts.
      {% for name, value in with.broker | items %}
      {{ name }}={{ value }}
      {% endfor %}

ready: { log: Kafka Server started, within: 2m }

setup:
  - run:
      program: python3
      arguments: [-B, "{{ here }}/topics.py", "{{ node.address }}", "{{ with | tojson }}",
                  "{{ keys | join(',') }}"]

# The target `leader` is the active controller, and `leader of k0` leads that topic's partition.
leader: { log: 'Completed transition to Leader\(.*?epoch=(\d+)' }
key_leader: { log: 'Leader (?<key>\S+)-0 with topic id .* starts at leader epoch (?<term>\d+)' }

clients:
  stream:
    stdio:
      program: python3
      arguments: [-B, "{{ here }}/adapter.py", "{{ nodes | map(attribute='address') | join(',') }}",
                  "{{ with | tojson }}"]
      all_nodes: true

search:
  nodes: [3]
  with: { broker: [{ log.flush.interval.messages: 1 }] }   # a search also cuts the power
  workloads: { stream: { keys: 3, in_flight: 3 } }
