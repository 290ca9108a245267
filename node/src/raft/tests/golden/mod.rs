//! Golden scripts: each file in `testscripts/` is a scenario of commands and their output. Nodes
//! are named a, b, c… Regenerate the output with `UPDATE_GOLDENFILES=1 cargo test -p faultline-node
//! golden` and review every difference.
//!
//! Commands:
//!
//! * `cluster nodes=3 timeouts="168,210,200" [longest=N] [bug=NAME]`: nodes with these first
//!   election timeouts, in ticks; a tick is a millisecond here. Later ones are chosen between 100
//!   and `longest`, which is far away unless it is given.
//!   `message=BYTES inflight=MESSAGES uncommitted=BYTES` set limits; an entry counts its command
//!   and 16 bytes; `chunk=BYTES` cuts snapshots, `retain=ENTRIES` stay in the log though a snapshot
//!   covers them (none by default); a learner may lack `lag=ENTRIES` when it is to vote.
//!   `founders=NODES` begin the cluster, the others are outside; `lease=TICKS` allows lease reads
//! * `timeout NODE TICKS`: sets the node's current election timeout
//! * `run TICKS`: repeats a tick of all nodes and the delivery of all messages
//! * `tick NODE [TICKS]`: one node ticks; its messages stay queued
//! * `time-out NODE`: its election timeout expires now; its messages stay queued
//! * `campaign NODE [uninvited]`: starts an election at once, as after TimeoutNow: without a
//!   pre-vote and exempt from leader stickiness; with `uninvited`, as after a successful pre-vote
//! * `propose NODE COMMAND [times=N]`, `read NODE [forward]`: a client's request; messages stay
//!   queued
//! * `change NODE [learners=NODES] VOTERS`, `transfer NODE [NODE]`: an operator's request; messages
//!   stay queued
//! * `damage NODE INDEX`: a stopped node loses its log from this index on, and detects it
//! * `wipe NODE`: a stopped node loses its whole disk, and does not know that
//! * `snapshot NODE`: takes a snapshot
//! * `deliver [from=NODE] [to=NODE]`: delivers the queued messages, but not their replies
//! * `stabilize`: delivers messages until none is queued
//! * `drop [from=NODE] [to=NODE]`: drops the queued messages
//! * `repeat from=NODE to=NODE [back=N]`: delivers the last message of that link again, or the Nth
//!   before it
//! * `partition "a,b" "c,d,e"`, `cut "a" "b,c"`, `heal`: drops messages between the groups, or from
//!   the first to the second
//! * `crash NODE`, `restart NODE`
//! * `commit`: shows the length and the commit index of each log
//! * `state [NODE]`: shows role, term, vote, commit index, log (`?` marks uncommitted entries) and
//!   the last applied value

mod setup;
mod words;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Write;

use goldenscript::{Command, Context};

use self::words::{
    Result, body_words, event_words, name, nodes, parse, response_words, state_words,
};
use super::disk::Disk;
use crate::id::{LogIndex, NodeId, RequestId};
use crate::raft::effects::{Apply, Commit, Effects, Input};
use crate::raft::log::Payload;
use crate::raft::message::Message;
use crate::raft::{Config, Raft, Snapshot};
use crate::trace::Record;

#[test]
#[expect(clippy::disallowed_methods, reason = "the scripts are files")]
fn golden_scripts() {
    let directory = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src/raft/testscripts");
    let mut ran = 0;
    for entry in std::fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        let text = std::fs::read_to_string(&path).unwrap();
        assert!(text.starts_with("# "), "{}: the first line says what it proves", path.display());
        goldenscript::run(&mut Cluster::default(), &path)
            .unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        ran += 1;
    }
    assert!(ran >= 60, "only {ran} scripts were found");
}

#[derive(Default)]
struct Cluster {
    nodes: BTreeMap<NodeId, Node>,
    waiting: VecDeque<Sent>,
    delivered: Vec<Sent>,
    /// The group of each node during a partition.
    groups: BTreeMap<NodeId, usize>,
    /// The directed links that drop every message.
    cut: BTreeSet<(NodeId, NodeId)>,
    requests: u64,
    output: String,
}

