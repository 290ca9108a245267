# yaml-language-server: $schema=../docs/schema/audit.json
# The planted bugs of the reference node and their targeted workloads, for `faultline audit`
# (docs/detection.md). The checks in `expect` count as a detection of any bug, because no correct
# node violates them. Those listed with a bug count only for that bug. Other violations and crashes
# do not count. `harness` lists ways to break Faultline itself, each with a workload that must then
# not pass.
generic: [swarm.yaml, swarm-members.yaml, swarm-disks.yaml]
expect:
  - acknowledged-log
  - commit-quorum
  - commit-stability
  - election-quorum
  - election-restriction
  - election-safety
  - index-order
  - leader-completeness
  - linearizable
  - log-matching
  - membership-changes
  - state-digests
  - state-machine-safety
  - term-monotone
  - vote-once
bugs:
  ack-before-commit: { recipe: planted/ack-before-commit.yaml }
  ack-before-fsync: { recipe: planted/ack-before-fsync.yaml }
  applied-index-not-atomic: { recipe: planted/applied-index-not-atomic.yaml }
  apply-nondeterminism: { recipe: planted/apply-nondeterminism.yaml }
  bit-flip-accepted: { recipe: planted/bit-flip-accepted.yaml }
  change-under-partition: { recipe: planted/change-under-partition.yaml }
  conflict-tail-kept: { recipe: planted/conflict-tail-kept.yaml }
  definite-failure-lie: { recipe: planted/definite-failure-lie.yaml }
  double-vote: { recipe: planted/double-vote.yaml }
  duplicate-vote-counted: { recipe: planted/duplicate-vote-counted.yaml }
  endless-stickiness: { recipe: planted/endless-stickiness.yaml, expect: [recovery, progress] }
  figure-8: { recipe: planted/figure-8.yaml }
  fixed-election-timeout: { recipe: planted/fixed-election-timeout.yaml, expect: [recovery, progress, availability] }
  follower-read-on-timeout: { recipe: planted/follower-read-on-timeout.yaml }
  fsync-error-ignored: { recipe: planted/fsync-error-ignored.yaml }
  io-out-of-order: { recipe: planted/io-out-of-order.yaml }
  learner-counts: { recipe: planted/learner-counts.yaml }
  lease-drift: { recipe: planted/lease-drift.yaml }
  local-leader-read: { recipe: planted/local-leader-read.yaml }
  minority-quorum: { recipe: planted/minority-quorum.yaml }
  no-noop: { recipe: planted/no-noop.yaml }
  old-snapshot-installed: { recipe: planted/old-snapshot-installed.yaml }
  partial-snapshot-loaded: { recipe: planted/partial-snapshot-loaded.yaml }
  prev-log-unchecked: { recipe: planted/prev-log-unchecked.yaml }
  prevote-deadlock: { recipe: planted/prevote-deadlock.yaml, expect: [recovery, progress] }
  read-index-reused: { recipe: planted/read-index-reused.yaml }
  retry-applied-twice: { recipe: planted/retry-applied-twice.yaml }
  self-vote-not-persisted: { recipe: planted/self-vote-not-persisted.yaml }
  single-server-change-2015: { recipe: planted/single-server-change-2015.yaml }
  stale-append-truncates: { recipe: planted/stale-append-truncates.yaml }
  stale-log-wins: { recipe: planted/stale-log-wins.yaml }
  term-and-vote-split: { recipe: planted/term-and-vote-split.yaml }
  term-regresses: { recipe: planted/term-regresses.yaml }
  torn-tail-fatal: { recipe: planted/torn-tail-fatal.yaml, expect: [nodes-alive] }
  vote-before-fsync: { recipe: planted/vote-before-fsync.yaml }
  vote-not-persisted: { recipe: planted/vote-not-persisted.yaml }
  wiped-node-votes: { recipe: planted/wiped-node-votes.yaml }
harness:
  clock-runs-backwards: quickstart.yaml
  kill-kills-nothing: quickstart.yaml
  pause-pauses-nothing: quickstart.yaml
  recorder-drops-ack: quickstart.yaml
  recorder-drops-final-acks: quickstart.yaml
  relay-ignores-faults: quickstart.yaml
