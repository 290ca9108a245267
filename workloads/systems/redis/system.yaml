# yaml-language-server: $schema=../../../docs/schema/system.json
# Redis, or Valkey, with a Sentinel on each node. Sentinels replace a master that they cannot reach.
# Replication is asynchronous, so writes that the old master acknowledged meanwhile are lost.
name: redis
install: apt install redis-server redis-sentinel

with:
  name: redis     # the binaries are called NAME-server, NAME-sentinel and NAME-cli
  fsync: always   # when its log reaches the disk: always, everysec, or no
  wait: 0   # the replicas that must acknowledge a write (the command WAIT); 0: none

versions:
  valkey: { name: valkey }

node:
  program: "{{ with.name }}-server"
  version: [--version]
  working_directory: "{{ node.data }}"
  arguments: ["{{ node.files }}/redis.conf"]
  # Without namespaces, nodes share the loopback interface, and each binds only its own address.
  initial_files:   # both processes rewrite their files, so these are written only once
    redis.conf: |
      port 6379
      bind {{ node.address if node.address is startingwith('127.') else '0.0.0.0' }}
      protected-mode no
      dir {{ node.data }}
      appendonly yes
      appendfsync {{ with.fsync }}
      save ""
      repl-diskless-sync-delay 0
      replica-announce-ip {{ node.address }}
      {% if node.number > 1 %}replicaof {{ nodes[0].address }} 6379{% endif %}
    sentinel.conf: |
      port 26379
      bind {{ node.address if node.address is startingwith('127.') else '0.0.0.0' }}
      protected-mode no
      dir {{ node.data }}
      sentinel announce-ip {{ node.address }}
      sentinel monitor main {{ nodes[0].address }} 6379 2
      {% for each in nodes[1:] %}
      sentinel known-replica main {{ each.address }} 6379
      {% endfor %}
      sentinel down-after-milliseconds main 2000
      sentinel failover-timeout main 10000
  sidecars:
    sentinel: { program: "{{ with.name }}-sentinel", arguments: ["{{ node.files }}/sentinel.conf"] }

# The server has loaded its data, and its Sentinel knows all replicas and all other Sentinels. It
# would find the replicas by itself, but only after ten seconds.
ready:
  command:
    - sh
    - -c
    - '"$0" -h "$1" PING && "$0" -h "$1" -p 26379 SENTINEL MASTER main'
    - "{{ with.name }}-cli"
    - "{{ node.address }}"
  when: >-
    "PONG\n" in output
    and ("\nnum-slaves\n" ~ (nodes | length - 1) ~ "\n") in output
    and ("\nnum-other-sentinels\n" ~ (nodes | length - 1) ~ "\n") in output

# A node leads if its own Sentinel says so. Each failover gets a new epoch. During a failover, the
# Sentinel in charge reports the new epoch with the address of the old master.
leader:
  tcp: { port: 26379, send: "SENTINEL MASTER main\r\n*\r\n" }   # it has no QUIT, and disconnects on a protocol error
  leads: ("\r\n" ~ node.address ~ "\r\n") in output and "failover_in_progress" not in output
  term: (output | split("config-epoch\r\n") | last | split("\r\n"))[1] | int

# FAILOVER (since Redis 6.2) loses no write, and leaves connections open. Sentinel does not know
# that command, so it then fails over to the same node, which it chooses by its priority.
# SENTINEL FAILOVER alone would leave two masters for seconds, and then close all connections.
transfer:
  command:
    - sh
    - -c
    - |
      ask() { timeout 2 "$0" -h "$@"; }
      old() { ask {{ node.address }} "$@"; }
      new() { ask {{ successor.address }} "$@"; }
      sentinel() { old -p 26379 SENTINEL "$@"; }
      await() {
        end=$(($(date +%s) + $1))
        until "$2"; do [ "$(date +%s)" -lt $end ] || { echo "$3"; return 1; }; sleep 0.1; done
      }
      preferred() {
        sentinel REPLICAS main |
          awk 'key == "ip" { ip = $0 } key == "slave-priority" && $0 == 1 { print ip } { key = $0 }'
      }
      is_preferred() { [ "$(preferred)" = {{ successor.address }} ]; }
      is_master() { new ROLE | grep -qx master; }
      is_sentinel_idle() { ! sentinel MASTER main | grep -q failover_in_progress; }

      old INFO replication | grep -qF "ip={{ successor.address }},port=6379,state=online" ||
        { echo "the successor is no replica of the leader"; exit 1; }
      for other in $(preferred); do ask "$other" CONFIG SET replica-priority 100; done >/dev/null
      new CONFIG SET replica-priority 1 >/dev/null
      sentinel DEBUG info-period 100 >/dev/null   # or else it learns the priority only after 10 s
      await 11 is_preferred "Sentinel does not reach the successor" && is_known=yes
      sentinel DEBUG info-period 10000 >/dev/null
      [ "$is_known" ] && old FAILOVER TO {{ successor.address }} 6379 TIMEOUT 3000 &&
        await 5 is_master "the successor has not become the master" && has_moved=yes
      new CONFIG SET replica-priority 100 >/dev/null
      [ "$has_moved" ] || exit 1
      sentinel FAILOVER main
      old CONFIG REWRITE
      await 5 is_sentinel_idle "Sentinel has not finished"
      exit 0
    - "{{ with.name }}-cli"

clients:
  register: { redis: { port: 6379, wait: "{{ with.wait }}" } }
  counter: { redis: { port: 6379, wait: "{{ with.wait }}" } }
  set: { redis: { port: 6379, wait: "{{ with.wait }}" } }
  set-full: { redis: { port: 6379, wait: "{{ with.wait }}" } }
  queue: { redis: { port: 6379, wait: "{{ with.wait }}" } }
  broker: { redis: { port: 6379, wait: "{{ with.wait }}" } }   # a stream with a consumer group
  lock: { redis: { port: 6379, wait: "{{ with.wait }}" } }
  list-append: { redis: { port: 6379, wait: "{{ with.wait }}" } }
  rw-register: { redis: { port: 6379, wait: "{{ with.wait }}" } }
  bank: { redis: { port: 6379, wait: "{{ with.wait }}" } }
  lease: { redis: { port: 6379, wait: "{{ with.wait }}" } }
  unique-ids: { redis: { port: 6379, wait: "{{ with.wait }}" } }
  stream: { redis: { port: 6379, wait: "{{ with.wait }}" } }
