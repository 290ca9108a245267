//! A random script: the cluster, its clients, its faults, and what goes wrong in the server.

use std::ops::Range;

use faultline_base::random::{Random, stream};

/// Milliseconds since the run began.
pub(super) type Millis = u64;

/// The end of trouble that outlasts every run.
pub(super) const FOREVER: Millis = 1_000_000;

#[derive(Clone, Debug)]
pub(super) struct Script {
    pub(super) seed: u64,
    pub(super) goal: Goal,
    pub(super) limit: Millis,
    pub(super) cluster: Cluster,
    pub(super) clients: Clients,
    /// In order, and never empty.
    pub(super) faults: Vec<Fault>,
    pub(super) trouble: Trouble,
    pub(super) rest: Range<Millis>,
    /// When the host is measured to be slow. That does not delay the server.
    pub(super) noise: Range<Millis>,
    pub(super) duration: Millis,
    /// How long the run lasts after its final reads, as it does to compare digests.
    pub(super) epilogue: Millis,
}

/// The key of `expect`, or the warning, that a script tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Goal {
    Progress(Kinds),
    GapMax(Kinds),
    RecoveryMax,
    RecoversWithin,
    RecoversTo,
    RecoversBetweenRules,
    Degraded,
    WriteOutage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kinds {
    All,
    Reads,
    Writes,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cluster {
    Single,
    /// Three nodes that all serve.
    Peers,
    /// Three nodes, of which only the leader serves. A deposed one forwards requests for a while.
    Led {
        forwards: Millis,
    },
}

#[derive(Clone, Debug)]
pub(super) struct Clients {
    pub(super) count: u64,
    pub(super) rate: u64,
    pub(super) timeout: Millis,
    pub(super) routing: &'static str,
    pub(super) keys: u64,
}

#[derive(Clone, Debug)]
pub(super) struct Fault {
    pub(super) node: &'static str,
    /// A paused node keeps its clients waiting. A killed one refuses their connections.
    pub(super) is_pause: bool,
    pub(super) time: Range<Millis>,
}

/// What the server does wrong, when, and to which requests.
#[derive(Clone, Debug)]
pub(super) struct Trouble {
    pub(super) behaviour: Behaviour,
    pub(super) time: Range<Millis>,
    pub(super) kinds: Kinds,
    pub(super) key: Option<&'static str>,
    pub(super) node: Option<&'static str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Behaviour {
    /// It responds when the trouble ends.
    Hang,
    /// It never responds.
    Drop,
    /// It responds with an error after this time.
    Refuse(Millis),
    /// It serves after this time.
    Slow(Millis),
    /// Each fault leaves it with 60 % of its capacity.
    Decline,
}

/// A change of a script that must not make its result better, or must not change it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Change {
    LongerTrouble,
    Noise,
    LongerTimeout,
    Rest,
    Shift,
}

impl Script {
    /// Independent choices seldom give some situations, so every fifth script is drawn until it is
    /// one of them.
    pub(super) fn random(seed: u64) -> Self {
        const RARE: [fn(&Script) -> bool; 4] = [
            Script::harms_one_node,
            Script::refuses_one_kind,
            Script::fails_rare_kind,
            Script::deposes_leader_early,
        ];
        let random = &mut stream(seed, "script");
        let wanted = RARE.get(seed as usize % 20);
        loop {
            let script = Self::draw(seed, random);
            if wanted.is_none_or(|is_wanted| is_wanted(&script)) {
                return script;
            }
        }
    }

    fn draw(seed: u64, random: &mut Random) -> Self {
        let goal = Goal::random(random);
        let limit = match goal {
            Goal::WriteOutage => 10_000,
            Goal::Progress(_) | Goal::GapMax(_) | Goal::RecoveryMax => {
                between(random, 1_500..4_000)
            }
            _ => between(random, 4_000..6_000),
        };
        let cluster = Cluster::random(random);
        let declines = goal == Goal::RecoversTo && random.chance(0.2);
        let faults = Fault::random(random, cluster, if declines { 4 } else { 1 });
        let healed = faults[faults.len() - 1].time.end;
        let duration = healed + one_of(random, &[0, 1_000, 5_000, 5_000, 9_000]);

        let mut trouble = Trouble::random(random, cluster, goal, &faults[0].time, duration, limit);
        let mut clients = Clients::random(random, cluster);
        if declines {
            trouble = Trouble::everywhere(Behaviour::Decline, 0..FOREVER);
            clients.timeout = 5_000;
        }
        Self {
            seed,
            goal,
            limit,
            cluster,
            clients,
            faults,
            trouble,
            rest: 0..0,
            noise: 0..0,
            duration,
            epilogue: one_of(random, &[0, 0, 6_000]),
        }
    }

