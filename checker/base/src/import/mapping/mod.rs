//! Reads records of any shape by the user's rules (`--map`), and drafts such rules.
//!
//! The caller compiles expressions to [`Term`]s, so the checker needs no expression language.
//! Values stay JSON text until they are interned, and a record usually needs no allocation.

mod coverage;
mod draft;
mod evaluate;
mod events;
mod lint;
mod notes;
mod paths;
mod records;
mod span;
mod unused;

use std::path::Path;

pub use self::coverage::uncovered;
pub use self::draft::{DRAFT_HINT, Draft, may_need_map};
use self::events::Events;
pub use self::notes::is_note;
use self::paths::{Batch, Paths};
use self::records::Records;
use self::span::Span;
pub use self::unused::{has_unused_fields, unused_fields, unused_results};
use crate::history::History;
use crate::history::read::error::Error;
use crate::history::read::events::collector::Collector;
use crate::history::read::events::last_line::LastWord;
use crate::history::read::options::read_options::{ReadOptions, Tuples};
use crate::history::read::options::rules::{Key, Mapping, Term};
use crate::history::read::syntax::text::{Place, no_event};

/// How many records are parsed while the previous ones are evaluated.
const BATCH: usize = 8_192;

impl Mapping {
    /// Reads a history by these rules.
    pub(super) fn read(&self, path: &Path, options: &ReadOptions) -> Result<History, Error> {
        let mut records = Records::read(path, &options.limits, self.rules.has(Key::Where))?;
        records.select(&self.records)?;
        records.limit_length(options.limits.line_bytes)?;

        let tuples = if options.tuples == Tuples::Keys { Tuples::Keys } else { Tuples::Values };
        let mut collector = Collector::new(tuples, &options.fields, path);
        let dropped_line = self.decide_header(&mut records);

        let events =
            self.convert(&records, &records.spans).map_err(|(at, why)| no_event(path, at, &why))?;
        events.finish(&mut collector).map_err(|why| no_event(path, Place::row(1), &why))?;
        if let Some(place) = records.cut_off {
            collector.cut_off(place);
        } else if let Some(place) = records.unfinished_row {
            collector.may_be_cut_off(place, self.last_word(&records.columns));
        }
        drop(records);

        collector.expect_whole_floats();
        // The rules say what each result is, so there are no rows to interpret.
        let (mut history, _) = collector.finish()?;
        history.origin.notes = notes::ALL;
        let warnings = [dropped_line, unused::warning(&history), coverage::warning(&history)];
        history.origin.warnings.extend(warnings.into_iter().flatten());
        Ok(history)
    }

    /// Turns the first line of a table into a record, if the map takes all columns by position and
    /// can read that line. Returns a warning if such a map cannot read it.
    fn decide_header(&self, records: &mut Records<'_>) -> Option<String> {
        let mut columns = self.fields.iter().filter_map(|(path, _)| path.first());
        if columns.any(|name| name.parse::<usize>().is_err()) {
            return None;
        }
        let header = records.header.clone()?;
        let names = std::mem::take(&mut records.columns);
        // This conversion is only a trial, and its events are discarded.
        let Err((Place { line, .. }, reason)) = self.convert(records, &[header]) else {
            records.take_header_as_record();
            return None;
        };
        records.columns = names;
        Some(format!("line {line} was taken as the header, because it is no record: {reason}"))
    }

    /// Converts records to events, batch by batch.
    fn convert(&self, records: &Records<'_>, all: &[Span]) -> Result<Events<'_>, (Place, String)> {
        let paths = Paths::new(self.fields.iter().map(|(path, _)| &path[..]), &records.columns);
        let mut events = Events::new(self, all.len());

        // Each round evaluates the previous batch while it parses the next. So the first round has
        // nothing to evaluate, and an extra last round has nothing to parse.
        let mut spans = &all[..0];
        let mut batch = Batch::default();
        for next in all.chunks(BATCH).chain([spans]) {
            let push_all = || {
                let records = batch.slots.chunks(paths.width()).zip(&batch.others);
                spans.iter().zip(records).try_for_each(|(span, (slots, others))| {
                    events.push(slots, others, span.place).map_err(|reason| (span.place, reason))
                })
            };
            let (pushed, parsed) = rayon::join(push_all, || paths.extract_all(&records.text, next));
            pushed?;
            batch = parsed?;
            spans = next;
        }
        Ok(events)
    }

    /// Says what the last column of a table holds, and so what its truncation would falsify.
    fn last_word(&self, columns: &[String]) -> LastWord {
        let is_last = |(path, _): &(Vec<String>, bool)| path.first() == columns.last();
        if !self.fields.iter().any(is_last) {
            return LastWord::Whole;
        }
        let ends = [Key::End, Key::Duration, Key::Time].map(|key| self.rules.get(key));
        match ends.into_iter().flatten().next() {
            Some(Term::Field(slot)) if is_last(&self.fields[*slot]) => LastWord::End,
            _ => LastWord::CutOff,
        }
    }
}
