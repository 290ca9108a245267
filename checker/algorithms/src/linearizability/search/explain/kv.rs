//! Explains why a `get` cannot have returned its text. The search names the `get` that no order
//! explains; here the one or two operations are found that convince a reader.

use std::collections::BTreeSet;

use checker_base::history::{History, Object, Outcome, View};
use checker_base::text::{counted, describe, describe_value};

use crate::linearizability::argument::views;

/// Why a `get` cannot have returned its text.
pub(super) struct Reason<'a> {
    /// The name of the violation.
    pub(super) kind: &'static str,
    /// The reason in a sentence.
    pub(super) sentence: String,
    /// The operations that the sentence names.
    pub(super) named: Vec<View<'a>>,
}

/// The most comparisons of bytes that looking for a reason may cost.
const WORK_MAX: usize = 100_000_000;

/// Finds a reason that takes no more than two operations. Returns nothing if there is none.
pub(super) fn reason<'a>(
    history: &'a History,
    object: &Object<'_>,
    culprit: View<'a>,
) -> Option<Reason<'a>> {
    let operations: Vec<_> = views(history, object).collect();
    let seen = text(culprit);
    if culprit.f() != "get" || operations.len().saturating_mul(seen.len()) > WORK_MAX {
        return None;
    }
    let changes = operations.iter().filter(|view| matches!(view.f(), "put" | "append"));
    let changes = changes.map(|view| Change { view: *view, text: text(*view) }).collect();
    let gets = operations.into_iter().filter(|view| view.f() == "get").collect();
    let explainer = Explainer { culprit, seen, changes, gets };
    explainer
        .unwritten()
        .or_else(|| explainer.replaced())
        .or_else(|| explainer.missing_append())
        .or_else(|| explainer.shorter_than_before())
        .or_else(|| explainer.out_of_order())
}

fn text(view: View<'_>) -> String {
    view.value().as_str().unwrap_or_default().to_string()
}

fn shown(text: &str) -> String {
    describe_value(&text.into())
}

/// A `put` or an `append`.
struct Change<'a> {
    view: View<'a>,
    text: String,
}

impl Change<'_> {
    fn is_put(&self) -> bool {
        self.view.f() == "put"
    }

    fn may_have_happened(&self) -> bool {
        self.view.outcome() != Outcome::Fail
    }
}

/// The most operations of which every order is tried.
const ORDERED_MAX: usize = 8;

