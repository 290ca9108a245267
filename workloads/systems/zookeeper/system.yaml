# yaml-language-server: $schema=../../../docs/schema/system.json
# ZooKeeper, through a client adapter. Every node serves reads from its local state. A write by the
# same client before the read makes the node catch up.
name: zookeeper
install: apt install zookeeper

with:
  before_reads: write   # what clients send before each read: `write`, `sync` or `nothing`
  classes: /usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar   # where Debian puts them

promises:
  linearizable: >-
    {% if with.before_reads == 'write' %}Once an update is applied, it persists until a client
    overwrites it:
    <https://zookeeper.apache.org/doc/r3.10.0/developer/programmers-guide/consistency-guarantees/>{%
    endif %}

node:
  program: java
  version: [-cp, "{{ with.classes }}", org.apache.zookeeper.version.VersionInfoMain]
  working_directory: "{{ node.data }}"
  arguments:
    - -Xmx256m
    - -XX:TieredStopAtLevel=1   # starts faster
    - -cp
    - "{{ with.classes }}"
    - org.apache.zookeeper.server.quorum.QuorumPeerMain
    - "{{ node.files }}/zoo.cfg"
  files:
    myid: "{{ node.number }}"
    zoo.cfg: |
      tickTime=500
      initLimit=20
      syncLimit=4
      dataDir={{ node.data }}
      clientPort=2181
      clientPortAddress={{ node.address }}
      admin.enableServer=false
      4lw.commands.whitelist=srvr
      {% for each in nodes %}
      server.{{ each.number }}={{ each.host }}:2888:3888
      {% endfor %}
  initialize: [[cp, "{{ node.files }}/myid", "{{ node.data }}/myid"]]

ready:
  tcp: { port: 2181, send: srvr }
  when: >-
    "Mode: leader" in output or "Mode: follower" in output
  within: 60s   # the JVM starts slowly under CPU contention

# The new leader prints the first transaction of its epoch, in hexadecimal digits.
leader: { log: 'setting last processed zxid: 0x([0-9a-f]+)00000000$' }

clients:
  register:
    stdio:
      program: python3
      arguments: ["{{ here }}/bridge.py", "{{ with.before_reads }}"]
