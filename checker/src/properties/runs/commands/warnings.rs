//! What makes the pass of a suite worth less.

use std::collections::BTreeSet;

use super::super::warnings::Warning;
use super::errors::distinct_errors;
use super::{End, Execution, RESPONSES, Suite, counted};
use crate::history::History;
use crate::text::seconds;

pub(in super::super) fn warnings(history: &History) -> Vec<Warning> {
    let Ok(suite) = Suite::read(history) else { return Vec::new() };
    let all = [
        suite.excused_outside_incidents(),
        suite.untested_output(),
        suite.only_exit_code(),
        suite.untested_nodes(),
        suite.rejecting_node(),
        suite.only_requesters(),
    ];
    all.into_iter().flatten().collect()
}

impl Suite<'_> {
    fn excused_outside_incidents(&self) -> Option<Warning> {
        let is_outside = |it: &&Execution| it.end == End::Excused && it.in_incident == Some(false);
        let failures = Vec::from_iter(self.executions.iter().filter(is_outside));
        let message = format!(
            "`info_exits` or `info_output` excused {} outside any incident, the first at {} ({})",
            counted(failures.len(), "failure"),
            seconds(failures.first()?.ended),
            distinct_errors(failures, 2).join("; ")
        );
        let advice = "no fault explains them, so look for their cause with `faultline logs`";
        Some(Warning::new("failure-outside-incident", message, advice))
    }

    fn untested_nodes(&self) -> Option<Warning> {
        let beside = self.executions.iter().filter(|it| it.meets_faults() && it.node.is_none());
        // A driver without a target may ask any node.
        let tested: BTreeSet<_> = beside.map(|it| it.target.as_ref()).collect::<Option<_>>()?;
        let untested = self.serving.nodes.iter().filter(|node| !tested.contains(node));
        let names = Vec::from_iter(untested.map(|node| super::printable(node))).join(", ");
        let advice = "set `clients.count` to at least the number of nodes";
        (!tested.is_empty() && !names.is_empty()).then(|| {
            Warning::new("untested-node", format!("no driver ran against {names}"), advice)
        })
    }

    fn rejecting_node(&self) -> Option<Warning> {
        let responses = self.history.nemesis().iter().find(|line| line.f == RESPONSES)?;
        // A former leader rightly rejects writes.
        let message = responses.value["rejected"].as_str().filter(|_| !self.serving.has_leader)?;
        let advice = "if that node should serve them, let the driver fail on errors";
        Some(Warning::new("rejecting-node", super::printable(message), advice))
    }

    fn only_requesters(&self) -> Option<Warning> {
        let has_requester = self.executions.iter().any(|it| it.requested_fault);
        let message = "every driver requests faults, so no control shows that they need the system";
        let advice = "add a driver that only uses the system";
        (has_requester && self.controls.is_empty() && self.no_control.is_empty())
            .then(|| Warning::new("no-control", message.into(), advice))
    }

    fn untested_output(&self) -> Option<Warning> {
        let why = match self.no_control.first() {
            Some((_, why)) => super::printable(why),
            None => self.failed_control().map(|_| "it also matches without the system".into())?,
        };
        let message = format!("the pass trusts `ok_output`, which no control confirms ({why})");
        let advice = "make sure that it matches only if the driver works";
        self.trusts_output().then(|| Warning::new("no-control", message, advice))
    }

    fn only_exit_code(&self) -> Option<Warning> {
        let responses = self.history.nemesis().iter().find(|line| line.f == RESPONSES)?;
        let drivers = self.executions.iter().filter(|it| self.outline.is_driver(it));
        let mut successes = drivers.filter(|it| self.outline.is_success(it)).peekable();
        successes.peek()?;
        let are_silent =
            successes.all(|it| it.output.trim().is_empty() && it.satisfied().next().is_none());
        let message = "only the exit code shows that the drivers work, because they print nothing, \
            have no assertions, and use no protocol that Faultline reads";
        let advice = "make sure that they fail on errors, or print a result and set `ok_output`";
        (are_silent && responses.value["readable"] == false)
            .then(|| Warning::new("exit-code-only", message.into(), advice))
    }
}
