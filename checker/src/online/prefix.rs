//! Checks a growing history with the offline checker, again and again.
//!
//! The offline checker assumes that an operation without a completion may take effect or not, and
//! that is true of every operation that is open when the prefix ends. So a violation in a prefix is
//! one in the whole history. Checks that depend on the end of the history, such as lost elements,
//! wait for it, and so do objects that need only be sequential.
//! Memory is that of the history in columns, some 50 bytes an operation, and that of one check.

use std::time::Duration;

use checker_base::history::{Event, HistoryBuilder, Malformed};
use checker_base::models::Model;
use checker_base::report::CheckReport;
use checker_base::specification::ObjectConsistency;

use super::throttle::Throttle;
use crate::checks::{self, Input};
use crate::prepare;
use crate::settings::Settings;

/// The time limit of a search on one prefix. The offline checker has more time for the whole
/// history.
const SEARCH_TIME_MAX: Duration = Duration::from_secs(2);

/// The history so far.
#[derive(Debug)]
pub(super) struct Prefix {
    growing: HistoryBuilder,
    /// The models by which the history is checked. Without any, the model is guessed.
    models: Vec<Model>,
    settings: Settings,
    throttle: Throttle,
    /// Whether an operation has completed since the last look.
    is_new: bool,
    /// The reason why the history is no longer checked.
    left: Option<String>,
}

impl Prefix {
    pub(super) fn new(models: Vec<Model>, settings: &Settings) -> Self {
        let mut settings = settings.clone();
        settings.certify = false;
        Self {
            growing: HistoryBuilder::default(),
            models,
            settings,
            throttle: Throttle::default(),
            is_new: false,
            left: None,
        }
    }

    pub(super) fn push(&mut self, event: &Event) -> Result<(), Malformed> {
        self.is_new |= event.event_type.is_completion();
        self.growing.push(event.clone())
    }

    /// Checks the history so far, if there is something new and the last look is long enough ago.
    /// Returns the first check that found a violation.
    pub(super) fn look(&mut self) -> Option<CheckReport> {
        let is_due = self.is_new && self.left.is_none() && self.throttle.is_due();
        if !is_due {
            return None;
        }
        self.is_new = false;
        let Self { growing, models, settings, .. } = self;
        let seen = self.throttle.look(|| find_violation(growing, models, settings));
        match seen {
            Ok(violation) => violation,
            Err(reason) => {
                // Stop checking online. `left` tells the caller why.
                self.left = Some(reason);
                None
            }
        }
    }

    /// Checks the history so far at once. Returns the first check that found a violation.
    pub(super) fn violation(&self) -> Option<CheckReport> {
        find_violation(&self.growing, &self.models, &self.settings).ok()?
    }

    /// Returns the reason why the history is no longer checked.
    pub(super) fn left(&self) -> Option<&str> {
        self.left.as_deref()
    }
}

