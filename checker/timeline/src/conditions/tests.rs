use super::*;

fn conditions(value: serde_json::Value) -> Conditions {
    serde_json::from_value(value).unwrap()
}

fn set(names: &[&str]) -> BTreeSet<String> {
    names.iter().map(ToString::to_string).collect()
}

fn links(links: &[(&str, &str)]) -> BTreeSet<Link> {
    links.iter().map(|(from, to)| (from.to_string(), to.to_string())).collect()
}

fn five() -> Conditions {
    conditions(serde_json::json!({ "voters": [["n1", "n2", "n3", "n4", "n5"]] }))
}

fn healthy(conditions: &Conditions, premise: Premise) -> String {
    conditions.healthy_voters(premise).unwrap_or_default().join(" ")
}

#[test]
fn a_majority_is_healthy_without_the_nodes_and_links_that_faults_touch() {
    let mut some = five();
    assert_eq!(healthy(&some, Premise::Majority), "n1 n2 n3 n4 n5");
    some.down = set(&["n1"]);
    some.outage.stopped = set(&["n1"]);
    assert_eq!(healthy(&some, Premise::Majority), "n2 n3 n4 n5");
    some.impaired = links(&[("n2", "n3")]);
    assert_eq!(healthy(&some, Premise::Majority), "n3 n4 n5");
    some.impaired.extend(links(&[("n4", "n5")]));
    assert_eq!(healthy(&some, Premise::Majority), "");
}

#[test]
fn a_ring_of_majorities_is_healthy_for_one_voter_only() {
    let mut ring = five();
    let cut = [("n1", "n3"), ("n1", "n4"), ("n2", "n4"), ("n2", "n5"), ("n3", "n5")];
    ring.impaired = links(&cut);
    ring.outage.cut = links(&cut);
    assert_eq!(healthy(&ring, Premise::Majority), "");
    assert_eq!(healthy(&ring, Premise::OneVoter), "n1 n2 n5");
}

#[test]
fn nothing_is_expected_while_a_slow_node_may_lead() {
    let mut some = five();
    let around_n1 = [("n1", "n2"), ("n1", "n3"), ("n1", "n4"), ("n1", "n5")];
    some.impaired = links(&around_n1);
    assert_eq!(healthy(&some, Premise::Majority), "", "its followers may still hear n1");
    some.outage.cut = links(&around_n1);
    assert_eq!(healthy(&some, Premise::Majority), "n2 n3 n4 n5", "n1 is cut off");
    some.clients_impaired = set(&["n3"]);
    assert_eq!(healthy(&some, Premise::Majority), "", "n3 may lead, and clients do not reach it");
}

#[test]
fn a_joint_change_needs_both_majorities() {
    let joint = |down: &[&str]| {
        let voters = serde_json::json!([["n1", "n2", "n3"], ["n3", "n4", "n5"]]);
        let mut joint = conditions(serde_json::json!({ "voters": voters }));
        joint.down = set(down);
        joint.outage.stopped = set(down);
        healthy(&joint, Premise::Majority)
    };
    assert_eq!(joint(&["n1", "n5"]), "n2 n3 n4");
    assert_eq!(joint(&["n1", "n2"]), "");
    let unknown = conditions(serde_json::json!({ "voters": null }));
    assert_eq!(healthy(&unknown, Premise::Majority), "");
}

#[test]
fn stretch_outlasts_the_lines_between_the_end_of_a_fault_and_its_conditions() {
    let second = 1_000_000_000;
    let at = |from, down: &[&str], stopped: &[&str]| {
        let mut conditions = five();
        conditions.down = set(down);
        conditions.outage.stopped = set(stopped);
        Period { from, conditions }
    };
    let storm = |gap| {
        let ending = [at(2 * second, &["n1"], &[]), at(2 * second + gap, &[], &[])];
        [at(0, &[], &[]), at(second, &["n1"], &["n1"])].into_iter().chain(ending).collect()
    };
    let lengths = |periods: Vec<Period>| -> Vec<_> {
        let stretches =
            healthy_stretches(&periods, Premise::Majority, SlowLeader::Excuses, 9 * second);
        stretches.iter().map(|stretch| stretch.to - stretch.from).collect()
    };
    assert_eq!(lengths(storm(100_000)), [9 * second]);
    assert_eq!(lengths(storm(second)).len(), 2, "n1 is slow for a second and may lead");
}

#[test]
fn a_stretch_lasts_while_one_majority_is_healthy() {
    let at = |from, down: &[&str]| {
        let mut conditions = five();
        conditions.down = set(down);
        conditions.outage.stopped = set(down);
        Period { from, conditions }
    };
    let periods = [at(0, &[]), at(10, &["n1"]), at(20, &["n2"]), at(30, &["n3"]), at(40, &[])];
    let stretches = healthy_stretches(&periods, Premise::Majority, SlowLeader::Excuses, 50);
    let found: Vec<_> = stretches
        .iter()
        .map(|stretch| (stretch.from, stretch.to, stretch.voters.join(" ")))
        .collect();
    let expected = [(0, 30, "n3 n4 n5".to_string()), (20, 50, "n1 n4 n5".to_string())];
    assert_eq!(found, expected);
}

/// The stretches, found by looking from each period on its own.
fn found_one_by_one(periods: &[Period], premise: Premise, end: u64) -> Vec<(u64, u64)> {
    let begin = |place: usize| periods.get(place).map_or(end, |period| period.from);
    let mut found: Vec<(u64, u64)> = Vec::new();
    for first in 0..periods.len() {
        let mut all = periods[first].conditions.clone();
        if healthy(&all, premise).is_empty() {
            continue;
        }
        let goes_on = |place: &usize| {
            let new = &periods[*place].conditions;
            all.add(new);
            let is_brief = begin(place + 1) - begin(*place) <= TRANSITION_MAX;
            all.voters == new.voters
                && all.untouched_voters(premise).is_some()
                && (is_brief || !new.leader_may_be_impaired())
        };
        let to = begin(first + 1 + (first + 1..periods.len()).take_while(goes_on).count());
        if found.last().is_none_or(|(_, last)| *last < to) {
            found.push((begin(first), to));
        }
    }
    found
}

proptest::proptest! {
    #[test]
    fn stretches_are_those_found_one_by_one(
        generated in proptest::collection::vec((0_u8..12, 0_u8..12, 0_u64..3, 0_u8..20), 0..20)
    ) {
        let mut from = 0;
        let period = |(down, link, length, voters): (u8, u8, u64, u8)| {
            let mut conditions = five();
            let name = |number: u8| format!("n{}", number % 5 + 1);
            if voters == 0 {
                conditions.voters.as_mut().unwrap()[0].remove("n5");
            }
            if down < 5 {
                conditions.down.insert(name(down));
                conditions.outage.stopped.extend((length > 0).then(|| name(down)));
            }
            if link < 5 {
                conditions.impaired.insert((name(link), name(link + 1)));
            }
            from += 1 + length * TRANSITION_MAX;
            Period { from, conditions }
        };
        let periods: Vec<_> = generated.into_iter().map(period).collect();
        for premise in [Premise::Majority, Premise::OneVoter] {
            let end = u64::MAX / 2;
            let found = healthy_stretches(&periods, premise, SlowLeader::Excuses, end);
            let found: Vec<_> = found.iter().map(|stretch| (stretch.from, stretch.to)).collect();
            proptest::prop_assert_eq!(found, found_one_by_one(&periods, premise, end));
        }
    }
}