    /// Returns a script that differs in one respect.
    pub(super) fn changed(&self) -> (Change, Self) {
        use Change::*;
        let random = &mut stream(self.seed, "change");
        let change = one_of(random, &[LongerTrouble, Noise, Noise, LongerTimeout, Rest, Shift]);
        let mut script = self.clone();
        match change {
            LongerTrouble => script.trouble.time.end += between(random, 4_000..12_000),
            Noise => script.noise = self.random_noise(random),
            LongerTimeout => script.clients.timeout *= 8,
            Rest => script.add_rest(random),
            Shift => script.shift(between(random, 1..3_000)),
        }
        (change, script)
    }

    pub(super) fn nodes(&self) -> &'static [&'static str] {
        if self.cluster == Cluster::Single { &["n1"] } else { &["n1", "n2", "n3"] }
    }

    /// Returns when the last fault ends.
    pub(super) fn healed(&self) -> Millis {
        self.faults[self.faults.len() - 1].time.end
    }

    /// Returns the workload, without the faults.
    pub(super) fn workload(&self) -> String {
        let Clients { count, rate, timeout, routing, keys } = self.clients;
        let file = if matches!(self.cluster, Cluster::Led { .. }) { "led" } else { "leaderless" };
        format!(
            "system: {{ file: {file}.yaml, nodes: {} }}\n\
             clients: {{ count: {count}, rate: {rate}/s, timeout: {timeout}ms, routing: {routing} }}\n\
             workload: {{ kind: register, keys: {keys}, mix: {{ read: 1, write: 1 }} }}\n\
             duration: {}ms\n\
             faults: [{{ at: 0s, for: 1ms, all_of: [kill: {{ node: n1 }}] }}]\n\
             expect: {{ faults: 0, {} }}\n",
            self.nodes().len(),
            self.duration,
            self.expectation(),
        )
    }

    fn harms_one_node(&self) -> bool {
        let is_seen = self.clients.rate >= 40 && self.duration > self.healed() + 4_000;
        let is_one_of_peers = self.cluster == Cluster::Peers && self.trouble.node.is_some();
        self.goal == Goal::Degraded && is_one_of_peers && self.has_lasting_trouble() && is_seen
    }

    fn refuses_one_kind(&self) -> bool {
        let is_limited = [Goal::GapMax(Kinds::Reads), Goal::RecoversWithin].contains(&self.goal);
        let is_refused =
            self.trouble.kinds == Kinds::Reads && self.trouble.behaviour == Behaviour::Refuse(1);
        is_limited && is_refused && self.has_lasting_trouble() && self.clients.rate >= 20
    }

    fn fails_rare_kind(&self) -> bool {
        let is_rare = self.trouble.kinds == Kinds::Reads && self.faults[0].time.start < 1_000;
        self.goal == Goal::RecoversBetweenRules && is_rare && self.has_lasting_trouble()
    }

    fn deposes_leader_early(&self) -> bool {
        let Fault { node, time, .. } = &self.faults[0];
        let is_deposed = self.cluster == Cluster::Led { forwards: 3_000 } && *node == "n1";
        is_deposed && time.start < 1_000 && self.trouble.time.is_empty()
    }

    fn has_lasting_trouble(&self) -> bool {
        self.trouble.time.end > self.duration + 2 * self.limit
    }

    fn expectation(&self) -> String {
        let limit = format!("{}ms", self.limit);
        match self.goal {
            Goal::Progress(Kinds::Writes) => format!("progress: {{ within: {limit}, of: writes }}"),
            Goal::Progress(_) => format!("progress: {{ within: {limit} }}"),
            Goal::GapMax(Kinds::All) => format!("gap_max: {limit}"),
            Goal::GapMax(Kinds::Reads) => format!("gap_max: {{ read: {limit} }}"),
            Goal::GapMax(Kinds::Writes) => format!("gap_max: {{ write: {limit} }}"),
            Goal::RecoveryMax => format!("recovery_max: {limit}"),
            Goal::RecoversTo => format!("recovers_within: {limit}, recovers_to: 50%"),
            Goal::WriteOutage => String::new(),
            Goal::RecoversWithin | Goal::RecoversBetweenRules | Goal::Degraded => {
                format!("recovers_within: {limit}")
            }
        }
    }

    fn random_noise(&self, random: &mut Random) -> Range<Millis> {
        if random.chance(0.5) {
            return 0..FOREVER;
        }
        let from = between(random, 0..self.duration + self.limit);
        from..from + between(random, 1_000..8_000)
    }

    /// Adds a rest after the faults. Half of them have a slow host.
    fn add_rest(&mut self, random: &mut Random) {
        let from = between(random, self.healed()..self.duration + 1);
        self.rest = from..from + between(random, 500..6_000);
        self.duration = self.duration.max(self.rest.end);
        if random.chance(0.5) {
            self.noise = self.rest.start.next_multiple_of(1_000)..self.rest.end / 1_000 * 1_000;
        }
    }

    fn shift(&mut self, by: Millis) {
        let faults = self.faults.iter_mut().map(|fault| &mut fault.time);
        for time in faults.chain([&mut self.trouble.time]) {
            *time = time.start + by..time.end + by;
        }
        self.duration += by;
    }
}

