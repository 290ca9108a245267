# yaml-language-server: $schema=../../../docs/schema/system.json
# Nomad Variables, over the servers' HTTP API. Tested with 1.11.3.
name: nomad
install: "micromamba create -p DIR -c conda-forge nomad, or <https://developer.hashicorp.com/nomad/install>"

with:
  program: nomad
  snapshot_entries: 0   # the entries between two snapshots; 0: the default

node:
  program: "{{ with.program }}"
  version: [version]
  working_directory: "{{ node.data }}"
  arguments: [agent, "-config={{ node.files }}/config.hcl"]
  files:
    config.hcl: |
      name = "{{ node.name }}"
      data_dir = "{{ node.data }}"
      bind_addr = "{{ node.address }}"
      disable_update_check = true
      server {
        enabled = true
        bootstrap_expect = {{ nodes | length }}
      {% if with.snapshot_entries | default(0) %}
        raft_snapshot_threshold = {{ with.snapshot_entries }}
        raft_trailing_logs = {{ with.snapshot_entries }}
        raft_snapshot_interval = "250ms"
      {% endif %}
        server_join {
          retry_join = {{ peers | map(attribute='address') | list | tojson }}
          retry_interval = "200ms"
        }
      }
      consul {
        auto_advertise = false
        server_auto_join = false
      }
      # All clients have one address.
      limits { http_max_conns_per_client = 0 }

# Variables are encrypted with a key that the first leader generates.
ready:
  http: { url: "http://{{ node.address }}:4646/v1/operator/keyring/keys?stale" }
  when: status == 200 and body

leader:
  http: { url: "http://{{ node.address }}:4646/v1/status/leader?stale" }
  leads: status == 200 and body == node.address ~ ":4647"

# All variables with the indexes of their last changes, from the server's local state.
digest:
  http: { url: "http://{{ node.address }}:4646/v1/vars?stale" }
  value: text

links: { read: hashicorp-raft, port: 4647 }

logs: { convict: ['^panic: '] }

search:
  snapshots: { with: { snapshot_entries: 20 }, log: Installed remote snapshot }

clients:
  register:
    read:
      http: { url: "http://{{ node.address }}:4646/v1/var/{{ key }}" }
      ok: status == 200 or status == 404 and "variable not found" in text
      value: body.Items.value | int if status == 200 else none
      revision: body.ModifyIndex if status == 200 else 0
      fail: status >= 400
    write:
      http:
        method: PUT
        url: "http://{{ node.address }}:4646/v1/var/{{ key }}"
        json: { Items: { value: "{{ value | string }}" } }
      ok: status == 200 and body.ModifyIndex is defined
    cas:
      http:
        method: PUT
        url: "http://{{ node.address }}:4646/v1/var/{{ key }}?cas={{ revision }}"
        json: { Items: { value: "{{ new | string }}" } }
      ok: status == 200 and body.ModifyIndex is defined
      fail: status == 409

  # Each element is a variable of its own under the name of the set.
  set-full:
    add:
      http:
        method: PUT
        url: "http://{{ node.address }}:4646/v1/var/{{ key }}/{{ value }}"
        json: { Items: { value: "{{ value | string }}" } }
      ok: status == 200 and body.ModifyIndex is defined
    read:
      http: { url: "http://{{ node.address }}:4646/v1/vars?prefix={{ key }}/" }
      ok: status == 200 and body is sequence
      value: body | map(attribute="Path") | map("split", "/") | map("last") | map("int") | list
      fail: status >= 400
