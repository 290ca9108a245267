# yaml-language-server: $schema=../../../docs/schema/system.json
# etcd, through the JSON gateway of its v3 API. Tested with 3.4.23 and 3.5.1.
name: etcd
install: "apt install etcd-server; for 3.5.1 see workloads/systems/etcd/README.md"

with:
  program: etcd         # on PATH, or a path
  pre_vote: true        # without it, 3.4 may stall for seconds after a partition
  serializable: false   # true: each node serves reads from its local state
  snapshot_entries: 0   # the entries between two snapshots; 0: the default
versions:
  "3.5.1": { program: etcd-3.5.1 }   # README.md says where it comes from

promises:
  linearizable: >-
    {% if not with.serializable %}etcd ensures strict serializability for all requests of its KV API:
    <https://etcd.io/docs/v3.5/learning/api_guarantees/>{% endif %}

node:
  program: "{{ with.program }}"
  version: [--version]
  working_directory: "{{ node.data }}"
  arguments:
    - "--name={{ node.name }}"
    - "--data-dir={{ node.data }}"
    - "--listen-peer-urls=http://{{ node.address }}:2380"
    - "--initial-advertise-peer-urls=http://{{ node.host }}:2380"
    - "--listen-client-urls=http://{{ node.address }}:2379"
    - "--advertise-client-urls=http://{{ node.address }}:2379"
    - "--initial-cluster-token={{ run }}"
    - >-
      --initial-cluster={% for each in nodes %}{{ each.name }}=http://{{ each.host }}:2380{{
      '' if loop.last else ',' }}{% endfor %}
    - "--initial-cluster-state={{ 'existing' if node.joins else 'new' }}"
    - "--logger=zap"
    - "{{ '--pre-vote' if with.pre_vote else '' }}"
    - "{{ '--config-file=' ~ node.files ~ '/snapshots.yaml' if with.snapshot_entries | default(0) else '' }}"
  files:
    # No flag of 3.4 changes the 5,000 entries that a leader keeps before its snapshot. With this
    # file, etcd ignores all flags, so the file repeats them.
    #
    # The limit has three keys: up to 3.5.13, from 3.5.14, and from 3.6. Each version ignores those
    # that it does not know, and reads keys in any case. 3.6 refuses the second beside the third,
    # but only in lower case.
    snapshots.yaml: |
      snapshot-count: {{ with.snapshot_entries | default(0) }}
      SnapshotCatchUpEntries: {{ with.snapshot_entries | default(0) }}
      Experimental-Snapshot-Catch-Up-Entries: {{ with.snapshot_entries | default(0) }}
      snapshot-catchup-entries: {{ with.snapshot_entries | default(0) }}
      name: {{ node.name }}
      data-dir: {{ node.data | tojson }}
      listen-peer-urls: http://{{ node.address }}:2380
      initial-advertise-peer-urls: http://{{ node.host }}:2380
      listen-client-urls: http://{{ node.address }}:2379
      advertise-client-urls: http://{{ node.address }}:2379
      initial-cluster-token: "{{ run }}"
      initial-cluster: {% for each in nodes %}{{ each.name }}=http://{{ each.host }}:2380{{
        '' if loop.last else ',' }}{% endfor %}

      initial-cluster-state: {{ 'existing' if node.joins else 'new' }}
      logger: zap
      pre-vote: {{ with.pre_vote | tojson }}
      enable-grpc-gateway: true

ready:
  http: { method: POST, url: "http://{{ node.address }}:2379/v3/maintenance/status", json: {} }
  when: status == 200 and body.leader is defined
  agree: body.leader

# The new leader logs this line itself. The status reports the term too late.
leader: { log: 'became leader at term (\d+)' }

# The hash covers every revision of every key. A node that lacks an entry never catches up with the
# others, so there is no `index`: the digests must be equal when the cluster is idle.
digest:
  http: { url: "http://{{ node.address }}:2380/members/hashkv", json: { revision: 0 } }
  value: body.hash ~ " at revision " ~ body.header.revision

# A member is found by its peer URL, because it has no name until it has started. Before 3.5 the
# list may be stale, so a member with a name is the removed one, not the one being added.
members:
  list:
    http: { method: POST, url: "http://{{ node.address }}:2379/v3/cluster/member/list", json: {} }
    voter: >-
      ["http://" ~ member.host ~ ":2380"]
      in body.members | rejectattr("isLearner") | map(attribute="peerURLs")
    learner: >-
      ["http://" ~ member.host ~ ":2380"] in body.members | map(attribute="peerURLs")
  id:
    http:
      method: POST
      url: "http://{{ node.address }}:2379/v3/cluster/member/list"
      json: { linearizable: true }
    value: >-
      body.members | selectattr("peerURLs", "eq", ["http://" ~ member.host ~ ":2380"])
      | rejectattr("name", "defined" if member.joins else "none")
      | map(attribute="ID") | first | default(none)
  remove:
    http: { method: POST, url: "http://{{ node.address }}:2379/v3/cluster/member/remove", json: { ID: "{{ id }}" } }
    when: status == 200
  add:
    http:
      method: POST
      url: "http://{{ node.address }}:2379/v3/cluster/member/add"
      json: { peerURLs: ["http://{{ member.host }}:2380"], isLearner: true }
    when: status == 200
  promote:
    http: { method: POST, url: "http://{{ node.address }}:2379/v3/cluster/member/promote", json: { ID: "{{ id }}" } }
    when: status == 200

