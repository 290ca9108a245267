# yaml-language-server: $schema=../../../docs/schema/system.json
# NATS with JetStream. A key is a subject of a stream with three replicas, and its value the last
# message. A queue of a broker is a subject, too, with a consumer that acknowledges messages.
name: nats
install: apt install nats-server
with:
  program: nats-server   # on PATH, or a path
  direct: false          # true: any replica serves reads, not only the stream's leader
  sync: ''               # `always`, from 2.10 on: sync before each acknowledgement
  replicas: 3            # of the stream with registers and logs
  new_name: true         # whether a replaced server gets another name, as NATS demands
  ack_wait: 2            # seconds in which a consumer must acknowledge a message
  debug: false           # true: the log also has the steps of Raft
node:
  program: "{{ with.program }}"
  version: [--version]
  working_directory: "{{ node.data }}"
  arguments:
    - "--server_name={{ node.name }}{{ '-new' * node.generation if with.new_name else '' }}"
    - "--addr={{ node.address }}"
    - --port=4222
    - --http_port=8222
    - --cluster_name=trial
    - "--cluster=nats://{{ node.address }}:6222"
    - "--routes=nats://{{ nodes | map(attribute='host') | join(':6222,nats://') }}:6222"
    - "--config={{ node.files }}/nats.conf"
  files:
    nats.conf: |
      debug: {{ with.debug | tojson }}
      jetstream {
        store_dir: "{{ node.data }}"
        {{ 'sync_interval: ' ~ with.sync if with.sync else '' }}
      }
      accounts { $SYS { users: [{ user: operator, password: trial }] } }
ready: { http: { url: "http://{{ node.address }}:8222/healthz" }, when: status == 200 }
leader:   # of the stream; before the first client has created that, of all metadata
  http: { url: "http://{{ node.address }}:8222/jsz?streams=1" }
  leads: >-
    node.name == (body.account_details[0].stream_detail[0].cluster.leader if body.streams
    else body.meta_cluster.leader) | replace("-new", "")
members:   # a new server joins by itself
  remove:
    command: [python3, "{{ here }}/remove.py", "{{ node.address }}", "{{ member.name }}{{ '-new' * member.generation if with.new_name else '' }}"]
    when: exit == 0
search: { damage: "**" }
clients:   # Python starts faster with -S, and an adapter restarts after each timeout
  register:
    stdio:
      program: python3
      arguments: [-S, "{{ here }}/bridge.py", --replicas, "{{ with.replicas }}", "{{ '--direct' if with.direct else '' }}"]
  stream: { stdio: { program: python3, arguments: [-S, "{{ here }}/bridge.py", --replicas, "{{ with.replicas }}", --log] } }
  broker: { stdio: { program: python3, arguments: ["{{ here }}/broker.py", "{{ with.ack_wait }}"] } }