/// Describes the texts that a `get` can have returned after the operations of a core. Returns
/// nothing if the core is too large to try every order.
pub(super) fn possible_texts(core: &[View<'_>], culprit: View<'_>) -> Option<Vec<String>> {
    let end = culprit.completed()?;
    let others = core.iter().filter(|view| **view != culprit && view.invoked() < end);
    let others: Vec<_> = others.copied().collect();
    if others.len() > ORDERED_MAX {
        return None;
    }
    let mut texts = BTreeSet::new();
    collect_texts(&others, culprit, &mut vec![false; others.len()], "", &mut texts);
    let describe = |text: &String| match text.as_str() {
        "" => "missing or empty".into(),
        text => shown(text),
    };
    Some(texts.iter().map(describe).collect())
}

/// Adds the texts that the culprit can return in every order that extends the one so far. `done`
/// marks the operations of that order, and `current` is the text after them.
fn collect_texts(
    others: &[View<'_>],
    culprit: View<'_>,
    done: &mut Vec<bool>,
    current: &str,
    texts: &mut BTreeSet<String>,
) {
    let left = || others.iter().zip(done.iter()).filter(|(_, done)| !**done).map(|(view, _)| view);
    if left().all(|view| !precedes(*view, culprit)) {
        texts.insert(current.into());
    }
    let first: Vec<usize> = (0..others.len())
        .filter(|at| !done[*at] && !left().any(|other| precedes(*other, others[*at])))
        .collect();
    for at in first {
        let next = match others[at].f() {
            "put" => text(others[at]),
            "append" => current.to_string() + &text(others[at]),
            _ if text(others[at]) == current => current.to_string(),
            _ => continue,
        };
        done[at] = true;
        collect_texts(others, culprit, done, &next, texts);
        done[at] = false;
    }
}

/// Whether one operation completed before another began.
fn precedes(one: View<'_>, other: View<'_>) -> bool {
    one.outcome() == Outcome::Ok && one.completed().is_some_and(|end| end < other.invoked())
}

struct Explainer<'a> {
    culprit: View<'a>,
    /// The text that the culprit returned.
    seen: String,
    /// In order of invocation.
    changes: Vec<Change<'a>>,
    gets: Vec<View<'a>>,
}

impl<'a> Explainer<'a> {
    fn has_begun(&self, change: &Change<'_>) -> bool {
        self.culprit.completed().is_some_and(|end| change.view.invoked() < end)
    }

    fn reason(
        &self,
        kind: &'static str,
        sentence: String,
        named: &[View<'a>],
    ) -> Option<Reason<'a>> {
        Some(Reason { kind, sentence, named: named.to_vec() })
    }

    /// Part of the text was not written by any put or append that may have taken effect by then.
    fn unwritten(&self) -> Option<Reason<'a>> {
        let written = self.written_bytes();
        if written == self.seen.len() {
            return None;
        }
        let rest = &self.seen[written..];
        let writes_it =
            |change: &&Change<'_>| !change.text.is_empty() && rest.starts_with(&change.text);
        let writers: Vec<_> = self.changes.iter().filter(writes_it).collect();
        let failed = writers.iter().find(|change| !change.may_have_happened());
        let later = writers.iter().find(|change| !self.has_begun(change));
        let place = match written {
            0 => "The beginning of the string".into(),
            _ => format!("The string after its first {}", counted(written, "byte")),
        };
        match (failed, later) {
            (Some(failed), _) => self.reason(
                "aborted read",
                format!(
                    "{place} was written only by {}. That operation failed, so it had no effect.",
                    describe(failed.view)
                ),
                &[failed.view],
            ),
            (_, Some(later)) => self.reason(
                "read from the future",
                format!("{place} was written only later, by {}.", describe(later.view)),
                &[later.view],
            ),
            _ => self.reason(
                "value never written",
                format!("{place} was not written by any put or append: {}.", shown(rest)),
                &[],
            ),
        }
    }

    /// Returns the length of the longest prefix of the text that a put and appends can make up.
    fn written_bytes(&self) -> usize {
        let seen = self.seen.as_bytes();
        let pieces: Vec<_> = self
            .changes
            .iter()
            .filter(|change| {
                change.may_have_happened() && self.has_begun(change) && !change.text.is_empty()
            })
            .collect();

        // `reached[n]` says that the first `n` bytes can be made up. A put can only come first.
        let mut reached = vec![false; seen.len() + 1];
        reached[0] = true;
        for at in 0..seen.len() {
            let fits = |piece: &&&Change<'_>| {
                let may_begin_here = at == 0 || !piece.is_put();
                may_begin_here && seen[at..].starts_with(piece.text.as_bytes())
            };
            if reached[at] {
                let ends = pieces.iter().filter(fits).map(|piece| at + piece.text.len());
                ends.for_each(|end| reached[end] = true);
            }
        }
        // It ends where a text ends, so never within a character.
        reached.iter().rposition(|reached| *reached).unwrap_or(0)
    }

    /// Whether some put may have taken effect after an operation and before the culprit did.
    fn may_be_replaced(&self, after: View<'_>) -> bool {
        let mut puts =
            self.changes.iter().filter(|change| change.is_put() && change.may_have_happened());
        puts.any(|put| put.view != after && self.has_begun(put) && !precedes(put.view, after))
    }

    /// The text does not begin with the last put.
    fn replaced(&self) -> Option<Reason<'a>> {
        let put = self.changes.iter().rev().find(|change| {
            change.is_put()
                && precedes(change.view, self.culprit)
                && !self.seen.starts_with(&change.text)
                && !self.may_be_replaced(change.view)
        })?;
        let put = put.view;
        let sentence =
            format!("The string does not begin with the last put before it: {}.", describe(put));
        self.reason("stale read", sentence, &[put])
    }

    /// An acknowledged append is missing. It is lost if the text has an append that came after it,
    /// otherwise the text may just be an old one.
    fn missing_append(&self) -> Option<Reason<'a>> {
        let append = self.changes.iter().find(|change| {
            !change.is_put()
                && precedes(change.view, self.culprit)
                && !self.seen.contains(&change.text)
                && !self.may_be_replaced(change.view)
        })?;
        let append = append.view;
        let later = self.changes.iter().find(|change| {
            !change.text.is_empty()
                && precedes(append, change.view)
                && self.seen.contains(&change.text)
        });
        // Text that another operation wrote too may not be from this one.
        let is_from = |later: &&Change<'_>| {
            self.changes.iter().filter(|change| change.text.contains(&later.text)).count() == 1
        };
        let later = later.filter(is_from);
        let missing = format!("The string lacks an acknowledged append: {}", describe(append));
        match later {
            Some(later) => self.reason(
                "lost append",
                format!("{missing}. But it has a later one: {}.", describe(later.view)),
                &[append, later.view],
            ),
            None => self.reason("stale read", format!("{missing}."), &[append]),
        }
    }

    /// An earlier get returned a text that this one does not begin with.
    fn shorter_than_before(&self) -> Option<Reason<'a>> {
        let earlier = self.gets.iter().rev().find(|get| {
            precedes(**get, self.culprit)
                && !self.seen.starts_with(&text(**get))
                && !self.may_be_replaced(**get)
        })?;
        let sentence = format!(
            "The string does not begin with the result of an earlier get, although no put can have \
             replaced it since: {}.",
            describe(*earlier)
        );
        self.reason("stale read", sentence, &[*earlier])
    }

    /// Two appends are in the wrong order.
    fn out_of_order(&self) -> Option<Reason<'a>> {
        let is_once = |change: &&Change<'_>| {
            !change.text.is_empty() && self.seen.matches(&change.text).count() == 1
        };
        let happened = self.changes.iter().filter(|change| change.may_have_happened());
        let mut found: Vec<_> = happened.filter(is_once).collect();
        found.sort_by_key(|change| self.seen.find(&change.text));

        // Go through the pieces in the order of the string. None may have completed before an
        // earlier piece began.
        let mut latest: Option<&Change<'_>> = None;
        for change in found {
            if let Some(first) = latest
                && precedes(change.view, first.view)
            {
                let sentence = format!(
                    "{} comes before {} in the string, but was written after it: {}; {}.",
                    shown(&first.text),
                    shown(&change.text),
                    describe(change.view),
                    describe(first.view)
                );
                return self.reason("out of order", sentence, &[change.view, first.view]);
            }
            if latest.is_none_or(|latest| latest.view.invoked() < change.view.invoked()) {
                latest = Some(change);
            }
        }
        None
    }
}
