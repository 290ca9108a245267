//! Two runs side by side: their inputs, verdicts, latencies, availability and charts. The older one
//! is the base.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context;
use checker::analysis::Judgement;
use checker::input::InputLimits;
use checker::quantiles::quantile;
use checker::report::CheckReport;
use checker::run_checks::availability;
use checker::timeline::outages::{Selection, Service, Success, Timeline};
use checker::verdict::Verdict;
use faultline_base::console::counted;
use faultline_base::sanitize::{self, html as escape};
use serde_json::Value;

use super::super::word;
use super::run_data::RunData;
use super::runs::started;
use super::tables::{duration, latencies, table};
use super::{address, charts, class, differences, head};
use crate::gate::is_gate;
use crate::old_runs::OldRun;
use crate::stored::read_verdict;
use crate::story::has_no_recovery;

/// What the page calls the two runs.
const ROLES: [&str; 2] = ["base", "newer run"];

/// Whether these are two runs, and both were checked.
pub(crate) fn can_compare(first: &OldRun, second: &OldRun) -> bool {
    first.path != second.path && first.has_verdict() && second.has_verdict()
}

/// Builds the page that compares two runs, which may come in any order.
pub(crate) fn page(mut runs: [&OldRun; 2], limits: &InputLimits) -> anyhow::Result<String> {
    runs.sort_by_key(|run| (run.started, &run.path));
    let mut page = head("Two runs compared", "form-action 'none'") + &introduction(runs);
    if runs.iter().any(|run| is_gate(&run.path)) {
        page += &format!("<h2>Guarantees</h2>\n{}", guarantees(runs)?);
        return Ok(page + "<h2>What differs</h2>\n" + &inputs(runs) + "</main></body></html>\n");
    }
    let sides = [Side::read(runs[0], limits)?, Side::read(runs[1], limits)?];
    page += "<h2>What differs</h2>\n";
    page += &inputs(runs);
    page += "<h2>Verdicts</h2>\n";
    page += &verdicts(&sides);
    page += "<h2>Latency of operations that succeeded</h2>\n";
    page += &columns("operation", &times(&sides));
    page += "<h2>Availability</h2>\n";
    page += &columns("measure", &gaps(&sides));
    for (role, side) in ROLES.iter().zip(&sides) {
        page += &format!("<h2>The {role}</h2>\n{}", charts::all(&side.run_data, &side.run_verdict));
    }
    Ok(page + "</main></body></html>\n")
}

/// Builds the page on which a reader chooses two of `runs`, having `chosen` something else.
pub(crate) fn choice(runs: &[OldRun], chosen: &[OldRun]) -> String {
    let mut page = head("Compare two runs", "form-action 'self'") + "<h1>Compare two runs</h1>\n";
    let checked = Vec::from_iter(runs.iter().filter(|run| run.has_verdict()));
    if checked.len() < 2 {
        page += "<p>A comparison needs two runs with a verdict, and there are fewer.</p>\n";
    } else {
        page += &format!(
            "<p>Choose two different runs with a verdict. The older one is the base.</p>\n\
             <form class=\"choice\">{}{}<button>Compare</button></form>\n",
            menu("One run", &checked, chosen.first()),
            menu("The other run", &checked, chosen.get(1)),
        );
    }
    page + "</main></body></html>\n"
}

fn menu(label: &str, runs: &[&OldRun], chosen: Option<&OldRun>) -> String {
    let mut options = String::from("<option value=\"\">choose a run</option>");
    for run in runs {
        let name = escape(&run.name());
        let selected = if chosen.is_some_and(|it| it.path == run.path) { " selected" } else { "" };
        let word = run.state.word();
        options += &format!("<option value=\"{name}\"{selected}>{name}: {word}</option>");
    }
    format!("<label>{label} <select name=\"run\" required>{options}</select></label>")
}

/// A run with all that is compared of it.
struct Side {
    run_verdict: Judgement,
    run_data: RunData,
}

