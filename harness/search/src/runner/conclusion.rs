//! The rule for retries, which all commands share.

use checker::analysis::{Judgement, Unknown};
use checker::verdict::ExitCode;

/// Whether another attempt may take the place of a run. It may not if anything points to a bug,
/// because a later pass would hide that.
pub fn may_repeat(verdict: &Judgement) -> bool {
    let only_lacks_evidence = Unknown::of(verdict).is_some_and(|it| it.only_lacks_evidence());
    let had_outage = verdict.allowed_warnings.iter().any(|it| it.is_outage() && !it.slow_host);
    only_lacks_evidence && !had_outage
}

/// Writes an exit code into JSON.
pub(crate) fn exit_code_number<S: serde::Serializer>(
    code: &ExitCode,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.serialize_u8(*code as u8)
}
