# yaml-language-server: $schema=../../../docs/schema/system.json
# Consul's key-value store, over HTTP. Tested with 1.7.3.
name: consul
install: "micromamba create -p DIR -c conda-forge consul, or <https://developer.hashicorp.com/consul/install>"

with:
  program: consul
  consistency: consistent   # `stale`: any node serves reads from its local state
  snapshot_entries: 0       # the entries between two snapshots; 0: the default

promises:
  linearizable: >-
    {% if with.consistency == 'consistent' %}The mode `consistent` is strongly consistent without
    caveats: <https://developer.hashicorp.com/consul/api-docs/features/consistency>{% endif %}

node:
  program: "{{ with.program }}"
  version: [version]
  working_directory: "{{ node.data }}"
  arguments: [agent, "-config-dir={{ node.files }}", "-data-dir={{ node.data }}"]
  files:
    config.json: |
      {
        "server": true,
        "node_name": "{{ node.name }}",
        "bind_addr": "{{ node.address }}",
        "client_addr": "{{ node.address }}",
        "bootstrap_expect": {{ 0 if node.joins else nodes | length }},
        "retry_join": {{ peers | map(attribute='address') | list | tojson }},
        "retry_interval": "200ms",
        "performance": { "raft_multiplier": 1 },
      {% if with.snapshot_entries | default(0) %}
        "raft_snapshot_threshold": {{ with.snapshot_entries }},
        "raft_trailing_logs": {{ with.snapshot_entries }},
        "raft_snapshot_interval": "250ms",
      {% endif %}
        "disable_update_check": true,
        "ui": false
      }

ready:
  http: { url: "http://{{ node.address }}:8500/v1/status/leader" }
  when: status == 200 and body
  agree: body

# Autopilot removes a server that was away. It forwards requests long before it votes again.
rejoined:
  http: { url: "http://{{ node.address }}:8500/v1/operator/raft/configuration" }
  when: >-
    status == 200 and node.name in body.Servers | selectattr("Voter") | map(attribute="Node")

leader:
  http: { url: "http://{{ node.address }}:8500/v1/status/leader" }
  leads: status == 200 and body == node.address ~ ":8300"

# All keys with their values and indexes, from the server's local state. Without keys it responds
# with an empty 404.
digest:
  http: { url: "http://{{ node.address }}:8500/v1/kv/?recurse&stale" }
  value: text if status == 200 or status == 404 and not text else none

# A new server joins by itself, and autopilot gives it a vote. One that runs has to leave by itself,
# or else the leader adds it again.
members:
  list:
    http: { url: "http://{{ node.address }}:8500/v1/operator/raft/configuration?stale" }
    voter: member.name in body.Servers | selectattr("Voter") | map(attribute="Node")
    learner: member.name in body.Servers | map(attribute="Node")
  remove:
    http:
      method: PUT
      url: >-
        http://{{ member.address ~ ':8500/v1/agent/leave' if member.runs
        else node.address ~ ':8500/v1/agent/force-leave/' ~ member.name }}

links: { read: hashicorp-raft }

logs: { convict: ['^panic: '] }

search:
  snapshots: { with: { snapshot_entries: 20 }, log: Installed remote snapshot }

clients:
  register:
    read:
      http: { url: "http://{{ node.address }}:8500/v1/kv/{{ key }}?{{ with.consistency }}" }
      ok: status == 200 or status == 404 and not text
      value: body[0].Value | unbase64 | int if status == 200 else none
      revision: body[0].ModifyIndex if status == 200 else 0
      fail: status >= 400
    write:
      http: { method: PUT, url: "http://{{ node.address }}:8500/v1/kv/{{ key }}", text: "{{ value }}" }
      ok: status == 200 and body == true
    cas:
      http: { method: PUT, url: "http://{{ node.address }}:8500/v1/kv/{{ key }}?cas={{ revision }}", text: "{{ new }}" }
      ok: status == 200 and body == true
      fail: status == 200 and body == false
  lock: { stdio: { program: python3, arguments: ["{{ here }}/locks.py"] } }