impl Side {
    fn read(run: &OldRun, limits: &InputLimits) -> anyhow::Result<Self> {
        let run_verdict = read_verdict(&run.path)?;
        let run_verdict = run_verdict.with_context(|| format!("{} has no verdict", run.name()))?;
        let run_data = RunData::read(&run.path, &(*limits).into())?;
        Ok(Self { run_verdict: sanitize::texts(&run_verdict), run_data })
    }

    /// Returns a time that the check of availability has stored, or the longest of several.
    fn figure(&self, name: &str) -> Time {
        let check = self.run_verdict.check(availability::NAME);
        match check.and_then(|check| check.figures.get(name)) {
            Some(Value::Object(times)) => times.values().filter_map(Value::as_u64).max().into(),
            time => time.and_then(Value::as_u64).into(),
        }
    }

    /// The stored times are only those of the faults after which the system did recover.
    fn slowest_recovery(&self) -> Time {
        if self.run_verdict.incidents.iter().any(has_no_recovery) || self.stopped_serving() {
            return Time::Never;
        }
        self.figure("recovery_ns")
    }

    /// Whether clients went on asking after a fault began or ended, and nothing succeeded any more.
    /// An incident does not say that if one of its faults is permanent.
    fn stopped_serving(&self) -> bool {
        let timeline = Timeline::counting(&self.run_data.history, Success::Ok);
        let requests = timeline.requests(Selection::All);
        let faults = self.run_verdict.faults.iter();
        let mut times = faults.flat_map(|fault| [fault.began, fault.ended]).flatten();
        times.any(|time| matches!(requests.since(time), Service::NeverServed))
    }
}

/// How long something took in one run.
#[derive(Clone, Copy)]
enum Time {
    Nanoseconds(u64),
    /// It had not happened when the run ended.
    Never,
    NotMeasured,
}

impl From<Option<u64>> for Time {
    fn from(nanoseconds: Option<u64>) -> Self {
        nanoseconds.map_or(Self::NotMeasured, Self::Nanoseconds)
    }
}

impl Time {
    fn cell(self) -> String {
        match self {
            Self::Nanoseconds(time) => duration(time),
            Self::Never => "<b class=\"fail\">never</b>".into(),
            Self::NotMeasured => "–".into(),
        }
    }
}

fn introduction([base, newer]: [&OldRun; 2]) -> String {
    format!(
        "<h1>Two runs compared</h1>\n<p>The <b>base</b> is the older run, {}.</p>\n\
         <p>The <b>newer run</b> is {}.</p>\n\
         <p class=\"legend\">Each change is relative to the base, so a plus means that the newer \
         run took longer.</p>\n",
        describe(base),
        describe(newer)
    )
}

fn describe(run: &OldRun) -> String {
    let name = run.name();
    let started = started(&run.info.started);
    format!("<a href=\"runs/{}/\">{}</a> of {started} UTC", address(&name), escape(&name))
}

fn inputs(runs: [&OldRun; 2]) -> String {
    let rows = differences::rows(runs);
    if rows.is_empty() {
        return "<p>Both runs recorded the same workload, seed, binaries and kind of host.</p>\n"
            .into();
    }
    columns("input", &rows)
}

/// Compares the result of each guarantee of two gates.
fn guarantees(runs: [&OldRun; 2]) -> anyhow::Result<String> {
    let mut by_name = BTreeMap::new();
    for (side, run) in runs.iter().enumerate() {
        for result in read_verdict(&run.path)?.into_iter().flat_map(|it| it.guarantees) {
            let known = if result.known { " (known)" } else { "" };
            let cells = by_name.entry(result.name).or_insert_with(|| ["–".into(), "–".into()]);
            cells[side] = format!("{}{known} {}", verdict(result.verdict), escape(&result.detail));
        }
    }
    let rows = by_name.into_iter().map(|(name, [base, newer])| vec![escape(&name), base, newer]);
    Ok(columns("guarantee", &Vec::from_iter(rows)))
}

