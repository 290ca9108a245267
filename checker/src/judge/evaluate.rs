//! Prepares a history for its model, runs its checks, and merges what they return.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::path::Path;

use checker_base::history::{self, History};
use checker_base::models::{Family, InitialValues, Model};
use checker_base::report::Report;
use checker_base::verdict::Verdict;
use checker_timeline::faults::faults;

use super::error::Error;
use super::outcome::Checked;
use super::run_verdict::RunVerdict;
use super::{active_faults, proof_errors};
use crate::certificate::{Certificate, Fingerprint, consistency_of};
use crate::checks::{self, Input, Proofs, Run};
use crate::prepare;
use crate::settings::Settings;

/// Checks a history that is not part of a run.
pub(super) fn check_history(
    history: &History,
    path: &Path,
    model: Model,
    settings: &Settings,
) -> Result<Checked, Error> {
    match settings.options.initial.unknown_key(history, model) {
        Some(reason) => Err(Error::Operation { path: path.into(), reason }),
        None => evaluate(history, path, model, settings, None),
    }
}

/// Checks the history that was read from `path`, alone or as that of a run.
pub(super) fn evaluate(
    history: &History,
    path: &Path,
    model: Model,
    settings: &Settings,
    run: Option<&Run>,
) -> Result<Checked, Error> {
    let prepared = &*prepare(history, path, model, settings)?;
    let input = Input::new(history, prepared, settings);
    let (tasks, input) = match run {
        Some(run) => (checks::of_run(run, model, settings.consistency), input.in_run(run)),
        None => (checks::of_history(model, settings.consistency), input),
    };
    let results = checks::compose(&tasks, &input).map_err(|error| malformed(path, error))?;
    let certificate = results.proofs.filter(|_| settings.certify).map(|proofs| {
        certificate(prepared, path, model, settings, (&results.reports[proofs.report], &proofs))
    });
    let is_violated = results.reports.first().is_some_and(|r| r.verdict == Verdict::Invalid);
    let may_have_begun = is_violated && run.is_none() && settings.options.initial.is_empty();
    Ok(Checked {
        model,
        verdict: verdict(history, results.reports),
        certificate: certificate.transpose()?,
        drawings: results.drawings,
        coverage: BTreeSet::new(),
        initial: match may_have_begun {
            true => InitialValues::seen(prepared, model),
            false => InitialValues::default(),
        },
    })
}

/// Returns the history as the model reads it.
fn prepare<'a>(
    history: &'a History,
    path: &Path,
    model: Model,
    settings: &Settings,
) -> Result<Cow<'a, History>, Error> {
    let wrong = |reason| Error::Operation { path: path.into(), reason };
    let prepared = prepare::for_model(history, model, &settings.options).map_err(wrong)?;
    if let Some(object) = settings.object.as_ref().filter(|_| model == Model::Described) {
        object.check_operations(history).map_err(wrong)?;
    }
    if settings.certify && model.family() == Family::Property {
        return Err(Error::NoProofs { model });
    }
    Ok(prepared)
}

fn malformed(path: &Path, error: checks::Error) -> Error {
    match error {
        checks::Error::Trace(error) => error.into(),
        other => Error::Operation { path: path.into(), reason: other.to_string() },
    }
}

fn certificate(
    prepared: &History,
    path: &Path,
    model: Model,
    settings: &Settings,
    (report, proofs): (&Report, &Proofs),
) -> Result<Certificate, Error> {
    let file =
        Fingerprint::of(path).map_err(|source| history::Error::Io { path: path.into(), source })?;
    let object = settings.object.as_ref().filter(|_| model == Model::Described);
    let consistency = match (model.family(), object) {
        (Family::Transactions, _) => proofs.consistency.name(),
        (_, Some(object)) => object.consistency.name(),
        (_, None) => consistency_of(model),
    };
    Ok(Certificate {
        initial: settings.options.initial.clone(),
        object: object.map(|object| object.text.clone()),
        ..Certificate::new(
            prepared,
            file,
            (model, consistency),
            &report.clone().into(),
            &proofs.objects,
        )
    })
}

fn verdict(history: &History, checks: Vec<Report>) -> RunVerdict {
    let mut verdict = RunVerdict {
        faults: faults(history),
        operations: history.counts(),
        failures: history.failures(),
        ..RunVerdict::of_checks(checks)
    };
    proof_errors::explain(&mut verdict.checks, history);
    active_faults::explain(&mut verdict);
    verdict
}