transfer:
  id:
    http: { method: POST, url: "http://{{ successor.address }}:2379/v3/maintenance/status", json: {} }
    value: body.header.member_id
  http:
    method: POST
    url: "http://{{ node.address }}:2379/v3/maintenance/transfer-leadership"
    json: { targetID: "{{ id }}" }
  when: status == 200
  within: 10s

links: { read: etcd-raft }

hooks:
  defragment:
    http: { method: POST, url: "http://{{ node.address }}:2379/v3/maintenance/defragment", json: {} }
    when: status == 200

logs: { convict: ['^panic: ', '"level":"panic"', 'WARNING: DATA RACE'] }

search:
  skip: [rw-register]   # etcd refuses transactions that write a key twice
  with: { pre_vote: [true, false] }
  damage: member/wal/*.wal   # only the log has checksums
  snapshots: { with: { snapshot_entries: 20 }, log: '"applied snapshot"' }

# Every response has a header. Other fields are omitted if they are false, zero or empty.
clients:
  register:
    read:
      http:
        method: POST
        url: "http://{{ node.address }}:2379/v3/kv/range"
        json: { key: "{{ key | base64 }}", serializable: "{{ with.serializable }}" }
      ok: status == 200 and body.header is defined
      value: body.kvs[0].value | unbase64 | int if body.kvs is defined else none
      fail: status != 200   # a failed read has no effect
    write:
      http:
        method: POST
        url: "http://{{ node.address }}:2379/v3/kv/put"
        json: { key: "{{ key | base64 }}", value: "{{ value | base64 }}" }
      ok: status == 200 and body.header is defined
    cas:
      http:
        method: POST
        url: "http://{{ node.address }}:2379/v3/kv/txn"
        json:
          # `old` is none if the client expects a missing key.
          compare:
            - key: "{{ key | base64 }}"
              target: "{{ 'CREATE' if old is none else 'VALUE' }}"
              "{{ 'create_revision' if old is none else 'value' }}": "{{ '0' if old is none else old | base64 }}"
          success: [{ request_put: { key: "{{ key | base64 }}", value: "{{ new | base64 }}" } }]
      ok: status == 200 and body.succeeded is true
      mismatch: status == 200 and body.header is defined

  # Each element is a key of its own under the name of the set.
  set-full:
    add:
      http:
        method: POST
        url: "http://{{ node.address }}:2379/v3/kv/put"
        json: { key: "{{ (key ~ '/' ~ value) | base64 }}", value: "{{ value | base64 }}" }
      ok: status == 200 and body.header is defined
    read:
      http:
        method: POST
        url: "http://{{ node.address }}:2379/v3/kv/range"
        json:
          key: "{{ (key ~ '/') | base64 }}"
          range_end: "{{ (key ~ '0') | base64 }}"   # the character after the slash: all keys with this prefix
          serializable: "{{ with.serializable }}"
      ok: status == 200 and body.header is defined
      value: body.kvs | map(attribute="value") | map("unbase64") | map("int") | list if body.kvs is defined else []
      fail: status != 200

  # The client that creates the key holds the lock. The revision increases with every change, so it
  # is a fencing token.
  lock:
    acquire:
      http:
        method: POST
        url: "http://{{ node.address }}:2379/v3/kv/txn"
        json:
          compare: [{ key: "{{ key | base64 }}", target: CREATE, create_revision: "0" }]
          success: [{ request_put: { key: "{{ key | base64 }}", value: "{{ owner | base64 }}" } }]
      ok: status == 200 and body.succeeded is true
      value: body.header.revision | int
      mismatch: status == 200 and body.header is defined   # another client holds it
    release:
      http:
        method: POST
        url: "http://{{ node.address }}:2379/v3/kv/txn"
        json:
          compare: [{ key: "{{ key | base64 }}", target: VALUE, value: "{{ owner | base64 }}" }]
          success: [{ request_delete_range: { key: "{{ key | base64 }}" } }]
      ok: status == 200 and body.succeeded is true
      mismatch: status == 200 and body.header is defined

  rw-register: { stdio: { program: python3, arguments: ["{{ here }}/transactions.py"] } }

  # A lease takes two requests.
  lease: { stdio: { program: python3, arguments: ["{{ here }}/leases.py"] } }

  unique-ids:
    generate:
      http:
        method: POST
        url: "http://{{ node.address }}:2379/v3/kv/put"
        json: { key: "{{ 'ids' | base64 }}", value: "" }
      ok: status == 200 and body.header is defined
      value: body.header.revision | int

  # A watch of a key is a log of its changes, whose offsets are revisions.
  stream: { stdio: { program: python3, arguments: ["{{ here }}/watch.py"] } }
