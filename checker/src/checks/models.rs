//! The checks of the operations of clients: of objects, of transactions, and of single properties.

use std::time::Duration;

use checker_algorithms::linearizability::{self, Limits};
use checker_algorithms::transactions;
use checker_base::history::History;
use checker_base::models::Model;
use checker_base::report::CheckReport;
use checker_base::verdict::Verdict;
use checker_history_checks::total_queue;

use super::input::Input;
use super::{Check, Error, Output};
use crate::checks::by_model;

/// The most steps of the search in a mutant. One that needs more counts as not detected.
const MUTANT_STEPS: u64 = 4_096;
/// The time limit of the search in a mutant of transactions, from which its steps are derived.
const MUTANT_TIME: Duration = Duration::from_millis(50);

const BROKER_ADVICE: &str = "If consumers acknowledge messages, the broker delivers the others \
                             again, late and out of order. No such queue is linearizable: check it \
                             with the model `delivery`, or `kind: broker` in a workload.";

/// Linearizability of the built-in objects.
pub(super) struct Linearizable;

impl Check for Linearizable {
    fn name<'a>(&self, _: &Input<'a>) -> &'a str {
        linearizability::NAME
    }

    fn check(&self, input: &Input<'_>) -> Result<Output, Error> {
        let mut output = self.check_so_far(input)?;
        if let Some(report) = &mut output.report
            && let Some(violation) = report.violations.first_mut()
            && may_be_broker(input)
        {
            violation.explanation.push(BROKER_ADVICE.into());
        }
        Ok(output)
    }

    fn check_so_far(&self, input: &Input<'_>) -> Result<Output, Error> {
        let Input { prepared, model, ref limits, .. } = *input;
        let certify = input.settings.certify;
        let (report, proofs) = linearizability::evaluate(prepared, model, limits, certify);
        Ok(Output { proofs: certify.then_some(proofs), ..report.into() })
    }

    fn detects(&self, mutant: &Input<'_>) -> bool {
        linearizability::is_violated(mutant.prepared, mutant.model, MUTANT_STEPS)
    }

    fn keeps_time_limit(&self, _: &Input<'_>) -> bool {
        true
    }
}

/// The consistency of custom objects.
pub(super) struct Custom;

impl Custom {
    fn search(input: &Input<'_>, with_proofs: bool) -> Output {
        let Some(object) = &input.settings.object else {
            let reason = "the object file is missing";
            return CheckReport::new(linearizability::NAME, Verdict::Unknown, reason).into();
        };
        let (report, proofs) = linearizability::check_custom(
            input.prepared,
            &*object.specification,
            object.consistency,
            &input.limits,
            with_proofs,
        );
        Output { proofs: with_proofs.then_some(proofs), ..report.into() }
    }
}

impl Check for Custom {
    fn name<'a>(&self, input: &Input<'a>) -> &'a str {
        input.settings.object.as_ref().map(|object| object.consistency).unwrap_or_default().name()
    }

    fn check(&self, input: &Input<'_>) -> Result<Output, Error> {
        Ok(Self::search(input, input.settings.certify))
    }

    fn check_so_far(&self, input: &Input<'_>) -> Result<Output, Error> {
        self.check(input)
    }

    fn detects(&self, mutant: &Input<'_>) -> bool {
        Self::search(mutant, false).is_invalid()
    }

    fn keeps_time_limit(&self, _: &Input<'_>) -> bool {
        true
    }
}

/// The isolation of transactions.
pub(super) struct Transactions;

impl Check for Transactions {
    fn name<'a>(&self, input: &Input<'a>) -> &'a str {
        input.consistency.name()
    }

    fn check(&self, input: &Input<'_>) -> Result<Output, Error> {
        let Input { prepared, model, consistency, ref limits, .. } = *input;
        let findings = transactions::check(prepared, model, consistency, limits);
        let findings = findings.map_err(Error::Operation)?;
        let drawings = transactions::draw_cycles(prepared, model, &findings.anomalies);
        Ok(Output { proofs: Some(findings.proofs), drawings, ..findings.report.into() })
    }

    fn check_so_far(&self, input: &Input<'_>) -> Result<Output, Error> {
        self.check(input)
    }

    fn detects(&self, mutant: &Input<'_>) -> bool {
        let limits = Limits::default().with_time(MUTANT_TIME);
        transactions::is_violated(mutant.prepared, mutant.model, mutant.consistency, &limits)
    }

    fn keeps_time_limit(&self, _: &Input<'_>) -> bool {
        true
    }
}

/// A single property of a history ([`by_model`]).
pub(super) struct Property;

impl Property {
    /// A model that accepts any operation reads them as they were recorded.
    fn history<'a>(input: &Input<'a>) -> &'a History {
        if input.model.operations().is_empty() { input.history } else { input.prepared }
    }
}

impl Check for Property {
    fn check(&self, input: &Input<'_>) -> Result<Output, Error> {
        let Input { model, settings, ref limits, .. } = *input;
        Ok(by_model::at_end(Self::history(input), model, &settings.options, limits).into())
    }

    fn check_so_far(&self, input: &Input<'_>) -> Result<Output, Error> {
        let Input { model, settings, ref limits, .. } = *input;
        Ok(by_model::so_far(Self::history(input), model, &settings.options, limits).into())
    }

    /// A mutant is a short part of the history.
    fn detects(&self, mutant: &Input<'_>) -> bool {
        !by_model::needs_whole_history(mutant.model)
            && self.check(mutant).is_ok_and(|output| output.is_invalid())
    }

    fn keeps_time_limit(&self, input: &Input<'_>) -> bool {
        matches!(input.model, Model::BoundedStaleness | Model::Lease)
    }
}

/// Whether redelivery may explain the violation of a queue. It explains no lost or invented
/// element, and the reference node, which writes traces, is no broker.
fn may_be_broker(input: &Input<'_>) -> bool {
    input.model == Model::Queue
        && input.traces.is_empty()
        && total_queue::check(input.prepared).verdict != Verdict::Invalid
}
