//! Mutants of leases: an `acquire` gets another response.

use checker_base::history::{FORBIDDEN, History, Outcome, Recorded, ValueId};
use checker_base::models::Model;
use rustc_hash::FxHashMap;

use super::{Kind, Mutants, at_places, responds, successes};

pub(super) const GRANT_WHILE_HELD: Kind = Kind {
    name: "grant_while_held",
    model: Model::Lease,
    operations: &["acquire"],
    needs_end: false,
    mutants: grant_while_held,
    description: "A lease is granted to a client that was rejected because another held it.",
    advice: "Detected if the holder could still rely on the lease when the response arrived. Let \
         clients hold their leases for longer, and renew them.",
};

pub(super) const REUSED_TOKEN: Kind = Kind {
    name: "reused_token",
    mutants: reused_token,
    description: "A lease is granted with the fencing token of the grant before it.",
    advice: "Detected if the earlier token had arrived before the request. Give `clients` a lower \
         `count`, or `workload` more `keys`, so that fewer requests overlap.",
    ..GRANT_WHILE_HELD
};

/// Grants a rejected `acquire`. It gets no token, which would show it by itself.
fn grant_while_held(history: &History, count: usize) -> Mutants<'_> {
    let acquire = history.function("acquire");
    let is_rejected = |place: &usize| {
        let view = history.view(*place);
        Some(view.operation().function) == acquire
            && view.outcome() == Outcome::Fail
            && view.error().is_none_or(|error| error == FORBIDDEN)
    };
    let places: Vec<_> = (0..history.operations().len()).filter(is_rejected).collect();
    at_places(&places, count, |place| {
        responds(place, history.values().json(history.recorded()[place].argument))
    })
}

fn reused_token(history: &History, count: usize) -> Mutants<'_> {
    let acquire = history.function("acquire");
    let mut last = FxHashMap::default();
    let mut places = Vec::new();
    for place in successes(history) {
        let operation = &history.operations()[place];
        let Recorded { argument, response: token } = history.recorded()[place];
        let is_token = token.is_scalar()
            && ![argument, ValueId::NIL, ValueId::TRUE, ValueId::FALSE].contains(&token);
        if Some(operation.function) == acquire && is_token {
            let before = last.insert(operation.key, token).filter(|before| *before != token);
            places.extend(before.map(|before| (place, before)));
        }
    }
    at_places(&places, count, |(place, token)| responds(place, history.values().json(token)))
}