/// A node, which may be stopped.
struct Node {
    config: Config,
    disk: Disk,
    raft: Option<Raft>,
    value: Option<String>,
}

#[derive(Clone)]
struct Sent {
    from: NodeId,
    to: NodeId,
    message: Message,
}

impl goldenscript::Runner for Cluster {
    type Command = Command;

    fn run(&mut self, command: &Command, _: &Context) -> Result<String> {
        let mut arguments = command.consume_args();
        let mut node = |what: &str| -> Result<NodeId> {
            parse(arguments.next_pos().ok_or_else(|| format!("{what}: which node?"))?)
        };
        match command.name.as_str() {
            "cluster" => self.cluster(command)?,
            "timeout" => {
                let id = node("timeout")?;
                let ticks = arguments.next_pos().ok_or("how many ticks?")?;
                self.raft(id)?.election_timeout_ticks = ticks.parse()?;
            }
            "run" => self.run_ticks(arguments.next_pos().ok_or("how many ticks?")?.parse()?)?,
            "tick" => {
                let id = node("tick")?;
                for _ in 0..arguments.next_pos().unwrap_or("1").parse::<u32>()? {
                    self.step(id, Input::Tick)?;
                }
            }
            "time-out" => {
                let id = node("time-out")?;
                let raft = self.raft(id)?;
                raft.election_timeout_ticks = raft.elapsed_ticks + 1;
                self.step(id, Input::Tick)?;
            }
            "campaign" => {
                let id = node("campaign")?;
                let uninvited = arguments.next_pos() == Some("uninvited");
                let raft = self.raft(id)?;
                raft.campaign(!uninvited);
                let effects = std::mem::take(&mut raft.effects);
                self.execute(id, effects)?;
            }
            "propose" => {
                let id = node("propose")?;
                let times: u32 = arguments.take_key("times").unwrap_or("1").parse()?;
                let words: Vec<_> = std::iter::from_fn(|| arguments.next_pos()).collect();
                for _ in 0..times {
                    let command = words.join(" ").into_bytes();
                    let request = self.request(id, "propose");
                    self.step(id, Input::Propose { id: request, command })?;
                }
            }
            "read" => {
                let id = node("read")?;
                let forward = arguments.next_pos() == Some("forward");
                let request = self.request(id, "read");
                self.step(id, Input::Read { id: request, forward })?;
            }
            "change" => {
                let id = node("change")?;
                let learners = nodes(arguments.take_key("learners").unwrap_or_default())?;
                let voters = nodes(arguments.next_pos().unwrap_or_default())?;
                let request = self.request(id, "change");
                self.step(id, Input::ChangeMembers { id: request, voters, learners })?;
            }
            "transfer" => {
                let id = node("transfer")?;
                let to = arguments.next_pos().map(parse).transpose()?;
                self.step(id, Input::TransferLeadership { to })?;
            }
            "damage" => {
                let id = node("damage")?;
                let from =
                    arguments.next_pos().ok_or("from which index?")?.parse().map(LogIndex)?;
                let durable = &mut self.node(id)?.disk.durable;
                durable.damaged_up_to = durable.entries.last().map(|entry| entry.index);
                durable.entries.retain(|entry| entry.index < from);
            }
            "wipe" => self.node(node("wipe")?)?.disk = Disk::default(),
            "snapshot" => {
                let id = node("snapshot")?;
                let data = self.node(id)?.value.clone().unwrap_or_default().into_bytes().into();
                let index = self.raft(id)?.commit();
                self.step(id, Input::Snapshotted { index, data })?;
            }
            "deliver" => self.deliver(command)?,
            "stabilize" => self.stabilize()?,
            "drop" => self.drop_waiting(command)?,
            "repeat" => self.repeat(command)?,
            "partition" => self.partition(command)?,
            "cut" => self.cut(command)?,
            "heal" => {
                self.groups.clear();
                self.cut.clear();
            }
            "crash" => self.node(node("crash")?)?.raft = None,
            "restart" => self.restart(node("restart")?)?,
            "commit" => self.commit(),
            "state" => self.state(arguments.next_pos().map(parse).transpose()?)?,
            other => return Err(format!("unknown command {other}").into()),
        }
        Ok(std::mem::take(&mut self.output))
    }
}

