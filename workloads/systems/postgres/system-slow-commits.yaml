# yaml-language-server: $schema=../../../docs/schema/system.json
# PostgreSQL with a trigger and a view that line up transactions for `commit-race.yaml`. They only
# sleep and take locks, so SERIALIZABLE promises the same as without them. The roles of the pivot,
# the writer and the reader are those of docs/reproductions/postgres_serializable_race.py.
name: postgres-slow-commits
extends: postgres

with:
  programs: /usr/lib/postgresql/15/bin
  isolation: serializable
  locks: 70000   # releasing them must outlast several time slices; 0 is the control

# Replaces the built-in `node`, because the size of the lock table is fixed at the start.
node:
  program: "{{ with.programs }}/postgres"
  version: [--version]
  ports: [5432]
  working_directory: "{{ node.data }}"
  arguments: [-D, "{{ node.data }}/db", "--config_file={{ node.files }}/postgresql.conf"]
  files:
    postgresql.conf: |
      listen_addresses = '{{ node.address }}'
      port = 5432
      unix_socket_directories = ''
      hba_file = '{{ node.files }}/pg_hba.conf'
      max_locks_per_transaction = 4000
      max_pred_locks_per_page = 32   # locks on whole pages would abort most pivots
      deadlock_timeout = 100ms
      fsync = off                    # one commit must fit into the end of another
    pg_hba.conf: host all all 0.0.0.0/0 trust
  initialize:
    - ["{{ with.programs }}/initdb", -D, "{{ node.data }}/db", -U, postgres, --no-locale, --no-sync]
  user: postgres
  stop: { signal: INT, grace: 10s }

setup:
  - command:
      - "{{ with.programs }}/psql"
      - --no-psqlrc
      - "--host={{ node.address }}"
      - --port=5432
      - --username=postgres
      - --set=ON_ERROR_STOP=1
      - --command
      - |
        create table lists (key text primary key, elements text);
        create table pivot_gate ();

        -- True once for each event in a transaction.
        create function is_first(event text) returns boolean language sql as $$
          select case when current_setting('seen.' || event, true) = 'yes' then false
            else set_config('seen.' || event, 'yes', true) = 'yes' end
        $$;

        create function delay_commit() returns trigger language plpgsql as $$
        begin
          if not is_first('commit') then
            return null;
          elsif pg_try_advisory_xact_lock(hashtext('writer')) then
            -- Once the writer is visible, it releases the gate of the pivots, then its advisory
            -- locks, which takes a while, and only then its predicate locks.
            lock table pivot_gate in exclusive mode;
            perform pg_advisory_xact_lock(1, i) from generate_series(1, {{ with.locks }}) i;
            -- Let the current readers finish, or their conflicts would abort the pivots.
            perform pg_advisory_xact_lock(hashtext('reader gate'));
            perform pg_sleep(0.015);
          else
            -- A pivot commits meanwhile, but lets new readers take their snapshots first.
            lock table pivot_gate in row share mode;
            perform pg_sleep(0.007);
          end if;
          return null;
        end $$;

        create constraint trigger delay_commit after insert or update on lists
          initially deferred for each row execute function delay_commit();

        -- A new reader has its snapshot by now, and waits for the writer to finish.
        create function delay_read() returns boolean language plpgsql as $$
        begin
          if is_first('read') then
            while not pg_try_advisory_lock_shared(hashtext('reader gate')) loop
              perform pg_sleep(0.05);
            end loop;
            perform pg_advisory_unlock_shared(hashtext('reader gate'));
          end if;
          return true;
        end $$;

        -- The client uses this instead of creating its table.
        create view faultline_lists as select * from lists where (select delay_read());
