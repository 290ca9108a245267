# yaml-language-server: $schema=../../../docs/schema/system.json
# RabbitMQ with a quorum queue for each key, or a stream for each set. The nodes form a cluster by
# themselves. Tested with 4.2.5.
name: rabbitmq
install: "micromamba create -p DIR -c conda-forge rabbitmq-server, or <https://www.rabbitmq.com/docs/download>"

with:
  program: rabbitmq-server   # on PATH, or a path
  queues: 3                  # how many exist before clients begin: k0, k1, …

promises:
  delivery: >-
    A confirmed message in a quorum queue is on a quorum of its replicas:
    <https://www.rabbitmq.com/docs/quorum-queues>

node:
  program: "{{ with.program }}"
  working_directory: "{{ node.data }}"
  environment:
    HOME: "{{ node.data }}"   # with the cookie that nodes share
    RABBITMQ_NODENAME: "rabbit@{{ node.name }}"
    RABBITMQ_CONFIG_FILE: "{{ node.files }}/rabbitmq.conf"
    RABBITMQ_MNESIA_BASE: "{{ node.data }}/db"
    RABBITMQ_LOG_BASE: "{{ node.data }}/log"
    RABBITMQ_ENABLED_PLUGINS_FILE: "{{ node.files }}/enabled_plugins"
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: "-setcookie trial +sbwt none +sbwtdcpu none +sbwtdio none"
    RUNNING_UNDER_SYSTEMD: "true"   # one process, without a shell around it
  files:
    enabled_plugins: "[]."
    rabbitmq.conf: |
      listeners.tcp.1 = {{ node.address }}:5672
      loopback_users = none
      log.console = true
      log.console.level = info
      log.file = false
      cluster_formation.peer_discovery_backend = classic_config
      {% for each in nodes %}
      cluster_formation.classic_config.nodes.{{ each.number }} = rabbit@{{ each.name }}
      {% endfor %}
  stop: { grace: 20s }

ready:
  command:
    - python3
    - "{{ here }}/bridge.py"
    - "{{ node.address }}"
    - "{{ nodes | map(attribute='address') | join(',') }}"
    - "{{ with.queues }}"
  when: exit == 0
  within: 120s

leader: { log: "queue 'k0' in vhost '/': candidate -> leader in term: (\\d+)" }

logs: { convict: ['exception exit: \{\{cannot_extend'] }   # the log of all quorum queues crashed

clients:
  queue: { stdio: { program: python3, arguments: ["{{ here }}/bridge.py"] } }
  broker: { stdio: { program: python3, arguments: ["{{ here }}/bridge.py"] } }
  set-full: { stdio: { program: python3, arguments: ["{{ here }}/bridge.py"] } }
