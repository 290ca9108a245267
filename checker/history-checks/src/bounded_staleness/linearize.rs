//! Hands the accesses to a register to the check of linearizability, whose search copes better with
//! few values and many clients.

use checker_algorithms::linearizability::check_with_proofs;
use checker_base::history::{Event, EventType, FORBIDDEN, HistoryBuilder, NEVER, Process};
use checker_base::models::Model;
use checker_base::proof::Proof;
use checker_base::verdict::Verdict;
use serde_json::{Value, json};

use super::super::backtracking::{Budget, Conclusion};
use super::accesses::{Access, INITIAL, Kind};

/// Checks the accesses as if each read had been invoked at the event `begin`. Returns nothing at a
/// limit.
pub(super) fn linearize(
    accesses: &[Access],
    begin: fn(&Access) -> u32,
    budget: &Budget,
) -> Option<Conclusion<Access>> {
    let events = events(accesses, begin);
    let mut builder = HistoryBuilder::default();
    for (index, (_, is_completion, at)) in (0..).zip(&events) {
        builder.push(event(index, *at, accesses[*at as usize].kind, *is_completion)).ok()?;
    }
    let history = builder.history();
    let (report, proofs) = check_with_proofs(history, Model::CasRegister, &budget.left());
    if report.verdict == Verdict::Valid {
        return Some(Conclusion::Explained);
    }

    // The process of each operation is the index of its access.
    let Proof::Core(core) = &proofs.first()?.proof else { return None };
    let access = |place: &u32| accesses[history.operations()[*place as usize].process as usize];
    let mut part: Vec<_> = core.iter().map(access).collect();
    part.sort_unstable_by_key(|access| access.invoked);
    Some(Conclusion::Contradiction(part))
}

/// Lists the events in order: where each stands, whether it is a completion, and its access.
fn events(accesses: &[Access], begin: fn(&Access) -> u32) -> Vec<(u32, bool, u32)> {
    let mut events = Vec::with_capacity(2 * accesses.len());
    for (at, access) in (0..).zip(accesses) {
        let is_write = access.kind.written().is_some();
        let invoked = if is_write { access.invoked } else { begin(access) };
        events.push((invoked, false, at));
        if access.completed != NEVER {
            events.push((access.completed, true, at));
        }
    }
    events.sort_unstable();
    events
}

/// Builds an event of the access with this index, which is also its process.
fn event(index: u64, access: u32, kind: Kind, is_completion: bool) -> Event {
    let json = |value: u32| if value == INITIAL { Value::Null } else { value.into() };
    let (f, value) = match kind {
        Kind::Read(value) => ("read", if is_completion { json(value) } else { Value::Null }),
        Kind::Write(value) => ("write", json(value)),
        Kind::Cas(old, new) => ("cas", json!([json(old), json(new)])),
        Kind::Mismatch(old) => ("cas", json!([json(old), null])),
    };
    let event_type = if !is_completion {
        EventType::Invoke
    } else if matches!(kind, Kind::Mismatch(_)) {
        EventType::Fail
    } else {
        EventType::Ok
    };
    Event {
        index,
        time: index,
        process: Process::Client(access.into()),
        event_type,
        f: f.into(),
        key: None,
        value,
        node: None,
        error: if event_type == EventType::Fail { Some(FORBIDDEN.into()) } else { None },
        fault: None,
        stage: None,
    }
}
