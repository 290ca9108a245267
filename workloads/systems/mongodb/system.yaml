# yaml-language-server: $schema=../../../docs/schema/system.json
# A MongoDB replica set, through a client adapter.
name: mongodb
install: see workloads/systems/mongodb/README.md

with:
  write_concern: majority      # the nodes that must acknowledge a write; 1: the primary alone
  read_concern: linearizable   # with another one, such as `local`, every node serves reads
  election_timeout: 2000       # in milliseconds; MongoDB's own default is 10000

node:
  program: mongod
  version: [--version]
  working_directory: "{{ node.data }}"
  arguments:
    - --replSet=trial
    - "--bind_ip={{ node.address }}"
    - --port=27017
    - "--dbpath={{ node.data }}"
    - --nounixsocket
    - --wiredTigerCacheSizeGB=0.25
    - --setParameter=diagnosticDataCollectionEnabled=false
    - --setParameter=transactionLifetimeLimitSeconds=3   # a disconnected client leaves its locks behind
  stop: { grace: 20s }   # a terminated primary steps down first

ready:
  command:
    - python3
    - "{{ here }}/bridge.py"
    - --ready
    - "{{ node.address }}"
    - "{{ nodes | map(attribute='address') | join(',') }}"
    - "{{ with.election_timeout }}"
  when: exit == 0
  within: 60s

# The new primary logs this once it accepts writes.
leader: { log: '"Transition to primary complete.*"term":(\d+)' }

# Its transactions allow write skew, by design.
search: { workloads: { list-append: { consistency: snapshot-isolation } } }

clients:
  register:
    stdio:
      program: python3
      arguments: ["{{ here }}/bridge.py", "{{ with.write_concern }}", "{{ with.read_concern }}"]
  list-append:
    stdio:
      program: python3
      arguments: ["{{ here }}/bridge.py", "{{ with.write_concern }}", "{{ with.read_concern }}"]
