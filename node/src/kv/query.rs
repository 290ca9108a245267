//! Responses to queries.

use super::command::{Answer, Outcome, Query};
use super::limits::{ANSWER_BYTES_MAX, SLOT_BYTES};
use super::object::Object;
use super::refusal::Refusal;
use super::store::Store;

/// The maximal encoded size of a response: a frame of 4 MiB less its head.
const ENCODED_BYTES_MAX: usize = (4 << 20) - 64;

/// The most elements that a poll returns, whatever its limit is.
const POLL_MAX: usize = 10_000;

impl Store {
    /// Responds to a query. Everything that fits into a frame can be read, however large it became
    /// before there were limits.
    pub fn query(&self, query: &Query) -> Outcome {
        if self.query_bytes(query) > ANSWER_BYTES_MAX && !self.fits_frame(query) {
            return Err(Refusal::AnswerTooLarge);
        }
        let object = |key: &String| self.objects.get(key).cloned();
        Ok(match query {
            Query::Read { key } => Answer::Object(object(key)),
            Query::Snapshot { keys } => Answer::Objects(keys.iter().map(object).collect()),
            Query::Contains { key, element } => match self.objects.get(key) {
                None => Answer::Flag(false),
                Some(Object::Set(elements)) => Answer::Flag(elements.contains(element)),
                Some(_) => return Err(Refusal::WrongKind),
            },
            Query::Poll { key, from, limit } => match self.objects.get(key) {
                None => Answer::Entries(vec![]),
                Some(Object::List(elements)) => Answer::Entries(entries(elements, *from, *limit)),
                Some(_) => return Err(Refusal::WrongKind),
            },
        })
    }

    /// The size of the response to a query.
    fn query_bytes(&self, query: &Query) -> usize {
        let bytes = |key: &String| SLOT_BYTES + self.objects.get(key).map_or(0, Object::bytes);
        match query {
            Query::Read { key } => bytes(key),
            Query::Snapshot { keys } => keys.iter().map(bytes).sum(),
            Query::Contains { .. } | Query::Poll { .. } => SLOT_BYTES,
        }
    }

    /// Whether the encoded response to a query fits into a frame. Stops counting when it does not.
    fn fits_frame(&self, query: &Query) -> bool {
        let keys = match query {
            Query::Read { key } => std::slice::from_ref(key),
            Query::Snapshot { keys } => keys,
            Query::Contains { .. } | Query::Poll { .. } => return true,
        };
        let mut left = ENCODED_BYTES_MAX;
        keys.iter().all(|key| {
            let object = self.objects.get(key);
            let bytes = postcard::serialized_size(&object);
            bytes
                .ok()
                .and_then(|bytes| left.checked_sub(bytes))
                .inspect(|rest| left = *rest)
                .is_some()
        })
    }
}

/// Returns elements from an offset on, each with its own.
fn entries(elements: &[i64], from: u64, limit: u32) -> Vec<(u64, i64)> {
    let begin = usize::try_from(from).unwrap_or(usize::MAX).min(elements.len());
    let numbered = (begin as u64..).zip(elements[begin..].iter().copied());
    numbered.take(POLL_MAX.min(limit as usize)).collect()
}
