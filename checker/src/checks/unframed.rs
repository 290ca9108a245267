//! Keeps a violation from resting on a response that may be truncated.
//!
//! A history passes if it is valid with these responses, and fails if it is invalid without them.
//! Otherwise it is unknown: no client can distinguish a wrong response from a truncated one.

use checker_base::history::{History, strip_unframed};
use checker_base::models::Model;
use checker_base::report::CheckReport;

use super::{Error, Input, Output, Task};
use crate::prepare;

const CAUSE: &str = "that rests on responses without a length, which a crash may have truncated: \
    send a JSON object or, over HTTP, Content-Length";

impl Task<'_> {
    /// Runs `check`, and repeats it if such responses may have decided its verdict.
    pub(super) fn despite_truncation(
        &self,
        input: &Input<'_>,
        check: impl Fn(&Input<'_>) -> Result<Output, Error>,
    ) -> Result<Output, Error> {
        let recorded = check(input)?;
        let reads_results = self.is_of_model()
            && ![Model::Availability, Model::Latency, Model::StateDigests].contains(&self.model);
        if !reads_results || !input.history.errors().any(|it| strip_unframed(it).is_some()) {
            return Ok(recorded);
        }

        // A violation counts only if it remains without these responses. The proofs are always
        // those of the recorded history, because a certificate is verified against the file.
        if recorded.is_invalid() {
            let without = input.history.without_unframed();
            return Ok(match self.check_variant(&without, input, check) {
                Some(output) if output.is_invalid() => Output { proofs: recorded.proofs, ..output },
                _ => unknown(recorded),
            });
        }

        // A pass counts only if it remains with all of them.
        let Some(all) = input.history.with_unframed_mismatches() else { return Ok(recorded) };
        Ok(match self.check_variant(&all, input, check) {
            Some(output) if output.is_invalid() => unknown(output),
            Some(output) => Output { proofs: recorded.proofs, ..output },
            None => unknown(recorded),
        })
    }

    /// Runs `check` on a variant of the history. Returns nothing if the model cannot read that.
    fn check_variant(
        &self,
        history: &History,
        input: &Input<'_>,
        check: impl Fn(&Input<'_>) -> Result<Output, Error>,
    ) -> Option<Output> {
        let model = match input.run {
            Some(run) => run.plan.model.parse().unwrap_or(self.model),
            None => self.model,
        };
        let prepared = prepare::for_model(history, model, &input.settings.options).ok()?;
        check(&Input { history, prepared: &prepared, ..*input }).ok()
    }
}

fn unknown(suspected: Output) -> Output {
    suspected.report.map(|it| CheckReport::possible_violation(&it.name, it.summary(), CAUSE)).into()
}
