//! Evaluates the invariants on one response of a node, for `faultline doctor`.

use std::fmt;

use super::sampler::{described, peers};
use super::tracker::{Response, Tracker};
use crate::system_file::clients::ClientContext;
use crate::system_file::file::SystemFile;
use crate::system_file::file::request::Asked;
use crate::system_file::file::status::StatusRules;
use crate::system_file::nodes::requester::{Requester, default_timeout};

/// What an invariant makes of one response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SampleResult {
    Evaluated,
    Violated,
    /// `when` is false.
    Excluded,
    Error(String),
}

/// Asks a node for its status. Returns the result of each invariant, with its name.
pub(crate) async fn try_sample(
    file: &SystemFile,
    status: &Asked<StatusRules>,
    context: &ClientContext,
    node: &str,
) -> Vec<(String, SampleResult)> {
    let mut requester = Requester::new(context.launcher.clone());
    let limit = default_timeout(&status.request);
    let response = requester.ask(&status.request, &context.scopes[node], limit).await;
    let peers = &described(&peers(file, context, node));
    let response = response.map(|scope| Response { node, incarnation: 1, time: 0, scope, peers });

    let mut results = Vec::new();
    for (name, invariant) in &status.rules.invariants {
        let result = match &response {
            Ok(response) => observe(Tracker::new(name, invariant), response),
            Err(error) => SampleResult::Error(error.to_string()),
        };
        results.push((name.clone(), result));
    }
    results
}

fn observe(mut tracker: Tracker, response: &Response<'_>) -> SampleResult {
    if !tracker.observe(response).is_empty() {
        return SampleResult::Violated;
    }
    let totals = tracker.totals;
    match totals.error.or(totals.request_error) {
        Some(error) => SampleResult::Error(error),
        None if totals.excluded > 0 => SampleResult::Excluded,
        None => SampleResult::Evaluated,
    }
}

impl fmt::Display for SampleResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Evaluated => "evaluated",
            Self::Violated => "violated",
            Self::Excluded => "excluded by `when`",
            Self::Error(error) => error,
        })
    }
}
