//! Explains the violations of leases.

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
    /// Explains that two clients could rely on the lease at the same time.
    pub(super) fn two_holders(&self, first: &Hold<'_>, second: &Hold<'_>) -> Violation {
        let fingerprint = fingerprint!("two clients held the lease");
        let summary = format!("two clients held the lease at {}", seconds(second.from));
        let steps = vec![
            self.relies(first.request, first.until),
            self.relies(second.request, second.until),
        ];

        let mut shown = Vec::new();
        shown.extend(self.acquisition(first.request));
        shown.extend(self.acquisition(second.request));
        shown.push(self.view(first.request.place));
        violation(self.view(second.request.place), fingerprint, &summary, steps, shown)
    }

    /// Explains that a later grant did not get a greater fencing token.
    pub(super) fn smaller_token(&self, before: &Request, after: &Request) -> Violation {
        let earlier = self.view(before.place);
        let later = self.view(after.place);
        let old = self.words(before.token);
        let new = self.words(after.token);

        let steps = vec![self.sentence(before), self.sentence(after)];
        let fingerprint = fingerprint!("token {new} is not greater than {old}, which came before");
        let summary = format!("token {new} is not greater than {old}, which came before");
        violation(later, fingerprint, &summary, steps, vec![earlier, later])
    }

    /// Explains that the storage accepted an old token after a newer one.
    pub(super) fn stale_write(&self, before: &Line, after: &Line) -> Violation {
        let earlier = self.view(before.place);
        let later = self.view(after.place);
        let new = self.words(tokens::of_write(before));
        let old = self.words(tokens::of_write(after));

        let steps = vec![
            format!("{}. The storage accepted token {new}.", describe(earlier)),
            format!("{}. It had to reject token {old}.", describe(later)),
        ];
        let fingerprint =
            fingerprint!("a write with token {old} succeeded after one with token {new}");
        let summary = format!("a write with token {old} succeeded after one with token {new}");
        violation(later, fingerprint, &summary, steps, vec![earlier, later])
    }

    /// Explains calls that no correct server can have executed, in any order.
    pub(super) fn contradiction(
        &self,
        calls: &[Call],
        culprit: &Request,
        fingerprint: Fingerprint,
        summary: &str,
    ) -> Violation {
        let last = &calls[calls.len().saturating_sub(SENTENCES_MAX)..];
        let mut steps: Vec<_> =
            last.iter().map(|call| self.sentence_with_expiry(&call.request)).collect();
        steps.push("No order of the requests leads a correct server to these responses.".into());

        let mut shown: Vec<_> = calls.iter().map(|call| self.view(call.request.place)).collect();
        if let Some(own) = self.other_acquisition(culprit)
            && !shown.contains(&self.view(own.place))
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
        let last = all.rfind(|it| it.owner == request.owner && it.place <= request.place)?;
        Some(self.view(last.place))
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

    /// Describes a request, and until when the lease that it was granted is valid.
    fn sentence_with_expiry(&self, request: &Request) -> String {
        let sentence = self.sentence(request);
        if request.effect.grants() && request.expiry > self.history.time(request.invoked as usize) {
            format!("{sentence} It is valid until {}.", seconds(request.expiry))
        } else {
            sentence
        }
    }

    /// Describes a request with its lock, owner and token, which its value may not show.
    fn sentence(&self, request: &Request) -> String {
        let owner = match self.lease.owners[request.owner as usize] {
            Owner::Named(name) => name,
            Owner::Process(_) => ValueId::NIL,
        };
        let facts = [("lock", self.lease.name), ("owner", owner), ("token", request.token)];
        let facts = facts.into_iter().filter(|(_, value)| *value != ValueId::NIL);
        let mut facts: Vec<_> =
            facts.map(|(it, value)| format!("{it} {}", self.words(value))).collect();
        if request.effect == Effect::Refused {
            facts.push("refused".into());
        }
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