impl Cluster {
    fn node(&mut self, id: NodeId) -> Result<&mut Node> {
        self.nodes.get_mut(&id).ok_or_else(|| "no such node".into())
    }

    fn raft(&mut self, id: NodeId) -> Result<&mut Raft> {
        self.node(id)?.raft.as_mut().ok_or_else(|| format!("{} is down", name(id)).into())
    }

    fn request(&mut self, id: NodeId, what: &str) -> RequestId {
        self.requests += 1;
        let _ = writeln!(self.output, "{}: {what} is request {}", name(id), self.requests);
        RequestId(self.requests)
    }

    fn run_ticks(&mut self, ticks: u32) -> Result<()> {
        for _ in 0..ticks {
            let up: Vec<_> = self
                .nodes
                .iter()
                .filter(|(_, node)| node.raft.is_some())
                .map(|(id, _)| *id)
                .collect();
            for id in up {
                self.step(id, Input::Tick)?;
            }
            self.stabilize()?;
        }
        Ok(())
    }

    fn step(&mut self, id: NodeId, input: Input) -> Result<()> {
        let effects = self.raft(id)?.step(input);
        self.execute(id, effects)
    }

    /// Executes effects in the order that [`Effects`] prescribes.
    fn execute(&mut self, id: NodeId, effects: Effects) -> Result<()> {
        self.node(id)?.disk.persist(&effects);
        if let Some(Snapshot { meta, .. }) = &effects.snapshot {
            let _ =
                writeln!(self.output, "{} saves a snapshot up to {}", name(id), meta.last_index);
        }
        if let Some(keep_from) = effects.compact {
            let _ = writeln!(self.output, "{} forgets its log before {keep_from}", name(id));
        }
        for Record { term, event } in &effects.trace {
            let _ = writeln!(self.output, "{} [{term}] {}", name(id), event_words(event));
        }
        for (to, message) in effects.messages {
            let _ = writeln!(
                self.output,
                "{} -> {}: [{}] {}",
                name(id),
                name(to),
                message.term,
                body_words(&message.body)
            );
            self.waiting.push_back(Sent { from: id, to, message });
        }
        for apply in effects.apply {
            match apply {
                Apply::Entry(commit) => self.apply(id, &commit)?,
                Apply::Restore(Snapshot { meta, data }) => {
                    let value = String::from_utf8_lossy(&data).into_owned();
                    let last = meta.last_index;
                    let _ =
                        writeln!(self.output, "{} restores its state at {last}: {value}", name(id));
                    self.node(id)?.value = Some(value);
                }
            }
        }
        for read in effects.reads {
            let value = self.node(id)?.value.clone().unwrap_or_else(|| "nothing".into());
            let how = if read.leased { " under its lease" } else { "" };
            let _ = writeln!(self.output, "{}: request {} reads {value}{how}", name(id), read.id.0);
        }
        for (request, answer) in effects.answers {
            let _ = writeln!(
                self.output,
                "{}: request {}: {}",
                name(id),
                request.0,
                response_words(answer)
            );
        }
        Ok(())
    }

    fn apply(&mut self, id: NodeId, commit: &Commit) -> Result<()> {
        if let Some(request) = commit.request {
            let _ = writeln!(self.output, "{}: request {} is done", name(id), request.0);
        }
        if let Payload::Command(command) = &commit.entry.payload {
            self.node(id)?.value = Some(String::from_utf8_lossy(command).into_owned());
        }
        Ok(())
    }

