//! Chooses lines of a merged log, folds the repeated ones, and formats them.

use faultline_base::console::counted;
use faultline_base::run_directory::logs::kinds::without_colours;
use faultline_base::sanitize;
use serde_json::{Value, json};

use super::{Line, MergedLog, Origin};
use crate::story::Entry;
use crate::story::seconds;

/// How much is shown on each side of a moment, in nanoseconds.
const MARGIN: u64 = 2_000_000_000;
/// How much of an outage is shown: enough for a failover that does not come.
const OUTAGE_SHOWN: u64 = 10_000_000_000;
/// From this many lines of a kind on, they are folded.
const REPEATS_MIN: usize = 4;
/// The most characters of a line in a folded excerpt.
const CHARS_MAX: usize = 400;

/// A part of a merged log. Times are nanoseconds since the run began, and both are included.
#[derive(Clone, Debug, Default)]
pub struct Selection {
    pub from: u64,
    pub to: u64,
    /// The nodes whose lines are shown, or none for all. Events are always shown.
    pub nodes: Vec<String>,
    /// Whether every line is shown whole.
    pub is_unfolded: bool,
    /// The time and the nodes that matter most, if there is no room for all lines.
    pub(super) moment: u64,
    pub(super) suspects: Vec<String>,
}

#[derive(Debug)]
pub struct Excerpt<'a> {
    pub rows: Vec<Row<'a>>,
    /// The number of lines that no row stands for.
    pub omitted: usize,
    selection: Selection,
}

/// A line, which may stand for later ones of its kind.
#[derive(Debug)]
pub struct Row<'a> {
    pub(crate) line: &'a Line,
    /// The number of lines that it stands for. 0 marks a row for removal.
    count: usize,
    /// The last of these lines.
    last: &'a Line,
}

impl Selection {
    pub fn between(from: u64, to: u64) -> Self {
        Self { from, to, moment: from, ..Self::default() }
    }

    pub fn around(moment: u64) -> Self {
        Self {
            moment,
            ..Self::between(moment.saturating_sub(MARGIN), moment.saturating_add(MARGIN))
        }
    }

    /// Selects the time around the first of some violations, from the start of its incident or
    /// else of the run.
    pub(crate) fn leading_to(Entry { group, incident, proof, .. }: &Entry<'_>) -> Self {
        let Some(first) = group.from else { return Self::between(0, u64::MAX) };
        // An outage may last for minutes, in which nothing new happens.
        if proof.outage.is_some() {
            let from = incident.map_or(first, |(_, it)| it.began).min(first.saturating_sub(MARGIN));
            return Self { from, to: first.saturating_add(OUTAGE_SHOWN), ..Self::around(first) };
        }
        // Nodes discard data when they restart or rejoin.
        let heal = if group.is_loss { incident.and_then(|(_, it)| it.healed) } else { None };
        let around = Self::around(first.max(heal.unwrap_or(0)));
        let incident_began = incident.map_or(0, |(_, it)| it.began);
        let from = around.from.min(first).min(incident_began);
        let to = around.to.max(proof.time.unwrap_or(0));
        Self { from, to, suspects: Vec::from_iter(group.nodes.clone()), ..around }
    }
}

impl MergedLog {
    /// Returns the selected lines, with repeated ones folded unless the selection forbids it.
    pub fn excerpt(&self, selection: &Selection) -> Excerpt<'_> {
        let Selection { from, to, nodes, is_unfolded, .. } = selection;
        let later = &self.lines[self.lines.partition_point(|line| line.time < *from)..];
        let during = later.iter().take_while(|line| line.time <= *to);
        let lines = during.filter(|line| nodes.is_empty() || line.is_event() || line.is_of(nodes));
        let rows = if *is_unfolded {
            lines.map(Row::single).collect()
        } else {
            Vec::from_iter(lines).split_inclusive(|line| line.ends_folds()).flat_map(fold).collect()
        };
        Excerpt { rows, omitted: 0, selection: selection.clone() }
    }
}

impl Line {
    /// Whether folding starts afresh after this line. The same message means something else after a
    /// fault, an election, an exit or a violation.
    fn ends_folds(&self) -> bool {
        self.is_event() && self.source.name != "client"
    }
}

/// Folds similar lines into the first. The last stays, because it shows what their numbers came to.
fn fold<'a>(lines: &[&'a Line]) -> Vec<Row<'a>> {
    let mut rows = Vec::from_iter(lines.iter().copied().map(Row::single));
    let mut order = Vec::from_iter((0..lines.len()).filter(|index| !lines[*index].is_event()));
    order.sort_by_key(|index| lines[*index].series);
    let all = order.chunk_by(|a, b| lines[*a].series == lines[*b].series);
    for series in all.filter(|series| series.len() >= REPEATS_MIN) {
        let folded = &series[..series.len() - 1];
        folded.iter().for_each(|index| rows[*index].count = 0);
        let first = &mut rows[folded[0]];
        first.count = folded.len();
        first.last = lines[folded[folded.len() - 1]];
    }
    rows.retain(|row| row.count > 0);
    rows
}