impl Goal {
    pub(super) const ALL: [Self; 11] = [
        Self::Progress(Kinds::All),
        Self::Progress(Kinds::Writes),
        Self::GapMax(Kinds::All),
        Self::GapMax(Kinds::Reads),
        Self::GapMax(Kinds::Writes),
        Self::RecoveryMax,
        Self::RecoversWithin,
        Self::RecoversTo,
        Self::RecoversBetweenRules,
        Self::Degraded,
        Self::WriteOutage,
    ];

    fn random(random: &mut Random) -> Self {
        // `degraded` has the most ways to go wrong.
        if random.chance(0.15) { Self::Degraded } else { one_of(random, &Self::ALL) }
    }
}

impl Kinds {
    pub(super) fn includes(self, other: Self) -> bool {
        self == Self::All || self == other
    }

    /// Returns the writes for the reads, and otherwise the reads.
    pub(super) fn others(self) -> Self {
        if self == Self::Reads { Self::Writes } else { Self::Reads }
    }
}

impl Cluster {
    fn random(random: &mut Random) -> Self {
        let forwards = one_of(random, &[0, 3_000]);
        one_of(random, &[Self::Single, Self::Peers, Self::Led { forwards }])
    }
}

impl Clients {
    fn random(random: &mut Random, cluster: Cluster) -> Self {
        let routing = match cluster {
            Cluster::Led { .. } => one_of(random, &["pinned", "any", "leader"]),
            Cluster::Single | Cluster::Peers => one_of(random, &["pinned", "any"]),
        };
        // A node without a client of its own is never tested.
        let is_one_for_each = routing == "pinned" && cluster != Cluster::Single;
        let counts: &[u64] = if is_one_for_each { &[3, 4, 6] } else { &[1, 2, 4, 6] };
        Self {
            count: one_of(random, counts),
            rate: one_of(random, &[10, 20, 40]),
            timeout: one_of(random, &[500, 1_000, 2_500, 5_000]),
            routing,
            keys: one_of(random, &[1, 2, 3]),
        }
    }
}

impl Fault {
    fn random(random: &mut Random, cluster: Cluster, count: usize) -> Vec<Self> {
        let node = if cluster == Cluster::Single { "n1" } else { one_of(random, &["n1", "n2"]) };
        let mut from = if random.chance(0.1) { 300 } else { between(random, 2_000..5_000) };
        let mut faults = Vec::new();
        for _ in 0..count {
            let to = from + between(random, 300..2_500);
            faults.push(Self { node, is_pause: random.chance(0.5), time: from..to });
            from = to + 4_000;
        }
        faults
    }
}

impl Trouble {
    fn everywhere(behaviour: Behaviour, time: Range<Millis>) -> Self {
        Self { behaviour, time, kinds: Kinds::All, key: None, node: None }
    }

    fn random(
        random: &mut Random,
        cluster: Cluster,
        goal: Goal,
        fault: &Range<Millis>,
        duration: Millis,
        limit: Millis,
    ) -> Self {
        use Behaviour::*;
        let behaviour = one_of(random, &[Hang, Hang, Drop, Refuse(1), Refuse(200), Slow(400)]);
        let from = match goal {
            Goal::Progress(_) | Goal::GapMax(_) | Goal::WriteOutage => {
                between(random, fault.start..duration + 1)
            }
            _ => fault.end,
        };
        let length = match random.below(5) {
            0 => 0,
            1 => between(random, 0..limit),
            2 => FOREVER,
            _ => between(random, limit..4 * limit),
        };

        let mut trouble = Self::everywhere(behaviour, from..from + length);
        match random.below(if goal == Goal::Degraded { 5 } else { 8 }) {
            0 => trouble.kinds = Kinds::Reads,
            1 => trouble.kinds = Kinds::Writes,
            2 => trouble.key = Some("k0"),
            3 if cluster != Cluster::Single => trouble.node = Some("n2"),
            _ => {}
        }
        trouble
    }

    /// Whether it meets every request of these kinds.
    pub(super) fn covers(&self, kinds: Kinds) -> bool {
        self.kinds.includes(kinds) && self.key.is_none() && self.node.is_none()
    }

    /// Whether the requests that it meets are not served while it lasts.
    pub(super) fn is_outage(&self) -> bool {
        matches!(self.behaviour, Behaviour::Hang | Behaviour::Drop | Behaviour::Refuse(_))
    }
}

pub(super) fn between(random: &mut Random, range: Range<u64>) -> u64 {
    range.start + random.below(range.end - range.start)
}

pub(super) fn one_of<T: Copy>(random: &mut Random, items: &[T]) -> T {
    *random.pick(items).unwrap()
}
