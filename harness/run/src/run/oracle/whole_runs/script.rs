//! A random script of a whole run: the workload, and what its server does wrong.

use std::ops::Range;
use std::path::Path;

use faultline_base::random::{Random, stream};
use faultline_systems::load::Draft;

use crate::run::oracle::script::{Kinds, Millis, between, one_of};

/// The limits of a workload that states any, unless it is the gate.
const LIMITS: &str = "progress: 5s, recovers_within: 5s";
/// Clearly longer than those limits, and than the 10 s that apply without them.
const LONG: Millis = 14_000;
const STALLED_LEADER: &str = "disk: { node: leader, on: fsync, stall: true }";

#[derive(Clone, Debug)]
pub(super) struct Script {
    pub(super) seed: u64,
    pub(super) cluster: Cluster,
    schedule: Schedule,
    pub(super) states_limits: bool,
    rate: u64,
    /// The times in which nothing is served, counted from the start of the clients.
    pub(super) outages: Vec<(Range<Millis>, Behaviour)>,
    /// Whether one of them is [`LONG`], and a majority is healthy throughout.
    pub(super) has_long_outage: bool,
    pub(super) damage: Option<Damage>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cluster {
    Single,
    /// Three nodes that all serve, and name no leader.
    Peers,
    /// Three nodes, of which only the leader serves.
    Led,
}

#[derive(Clone, Debug)]
enum Schedule {
    /// The workload of `faultline new`.
    Gate,
    Timed {
        clients: u64,
        routing: &'static str,
        keys: u64,
        faults: Vec<(Range<Millis>, &'static str)>,
        duration: Millis,
    },
}

/// What the server does wrong for good, and to which requests.
#[derive(Clone, Debug)]
pub(super) struct Damage {
    /// So long after the first fault has begun, or at the final heal if that comes first.
    pub(super) after: Millis,
    pub(super) behaviour: Behaviour,
    pub(super) kinds: Kinds,
    pub(super) key: Option<String>,
    pub(super) node: Option<&'static str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Behaviour {
    Refuse,
    /// It never responds.
    Hang,
    RefuseHalf,
    /// It takes about a hundred times as long.
    Slow,
}

impl Script {
    pub(super) fn random(seed: u64) -> Self {
        let random = &mut stream(seed, "whole run");
        let cluster = one_of(random, &[Cluster::Single, Cluster::Peers, Cluster::Led]);
        let mut script = Self {
            seed,
            cluster,
            schedule: Schedule::Gate,
            states_limits: true,
            rate: one_of(random, &[20, 20, 40]),
            outages: Vec::new(),
            has_long_outage: false,
            damage: None,
        };
        // A gate takes several times as long to simulate.
        let mut keys = 50;
        if !seed.is_multiple_of(10) {
            keys = one_of(random, &[1, 3, 10, 50]);
            script.states_limits = random.chance(0.5);
            script.schedule = script.timed(random, keys);
        }
        if !script.has_long_outage && random.chance(0.65) {
            script.damage = Some(Damage::random(random, cluster, keys));
        }
        script
    }

    /// Draws the faults, and the outages that follow them.
    fn timed(&mut self, random: &mut Random, keys: u64) -> Schedule {
        let (routings, kinds): (&[_], &[_]) = match self.cluster {
            Cluster::Single => (&["pinned", "any"], &["kill: any", "pause: any"]),
            Cluster::Peers => (&["pinned", "any"], &["kill: any", "pause: any", "kill: all"]),
            Cluster::Led => (
                &["pinned", "any", "leader"],
                &["kill: leader", "pause: leader", "partition: { isolate: leader }", "kill: all"],
            ),
        };
        let mut faults = Vec::new();
        let mut now = between(random, 3_000..5_000);
        for _ in 0..between(random, 1..4) {
            let time = now..now + between(random, 500..2_000);
            now = time.end + between(random, 2_000..3_000);
            faults.push((time, one_of(random, kinds)));
            if random.chance(0.3) {
                let length = between(random, 100..1_000);
                now = self.add_outage(random, now..now + length) + 2_000;
            }
        }
        if random.chance(0.2) {
            self.has_long_outage = true;
            if self.cluster == Cluster::Led && random.chance(0.5) {
                faults.push((now..now + LONG, STALLED_LEADER));
            }
            now = self.add_outage(random, now..now + LONG) + 2_000;
        } else if random.chance(0.3) {
            now = faults[faults.len() - 1].0.end + 100;
            self.outages.retain(|(time, _)| time.end < now);
        }
        let clients = one_of(random, &[2, 3, 6, 12]);
        Schedule::Timed { clients, routing: one_of(random, routings), keys, faults, duration: now }
    }

    /// Returns when it ends.
    fn add_outage(&mut self, random: &mut Random, time: Range<Millis>) -> Millis {
        self.outages.push((time.clone(), one_of(random, &[Behaviour::Refuse, Behaviour::Hang])));
        time.end
    }

    /// Returns the text of the workload, for a file at this path.
    pub(super) fn workload(&self, path: &Path) -> String {
        let system = if self.cluster == Cluster::Led { "led.yaml" } else { "leaderless.yaml" };
        let nodes = if self.cluster == Cluster::Single { 1 } else { 3 };
        let rate = format!("{}/s", self.rate);
        let Schedule::Timed { clients, routing, keys, faults, duration } = &self.schedule else {
            let draft = Draft::of_system(system, Draft::system_file(system, path), Some(nodes));
            let guarantees = draft.topology().guarantees();
            let gate =
                Draft { kind: "register".into(), rate, guarantees, avoids_cas: true, ..draft };
            return gate.text();
        };
        let rules = Vec::from_iter(faults.iter().map(|(time, fault)| {
            format!("{{ at: {}ms, for: {}ms, {fault} }}", time.start, time.end - time.start)
        }));
        format!(
            "system: {{ file: {system}, nodes: {nodes} }}\n\
             clients: {{ count: {clients}, rate: {rate}, routing: {routing} }}\n\
             workload: {{ kind: register, keys: {keys}, mix: {{ read: 1, write: 1 }} }}\n\
             duration: {duration}ms\nfaults: [{}]\nexpect: {{ {} }}\n",
            rules.join(", "),
            if self.states_limits { LIMITS } else { "" },
        )
    }
}

impl Damage {
    fn random(random: &mut Random, cluster: Cluster, keys: u64) -> Self {
        use Behaviour::*;
        let behaviour = one_of(random, &[Refuse, Refuse, Hang, Hang, RefuseHalf, Slow]);
        // A statistic needs some seconds of operations.
        let latest = if matches!(behaviour, Refuse | Hang) { 15_000 } else { 400 };
        let after = between(random, 0..latest);
        let kinds = one_of(random, &[Kinds::All, Kinds::Reads, Kinds::Writes]);
        let mut damage = Self { after, behaviour, kinds, key: None, node: None };
        match random.below(3) {
            0 => damage.key = Some(format!("k{}", random.below(keys))),
            1 if cluster == Cluster::Peers => damage.node = Some(one_of(random, &["n1", "n3"])),
            _ => {}
        }
        damage
    }
}
