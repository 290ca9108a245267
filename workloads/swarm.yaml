# yaml-language-server: $schema=../docs/schema/workload.json
# A random search for unknown bugs (swarm testing). Each seed chooses the cluster, the clients, and
# a subset of the faults below with their durations and intensities. Nothing here targets a specific
# bug. Run it with many seeds. `faultline plan workloads/swarm.yaml --seed 7` shows the choices of a
# seed. Expected verdict: pass.
system:
  kind: raft
  nodes: { draw: [3, 5] }
  election_timeout: { draw: 300ms..600ms }
  # The first election timeouts are random, or all expire at the same instant.
  first_election_timeout: { draw: [null, null, 1s] }
  # Snapshots are very frequent, or rare.
  snapshot_entries: { draw: [{ draw: 20..200 }, { draw: 20..200 }, { draw: 200..2000 }] }
  # In half of the runs, small limits make rare code paths common.
  limits:
    draw:
      - null
      - segment: { draw: 1kB..20kB }
        snapshot_chunk: { draw: 100B..5000B }
        append_entries: { draw: 100B..5000B }
        in_flight: { draw: 1..8 }
# In half of the runs, clients retry within sessions.
clients:
  draw:
    # In half of the runs, clients read soon after another client's write.
    - count: { draw: 12..40 }
      rate: { draw: 200/s..800/s }
      routing: near
      follower_reads: true
      read_after_write: 95%
      timeout: { draw: 100ms..1000ms }
      retry_for: { draw: [null, 3s] }
    # In the others, most clients are pinned. An isolated leader then keeps getting reads, which it
    # must not serve, and writes, which become a tail of uncommitted entries.
    - count: { draw: 12..40 }
      rate: { draw: 100/s..400/s }
      routing: { draw: [pinned, pinned, pinned, leader, any] }
      follower_reads: { draw: [false, true] }
      read_after_write: { draw: [0%, 50%, 95%] }
      timeout: { draw: 100ms..2000ms }
      retry_for: { draw: [null, 3s] }
workload:
  draw:
    - kind: register
      keys: { draw: 10..100 }
      mix: { read: 6, write: { draw: 2..4 }, cas: 1 }
    - kind: register
      keys: { draw: 1..20 }
      mix: { read: { draw: 2..6 }, write: { draw: 2..6 }, cas: 1 }
    - { kind: counter, keys: { draw: 1..4 } }
    - draw:
        - { kind: lock, keys: { draw: 1..4 } }
        - { kind: set, keys: { draw: 1..4 }, elements: { draw: 2..10 } }
