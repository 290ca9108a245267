# yaml-language-server: $schema=../../../docs/schema/system.json
# MariaDB Galera Cluster, in which every node accepts writes.
name: galera
install: apt install mariadb-server galera-4 rsync
with:
  flush: 1       # innodb_flush_log_at_trx_commit
  sync_wait: 0   # wsrep_sync_wait; with 1, a read waits for earlier commits on other nodes
  prepare: true  # false: faults also hit the unsynced files of the first state transfer
node:
  program: /usr/sbin/mariadbd
  version: [--version]
  working_directory: "{{ node.files }}"
  arguments:
    - "--defaults-file={{ node.files }}/my.cnf"
    - "{{ '--wsrep-new-cluster'
       if node.bootstraps or node.number == 1 and node.incarnation == 1 else '' }}"
  files:
    my.cnf: |
      [mysqld]
      datadir={{ node.data }}
      tmpdir={{ node.files }}
      socket=@mariadb
      skip_grant_tables
      skip_name_resolve
      binlog_format=ROW
      innodb_log_file_size=8M
      innodb_snapshot_isolation=ON
      innodb_flush_log_at_trx_commit={{ with.flush }}
      wsrep_on=ON
      wsrep_provider=/usr/lib/galera/libgalera_smm.so
      wsrep_provider_options=gcache.size=16M
      wsrep_cluster_address=gcomm://{{ nodes | map(attribute='address') | join(',') }}
      wsrep_node_address={{ node.address }}
      wsrep_sync_wait={{ with.sync_wait }}
    position: "/usr/sbin/mariadbd --defaults-file=my.cnf --wsrep-recover 2>&1 |
      sed -n 's/.*Recovered position: /wsrep_start_position=/p'"
  initialize: [[mariadb-install-db, "--defaults-file={{ node.files }}/my.cnf", --skip-test-db]]
  before_start:   # what Debian's service does, and what an operator does for a bootstrap
    - [sh, -c, "test {{ node.incarnation }} = 1 || sh position >>my.cnf"]
    - [sh, -c, "! {{ node.bootstraps }} || sed -i '/^safe_to/s/0/1/' ../data/grastate.dat"]
  user: mysql
  stop: { grace: 30s }
ready:
  exec: [mariadb, --no-defaults, -S@mariadb, -Ne, "SHOW STATUS LIKE 'wsrep_ready'"]
  when: "'ON' in output"
  within: 60s
prepare: with.prepare
recover:
  healthy: { when: "'Primary' in output and 'non-' not in output",
    exec: [mariadb, --no-defaults, -S@mariadb, -Ne, "SHOW STATUS LIKE 'wsrep_cluster_status'"] }
  after: 15s
  exits: 'wsrep::connect\(.*\) failed|[Nn]eed to abort'   # no primary, or the donor has left
  position:   # the files of an unfinished state transfer may be incomplete
    exec: [sh, -c, "test -e ../data/sst_in_progress && echo -1 || sh position"]
    value: output | split(':') | last | int
leader: none

# Its transactions allow write skew, by design.
search: { workloads: { list-append: { consistency: snapshot-isolation } } }

clients:
  list-append: { mysql: { isolation: repeatable-read } }
  register: { mysql: { isolation: repeatable-read } }
  set-full: { mysql: { isolation: repeatable-read } }
