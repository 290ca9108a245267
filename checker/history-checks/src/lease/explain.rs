//! Words for the violations of leases.

use checker_base::history::{History, ValueId, View};
use checker_base::report::findings::violation;
use checker_base::report::{Fingerprint, Violation, fingerprint};
use checker_base::text::{describe, describe_value, seconds};

use super::holds::Hold;
use super::lines::Line;
use super::owners::Owner;
use super::requests::{Effect, Lease, Request};
use super::server::Call;
use super::tokens;

/// The most operations of a contradiction that get a sentence each.
const SENTENCES_MAX: usize = 16;

/// Explains the violations of one lease.
pub(super) struct Explainer<'a> {
    pub(super) history: &'a History,
    pub(super) lease: &'a Lease,
}

impl<'a> Explainer<'a> {
    pub(super) fn two_holders(&self, first: &Hold<'_>, second: &Hold<'_>) -> Violation {
        let [a, b] = [first, second].map(|hold| self.view(hold.request.place));
        let steps = [first, second].map(|hold| self.relies(hold.request, hold.until));
        let fingerprint = fingerprint!("two clients held the lease");
        let summary = format!("two clients held the lease at {}", seconds(second.from));
        let acquisitions = [first, second].map(|hold| self.acquisition(hold.request));
        violation(
            b,
            fingerprint,
            &summary,
            steps.into(),
            acquisitions.into_iter().flatten().chain([a]).collect(),
        )
    }

    pub(super) fn smaller_token(&self, before: &Request, after: &Request) -> Violation {
        let [a, b] = [before, after].map(|request| self.view(request.place));
        let [old, new] = [before, after].map(|request| self.words(request.token));
        let steps = [before, after].map(|request| self.sentence(request));
        let fingerprint = fingerprint!("token {new} is not greater than {old}, which came before");
        let summary = format!("token {new} is not greater than {old}, which came before");
        violation(b, fingerprint, &summary, steps.into(), vec![a, b])
    }

    pub(super) fn stale_write(&self, before: &Line, after: &Line) -> Violation {
        let [a, b] = [before, after].map(|line| self.view(line.place));
        let [new, old] = [before, after].map(|line| self.words(tokens::of_write(line)));
        let steps = vec![
            format!("{}. The storage accepted token {new}.", describe(a)),
            format!("{}. It had to reject token {old}.", describe(b)),
        ];
        let fingerprint =
            fingerprint!("a write with token {old} succeeded after one with token {new}");
        let summary = format!("a write with token {old} succeeded after one with token {new}");
        violation(b, fingerprint, &summary, steps, vec![a, b])
    }

    /// Explains calls that no correct server can have executed, in any order.
    pub(super) fn contradiction(
        &self,
        calls: &[Call],
        culprit: &Request,
        fingerprint: Fingerprint,
        summary: &str,
    ) -> Violation {
        let step = |Call { request, .. }: &Call| match request.effect.grants() {
            true if request.expiry > self.history.time(request.invoked as usize) => {
                format!("{} It is valid until {}.", self.sentence(request), seconds(request.expiry))
            }
            _ => self.sentence(request),
        };
        let last = &calls[calls.len().saturating_sub(SENTENCES_MAX)..];
        let mut steps: Vec<_> = last.iter().map(step).collect();
        steps.push("No order of the requests leads a correct server to these responses.".into());
        let mut shown: Vec<_> = calls.iter().map(|call| self.view(call.request.place)).collect();
        if let Some(own) =
            self.other_acquisition(culprit).filter(|it| !shown.contains(&self.view(it.place)))
        {
            steps
                .push(format!("The last lease of that client was another: {}", self.sentence(own)));
            shown.push(self.view(own.place));
        }
        violation(self.view(culprit.place), fingerprint, summary, steps, shown)
    }

    /// Returns the last acquisition by the owner of a request, up to that request.
    fn acquisition(&self, request: &Request) -> Option<View<'a>> {
        let acquires =
            |it: &&Request| matches!(it.effect, Effect::Acquired | Effect::MaybeAcquired);
        let mut all = self.lease.requests.iter().filter(acquires);
        Some(
            self.view(
                all.rfind(|it| it.owner == request.owner && it.place <= request.place)?.place,
            ),
        )
    }

    /// Returns the last lease that the process of a renewal got, if that was for another owner.
    fn other_acquisition(&self, renewal: &Request) -> Option<&'a Request> {
        let process = |request: &Request| self.view(request.place).process();
        let mut earlier = self.lease.requests.iter().filter(|it| it.place <= renewal.place);
        let last =
            earlier.rfind(|it| it.effect == Effect::Acquired && process(it) == process(renewal));
        last.filter(|it| it.owner != renewal.owner)
    }

    fn relies(&self, request: &Request, until: u64) -> String {
        format!("{} It may rely on the lease until {}.", self.sentence(request), seconds(until))
    }

    /// Describes a request with what its value may not show.
    fn sentence(&self, request: &Request) -> String {
        let owner = match self.lease.owners[request.owner as usize] {
            Owner::Named(name) => name,
            Owner::Process(_) => ValueId::NIL,
        };
        let facts = [("lock", self.lease.name), ("owner", owner), ("token", request.token)];
        let facts = facts.into_iter().filter(|(_, value)| *value != ValueId::NIL);
        let mut facts: Vec<_> =
            facts.map(|(it, value)| format!("{it} {}", self.words(value))).collect();
        facts.extend((request.effect == Effect::Refused).then(|| "refused".into()));
        let operation = describe(self.view(request.place));
        if facts.is_empty() {
            format!("{operation}.")
        } else {
            format!("{operation} ({}).", facts.join(", "))
        }
    }

    fn view(&self, place: u32) -> View<'a> {
        self.history.view(place as usize)
    }

    fn words(&self, value: ValueId) -> String {
        describe_value(&self.history.values().json(value))
    }
}
