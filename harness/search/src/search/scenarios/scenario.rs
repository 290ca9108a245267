//! A scenario: a sequence of faults that starts and ends with a healthy cluster.

use std::time::Duration;

use faultline_spec::workload::{Layout, REST, duration_words};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::storm::Storm;
use crate::search::needs::Needs;
use crate::search::subject::Subject;
use crate::search::subject::setup::{NODES, Setup};
use crate::search::timing::Timing;

pub(crate) const VICTIM: &str = "$victim";
/// The faults that take a node away for a while, and lose none of its data.
pub(crate) const ABSENCES: [&str; 3] = ["partition", "kill", "pause"];
/// An action has nothing to heal, so it needs no time.
pub(crate) const INSTANT: Duration = Duration::from_millis(1);
/// How long clients rest. Servers commonly begin their idle work after one to three seconds.
pub(crate) const REST_TIME: Duration = Duration::from_secs(5);
/// So many acknowledged writes put an absent node behind, and show that a cluster serves.
const WRITES: u32 = 10;
/// A node that misses so many writes needs a snapshot, if its system has a small limit for those.
const MANY_WRITES: u32 = 100;
/// The longest wait for them after a failover. Clients send at least 20 writes per second.
const MANY_WRITES_TIME: Duration = Duration::from_secs(10);

/// Scenarios that are alike, and share clusters. Reports list them in this order. Only stored
/// searches have `Return`, `Random`, `Clock`, `Swarm`, `Message` and `OtherSize`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Family {
    Storm,
    Commit,
    Response,
    Return,
    CatchUp,
    Random,
    NewCluster,
    Crash,
    Rest,
    Disk,
    Hook,
    CrashPoint,
    CrashStorm,
    Hold,
    Network,
    Clock,
    Swarm,
    Message,
    Repair,
    OtherSize,
}

impl Family {
    /// Returns its name in reports.
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Storm => "storms",
            Self::Commit => "lost commits",
            Self::Response => "lost responses",
            Self::Return => "returns",
            Self::CatchUp => "catch-ups",
            Self::Random => "random combinations",
            Self::NewCluster => "new cluster",
            Self::Crash => "crashes",
            Self::Rest => "rests",
            Self::Disk => "disks",
            Self::Hook => "hooks",
            Self::CrashPoint => "crash points",
            Self::CrashStorm => "storms at crash points",
            Self::Hold => "held file operations",
            Self::Network => "network",
            Self::Clock => "clocks",
            Self::Swarm => "swarm",
            Self::Message => "messages",
            Self::Repair => "repairs",
            Self::OtherSize => "other sizes",
        }
    }

    /// Whether its scenarios need small limits for snapshots. Those that aim at file operations do,
    /// because the operations were observed with these limits.
    fn needs_snapshots(self) -> bool {
        self.is_storm() || matches!(self, Self::CatchUp | Self::CrashPoint | Self::Hold)
    }

    pub(crate) fn is_storm(self) -> bool {
        matches!(self, Self::Storm | Self::CrashStorm)
    }

    /// Whether each scenario needs its own cluster, because it changes one permanently, needs a new
    /// one, or fills its whole life.
    pub(crate) fn runs_alone(self) -> bool {
        self.is_storm() || matches!(self, Self::NewCluster | Self::Repair)
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Scenario {
    /// What happens, in words. It identifies the scenario, whatever the timing.
    pub(crate) name: String,
    pub(crate) family: Family,
    /// The choices that it requires of its cluster.
    pub(crate) setup: Setup,
    pub(crate) rank: Rank,
    /// Whether it may leave a correct node broken, so that nothing can follow it on its cluster.
    pub(crate) is_last: bool,
    /// The storm that comes before its steps. Most scenarios have an empty one.
    pub(crate) storm: Storm,
    pub(crate) steps: Vec<Value>,
    pub(crate) needs: Needs,
}

/// The place of a scenario in its family. The lowest comes first, and the seed breaks ties.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Rank {
    /// Whether learning suggests that it has no effect.
    pub(crate) is_postponed: bool,
    /// The variations of a scenario have a later round than the scenario itself.
    pub(crate) round: usize,
    /// How often nodes execute the file operation that it aims at. Random faults miss rare ones.
    pub(crate) frequency: u64,
}

impl Scenario {
    pub(crate) fn in_round(mut self, round: usize) -> Self {
        self.rank.round = round;
        self
    }

    /// Lets the others of its family go first.
    pub(crate) fn postpone(&mut self) {
        self.rank.is_postponed = true;
    }

