//! What the cluster was like at a moment, in words: leaders, terms, faults.

use std::collections::{BTreeMap, BTreeSet};

use checker::analysis::Judgement;
use checker::history::History;
use checker::verdict::FaultReport;

use super::super::seconds;
use super::roles::{Lane, Role};
use super::run_data::RunData;
use super::tables::duration;

/// The most faults that are named.
const FAULTS_MAX: usize = 6;

/// Describes the cluster at `time` and the faults since `since`, a sentence each.
pub(super) fn describe(
    run_data: &RunData,
    run_verdict: &Judgement,
    since: u64,
    time: u64,
) -> Vec<String> {
    let impaired = impaired(&run_data.history, time);
    let mut sentences = roles(&run_data.lanes, time, &impaired);
    let lasted = |fault: &&FaultReport| {
        let ended = fault.ended.unwrap_or(u64::MAX);
        fault.began.is_some_and(|began| began <= time && ended >= since)
    };
    let faults: Vec<_> = run_verdict.faults.iter().filter(lasted).collect();
    let skipped = faults.len().saturating_sub(FAULTS_MAX);
    sentences.extend(faults[skipped..].iter().map(|fault| description(fault, time)));
    sentences
}

fn description(fault: &FaultReport, time: u64) -> String {
    let FaultReport { id, action, began, ended, .. } = fault;
    let began = seconds(began.unwrap_or_default());
    match ended.filter(|ended| *ended <= time) {
        None => format!("Fault {id} had been active since {began} s: {action}."),
        Some(ended) => format!(
            "Fault {id} had ended {} before: {action}, {began} to {} s.",
            duration(time - ended),
            seconds(ended)
        ),
    }
}

/// Says who led and who did not, and whose links to most others were faulty.
fn roles(lanes: &[Lane], time: u64, impaired: &BTreeMap<String, Vec<String>>) -> Vec<String> {
    let mut sentences = Vec::new();
    let mut followers = Vec::new();
    for lane in lanes {
        let node = &lane.node;
        let links = impaired.get(&lane.node);
        let behind = links.map_or_else(String::new, |others| {
            format!(", behind faulty links to {}", listed(others))
        });
        let of_term = |term| if term == 0 { String::new() } else { format!(" of term {term}") };
        match lane.at(time) {
            Some(now) if now.role == Role::Leader => {
                sentences.push(format!("{node} was leader{}{behind}.", of_term(now.term)));
            }
            Some(now) if now.role == Role::Candidate || links.is_some() => {
                let role = now.role.name();
                sentences.push(format!("{node} was {role} in term {}{behind}.", now.term));
            }
            Some(_) => followers.push(node.clone()),
            None => {}
        }
    }
    if !followers.is_empty() {
        let were = if followers.len() == 1 { "was follower" } else { "were followers" };
        sentences.push(format!("{} {were}.", listed(&followers)));
    }
    sentences
}

/// Finds the nodes whose links to more than half of the others were faulty, with these others.
fn impaired(history: &History, time: u64) -> BTreeMap<String, Vec<String>> {
    let mut conditions = history.nemesis().iter().filter(|event| event.f == "conditions");
    let Some(last) = conditions.rfind(|event| event.time <= time) else { return BTreeMap::new() };
    let mut others: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for link in last.value["impaired"].as_array().into_iter().flatten() {
        let (Some(from), Some(to)) = (link[0].as_str(), link[1].as_str()) else { continue };
        others.entry(from.into()).or_default().insert(to.into());
        others.entry(to.into()).or_default().insert(from.into());
    }
    // Only nodes that a fault touched are known here. If it isolated one, that one touches all.
    let most = others.values().map(BTreeSet::len).max().unwrap_or(0);
    let nodes_with_most = others.values().filter(|links| links.len() == most).count();
    let is_isolation = 2 * nodes_with_most <= others.len();
    others.retain(|_, links| is_isolation && links.len() == most);
    others.into_iter().map(|(node, links)| (node, links.into_iter().collect())).collect()
}

/// Joins names: `n1, n2 and n3`.
fn listed(names: &[String]) -> String {
    match names {
        [] => String::new(),
        [only] => only.clone(),
        [first @ .., last] => format!("{} and {last}", first.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::super::roles::Segment;
    use super::*;

    #[test]
    fn an_isolated_leader_is_named_beside_the_new_one() {
        let lane = |node: &str, role, term| Lane {
            node: node.into(),
            segments: vec![Segment { from: 0, to: 10, role, term }],
        };
        let lanes = [
            lane("n1", Role::Follower, 5),
            lane("n2", Role::Leader, 4),
            lane("n3", Role::Leader, 5),
            lane("n4", Role::Follower, 5),
        ];
        let others = ["n1", "n3", "n4"].map(String::from).to_vec();
        let impaired = BTreeMap::from([("n2".to_string(), others)]);
        let description = roles(&lanes, 5, &impaired);
        assert_eq!(
            description,
            [
                "n2 was leader of term 4, behind faulty links to n1, n3 and n4.",
                "n3 was leader of term 5.",
                "n1 and n4 were followers."
            ]
        );
        assert!(roles(&lanes, 10, &impaired).is_empty(), "nobody knows what came after");
    }

    #[test]
    fn only_the_isolated_node_is_reported_to_be_behind_faulty_links() {
        let links = serde_json::json!([["n1", "n3"], ["n2", "n3"], ["n3", "n1"], ["n3", "n2"]]);
        let event = serde_json::json!({
            "index": 0, "time": 3, "process": "nemesis", "type": "info", "f": "conditions",
            "value": { "impaired": links },
        });
        let history = History::pair(vec![serde_json::from_value(event).unwrap()]).unwrap();
        let behind = BTreeMap::from([("n3".to_string(), vec!["n1".to_string(), "n2".to_string()])]);
        assert_eq!(impaired(&history, 5), behind);
        assert!(impaired(&history, 2).is_empty());
    }
}
