//! Builds a mutant: injects one anomaly into a valid history.
//!
//! A [`Witness`] is a linearization of the operations on one object. From the faulty operation on,
//! it is replayed on two copies of the object: a correct one, and one that has the anomaly. Where
//! their responses differ, the mutant gets the faulty one. For a lost `write 2`:
//!
//! ```text
//! linearization   write 1   write 2   read   write 3
//! correct state   1         2         2      3
//! faulty state    1         1         1      3
//! ```
//!
//! The read returns 1 in the mutant. The replay ends at `write 3`, where the states converge.
//!
//! A *position* is an index into the linearization, and a *place* one into the history.

use std::collections::BTreeMap;

use checker_base::history::{History, NEVER, Operation, OtherEnd, Outcome};
use checker_base::models::Model;

use super::anomaly::Anomaly;
use super::beginning::shortened;
use super::object::{Request, Response, State};
use super::witness::Witness;

/// A mutant ends after this many changed responses, which keeps its check short.
const CHANGED_RESPONSES_MAX: usize = 20;
/// The age of the stale part of a torn snapshot.
const TORN_AGE_MS: u16 = 100;

/// The result of injecting an anomaly.
pub(super) enum Mutant {
    /// A correct system could have done the same. It does not count towards the score.
    Equivalent,
    /// No response changed, so no check can detect it.
    Unobserved,
    /// Responses changed. This is the part of the history that contains them.
    Observed(Box<History>),
}

/// Lists the positions of the operations that can have an anomaly. Failed writes are not in the
/// linearization, so their sites are places.
pub(super) fn sites(witness: &Witness<'_>, model: Model, anomaly: Anomaly) -> Vec<u32> {
    let fits =
        |request: &Request<'_>| anomaly.applies_to(model, request.f) && can_have(request, anomaly);
    if anomaly == Anomaly::FailedWrite {
        return witness.failed_changes(fits).collect();
    }

    // Only the steps of a transaction matter. For other operations, the first of a name decides.
    let txn = witness.history.function("txn");
    let mut by_function = [None; 256];
    let mut sites = Vec::with_capacity(witness.order.len());
    for position in 0..witness.order.len() {
        let Operation { function, outcome, .. } = *witness.operation(position);
        let known = &mut by_function[usize::from(function)];
        if known.is_none() || Some(function) == txn {
            *known = Some(fits(&witness.request(position)));
        }
        if outcome == Outcome::Ok && *known == Some(true) {
            sites.push(position as u32);
        }
    }
    sites
}

/// Injects an anomaly at one of its [`sites`]. Adds the replayed operations and the elements that
/// they read to `work`.
pub(super) fn inject(
    witness: &Witness<'_>,
    model: Model,
    anomaly: Anomaly,
    site: u32,
    work: &mut usize,
) -> Mutant {
    if anomaly == Anomaly::TwoHolders {
        return grant_held_lock(witness, model, site as usize);
    }
    let mut replay = Replay::new(witness, anomaly, site as usize);
    *work += witness.work(replay.start);
    match replay.run(work) {
        Some(()) => replay.into_mutant(model),
        None => Mutant::Equivalent,
    }
}

/// Whether a request has the reads or writes that an anomaly needs.
fn can_have(request: &Request<'_>, anomaly: Anomaly) -> bool {
    match anomaly {
        Anomaly::LostWrite | Anomaly::AppliedTwice | Anomaly::Reordered => request.is_change(),
        Anomaly::LostUpdate => request.is_update(),
        Anomaly::TornSnapshot => request.f != "txn" || request.reads() >= 2,
        Anomaly::LostAfterRead | Anomaly::OldRead(_) | Anomaly::MissedWrite => request.reads() > 0,
        _ => true,
    }
}

/// A replay on a correct and a faulty object. Its steps return `None` if the anomaly is impossible
/// at this site, such as a missed write where none precedes.
struct Replay<'a> {
    witness: &'a Witness<'a>,
    anomaly: Anomaly,
    /// The position of the anomaly.
    start: usize,
    correct: State,
    faulty: State,
    /// The position of a write that the faulty object applies after the next one.
    delayed: Option<usize>,
    /// Whether the two states have ever differed.
    has_diverged: bool,
    /// The faulty responses that differ from the correct ones, by place.
    changed: BTreeMap<u32, Response>,
    /// The event with which the mutant ends.
    last_event: u32,
}