    fn stabilize(&mut self) -> Result<()> {
        let mut deliveries = 0;
        while let Some(sent) = self.waiting.pop_front() {
            self.deliver_message(sent)?;
            deliveries += 1;
            if deliveries > 10_000 {
                return Err("the messages never end".into());
            }
        }
        Ok(())
    }

    /// Delivers a message, unless its receiver is stopped or unreachable.
    fn deliver_message(&mut self, sent: Sent) -> Result<()> {
        let group = |id: &NodeId| self.groups.get(id).copied().unwrap_or_default();
        let cut = self.cut.contains(&(sent.from, sent.to)) || group(&sent.from) != group(&sent.to);
        if cut || self.node(sent.to)?.raft.is_none() {
            return Ok(());
        }
        self.delivered.push(sent.clone());
        self.step(sent.to, Input::Message { from: sent.from, message: sent.message })
    }

    /// Removes the queued messages of the links that a command names.
    fn take_waiting(&mut self, command: &Command) -> Result<Vec<Sent>> {
        let mut arguments = command.consume_args();
        let from = arguments.take_key("from").map(parse).transpose()?;
        let to = arguments.take_key("to").map(parse).transpose()?;
        arguments.reject_next()?;
        let named = |sent: &Sent| {
            from.is_none_or(|id| id == sent.from) && to.is_none_or(|id| id == sent.to)
        };
        let (taken, rest): (Vec<_>, Vec<_>) = self.waiting.drain(..).partition(named);
        self.waiting = rest.into();
        Ok(taken)
    }

    fn deliver(&mut self, command: &Command) -> Result<()> {
        for sent in self.take_waiting(command)? {
            self.deliver_message(sent)?;
        }
        Ok(())
    }

    fn drop_waiting(&mut self, command: &Command) -> Result<()> {
        let lost = self.take_waiting(command)?.len();
        let _ = writeln!(self.output, "{lost} lost");
        Ok(())
    }

    fn repeat(&mut self, command: &Command) -> Result<()> {
        let mut arguments = command.consume_args();
        let from = parse(arguments.take_key("from").ok_or("from whom?")?)?;
        let to = parse(arguments.take_key("to").ok_or("to whom?")?)?;
        let back: usize = arguments.take_key("back").unwrap_or("0").parse()?;
        let on_link = |sent: &&Sent| (sent.from, sent.to) == (from, to);
        let sent = self
            .delivered
            .iter()
            .rev()
            .filter(on_link)
            .nth(back)
            .cloned()
            .ok_or("nothing to repeat")?;
        let _ = writeln!(
            self.output,
            "again {} -> {}: {}",
            name(from),
            name(to),
            body_words(&sent.message.body)
        );
        self.deliver_message(sent)
    }

    fn partition(&mut self, command: &Command) -> Result<()> {
        let mut arguments = command.consume_args();
        self.groups.clear();
        for (number, group) in std::iter::from_fn(|| arguments.next_pos()).enumerate() {
            for id in group.split(',') {
                self.groups.insert(parse(id)?, number);
            }
        }
        Ok(())
    }

    fn cut(&mut self, command: &Command) -> Result<()> {
        let mut arguments = command.consume_args();
        let mut group = || -> Result<Vec<NodeId>> {
            arguments.next_pos().ok_or("from whom, to whom?")?.split(',').map(parse).collect()
        };
        let from = group()?;
        let to = group()?;
        self.cut.extend(from.iter().flat_map(|from| to.iter().map(|to| (*from, *to))));
        Ok(())
    }

    fn commit(&mut self) {
        for (id, node) in &self.nodes {
            let Some(raft) = &node.raft else { continue };
            let last = raft.last_index();
            let commit = raft.commit();
            let _ = writeln!(self.output, "{} has {last} entries, {commit} committed", name(*id));
        }
    }

    fn state(&mut self, only: Option<NodeId>) -> Result<()> {
        for (id, node) in &self.nodes {
            if only.is_none_or(|only| only == *id) {
                let _ = writeln!(self.output, "{}", state_words(*id, node));
            }
        }
        Ok(())
    }
}
