//! The fault schedule of a run that has not begun, for `faultline plan`.

use std::time::Duration;

use faultline_base::console::Screen;
use faultline_spec::plan::{Condition, Schedule, Step};
use faultline_spec::workload::{Lasts, REST, Trigger, duration_words};
use faultline_spec::yaml::in_line;
use serde_json::{Value, json};

use super::terminal::table;

/// How many rounds of a triggered rule are shown. The others differ only in what is chosen.
const ROUNDS_MAX: usize = 3;

/// A planned fault, and when it begins and ends.
#[derive(Clone, Debug)]
pub struct PlannedRow {
    id: String,
    /// The time since the clients started; None if an event must come first.
    at: Option<Duration>,
    /// When it begins, in words.
    begins: String,
    lasts: String,
    fault: Value,
}

impl PlannedRow {
    /// Returns the fault for machines.
    pub fn json(&self) -> Value {
        let Self { id, at, begins, lasts, fault } = self;
        let at = at.map(|at| at.as_secs_f64());
        json!({ "id": id, "at_seconds": at, "begins": begins, "lasts": lasts, "fault": fault })
    }
}

/// Lists the faults of a schedule, each with the time or the event at which it begins.
pub fn planned_rows(schedule: &Schedule) -> Vec<PlannedRow> {
    let mut rows = Vec::new();
    for occurrence in &schedule.occurrences {
        let rounds = occurrence.rounds.len();
        for (index, round) in occurrence.rounds.iter().take(ROUNDS_MAX).enumerate() {
            let begins = match &occurrence.on {
                None if occurrence.storm.is_some() => {
                    let after = format!("{:.3} s into the storm", occurrence.at.as_secs_f64());
                    Begin { at: None, after }
                }
                None if occurrence.after_recovery => {
                    Begin { at: None, after: "after recovery".into() }
                }
                None if occurrence.after_start => Begin { at: None, after: "after start".into() },
                None => Begin { at: Some(occurrence.at), after: String::new() },
                Some(trigger) => Begin::on(trigger, Some((index + 1, rounds))),
            };
            add_round(&mut rows, begins, round);
        }
    }
    rows
}

/// When a step begins: at a time, or so long after an event.
#[derive(Clone, Debug)]
struct Begin {
    at: Option<Duration>,
    after: String,
}

impl Begin {
    /// Begins on an event. `round` is the number of the round and the count of all, if known.
    fn on(trigger: &Trigger, round: Option<(usize, usize)>) -> Self {
        let round = match round {
            Some((number, rounds)) if rounds > 1 => format!(" ({number} of {rounds})"),
            _ => String::new(),
        };
        Self { at: None, after: format!("on {}{round}", trigger.describe()) }
    }

    fn words(&self, offset: Duration) -> String {
        match self.at {
            Some(at) => format!("{:.3} s", (at + offset).as_secs_f64()),
            None if offset.is_zero() => self.after.clone(),
            None => format!("{}, {} later", self.after, duration_words(offset)),
        }
    }
}

/// Adds a row for each fault of a round. A step counts its time from the last awaited condition.
fn add_round(rows: &mut Vec<PlannedRow>, mut begin: Begin, round: &[Step]) {
    let mut offset = Duration::ZERO;
    for step in round {
        if let Some(condition) = &step.waits_for {
            begin = match condition {
                Condition::Event(trigger) => Begin::on(trigger, None),
                Condition::Progress(progress) => {
                    Begin { at: Some(progress.time()), after: String::new() }
                }
            };
            offset = Duration::ZERO;
        }
        let until = match &step.until {
            Some(Condition::Event(trigger)) => format!(", or until {}", trigger.describe()),
            Some(Condition::Progress(_)) | None => String::new(),
        };
        let lasts = match step.lasts {
            Lasts::For(duration) => duration_words(duration),
            Lasts::Ever => "to the end".into(),
            Lasts::UntilHealed => "until healed".into(),
        };
        let faults = step.faults.iter().map(|planned| (planned.id.clone(), json!(planned.fault)));
        let rest = step.is_rest.then(|| ("-".to_string(), json!({ REST: "clients" })));
        rows.extend(faults.chain(rest).map(|(id, fault)| PlannedRow {
            id,
            at: begin.at.map(|at| at + offset),
            begins: begin.words(offset),
            lasts: format!("{lasts}{until}"),
            fault,
        }));
        offset += step.next.unwrap_or_else(|| step.lasts.duration());
    }
}

/// Formats planned faults as a table.
pub fn planned_table(rows: &[PlannedRow], screen: &Screen) -> String {
    let mut table = table(&["id", "begins", "lasts", "fault"], screen);
    for PlannedRow { id, begins, lasts, fault, .. } in rows {
        let fault = in_line(fault);
        let inner = fault.strip_prefix("{ ").and_then(|fault| fault.strip_suffix(" }"));
        table.add_row([id, begins, lasts, inner.unwrap_or(&fault)]);
    }
    table.trim_fmt()
}

#[cfg(test)]
mod tests {
    use faultline_spec::workload::examples::with_faults;

    use super::*;

    #[test]
    fn schedule_tells_times_and_events() {
        let workload = with_faults(
            "\n  - { at: 1500ms, for: 1s, all_of: [kill: { node: leader }] }\n  \
             - { every: 15s, for: 2s, one_of: [partition: { shape: halves }] }\n  \
             - { on: { leader: elected }, times: always, for: ever, all_of: [pause: { node: n1 }] }\n  \
             - at: 9s\n    sequence:\n      - { for: 1s, until: { operations: 9 }, all_of: [kill: { node: n1 }] }\n      \
             - { on: { operations: 50 }, wait: 1s }\n      - { for: 1s, all_of: [pause: { node: [n1, n2] }] }",
        );
        let rows = planned_rows(&Schedule::new(&workload, 7));
        insta::assert_snapshot!(planned_table(
            &rows,
            &Screen { width: 120, height: None, colours: false }
        ));
        assert_eq!(rows[1].json()["at_seconds"], 1.5);
    }
}