impl<'a> Replay<'a> {
    fn new(witness: &'a Witness<'a>, anomaly: Anomaly, site: usize) -> Self {
        // A failed write takes effect when its client gets the error.
        let is_failed_write = anomaly == Anomaly::FailedWrite;
        let failed = is_failed_write.then(|| &witness.history.operations()[site]);
        let start = failed.map_or(site, |write| witness.position_of_event(write.completed));
        let correct = witness.state(start);
        let mut faulty = correct.clone();
        if let Some(write) = failed {
            faulty.respond(&Request::of(witness.history, write));
        }
        Self {
            witness,
            anomaly,
            start,
            correct,
            faulty,
            delayed: None,
            has_diverged: false,
            changed: BTreeMap::new(),
            last_event: 0,
        }
    }

    /// Replays until the states converge, or enough responses have changed.
    fn run(&mut self, work: &mut usize) -> Option<()> {
        for position in self.start..self.witness.order.len() {
            *work += 1 + self.step(position)?;
            // States that only grow never converge, and are expensive to compare.
            let never_converges = self.has_diverged && self.faulty.grows();
            let differs = never_converges || self.faulty != self.correct;
            self.has_diverged |= differs;
            if !differs && self.delayed.is_none() {
                break;
            }
            if self.changed.len() >= CHANGED_RESPONSES_MAX {
                // Later responses would change too, so the mutant must end before the first.
                self.last_event = self.last_event.min(self.witness.known(position + 1) - 1);
                break;
            }
        }
        Some(())
    }

    /// Executes an operation on both objects. Returns how many elements it read.
    fn step(&mut self, position: usize) -> Option<usize> {
        let request = self.witness.request(position);
        let expected = self.correct.respond(&request);
        let response = if position == self.start {
            self.execute_with_anomaly(&request, &expected)?
        } else {
            self.execute(position, &request)?
        };
        let completed = self.witness.operation(position).completed;
        if response != expected && completed != NEVER {
            self.last_event = self.last_event.max(completed);
            self.changed.insert(self.witness.order[position], response);
        }
        Some(expected.size())
    }

    /// Executes the first operation on the faulty object.
    fn execute_with_anomaly(
        &mut self,
        request: &Request<'_>,
        expected: &Response,
    ) -> Option<Response> {
        match self.anomaly {
            // These corrupt the state, and return the correct response.
            Anomaly::LostWrite => {}
            Anomaly::Reordered => self.delayed = Some(self.start),
            Anomaly::AppliedTwice => {
                self.faulty.respond(request);
                self.delayed = Some(self.start);
            }
            Anomaly::LostAfterRead => {
                self.faulty = self.state_without_last_write(request)?;
                self.faulty.apply(request);
            }
            Anomaly::HalfTransfer => {
                self.faulty = self.witness.state(self.start + 1);
                self.faulty.give_back(request);
            }
            // These respond from a corrupt state. A failed write is already in it.
            Anomaly::FailedWrite => return Some(self.faulty.respond(request)),
            Anomaly::LostUpdate => {
                self.faulty = self.state_without_last_write(request)?;
                return Some(self.faulty.respond(request));
            }
            // The others leave the state correct.
            _ => {
                self.faulty.respond(request);
                return self.stale_response(request, expected);
            }
        }
        Some(expected.clone())
    }

    /// Responds to the first operation from an earlier state.
    fn stale_response(&self, request: &Request<'_>, expected: &Response) -> Option<Response> {
        let Self { witness, start, .. } = *self;
        let aged = |age_ms| witness.state(witness.position_before(start, age_ms)).respond(request);
        match self.anomaly {
            Anomaly::MissedWrite => Some(self.state_without_last_write(request)?.respond(request)),
            Anomaly::DuplicateId => witness.state(start).last(),
            Anomaly::OldRead(age_ms) => Some(aged(age_ms)),
            Anomaly::TornSnapshot => Some(torn(aged(TORN_AGE_MS), expected.clone())),
            _ => None,
        }
    }

    /// Returns the state at the start, without the last write that the request could read.
    fn state_without_last_write(&self, request: &Request<'_>) -> Option<State> {
        let before_write = self.witness.state(self.witness.last_change(self.start)?);
        let mut state = self.witness.state(self.start);
        state.restore(before_write, request);
        Some(state)
    }

