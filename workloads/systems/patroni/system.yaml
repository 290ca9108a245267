# yaml-language-server: $schema=../../../docs/schema/system.json
# PostgreSQL with replication and failover by Patroni, and an etcd member on each node.
name: patroni
install: apt install patroni postgresql etcd-server

with:
  program: patroni
  programs: /usr/lib/postgresql/15/bin   # Debian's PostgreSQL binaries, which are not on PATH
  synchronous: true   # synchronous_mode: whether a commit waits for a replica
  ttl: 5              # seconds without a leader until a replica is promoted

promises:
  set-full: >-
    With synchronous_mode, Patroni only promotes a replica that has every acknowledged commit:
    <https://patroni.readthedocs.io/en/latest/replication_modes.html>

node:
  # PostgreSQL leaves the process group of Patroni, and would survive a kill of the node. Here it
  # ends with the first process of its namespace.
  program: unshare
  working_directory: "{{ node.data }}"
  arguments:
    - --user
    - --map-current-user
    - --pid
    - --mount-proc
    - --fork
    - --kill-child
    - python3
    - "{{ node.files }}/after_etcd.py"
    - "{{ with.program }}"
    - "{{ node.files }}/patroni.yml"
  version: ["{{ with.program }}", --version]
  initialize: [["{{ with.program }}", --version]]   # reports a missing binary before anything starts
  files:
    # Patroni ends if etcd has no majority while it starts, and relies on systemd to start it again.
    # This does so until Patroni listens. If it ends later, the node ends.
    after_etcd.py: |
      import os, signal, socket, subprocess, sys, time, urllib.request

      def is_etcd_healthy():
          try:
              return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                  "http://{{ node.address }}:2379/health", timeout=2).status == 200
          except OSError:
              return False

      def is_listening():
          with socket.socket() as probe:
              return probe.connect_ex(("{{ node.address }}", 8008)) == 0

      def stop(*_):
          if not is_started:
              sys.exit()   # Otherwise Patroni got the signal too, and shuts PostgreSQL down.

      is_started = False
      signal.signal(signal.SIGTERM, stop)
      patroni = None
      while not (is_started := is_listening()):
          if (patroni is None or patroni.poll() is not None) and is_etcd_healthy():
              patroni = subprocess.Popen(sys.argv[1:])
          time.sleep(0.2)
      while (ended := os.wait())[0] != patroni.pid:
          pass   # The first process of a namespace reaps orphans.
      sys.exit(os.waitstatus_to_exitcode(ended[1]))
    patroni.yml: |
      scope: trial
      name: {{ node.name }}
      restapi: { listen: "{{ node.address }}:8008" }
      etcd3: { host: "{{ node.address }}:2379" }
      bootstrap:
        dcs:
          ttl: {{ with.ttl }}
          loop_wait: 1
          retry_timeout: 2
          maximum_lag_on_failover: 1048576
          synchronous_mode: {{ 'true' if with.synchronous else 'false' }}
          postgresql: { use_pg_rewind: true, parameters: { max_connections: 100 } }
        initdb: [{ auth: trust }, { encoding: UTF8 }, no-locale, data-checksums]
      postgresql:
        listen: "{{ node.address }}:5432"
        data_dir: {{ node.data }}/db
        bin_dir: {{ with.programs }}
        pgpass: {{ node.data }}/pgpass
        authentication:
          superuser: { username: postgres }
          replication: { username: postgres }
        parameters: { unix_socket_directories: "" }
        pg_hba: [host all all 0.0.0.0/0 trust, host replication all 0.0.0.0/0 trust]
  sidecars:
    etcd:
      program: etcd
      arguments:
        - "--name={{ node.name }}"
        - "--data-dir={{ node.data }}/etcd"
        - "--listen-client-urls=http://{{ node.address }}:2379"
        - "--advertise-client-urls=http://{{ node.address }}:2379"
        - "--listen-peer-urls=http://{{ node.address }}:2380"
        - "--initial-advertise-peer-urls=http://{{ node.host }}:2380"
        - >-
          --initial-cluster={% for each in nodes %}{{ '' if loop.first else ',' }}{{ each.name
          }}=http://{{ each.host }}:2380{% endfor %}
        - --heartbeat-interval=50
        - --election-timeout=500
  user: postgres   # PostgreSQL refuses to run as root
  stop: { grace: 20s }

# A new cluster is asynchronous until its primary has chosen a synchronous replica.
ready:
  http: { url: "http://{{ node.address }}:8008/{{ 'cluster' if node.incarnation == 1 else 'readiness' }}" }
  when: >-
    status == 200 and (node.incarnation > 1 or (
      body.members | selectattr('state', 'in', ['running', 'streaming']) | list | length == nodes | length
      and (not with.synchronous or 'sync_standby' in body.members | map(attribute='role'))))
  within: 60s

# A replica that has won the leader lock responds with 200 before PostgreSQL is promoted.
leader:
  http: { url: "http://{{ node.address }}:8008/primary" }
  leads: status == 200 and body.role != 'replica'

# A switchover. In synchronous mode, Patroni refuses every successor but the synchronous replica.
# It responds with 503 if it has accepted the request, but has not seen the result in time.
transfer:
  http:
    method: POST
    url: "http://{{ node.address }}:8008/switchover"
    json: { leader: "{{ node.name }}", candidate: "{{ successor.name }}" }
  when: status in [200, 503]

logs: { convict: ['\bPANIC: '] }

# Replicas reject serializable transactions, so they serve no stale reads.
clients:
  list-append: { postgres: { port: 5432, isolation: serializable } }
  register: { postgres: { port: 5432, isolation: serializable } }
  set-full: { postgres: { port: 5432, isolation: serializable } }
