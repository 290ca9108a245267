# yaml-language-server: $schema=../../../docs/schema/system.json
# Vault with integrated Raft storage and one unseal key. Registers are secrets of a KV v2 engine.
name: vault
install: micromamba create --prefix DIR --channel conda-forge vault, and add DIR/bin to PATH

with:
  repeat_unseal: false   # true repeats the unseal request while the node says that it is sealed
  snapshot_entries: 0    # the entries between two snapshots; 0: the default

node:
  program: vault
  version: [version]
  arguments: [server, "-config={{ node.files }}/vault.hcl"]
  files:
    vault.hcl: |
      disable_mlock = true
      api_addr = "http://{{ node.address }}:8200"
      cluster_addr = "https://{{ node.address }}:8201"
      listener "tcp" {
        address = "{{ node.address }}:8200"
        tls_disable = true
      }
      storage "raft" {
        path = "{{ node.data }}"
        node_id = "{{ node.name }}"
        performance_multiplier = 1
        autopilot_reconcile_interval = "3s"
      {% if with.snapshot_entries | default(0) %}
        snapshot_threshold = {{ with.snapshot_entries }}
        trailing_logs = {{ with.snapshot_entries }}
        snapshot_interval = "250ms"
      {% endif %}
      {% for peer in peers %}
        retry_join { leader_api_addr = "http://{{ peer.address }}:8200" }
      {% endfor %}
      }

ready: { http: { url: "http://{{ node.address }}:8200/v1/sys/seal-status" }, when: status == 200 }

setup:
  - http:
      method: PUT
      url: "http://{{ node.address }}:8200/v1/sys/init"
      json: { secret_shares: 1, secret_threshold: 1 }
    keep: { key: "body.keys_base64[0]", root: body.root_token }
  # A node that joins responds before it is unsealed.
  - http:
      method: PUT
      url: "http://{{ node.address }}:8200/v1/sys/unseal"
      json: { key: "{{ kept.key }}" }
    when: status == 200 and not (with.repeat_unseal and body.sealed)
    every: start
  - http: { url: "http://{{ node.address }}:8200/v1/sys/seal-status" }
    when: status == 200 and not body.sealed
    every: start
  - http:
      method: POST
      url: "http://{{ node.address }}:8200/v1/sys/mounts/kv"
      headers: { X-Vault-Token: "{{ kept.root }}" }
      json: { type: kv-v2 }
  # Nodes join as non-voters, and the cluster cannot fail over until autopilot has promoted them.
  - http:
      method: POST
      url: "http://{{ node.address }}:8200/v1/sys/storage/raft/autopilot/configuration"
      headers: { X-Vault-Token: "{{ kept.root }}" }
      json: { server_stabilization_time: 1s }
  - http:
      url: "http://{{ node.address }}:8200/v1/sys/storage/raft/configuration"
      headers: { X-Vault-Token: "{{ kept.root }}" }
    when: body.data.config.servers | selectattr("voter") | list | length == nodes | length
    within: 60s

leader:
  http: { url: "http://{{ node.address }}:8200/v1/sys/leader" }
  leads: body.is_self

search:
  nodes: [3]
  snapshots: { with: { snapshot_entries: 20 }, log: Installed remote snapshot }

clients:
  register:
    read:
      http:
        url: "http://{{ node.address }}:8200/v1/kv/data/{{ key }}"
        headers: { X-Vault-Token: "{{ kept.root }}" }
      ok: status == 200 or (status == 404 and body.errors == [])
      value: body.data.data.value if status == 200 else none
      revision: body.data.metadata.version if status == 200 else 0
      fail: status != 200
    # A standby may redirect after it has forwarded a write, so 307 is no `fail`.
    write:
      http:
        method: POST
        url: "http://{{ node.address }}:8200/v1/kv/data/{{ key }}"
        headers: { X-Vault-Token: "{{ kept.root }}" }
        json: { data: { value: "{{ value }}" } }
      ok: status == 200
    cas:
      http:
        method: POST
        url: "http://{{ node.address }}:8200/v1/kv/data/{{ key }}"
        headers: { X-Vault-Token: "{{ kept.root }}" }
        json: { options: { cas: "{{ revision }}" }, data: { value: "{{ new }}" } }
      ok: status == 200
      fail: status == 400 and "check-and-set" in text
