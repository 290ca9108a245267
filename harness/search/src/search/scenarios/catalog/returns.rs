//! Scenarios in which nodes are away for a while, with their data intact.

use serde_json::{Value, json};

use crate::search::scenarios::scenario::{
    ABSENCES, Family, Scenario, VICTIM, Writer, heal, inject, name,
};

/// When the second fault begins, relative to the victim's return.
#[derive(Clone, Copy)]
enum Moment {
    LongBefore,
    JustBefore,
    JustAfter,
    OnceReady,
}

const MOMENTS: [(Moment, &str); 4] = [
    (Moment::LongBefore, "long before it returns"),
    (Moment::JustBefore, "just before it returns"),
    (Moment::JustAfter, "just after it returns"),
    (Moment::OnceReady, "once it is ready again"),
];

/// The nodes that a fault affects: one target, and some followers.
struct Faulty<'a> {
    /// The name of the first node. The others are numbered.
    name: &'a str,
    fault: &'a str,
    target: &'a str,
    /// How many nodes it affects, including the target.
    nodes: usize,
}

impl Faulty<'_> {
    /// Returns the names of the nodes: `victim`, `victim2` and so on.
    fn names(&self) -> impl Iterator<Item = String> {
        let numbered = (2..=self.nodes).map(|number| format!("{}{number}", self.name));
        [self.name.to_string()].into_iter().chain(numbered)
    }

    /// Returns the steps that give the nodes their names.
    fn naming_steps(&self, writer: &Writer<'_>) -> Vec<Value> {
        let target = |place| if place == 0 { self.target.into() } else { writer.follower() };
        self.names().enumerate().flat_map(|(place, it)| name(&it, &target(place))).collect()
    }

    fn inject(&self) -> Vec<Value> {
        self.names().flat_map(|name| inject(self.fault, &format!("${name}"))).collect()
    }

    fn heal(&self) -> Vec<Value> {
        self.names().flat_map(|name| heal(&format!("${name}"))).collect()
    }

    fn words(&self) -> String {
        let more =
            if self.nodes > 1 { format!(" and {} more", self.nodes - 1) } else { String::new() };
        format!("{} {}{more}", self.fault, self.target)
    }
}

/// A node falls behind, and returns around a second fault that makes it necessary for a majority.
pub(super) fn returns(writer: &Writer<'_>) -> Vec<Scenario> {
    // How many nodes the first and the second fault affect. Each affects at most a minority.
    let widths = match writer.voters().saturating_sub(1) / 2 {
        0 => vec![],
        1 => vec![(1, 1)],
        minority => vec![(1, 1), (1, minority), (minority, minority)],
    };
    let leader = writer.leader();
    let follower = writer.follower();
    let mut all = Vec::new();
    for (victims, others) in widths {
        for (target, fault) in writer.absences() {
            let first = Faulty { name: "victim", fault, target: &target, nodes: victims };
            for (fault, target) in [("kill", &leader), ("partition", &follower)] {
                let second = Faulty { name: "other", fault, target, nodes: others };
                all.extend(
                    MOMENTS.map(|(moment, when)| one_return(writer, &first, &second, moment, when)),
                );
            }
        }
    }
    all
}

/// Builds the scenario in which `second` begins at `moment`, which `when` describes.
fn one_return(
    writer: &Writer<'_>,
    first: &Faulty<'_>,
    second: &Faulty<'_>,
    moment: Moment,
    when: &str,
) -> Scenario {
    let around = match moment {
        Moment::LongBefore => [second.inject(), writer.wait(1.0), first.heal()].concat(),
        Moment::JustBefore => [second.inject(), first.heal()].concat(),
        Moment::JustAfter => [first.heal(), second.inject()].concat(),
        Moment::OnceReady => {
            [first.heal(), writer.ready(), writer.wait(0.2), second.inject()].concat()
        }
    };
    let behind = writer.fall_behind(first.target, first.fault);
    let steps = vec![
        first.naming_steps(writer),
        first.inject(),
        behind,
        second.naming_steps(writer),
        around,
        writer.depend(),
        if first.fault == "kill" {
            vec![]
        } else {
            [second.heal(), writer.expose_again()].concat()
        },
    ];
    let away = first.words();
    let then = second.words();
    let mut scenario = writer.scenario(Family::Return, format!("{away}; {then} {when}"), steps);
    writer.postpone_if_stalling(&mut scenario, first.target, first.fault);
    scenario
}

/// One node, or all of them, is away. Nothing else fails meanwhile.
pub(super) fn crashes(writer: &Writer<'_>) -> Vec<Scenario> {
    let others = writer.layout.roles.iter().filter(|role| !role.votes);
    let victims =
        writer.victims().into_iter().chain(others.map(|it| format!("any of {}", it.name)));
    let mut all = Vec::new();
    for victim in victims {
        let faults = ABSENCES.into_iter().chain(["terminate"]);
        for fault in faults.filter(|fault| *fault != "partition" || writer.layout.nodes.len() > 1) {
            let away = [name("victim", &victim), inject(fault, VICTIM)].concat();
            // Leases and sessions expire only during a long absence.
            for (length, words) in [(0.3, "briefly"), (2.0, "for long")] {
                let steps = vec![
                    away.clone(),
                    writer.wait(length),
                    heal(VICTIM),
                    writer.wait(0.5),
                    ending(writer, fault),
                ];
                all.push(writer.scenario(
                    Family::Crash,
                    format!("{fault} {victim} {words}"),
                    steps,
                ));
            }
        }
    }
    let steps = vec![inject("kill", "all"), writer.wait(0.2), heal("all")];
    all.push(writer.scenario(Family::Crash, "kill all".into(), steps));
    all
}

/// Depends on the restarted victim. It requires no writes, so that clients may contend for locks.
fn ending(writer: &Writer<'_>, fault: &str) -> Vec<Value> {
    let restart = if ["kill", "terminate"].contains(&fault) { vec![] } else { writer.restart() };
    let can_depend = writer.voters() > 2 && writer.subject.allows("kill");
    let other = if can_depend { writer.kill_other("any") } else { vec![] };
    let mut stay = writer.wait(1.5);
    stay[0]["until"] = json!({ "served": { "writes": 100 } });
    [restart, writer.ready(), other, stay].concat()
}