/// Returns the first check that found a violation. Fails if the history cannot be checked.
fn find_violation(
    growing: &HistoryBuilder,
    models: &[Model],
    settings: &Settings,
) -> Result<Option<CheckReport>, String> {
    let history = growing.history();
    let guessed = [Model::guess(history)];
    let models = if models.is_empty() { &guessed } else { models };
    if let Some(object) = &settings.object
        && models.contains(&Model::Described)
        && object.consistency == ObjectConsistency::Sequential
    {
        return Err("a later operation may explain a response of a sequential object".into());
    }
    for model in models {
        let prepared = prepare::for_model(history, *model, &settings.options)?;
        let input = Input::new(history, &prepared, settings).with_search_time(SEARCH_TIME_MAX);
        let output = checks::of_model(*model, settings.consistency).check_so_far(&input);
        let output = output.map_err(|error| error.to_string())?;
        if output.is_invalid() {
            return Ok(output.report);
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Parses events from lines of `process type f value`.
    fn events(lines: &str) -> impl Iterator<Item = Event> {
        lines.lines().enumerate().map(|(index, line)| {
            let words: Vec<_> = line.split_whitespace().collect();
            let value = words.get(3).map_or(json!(null), |v| serde_json::from_str(v).unwrap());
            let process: u64 = words[0].parse().unwrap();
            let event = json!({
                "index": index, "time": index, "process": process, "type": words[1], "f": words[2], "value": value,
            });
            serde_json::from_value(event).unwrap()
        })
    }

    /// Returns the check that found a violation, and after how many events.
    fn detected(model: Option<Model>, lines: &str) -> Option<(usize, String)> {
        let mut growing = HistoryBuilder::default();
        events(lines).enumerate().find_map(|(place, event)| {
            growing.push(event).unwrap();
            let report = find_violation(&growing, model.as_slice(), &Settings::default()).unwrap();
            report.map(|report| (place + 1, report.name))
        })
    }

    fn check(model: Option<Model>, lines: &str, expected: Option<(usize, &str)>) {
        let expected = expected.map(|(event, name)| (event, name.to_string()));
        assert_eq!(detected(model, lines), expected, "{model:?}: {lines}");
    }

    #[test]
    fn violation_is_found_at_the_first_impossible_completion() {
        let twice = "0 invoke enqueue 1\n0 ok enqueue 1\n0 invoke dequeue\n0 ok dequeue 1
            1 invoke dequeue\n1 ok dequeue 1\n0 invoke enqueue 2";
        check(Some(Model::Queue), twice, Some((6, "linearizable")));
        check(None, twice, Some((6, "linearizable")));
        let aborted = r#"0 invoke txn [["append","x",1]]
            1 invoke txn [["r","x",null]]
            1 ok txn [["r","x",[1]]]
            0 fail txn [["append","x",1]]"#;
        check(None, aborted, Some((4, "strict-serializable")));
        let bank = "0 invoke read\n0 ok read {\"a\":1,\"b\":1}\n0 invoke read\n0 ok read {\"a\":1,\"b\":2}";
        check(None, bank, Some((4, "bank")));
    }

    #[test]
    fn missing_element_is_not_lost_before_the_end() {
        let lost = "0 invoke add 1\n0 ok add 1\n0 invoke read\n0 ok read []";
        check(Some(Model::SetFull), lost, None);
        let mut linearizable = Settings::default();
        linearizable.options.linearizable = true;
        let mut prefix = Prefix::new(vec![Model::SetFull], &linearizable);
        events(lost).for_each(|event| prefix.push(&event).unwrap());
        assert_eq!(prefix.look().map(|report| report.name), Some("set-full".to_string()));
        assert_eq!(prefix.look(), None, "nothing new");
        let drained = "0 invoke enqueue 1\n0 ok enqueue 1\n0 invoke drain\n0 ok drain []";
        check(Some(Model::TotalQueue), drained, None);
        let unexpected = "0 invoke enqueue 1\n0 ok enqueue 1\n0 invoke drain\n0 ok drain [2]";
        check(Some(Model::TotalQueue), unexpected, Some((4, "total-queue")));
        let lost = "0 invoke publish 1\n0 ok publish 1\n0 invoke receive\n0 ok receive null";
        check(Some(Model::Delivery), lost, None);
        let unexpected = "0 invoke publish 1\n0 ok publish 1\n0 invoke receive\n0 ok receive [5,2]";
        check(Some(Model::Delivery), unexpected, Some((4, "delivery")));
        check(Some(Model::Latency), "0 invoke read\n0 ok read 1", None);
    }

    #[test]
    fn unknown_operation_stops_online_checking_with_a_reason() {
        let mut prefix = Prefix::new(vec![Model::Queue], &Settings::default());
        let mut events = events("0 invoke write 1\n0 ok write 1");
        prefix.push(&events.next().unwrap()).unwrap();
        assert!(prefix.look().is_none() && prefix.left().is_none(), "nothing completed");
        prefix.push(&events.next().unwrap()).unwrap();
        assert!(prefix.look().is_none());
        assert!(prefix.left().unwrap().contains("has no operation `write`"), "{prefix:?}");
    }
}