fn verdicts(sides: &[Side; 2]) -> String {
    let (same, different) = checks(sides);
    let overall = sides.each_ref().map(|side| verdict(side.run_verdict.verdict));
    let overall = [vec!["all checks".to_string()], overall.into()].concat();
    format!(
        "{}<details><summary>{} with the same verdict</summary>{}</details>\n",
        columns("check", &[vec![overall], different].concat()),
        counted(same.len(), "check"),
        columns("check", &same)
    )
}

/// Formats a table with a column for each run. Rows of times have one more for the change.
fn columns(subject: &str, rows: &[Vec<String>]) -> String {
    let [base, newer] = ROLES;
    let width = rows.first().map_or(0, Vec::len);
    let table = table(&[subject, base, newer, "#change"][..width], rows);
    format!("<div class=\"compared\">{table}</div>")
}

/// Lists the checks to which both runs gave the same verdict, and the others.
fn checks(sides: &[Side; 2]) -> (Vec<Vec<String>>, Vec<Vec<String>>) {
    let all = sides.iter().flat_map(|side| &side.run_verdict.checks);
    let names: BTreeSet<_> = all.map(|check| &check.name).collect();
    let mut same = Vec::new();
    let mut different = Vec::new();
    for name in names {
        let [first, second] = sides.each_ref().map(|side| side.run_verdict.check(name));
        let is_same = first.map(|check| check.verdict) == second.map(|check| check.verdict);
        let row = vec![escape(name), cell(first), cell(second)];
        if is_same { same.push(row) } else { different.push(row) }
    }
    (same, different)
}

fn cell(check: Option<&CheckReport>) -> String {
    check.map_or_else(
        || "not checked".into(),
        |check| format!("{} {}", verdict(check.verdict), escape(&check.detail)),
    )
}

fn verdict(verdict: Verdict) -> String {
    format!("<b class=\"{}\">{}</b>", class(verdict), word(verdict))
}

/// Compares the median and the 99th percentile of the latency of each kind of operation.
fn times(sides: &[Side; 2]) -> Vec<Vec<String>> {
    let kinds: BTreeSet<_> =
        sides.iter().flat_map(|side| side.run_verdict.operations.keys()).collect();
    let mut rows = Vec::new();
    for kind in kinds {
        let sorted = sides.each_ref().map(|side| latencies(&side.run_data, kind));
        for (name, fraction) in [("p50", 0.5), ("p99", 0.99)] {
            let times = sorted.each_ref().map(|sorted| quantile(sorted, fraction).into());
            rows.push(row(&format!("{kind}, {name}"), times));
        }
    }
    rows
}

/// Compares the longest outage and the slowest recovery.
fn gaps(sides: &[Side; 2]) -> Vec<Vec<String>> {
    let sides = sides.each_ref();
    vec![
        row("longest time without a success", sides.map(|side| side.figure("longest_gap_ns"))),
        row("slowest recovery after a fault", sides.map(Side::slowest_recovery)),
    ]
}

/// Compares the time of the base with that of the newer run.
fn row(name: &str, [base, newer]: [Time; 2]) -> Vec<String> {
    let change = match (base, newer) {
        (Time::Nanoseconds(before @ 1..), Time::Nanoseconds(after)) => {
            format!("{:+.0} %", (after as f64 / before as f64 - 1.0) * 100.0)
        }
        _ => "–".into(),
    };
    vec![escape(name), base.cell(), newer.cell(), change]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn change_is_relative_to_the_base_and_needs_two_times() {
        let base = Time::Nanoseconds(2_000_000);
        let faster = Time::Nanoseconds(1_500_000);
        assert_eq!(row("read", [base, faster]), ["read", "2.00 ms", "1.50 ms", "-25 %"]);
        assert_eq!(row("read", [Time::NotMeasured, base]), ["read", "–", "2.00 ms", "–"]);
        assert_eq!(row("read", [base, Time::Never])[2..], ["<b class=\"fail\">never</b>", "–"]);
    }
}