    /// Executes a later operation on the faulty object. A delayed write follows the next write.
    fn execute(&mut self, position: usize, request: &Request<'_>) -> Option<Response> {
        let witness = self.witness;
        let response = self.faulty.respond(request);
        if request.is_change()
            && let Some(delayed) = self.delayed.take()
        {
            let overlaps =
                witness.operation(position).invoked < witness.operation(delayed).completed;
            if self.anomaly == Anomaly::Reordered && overlaps {
                return None; // Concurrent writes may take effect in either order.
            }
            self.faulty.respond(&witness.request(delayed));
        }
        Some(response)
    }

    fn into_mutant(self, model: Model) -> Mutant {
        // A stale read that returns the current value counts: the workload failed to expose it.
        let is_stale_read = matches!(
            self.anomaly,
            Anomaly::OldRead(_) | Anomaly::MissedWrite | Anomaly::TornSnapshot
        );
        if !self.changed.is_empty() {
            self.into_observed(model)
        } else if self.has_diverged || is_stale_read {
            Mutant::Unobserved
        } else {
            Mutant::Equivalent
        }
    }

    /// Cuts out the part of the history around the changed responses.
    fn into_observed(mut self, model: Model) -> Mutant {
        let history = self.witness.history;
        let window = self.witness.window(self.first_needed(), self.last_event);
        let shorten = |state| shortened(state, model, history, &window.places, &mut self.changed);
        let initial = window.state.map(shorten);
        let completion = |(place, response): (u32, Response)| {
            let operation = &history.operations()[place as usize];
            let value = Request::of(history, operation).completion(&response);
            (place, OtherEnd { value, outcome: response.outcome(), completed: operation.completed })
        };
        let completions = self.changed.into_iter().map(completion).collect();
        let part = history.excerpt(&window.places, self.last_event, &completions);
        with_initial_state(part, initial.as_ref(), history, model)
    }

    /// Returns the first position that the mutant must contain. Where stale reads are legal, one
    /// would still fail the check if the write of its value were dropped.
    fn first_needed(&self) -> usize {
        let age_ms = match self.anomaly {
            Anomaly::OldRead(age_ms) if self.witness.permits_old_reads => age_ms,
            Anomaly::TornSnapshot if self.witness.permits_old_reads => TORN_AGE_MS,
            _ => return self.start,
        };
        self.witness.position_before(self.start, age_ms)
    }
}

/// Grants a held lock to the next client that requests it. The mutant ends there, because that
/// client would have gone on differently.
fn grant_held_lock(witness: &Witness<'_>, model: Model, position: usize) -> Mutant {
    let history = witness.history;
    let grant = witness.operation(position);
    let is_released = position + 1 < witness.order.len();
    let held_until = if is_released { witness.operation(position + 1).invoked } else { NEVER };
    let Some(contender) = witness.asked_between(grant.completed, held_until) else {
        return Mutant::Unobserved;
    };
    let requested = history.operations()[contender as usize].invoked;
    let value = match history.values().as_integer(grant.value) {
        Some(token) => token.saturating_add(1).into(),
        None => history.values().json(grant.value),
    };
    let granted = OtherEnd { value, outcome: Outcome::Ok, completed: requested };
    let window = witness.window(position, requested);
    let part = history.excerpt(&window.places, requested, &BTreeMap::from([(contender, granted)]));
    with_initial_state(part, window.state, history, model)
}

/// Starts a part of a history in a state. If the model cannot start in it, the mutant does not
/// count.
fn with_initial_state(
    mut part: History,
    state: Option<&State>,
    whole: &History,
    model: Model,
) -> Mutant {
    match state.map(|state| state.initial(whole.values()).begin(&mut part, model)) {
        Some(Err(_)) => Mutant::Equivalent,
        _ => Mutant::Observed(Box::new(part)),
    }
}

/// Takes the first key from an old snapshot, and the others from a new one.
fn torn(old: Response, new: Response) -> Response {
    match (old, new) {
        (Response::Reads(old), Response::Reads(new)) => {
            Response::Reads(old.into_iter().take(1).chain(new.into_iter().skip(1)).collect())
        }
        (Response::Balances(old), Response::Balances(new)) => {
            Response::Balances(old.into_iter().take(1).chain(new.into_iter().skip(1)).collect())
        }
        (_, new) => new,
    }
}
