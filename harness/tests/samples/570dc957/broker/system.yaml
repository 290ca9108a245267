# yaml-language-server: $schema=../../../docs/schema/system.json
# A single PostgreSQL server, for testing transaction isolation.
name: postgres
install: apt install postgresql

with:
  programs: /usr/lib/postgresql/15/bin   # where Debian puts them, not on PATH
  isolation: serializable                # or repeatable-read, read-committed
  fsync: true                            # false is faster, and safe without `power_loss`

node:
  program: "{{ with.programs }}/postgres"
  version: [--version]
  ports: [5432]   # for `links: proxy`
  working_directory: "{{ node.data }}"
  arguments:
    - -D
    - "{{ node.data }}/db"
    - "--listen_addresses={{ node.address }}"
    - "--port=5432"
    - "--unix_socket_directories="
    - "--hba_file={{ node.files }}/pg_hba.conf"
    - "--max_connections=200"
    - "--fsync={{ 'on' if with.fsync in [true, 'on'] else 'off' }}"
  files:
    pg_hba.conf: host all all 0.0.0.0/0 trust   # any client, without a password
  initialize:
    - ["{{ with.programs }}/initdb", -D, "{{ node.data }}/db", -U, postgres, -A, trust, -E, UTF8, --no-locale]
  user: postgres   # PostgreSQL refuses to run as root
  stop: { signal: INT, grace: 10s }

ready:
  command: ["{{ with.programs }}/pg_isready", -h, "{{ node.address }}"]
  when: exit == 0

leader: none

logs: { convict: ['\bPANIC: '] }

search: { skip: [stream] }   # consumers that poll by serial number miss rows, by design

clients:
  list-append: { postgres: { port: 5432, isolation: "{{ with.isolation }}" } }
  rw-register: { postgres: { port: 5432, isolation: "{{ with.isolation }}" } }
  bank: { postgres: { port: 5432, isolation: "{{ with.isolation }}" } }
  register: { postgres: { port: 5432, isolation: "{{ with.isolation }}" } }
  counter: { postgres: { port: 5432, isolation: "{{ with.isolation }}" } }
  set: { postgres: { port: 5432, isolation: "{{ with.isolation }}" } }
  set-full: { postgres: { port: 5432, isolation: "{{ with.isolation }}" } }
  queue: { postgres: { port: 5432, isolation: "{{ with.isolation }}" } }
  broker: { postgres: { port: 5432, isolation: "{{ with.isolation }}" } }
  lock: { postgres: { port: 5432, isolation: "{{ with.isolation }}" } }
  unique-ids: { postgres: { port: 5432, isolation: "{{ with.isolation }}" } }
  stream: { postgres: { port: 5432, isolation: "{{ with.isolation }}" } }
