//! The section `recover` of a system file: what an operator does if the cluster does not recover by
//! itself.

use std::time::Duration;

use faultline_spec::template::{Expression, Scope};
use faultline_spec::workload::units;
use schemars::JsonSchema;
use serde::Deserialize;

use super::SystemFile;
use super::request::{Asked, HookRules, Pattern, Request, try_request};
use super::setup::default_limit;

/// How long a node may take to say whether it is healthy.
pub(crate) const HEALTH_LIMIT: Duration = Duration::from_secs(10);

/// What an operator does if the cluster does not come back by itself.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RecoverRules {
    /// The role whose nodes are recovered; default all voters. It must hold every copy of the data.
    pub(crate) on: Option<String>,
    /// Whether a node belongs to a working cluster. The operator acts only if none does.
    pub(crate) healthy: Asked<HookRules>,
    /// How long the cluster may take to recover by itself; default 30s. The operator acts after the
    /// final heal and between faults, and without `bootstrap` also during a `packets` fault. A
    /// fault that becomes due waits. If clients wait longer than `progress` allows, that check is
    /// unknown.
    #[serde(default = "default_limit", with = "units::DurationText")]
    pub(crate) after: Duration,
    /// Matches one of the last lines of a node that exits on purpose because it lacks its peers.
    /// The last 50 lines count. Such an exit or SIGABRT is no violation, and the node is restarted.
    pub(crate) exits: Option<Pattern>,
    /// How advanced a node is.
    pub(crate) position: Asked<PositionRules>,
    /// The request for the most advanced node. Without it, all nodes are stopped before `position`,
    /// and that node is started with `node.bootstraps`. With it, no node is stopped. Those that are
    /// down are started, and the request is sent if the cluster is still unhealthy.
    pub(crate) bootstrap: Option<Asked<HookRules>>,
    /// How long `position` is retried on each node, and the timeout of `bootstrap`; default 30s.
    #[serde(default = "default_limit", with = "units::DurationText")]
    pub(crate) within: Duration,
}

/// How to read from a response how advanced a node is.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct PositionRules {
    /// An integer, or a list of them such as `[term, index]`.
    pub(crate) value: Expression,
}

impl RecoverRules {
    /// Fills in the templates, to find errors.
    pub(crate) fn try_out(&self, scope: &Scope) -> Result<(), String> {
        let conditions = || [&self.healthy].into_iter().chain(&self.bootstrap);
        for request in conditions().map(|asked| &asked.request).chain([&self.position.request]) {
            if matches!(request, Request::Log(_)) {
                return Err("`log` cannot be used for a request".into());
            }
            try_request(request, scope)?;
        }
        let expressions = conditions().filter_map(|asked| asked.rules.when.as_ref());
        let mut expressions = expressions.chain([&self.position.rules.value]);
        expressions.find_map(|expression| expression.problem(scope)).map_or(Ok(()), Err)
    }
}

impl SystemFile {
    /// Returns how long an operator may wait and ask, without the time in which nodes stop and
    /// start. None if there is no operator.
    pub fn recover_limit(&self, nodes: u32) -> Option<Duration> {
        let rules = self.recover.as_ref()?;
        Some(rules.after + 3 * HEALTH_LIMIT + (nodes + 1) * rules.within)
    }
}
