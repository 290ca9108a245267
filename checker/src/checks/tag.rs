//! What sets a check apart from the others of its class. Its row in the table lists these tags, so
//! that no rule has to know the name of a check.

/// Something that holds for every report of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tag {
    /// It quotes the errors of clients where they matter, so nothing needs to add them.
    QuotesErrors,
    /// Its violations quote the output of their operations.
    QuotesOutput,
    /// If no operation succeeded, it says why, such as a wrong password.
    ExplainsTotalFailure,
    /// It is unknown if too few operations succeeded. That may be bad luck, or an outage.
    CountsSuccesses,
    /// It is unknown if its requests fail, so their errors are the reason.
    NeedsResponses,
    /// It is unknown if the harness has named a problem, or was interrupted.
    ReportsIncompleteRun,
}