duration: 8s
swarm: true
# In half of the runs, a majority stays available.
budget: { draw: [minority, unlimited] }
faults:
  # Partitions. Some are too short for a leader to notice, others long enough for an election.
  - every: 1800ms
    for: { draw: [{ draw: 50ms..500ms }, { draw: 800ms..1500ms }] }
    one_of:
      - partition: { isolate: leader }
      - partition: { isolate: leader, direction: out }
      - partition: { isolate: leader, direction: in }
      - partition: { isolate: leader, clients: true }
      - partition: { isolate: any, mode: hold }
      - partition: { shape: halves }
      - partition: { shape: leader-with-follower }
      - partition: { isolate: follower, flapping: { up: 100ms, down: 200ms } }
  # Process faults.
  - every: 1500ms
    for: { draw: 10ms..1000ms }
    one_of:
      - kill: { node: leader }
      - kill: { node: follower }
      - kill: { node: minority }
      - kill: { node: all }
      - restart: { node: majority }
      - restart: { node: any, every: 200ms }
      - terminate: { node: leader }
      - pause: { node: leader }
      - pause: { node: minority }
      - starve: { node: leader, cpu: 10% }
  # Until the next election: the old leader returns just as its successor takes over.
  - every: 4s
    for: 3s
    until: { leader: elected }
    one_of:
      - partition: { isolate: leader }
      - partition: { isolate: leader, direction: out }
      - messages: { type: [append_entries, heartbeat], from: leader, drop: 100% }
      - pause: { node: leader }
      - kill: { node: leader }
  # A fault hits a leader as soon as it is elected.
  - on: { leader: elected }
    times: 3
    for: { draw: 10ms..500ms }
    one_of:
      - kill: { node: leader }
      - restart: { node: majority }
      - partition: { isolate: leader }
      - partition: { isolate: leader, direction: in }
      - transfer: { to: follower }
  # A node falls behind, or its acknowledgements are late. Then a fault hits the leader.
  - every: 1800ms
    sequence:
      - for: { draw: 300ms..1500ms }
        next: { draw: 100ms..500ms }
        one_of:
          - messages: { type: append_entries, to: follower, drop: 100% }
          - messages: { type: append_reply, to: leader, drop: 100% }
          - messages: { type: append_reply, to: leader, delay: { draw: 10ms..800ms } }
          - partition: { isolate: follower }
          - pause: { node: follower }
      - for: { draw: 100ms..1200ms }
        one_of:
          - kill: { node: leader }
          - partition: { isolate: leader }
          - partition: { isolate: leader, direction: out }
          - transfer: { to: follower }
  # A node cannot receive or send some types of messages.
  - every: 1800ms
    for: { draw: 300ms..1500ms }
    one_of:
      - messages: { type: [append_entries, heartbeat], to: any, drop: 100% }
      - messages: { type: [append_entries, heartbeat, request_vote], to: any, drop: 100% }
      - messages: { type: [request_vote, pre_vote], from: any, drop: 100% }
      - messages: { type: request_vote_reply, drop: { draw: [50%, 100%] } }
      - messages: { type: [append_entries, append_reply], drop: { draw: 20%..80% } }
  # Duplicates arrive up to several snapshots late. A correct system tolerates them.
  - at: 0s
    for: 7s
    all_of:
      - messages:
          type: append_entries
          duplicate: { draw: [10%, 100%] }
          behind: { draw: 10ms..2000ms }
  - at: 0s
    for: 7s
    all_of:
      - messages:
          type: [install_snapshot, pre_vote_reply, request_vote, request_vote_reply]
          duplicate: 100%
          behind: { draw: 1ms..2000ms }
  # Responses are duplicated after the requester has restarted, or leads another term.
  - at: 0s
    for: 7s
    all_of:
      - messages:
          type: [append_reply, read_index_reply, request_vote_reply, snapshot_reply]
          duplicate: { draw: [20%, 100%] }
          behind: { draw: 100ms..4000ms }
  # Latency, packet loss and reordering.
  - at: 0s
    for: 7s
    one_of:
      - messages: { type: append_entries, reorder: 20%, behind: { draw: 10ms..300ms } }
      - messages: { type: [request_vote, request_vote_reply], jitter: { draw: 10ms..300ms } }
      - packets: { delay: 5ms, jitter: 20ms }
      - packets: { loss: 5% }
  # Nodes go down while one of them votes or receives a snapshot.
  - on: { message: { type: request_vote_reply, nth: { draw: 1..2 } } }
    times: 5
    for: { draw: 10ms..300ms }
    one_of:
      - kill: { node: any }
      - restart: { node: majority }
  - on: { message: { type: install_snapshot, nth: { draw: 1..4 } } }
    times: 4
    for: { draw: 10ms..800ms }
    one_of:
      - kill: { node: any }
      - kill: { node: leader }
      - partition: { isolate: leader }
  # A leader is isolated. Earlier responses reach it late, perhaps after the next election.
  - every: 4s
    sequence:
      - for: { draw: 500ms..1500ms }
        next: 50ms
        all_of: [messages: { type: append_reply, to: leader, hold: true }]
      - for: { draw: 1000ms..3000ms }
        all_of:
          - messages: { type: [append_entries, heartbeat], from: leader, drop: 100% }
          - messages: { type: [append_entries, heartbeat], to: leader, drop: 100% }
  # Elections fail for a while, so the nodes' terms diverge. Then a node misses entries. When it
  # rejoins, another one goes down or is isolated permanently, and the rest must make progress.
  - at: { draw: 1s..2s }
    sequence:
      - for: { draw: 500ms..2000ms }
        all_of:
          - kill: { node: leader }
          - messages: { type: request_vote, drop: 100% }
      - for: { draw: 1s..3s }
        all_of: [partition: { isolate: any }]
      - for: ever
        one_of:
          - kill: { node: leader }
          - kill: { node: any }
          - partition: { isolate: leader }
          - partition: { isolate: leader, direction: in }
          - partition: { isolate: any, direction: out }
expect:
  faults: 0
  recovers_within: 20s # Generous, because runs of a search share the machine.
  progress: { within: 10s }
