# yaml-language-server: $schema=../../../docs/schema/system.json
# SeaweedFS: each node is a master and a volume server. An element of a set is a file of its own.
# Tested with 4.18.
name: seaweedfs
install: "micromamba create -p DIR -c conda-forge seaweedfs, or <https://github.com/seaweedfs/seaweedfs/releases>"

with:
  program: weed          # on PATH, or a path
  replication: "010"     # a copy on another rack, and each node is a rack
  fsync: true            # whether uploads ask for it

promises:
  set-full: >-
    {% if with.fsync %}An upload with `fsync=true` is on disk when it is answered:
    <https://github.com/seaweedfs/seaweedfs/wiki/Volume-Server-API>{% endif %}

node:
  program: "{{ with.program }}"
  version: [version]
  working_directory: "{{ node.data }}"
  environment: { HOME: "{{ node.data }}" }
  arguments:
    - -logtostderr=true
    - master
    - "-ip={{ node.address }}"
    - "-mdir={{ node.data }}"
    - "-peers={{ nodes | map(attribute='address') | join(':9333,') }}:9333"
    - "-defaultReplication={{ with.replication }}"
    - -volumeSizeLimitMB=64
  sidecars:
    volume:
      program: "{{ with.program }}"
      arguments:
        - -logtostderr=true
        - volume
        - "-ip={{ node.address }}"
        - "-dir={{ node.data }}"
        - "-master={{ nodes | map(attribute='address') | join(':9333,') }}:9333"
        - "-rack=r{{ node.number }}"
        - -max=50
        - -readMode=local   # clients ask every server, so none has to ask the others

ready:
  http: { url: "http://{{ node.address }}:9333/dir/assign" }
  when: status == 200 and body.fid is defined
  within: 90s

leader:
  http: { url: "http://{{ node.address }}:9333/cluster/status" }
  leads: body.IsLeader is defined and body.IsLeader

# A read fetches each file of its set, which takes seconds once the set has grown.
search: { timeout: 30s, workloads: { set-full: { keys: 5, mix: { add: 1 } } } }

clients:
  set-full:
    stdio:
      program: python3
      arguments:
        - "{{ here }}/bridge.py"
        - "{{ nodes | map(attribute='address') | join(',') }}"
        - "fsync={{ with.fsync | string | lower }}"
        - "{{ run }}"