    /// Whether it can begin before failover is measured. Only then is an outage during a fault a
    /// finding, so a scenario that tests for one must wait.
    pub(crate) fn needs_no_timing(&self) -> bool {
        let requires_writes = |step: &Value| step["on"]["served"]["without"].is_string();
        match self.family {
            Family::NewCluster | Family::Commit => true,
            // The first storm keeps the pace that it is written for.
            Family::Storm => self.rank.round == 0,
            Family::Crash | Family::Rest | Family::Disk | Family::Hook => {
                !self.steps.iter().any(requires_writes)
            }
            _ => false,
        }
    }

    /// Whether its victim is the leader.
    pub(crate) fn aims_at_leader(&self) -> bool {
        self.steps.iter().any(|step| step["name"]["victim"] == "leader")
    }

    /// Adds up its storm and its steps that have a length. No shorter `duration` is valid.
    pub(crate) fn length_max(&self) -> Duration {
        let lengths =
            self.steps.iter().flat_map(|step| ["for", "wait", REST].map(|key| &step[key]));
        let lengths = lengths.filter_map(|length| humantime::parse_duration(length.as_str()?).ok());
        self.storm.length() + lengths.sum::<Duration>()
    }

    /// Returns all choices that its cluster must have.
    pub(crate) fn requirements(&self) -> Setup {
        self.setup.clone().prepared_for(self.needs.kinds())
    }

    /// Whether two scenarios can run on one cluster. Both or neither must cut the power, because a
    /// loss that shows only in the final reads would be blamed on that.
    pub(crate) fn can_share_cluster(&self, other: &Self) -> bool {
        let agree_on_power_loss = self.needs.has("power_loss") == other.needs.has("power_loss");
        let both_are_last = self.is_last && other.is_last;
        self.name != other.name
            && self.setup == other.setup
            && agree_on_power_loss
            && !both_are_last
    }

    pub(crate) fn rules(&self) -> Vec<Value> {
        let mut rules = self.storm.rules();
        if !self.steps.is_empty() {
            rules.push(json!({ "after": "recovery", "sequence": self.steps }));
        }
        rules
    }
}

/// Writes the steps of scenarios for a cluster of one size.
#[derive(Clone, Copy)]
pub(crate) struct Writer<'a> {
    pub(crate) subject: &'a Subject,
    pub(crate) timing: &'a Timing,
    pub(crate) nodes: u32,
    pub(crate) layout: &'a Layout,
}

impl<'a> Writer<'a> {
    /// Returns a writer for each size, the usual one first.
    pub(crate) fn all(subject: &'a Subject, timing: &'a Timing) -> Vec<Self> {
        let writer =
            |(nodes, layout): &'a (u32, Layout)| Self { subject, timing, nodes: *nodes, layout };
        subject.sizes.iter().map(writer).collect()
    }

    pub(crate) fn scenario(
        &self,
        family: Family,
        name: String,
        steps: Vec<Vec<Value>>,
    ) -> Scenario {
        let steps = steps.concat();
        let mut setup = Setup::default().with(NODES, self.nodes);
        if family.needs_snapshots() {
            setup = self.subject.with_small_snapshots(setup);
        }
        let needs = Needs::of_steps(&steps);
        Scenario {
            name,
            family,
            setup,
            rank: Rank::default(),
            is_last: false,
            storm: Storm::default(),
            needs,
            steps,
        }
    }

    /// Postpones a scenario that takes the leader away, if no failover was seen after that fault.
    /// Most of its time would go to a wait for writes that do not come.
    pub(crate) fn postpone_if_stalling(&self, scenario: &mut Scenario, victim: &str, fault: &str) {
        if victim == "leader" && !self.timing.fails_over(fault) {
            scenario.postpone();
        }
    }

    /// Whether the system, its links and the machine support the faults of a scenario.
    pub(crate) fn supports(&self, scenario: &Scenario) -> bool {
        let Self { subject, timing, .. } = self;
        let duration = 10 * subject.recovery(timing) + scenario.storm.length();
        let workload =
            || subject.with_rules(&scenario.setup, scenario.rules(), timing, duration, 0);
        scenario.needs.kinds().all(|kind| subject.allows(kind))
            && subject.validate(&workload()).is_ok()
    }

    pub(crate) fn has_peers(&self) -> bool {
        self.layout.nodes.len() > 1
    }

    pub(crate) fn voters(&self) -> usize {
        self.layout.voters().len()
    }

    /// Returns the targets that can be victims: the leader first, and a follower last.
    pub(crate) fn victims(&self) -> Vec<String> {
        if self.subject.has_leader() && self.voters() > 1 {
            vec!["leader".into(), "follower".into()]
        } else {
            vec![self.any_voter()]
        }
    }

    /// Returns a target for any voter. No target spans several roles, so if some nodes do not vote,
    /// it uses the largest voting role.
    pub(crate) fn any_voter(&self) -> String {
        let voting = self.layout.roles.iter().filter(|role| role.votes);
        let has_non_voters = self.voters() < self.layout.nodes.len();
        match voting.max_by_key(|role| role.nodes.len()) {
            Some(role) if has_non_voters => format!("any of {}", role.name),
            _ => "any".into(),
        }
    }

