//! Histories of a correct store whose versions have too many orders to try them all.

use checker::history::History;
use checker::transactions::Consistency;
use checker::verdict::Verdict;
use serde_json::{Value, json};

use super::deletes::verified;
use super::support::{Random, of_events};

const KEYS: usize = 4;

/// Records overlapping transactions. Those that only read are up to `staleness` commits behind.
/// With `timeouts`, some have an unknown outcome and take effect late, and some delete.
fn recorded(count: u64, staleness: u64, timeouts: bool, random: &mut Random) -> History {
    let mut states = vec![vec![Value::Null; KEYS]];
    let mut events = Vec::new();
    for number in 0..count {
        let step = |at| match (random.below(KEYS as u64), random.below(8)) {
            (key, 0) if timeouts => json!(["w", key, null]),
            (key, 0..4) => json!(["w", key, 3 * number + at]),
            (key, _) => json!(["r", key, null]),
        };
        let mut steps: Vec<_> = (0..=number % 3).map(step).collect();
        let is_unknown = timeouts && random.one_in(8);
        let begin = (number + 100) - random.below(if is_unknown { 100 } else { 8 });
        events.push((2 * begin, (number, "invoke".to_string(), json!(steps))));
        let writes = steps.iter().any(|step| step[0] == "w");
        let behind = if writes { 0 } else { random.below(staleness + 1) as usize };
        let mut state = states[states.len().saturating_sub(1 + behind)].clone();
        for step in &mut steps {
            let value = &mut state[step[1].as_u64().unwrap() as usize];
            if step[0] == "w" { *value = step[2].clone() } else { step[2] = value.clone() }
        }
        states.extend((writes && !(is_unknown && random.one_in(2))).then_some(state));
        let end = number + 100 + random.below(8);
        events.extend((!is_unknown).then(|| (2 * end + 1, (number, "ok".into(), json!(steps)))));
    }
    events.sort_by_key(|(time, _)| *time);
    of_events(events.into_iter().map(|(_, event)| event).collect())
}

#[test]
fn serializable_history_has_every_weaker_model() {
    let history = recorded(300, 30, false, &mut Random(1));
    for level in Consistency::all().filter(|it| Consistency::Serializable.is_at_least(*it)) {
        assert_eq!(verified(&history, level).report.verdict, Verdict::Valid, "{level}");
    }
}

#[test]
fn deletes_of_unknown_outcome_may_take_effect_late() {
    let history = recorded(1_500, 0, true, &mut Random(2));
    assert_eq!(verified(&history, Consistency::StrictSerializable).report.verdict, Verdict::Valid);
}
