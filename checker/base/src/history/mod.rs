//! Histories: what clients saw and what the fault injector did, as JSON lines
//! (`docs/formats.md`).

mod access;
mod cause;
pub(crate) mod clients;
mod error_kind;
mod event;
mod excerpt;
mod exchange;
mod fields;
pub(crate) mod names;
pub(crate) mod number;
mod objects;
pub(crate) mod operation;
pub(crate) mod origin;
pub(crate) mod pairing;
pub(crate) mod read;
mod recorder;
mod rewrite;
mod sessions;
mod times;
mod unframed;
mod value;
mod whole_numbers;
mod write;

pub use access::{Access, operation_kind};
pub use cause::{ADAPTER_IS_STARTING, Cause, NOT_UNDERSTOOD};
#[doc(hidden)]
pub use clients::{Client, Source};
pub use event::{Event, EventType, Process, Stage};
pub use excerpt::OtherEnd;
pub use exchange::{Ending, Exchange, Exchanges};
pub use fields::{Field, field_name};
pub(crate) use number::parse_value;
pub use objects::{Object, Objects};
pub(crate) use operation::is_change;
pub use operation::rows::{Completion, Layout, OUTPUT, Reading, Row, Rows};
pub use operation::{FORBIDDEN, Recorded, is_observer};
pub use operation::{History, Malformed, NEVER, Operation, Outcome, View};
pub use pairing::{HistoryBuilder, is_retired};
pub use read::{Error, FieldMap, ReadOptions, Tuples, mapping};
pub use read::{lines, read_decompressed, reason};
pub use recorder::{OpenOperation, Recorder};
pub use rewrite::EarlierOperation;
pub(crate) use rewrite::FIRST_PROCESS;
#[doc(hidden)]
pub use unframed::UNFRAMED;
pub use unframed::strip_unframed;
pub use value::{Shape, ValueId, Values};
pub use write::{Compression, Compressor, Format, WriteError};

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{history, try_history};

    fn check(text: &str, line: usize, reason: &str) {
        let events: Vec<_> = text.lines().enumerate().map(|(n, line)| (n as u64, line)).collect();
        let malformed = try_history(&events).unwrap_err();
        assert_eq!(malformed.line, line, "{malformed:?}");
        assert!(malformed.reason.contains(reason), "{malformed:?}");
    }

    #[test]
    fn ok_completion_replaces_the_value_of_its_invocation() {
        let events = [
            (0, "0 invoke write 3"),
            (1, "1 invoke write 4"),
            (2, "0 info write 7"),
            (3, "1 fail write 8"),
        ];
        let values: Vec<_> = history(&events).views().map(|view| view.value()).collect();
        assert_eq!(values, [3, 4]);
    }

    #[test]
    fn operations_are_paired_and_counted() {
        let history = history(&[
            (0, "0 invoke write 3"),
            (10, "1 invoke read"),
            (20, "1 ok read 3"),
            (30, "0 info write 3"),
            (40, "2 invoke read"),
        ]);
        let outcomes: Vec<_> = history.views().map(|o| (o.process(), o.outcome())).collect();
        assert_eq!(outcomes, [(0, Outcome::Info), (1, Outcome::Ok), (2, Outcome::Open)]);
        let read = history.view(1);
        assert_eq!(
            (read.invoked(), read.completed(), read.completed_time()),
            (1, Some(2), Some(20))
        );
        let counts = crate::verdict::OutcomeCounts { ok: 1, fail: 0, info: 1 };
        assert_eq!(history.counts()["read"], counts);
    }

    #[test]
    fn failures_are_counted_by_reason_whatever_numbers_it_has() {
        let event = |index: u64, kind: &str, f: &str, error: Option<&str>| -> Event {
            let json = serde_json::json!({
                "index": index, "time": index, "process": 0, "type": kind, "f": f, "error": error,
            });
            serde_json::from_value(json).unwrap()
        };
        let history = History::pair(vec![
            event(0, "invoke", "read", None),
            event(1, "fail", "read", Some("n12 leads")),
            event(2, "invoke", "write", None),
            event(3, "fail", "write", Some("n3 leads")),
            event(4, "invoke", "read", None),
            event(5, "ok", "read", None),
            event(6, "invoke", "read", None),
        ])
        .unwrap();
        let failures = history.failures();
        let description: Vec<_> =
            failures.iter().map(|f| (f.reason.as_str(), f.outcome.as_str(), f.count())).collect();
        assert_eq!(description, [("n… leads", "fail", 2), ("", "open", 1)]);
        assert_eq!(failures[0].operations["write"], 1);
    }

    #[test]
    fn malformed_history_is_refused_with_its_line() {
        check("0 invoke read\n0 invoke read", 2, "while another is open");
        check("0 ok read 3", 1, "never began");
        check("0 invoke read\n0 ok write 3", 2, "a different operation");
        check("0 invoke write 1\n0 info write 1\n0 invoke read", 3, "used again");
        let backwards = try_history(&[(11, "0 invoke read"), (10, "0 ok read 3")]).unwrap_err();
        assert!(backwards.reason.contains("runs backwards"), "{backwards:?}");
    }
}