    pub(crate) fn leader(&self) -> String {
        self.victims().swap_remove(0)
    }

    pub(crate) fn follower(&self) -> String {
        self.victims().pop().unwrap_or_default()
    }

    /// Returns each victim with each fault that takes it away.
    pub(crate) fn absences(&self) -> Vec<(String, &'static str)> {
        let of = |victim: String| ABSENCES.map(|fault| (victim.clone(), fault));
        self.victims().into_iter().flat_map(of).collect()
    }

    /// Waits for a multiple of the failover time, or for a moment if that is less than one.
    pub(crate) fn wait(&self, factor: f64) -> Vec<Value> {
        wait(if factor < 1.0 { self.timing.moment(factor) } else { self.timing.t(factor) })
    }

    /// Waits until the others have moved on without the victim, if they ever do.
    pub(crate) fn fall_behind(&self, victim: &str, fault: &str) -> Vec<Value> {
        let served = json!({ "served": { "writes": WRITES, "without": VICTIM } });
        if self.voters() < 3 {
            self.wait(1.0)
        } else if victim == "follower" || self.timing.fails_over(fault) {
            [await_event(served, self.wait_for_writes()), self.wait(0.3)].concat()
        } else {
            self.allow_for(served, 1.0, self.timing.failover_limit())
        }
    }

    /// Keeps the victim away until it needs a snapshot, and lets it return.
    pub(crate) fn miss_many_writes(&self, kind: &str) -> Vec<Value> {
        let mut step = timed(self.many_writes_limit(), absence(kind));
        step[0]["until"] = json!({ "served": { "writes": MANY_WRITES, "without": VICTIM } });
        step
    }

    /// Like [`Self::miss_many_writes`], but the victim returns only when it is healed.
    pub(crate) fn stay_away(&self, kind: &str) -> Vec<Value> {
        let mut step = self.many_writes();
        step[0]["until"]["served"]["without"] = VICTIM.into();
        [inject_fault(absence(kind)), step].concat()
    }

    /// Waits until a node that is away needs a snapshot, if the others serve.
    pub(crate) fn many_writes(&self) -> Vec<Value> {
        let mut step = wait(self.many_writes_limit());
        step[0]["until"] = json!({ "served": { "writes": MANY_WRITES } });
        step
    }

    fn many_writes_limit(&self) -> Duration {
        self.timing.t(1.0) + MANY_WRITES_TIME
    }

    /// Waits until the nodes that are left serve, which they cannot without the victim.
    pub(crate) fn depend(&self) -> Vec<Value> {
        self.depend_despite("kill")
    }

    /// Waits until the nodes serve that a kind of fault has left, which may have hit the leader.
    pub(crate) fn depend_despite(&self, fault: &str) -> Vec<Value> {
        if self.timing.fails_over(fault) {
            [self.served(), self.wait(0.3)].concat()
        } else {
            let limit = self.subject.wait_limit(self.timing);
            self.allow_for(json!({ "served": { "writes": WRITES } }), 2.0, limit)
        }
    }

    /// Gives time to a failover that was never seen, and so is not required. A system that has
    /// none at all gets only a multiple of the assumed failover time.
    fn allow_for(&self, served: Value, factor: f64, limit: Duration) -> Vec<Value> {
        if self.timing.has_no_failover() {
            return self.wait(factor);
        }
        let mut step = wait(limit);
        step[0]["until"] = served;
        [step, self.wait(0.3)].concat()
    }

    /// Waits until a node is elected, if that happens at all.
    pub(crate) fn election(&self) -> Vec<Value> {
        let mut step = wait(self.timing.failover_limit());
        step[0]["until"] = json!({ "leader": "elected" });
        step
    }

    /// Waits until the cluster has acknowledged some writes.
    pub(crate) fn served(&self) -> Vec<Value> {
        await_event(json!({ "served": { "writes": WRITES } }), self.wait_for_writes())
    }

    /// Returns how long to wait for writes. An outage must be able to exceed the user's limit.
    fn wait_for_writes(&self) -> Duration {
        let limit = self.subject.overrides["expect"]["progress"]["within"].as_str();
        let limit = limit.and_then(|text| humantime::parse_duration(text).ok());
        self.subject.wait_limit(self.timing).max(2 * limit.unwrap_or_default())
    }

    pub(crate) fn ready(&self) -> Vec<Value> {
        await_event(json!({ "ready": VICTIM }), self.subject.stall_limit(self.timing))
    }

    pub(crate) fn all_ready(&self) -> Vec<Value> {
        await_event(json!({ "ready": "all" }), self.subject.stall_limit(self.timing))
    }

