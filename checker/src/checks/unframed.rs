//! Keeps a violation from resting on a response that may be truncated.
//!
//! A history passes if it is valid with these responses, and fails if it is invalid without them.
//! Otherwise it is unknown: no client can distinguish a wrong response from a truncated one.

use checker_base::history::{History, strip_unframed};
use checker_base::models::Model;
use checker_base::report::Report;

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
        let model = input.run.and_then(|run| run.plan.model.parse().ok()).unwrap_or(self.model);
        let check_other = |history: History| {
            let prepared = prepare::for_model(&history, model, &input.settings.options).ok()?;
            let input = Input { history: &history, prepared: &prepared, ..*input };
            check(&input).ok()
        };
        if !recorded.is_invalid() {
            let Some(all) = input.history.with_unframed_mismatches() else { return Ok(recorded) };
            return Ok(match check_other(all) {
                Some(output) if output.is_invalid() => unknown(output),
                Some(output) => Output { proofs: recorded.proofs, ..output },
                None => unknown(recorded),
            });
        }
        Ok(match check_other(input.history.without_unframed()).filter(Output::is_invalid) {
            // A certificate is verified against the file.
            Some(certain) => Output { proofs: recorded.proofs, ..certain },
            None => unknown(recorded),
        })
    }
}

fn unknown(suspected: Output) -> Output {
    suspected.report.map(|it| Report::possible_violation(&it.name, it.summary(), CAUSE)).into()
}