impl Excerpt<'_> {
    /// Keeps so many rows. Events, marked lines, lines of the suspected nodes and all lines take
    /// turns, each with its row that is nearest to the moment.
    pub fn within(mut self, rows_max: usize) -> Self {
        let Selection { moment, suspects, .. } = &self.selection;
        let mut order = Vec::from_iter(0..self.rows.len());
        // A cause precedes its effect, so later lines count as four times as far away.
        order.sort_by_key(|index| match self.rows[*index].line.time {
            time if time <= *moment => (moment - time, usize::MAX - index),
            time => ((time - moment).saturating_mul(4), *index),
        });

        // A row's turn is its best rank in any of these classes.
        let classes: [&dyn Fn(&Line) -> bool; 6] = [
            &|line| line.source.origin == Origin::Violation,
            &|line| line.source.origin == Origin::Event,
            &|line| line.is_unusual,
            &|line| line.is_new,
            &|line| line.is_of(suspects),
            &|_| true,
        ];
        let mut turns = vec![usize::MAX; order.len()];
        for is_member in classes {
            let members = order.iter().filter(|index| is_member(self.rows[**index].line));
            for (turn, index) in members.enumerate() {
                turns[*index] = turns[*index].min(turn);
            }
        }

        // Keep the rows with the earliest turns.
        order.sort_by_key(|index| turns[*index]);
        for index in order.into_iter().skip(rows_max) {
            self.omitted += std::mem::take(&mut self.rows[index].count);
        }
        self.rows.retain(|row| row.count > 0);
        self
    }

    /// Formats the rows as aligned lines of text.
    pub fn lines(&self) -> impl Iterator<Item = String> {
        let width = self.rows.iter().map(|row| row.source().chars().count()).max().unwrap_or(0);
        let chars_max = if self.selection.is_unfolded { usize::MAX } else { CHARS_MAX };
        self.rows.iter().map(move |row| {
            let time = row.time();
            let mark = row.mark();
            let source = row.source();
            format!("{time:>8} {mark} {source:width$}  {}", row.shortened(chars_max))
        })
    }

    /// Explains the marks that occur, and counts the omitted lines.
    pub fn legend(&self) -> String {
        let marks = [
            ('>', "an event of the run"),
            ('+', "new in this incident"),
            ('!', "in no passing run"),
        ];
        let used = marks.iter().filter(|(mark, _)| self.rows.iter().any(|row| row.mark() == *mark));
        let mut parts = Vec::from_iter(used.map(|(mark, meaning)| format!("{mark} {meaning}")));
        if self.omitted > 0 {
            parts.push(format!("{} omitted", counted(self.omitted, "line")));
        }
        parts.join("; ")
    }
}

impl<'a> Row<'a> {
    fn single(line: &'a Line) -> Self {
        Self { line, count: 1, last: line }
    }

    pub fn json(&self) -> Value {
        let Line { time, source, number, text, is_new, is_unusual, .. } = self.line;
        json!({
            "time": time, "estimated": source.has_estimated_times, "type": source.origin,
            "source": source.name, "node": source.node, "file": source.file,
            "line": source.file.as_ref().map(|_| number), "text": text, "new": is_new,
            "not_in_passing_runs": is_unusual, "count": self.count, "until": self.last.time,
        })
    }

    pub(crate) fn time(&self) -> String {
        let roughly = if self.line.source.has_estimated_times { "~" } else { "" };
        format!("{roughly}{}", seconds(self.line.time))
    }

    pub(crate) fn mark(&self) -> char {
        match self.line {
            line if line.is_event() => '>',
            Line { is_unusual: true, .. } => '!',
            Line { is_new: true, .. } => '+',
            _ => ' ',
        }
    }

    pub(crate) fn source(&self) -> String {
        sanitize::line(&self.line.source.name)
    }

    /// Returns the text, safe for a terminal, with the number of lines that it stands for.
    pub(crate) fn text(&self) -> String {
        self.shortened(CHARS_MAX)
    }

    fn shortened(&self, chars_max: usize) -> String {
        let text = without_colours(&self.line.text).replace('\t', "    ");
        let text = sanitize::shortened(text.trim_end(), chars_max);
        match self.count {
            1 => text,
            count => format!("{text}  [{count} similar until {} s]", seconds(self.last.time)),
        }
    }
}