    /// Lets the cluster serve for a moment, if it can. A node with a disk error need not.
    pub(crate) fn run_on(&self) -> Vec<Value> {
        let mut step = self.wait(2.0);
        step[0]["until"] = json!({ "served": { "writes": WRITES } });
        [step, self.wait(0.3)].concat()
    }

    /// Makes the victim read its files again.
    pub(crate) fn restart(&self) -> Vec<Value> {
        self.restart_of(VICTIM)
    }

    pub(crate) fn restart_of(&self, node: &str) -> Vec<Value> {
        let how = ["kill", "terminate"].into_iter().find(|fault| self.subject.allows(fault));
        how.map_or_else(Vec::new, |how| [inject(how, node), heal(node)].concat())
    }

    /// Exposes the damage in a victim that has survived: restarts it, and depends on it.
    pub(crate) fn expose(&self, victim: &str) -> Vec<Value> {
        [self.restart(), self.ready(), self.depend_on(victim)].concat()
    }

    /// Waits until the victim is back. Equal digests then show that it has the right state. Without
    /// digests, a majority has to depend on it.
    pub(crate) fn verify(&self, victim: &str) -> Vec<Value> {
        let test = if self.subject.has_digests() { vec![] } else { self.depend_on(victim) };
        [self.ready(), test].concat()
    }

    /// Like [`Self::verify`], in a scenario that has named the `other` node already.
    pub(crate) fn verify_again(&self) -> Vec<Value> {
        if self.subject.has_digests() {
            return self.all_ready();
        }
        [self.all_ready(), inject("kill", "$other"), self.depend()].concat()
    }

    /// Like [`Self::expose`], in a scenario that has named the `other` node already.
    pub(crate) fn expose_again(&self) -> Vec<Value> {
        if !self.subject.allows("kill") {
            return Vec::new();
        }
        [self.restart(), self.all_ready(), inject("kill", "$other"), self.depend()].concat()
    }

    /// Kills another node, so that a majority needs the victim.
    pub(crate) fn depend_on(&self, victim: &str) -> Vec<Value> {
        if self.voters() < 3 || !self.subject.allows("kill") {
            return self.served();
        }
        [self.kill_other(victim), self.depend()].concat()
    }

    /// Kills the leader, unless the victim may be the leader again.
    pub(crate) fn kill_other(&self, victim: &str) -> Vec<Value> {
        let other = match victim {
            "follower" => "leader".into(),
            _ => self.any_voter(),
        };
        [name("other", &other), inject("kill", "$other")].concat()
    }
}

/// Returns the step that gives a name to the node that a target means, for use as `$name`.
pub(crate) fn name(name: &str, target: &str) -> Vec<Value> {
    vec![json!({ "name": { name: target } })]
}

/// Returns a fault that has no parameter but its node.
pub(crate) fn fault(kind: &str, node: &str) -> Value {
    json!({ kind: { if kind == "partition" { "isolate" } else { "node" }: node } })
}

/// Returns a fault that makes the victim miss writes.
fn absence(kind: &str) -> Value {
    let mut away = fault(kind, VICTIM);
    // Otherwise TCP would deliver the missed entries after the heal.
    if kind == "partition" {
        away[kind]["mode"] = "reject".into();
    }
    away
}

/// Only pages are torn, because the other modes tear more than ext4 does.
pub(crate) fn torn_power_loss(node: &str) -> Value {
    json!({ "power_loss": { "node": node, "torn": { "of": "pages" } } })
}

pub(crate) fn inject(kind: &str, node: &str) -> Vec<Value> {
    inject_fault(fault(kind, node))
}

pub(crate) fn inject_fault(fault: Value) -> Vec<Value> {
    vec![json!({ "inject": [fault] })]
}

/// Injects a fault for some time. `heal` does not end it.
pub(crate) fn timed(time: Duration, fault: Value) -> Vec<Value> {
    vec![json!({ "for": duration_words(time), "all_of": [fault] })]
}

/// Injects a fault for some time, while the next steps go on.
pub(crate) fn meanwhile(time: Duration, fault: Value) -> Vec<Value> {
    vec![json!({ "for": duration_words(time), "next": "0s", "all_of": [fault] })]
}

pub(crate) fn hook(name: &str) -> Value {
    json!({ "hook": { "name": name, "node": VICTIM } })
}

pub(crate) fn heal(node: &str) -> Vec<Value> {
    vec![json!({ "heal": node })]
}

pub(crate) fn wait(time: Duration) -> Vec<Value> {
    vec![json!({ "wait": duration_words(time) })]
}

/// Returns the step in which clients send nothing.
pub(crate) fn rest() -> Vec<Value> {
    vec![json!({ REST: duration_words(REST_TIME) })]
}

pub(crate) fn await_event(event: Value, limit: Duration) -> Vec<Value> {
    vec![json!({ "on": event, "within": duration_words(limit) })]
}
