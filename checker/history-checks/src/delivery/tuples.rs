//! Finds lists that are neither a batch nor `[tag, message]`, but would be read as one.

use checker_base::history::{History, Outcome, ValueId, View};
use checker_base::text::describe_value;
use rustc_hash::FxHashSet;

use super::arguments::{Arguments, flag, is_blank};
use crate::elements::Elements;

/// Rejects deliveries such as `[message, tag]` and `[tag, message, redelivered]`, and replies such
/// as `[tag, multiple]`.
pub(super) fn validate(history: &History) -> Result<(), String> {
    let has_structure = |it: &View<'_>| it.f() != "publish" && !it.id().is_scalar();
    if history.phase("drive").is_some() || !history.views().any(|it| has_structure(&it)) {
        return Ok(());
    }
    let mut names = Names::of(history);
    names.check_replies()?;
    names.check_deliveries()
}

/// The values that publishes and replies have, whole or as elements of a list.
struct Names<'a> {
    history: &'a History,
    elements: Elements<'a>,
    published: FxHashSet<usize>,
    replied: FxHashSet<usize>,
}

impl<'a> Names<'a> {
    fn of(history: &'a History) -> Self {
        let mut elements = Elements::new(history.values(), 0);
        let mut named = |functions: &[&str]| {
            let views = history.views().filter(|view| functions.contains(&view.f()));
            let parts = |id| history.values().list(id).unwrap_or_default().iter().copied();
            let all = views.flat_map(|view| parts(view.id()).chain([view.id()]));
            all.map(|id| elements.number(id)).collect()
        };
        let published = named(&["publish"]);
        let replied = named(&["ack", "nack"]);
        Self { history, elements, published, replied }
    }

    fn check_replies(&mut self) -> Result<(), String> {
        let mut replies = self.history.views().filter(|view| matches!(view.f(), "ack" | "nack"));
        let Some(reply) = replies.find(|reply| self.has_unread_flags(reply)) else { return Ok(()) };
        Err(format!(
            "line {}: the value {} of this {} has flags that cannot be read; record the tag as the \
             value, and `multiple` and `requeue` as fields that are true or false",
            reply.line(),
            describe_value(&reply.value()),
            reply.f()
        ))
    }

    /// Whether a reply has flags whose meaning is unknown, as in `[tag, true]`: clients differ in
    /// the order of their flags. One that is false changes nothing in an ack.
    fn has_unread_flags(&mut self, reply: &View<'_>) -> bool {
        let values = self.history.values();
        let Arguments { tag, multiple, requeue } = Arguments::of(values, reply.id());
        let is_unread = |field: ValueId| {
            let is_readable = tag != ValueId::NIL && flag(field).is_some();
            field != ValueId::NIL && !is_readable
        };
        let matters = |part: ValueId| match part {
            ValueId::TRUE => true,
            ValueId::FALSE => reply.f() == "nack",
            _ => false,
        };

        let mut parts = values.list(reply.id()).unwrap_or_default().iter().skip(1);
        let has_flag = parts.any(|part| matters(*part) && !self.is_published(*part));
        let looks_like_flags = has_flag || is_unread(multiple) || is_unread(requeue);
        looks_like_flags && !self.is_published(reply.id())
    }

    /// Rejects a history whose received lists are all tuples of one width.
    fn check_deliveries(&mut self) -> Result<(), String> {
        let rows = self.rows();
        let Some((place, first)) = rows.first() else { return Ok(()) };
        if rows.iter().any(|(_, row)| row.len() != first.len()) || !self.are_tuples(&rows) {
            return Ok(());
        }
        let view = self.history.view(*place);
        Err(format!(
            "line {}: this receive returned {}, which has a message beside other values; record \
             [tag, message] or a list of such pairs, or add the field `batch` to a batch",
            view.line(),
            describe_value(&view.value())
        ))
    }

    /// Whether rows of equal width are tuples, and not batches. In tuples, one column has only
    /// messages and another has none. A pair counts only in the order `[message, tag]`.
    fn are_tuples(&mut self, rows: &[(usize, &[ValueId])]) -> bool {
        let values = self.history.values();
        let (_, first_row) = rows[0];
        let width = first_row.len();
        let column = |index: usize| rows.iter().map(move |(_, row)| row[index]);
        let count = |index| column(index).filter(|it| self.is_published(*it)).count();
        let counts: Vec<_> = (0..width).map(count).collect();
        if width != 2 {
            return counts.contains(&rows.len()) && counts.contains(&0);
        }

        // A tag that is a number may equal a message by chance.
        let may_be_tags = column(0).all(|it| values.as_integer(it).is_some());
        let mut is_named =
            |index| column(index).any(|it| self.replied.contains(&self.elements.number(it)));
        let is_reversed = if may_be_tags { is_named(1) && !is_named(0) } else { true };
        let has_batches = column(1).any(|it| values.list(it).is_some());
        counts == [rows.len(), 0] && is_reversed && !has_batches
    }

    /// Lists the received lists that are no messages, each with its operation.
    fn rows(&mut self) -> Vec<(usize, &'a [ValueId])> {
        let history = self.history;
        let batch = self.history.field("batch");
        let values = history.values();
        let mut rows = Vec::new();
        for (place, view) in history.views().enumerate() {
            let is_delivery = view.f() == "receive" && view.outcome() == Outcome::Ok;
            if !is_delivery {
                continue;
            }
            let Some(list) = self.row(view.id()) else { continue };
            let inner: Option<Vec<_>> = list.iter().map(|it| self.row(*it)).collect();
            if is_blank(values, view.id()) {
                continue;
            }
            match inner {
                Some(inner) => rows.extend(inner.into_iter().map(|row| (place, row))),
                None if batch.get(place) == ValueId::NIL => rows.push((place, list)),
                None => {}
            }
        }
        rows
    }

    /// Returns the elements of a list, unless the list itself is a message.
    fn row(&mut self, value: ValueId) -> Option<&'a [ValueId]> {
        let list = self.history.values().list(value)?;
        if self.is_published(value) { None } else { Some(list) }
    }

    fn is_published(&mut self, value: ValueId) -> bool {
        self.published.contains(&self.elements.number(value))
    }
}
