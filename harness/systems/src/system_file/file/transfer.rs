//! The section `transfer` of a system file.

use std::time::Duration;

use faultline_spec::template::{Expression, Scope};
use faultline_spec::workload::units;
use schemars::JsonSchema;
use serde::Deserialize;

use super::members::IdRules;
use super::request::{Asked, Request, try_request};

/// How to ask for a planned failover. `node` is the leader, and `successor` is to lead next.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct TransferRules {
    /// How the system names the successor. The request sees the value as `id`.
    pub(crate) id: Option<Asked<IdRules>>,
    /// Whether the response means that the system has accepted the request.
    pub(crate) when: Option<Expression>,
    /// The timeout for the request, and then for another node to lead; default 30s.
    #[serde(default = "default_limit", with = "units::DurationText")]
    pub(crate) within: Duration,
}

fn default_limit() -> Duration {
    Duration::from_secs(30)
}

impl Asked<TransferRules> {
    /// Fills in the templates, to find errors.
    pub(crate) fn try_out(&self, scope: &Scope) -> Result<(), String> {
        let scope = scope.clone().with("successor", scope.value("node"));
        for request in self.rules.id.iter().map(|id| &id.request).chain([&self.request]) {
            if matches!(request, Request::Log(_)) {
                return Err("`log` cannot be used for a request".into());
            }
            try_request(request, &scope)?;
        }
        Ok(())
    }
}
