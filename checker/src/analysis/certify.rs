//! Makes the certificate of a verdict from the proofs of its check.

use std::path::Path;

use checker_base::history::{self, Client, History};
use checker_base::models::{Family, Model};
use checker_base::report::Violation;
use checker_base::text::cite;

use super::error::Error;
use crate::certificate::{Certificate, Fingerprint, consistency_of};
use crate::checks::Results;
use crate::settings::Settings;

/// Returns the certificate of the history in `path`, if one is requested and a check gave proofs.
pub(super) fn certificate(
    prepared: &History,
    path: &Path,
    model: Model,
    settings: &Settings,
    results: &Results,
) -> Result<Option<Certificate>, Error> {
    if !settings.certify {
        return Ok(None);
    }
    let Some(proofs) = &results.proofs else { return Ok(None) };
    let mut report = results.reports[proofs.report].clone();
    report.violations.iter_mut().for_each(name_processes);

    // Proofs name operations by their position, so they hold only for this very file.
    let file =
        Fingerprint::of(path).map_err(|source| history::Error::Io { path: path.into(), source })?;
    let object = settings.object_of(model);
    let consistency = match (model.family(), object) {
        (Family::Transactions, _) => proofs.consistency.name(),
        (_, Some(object)) => object.consistency.name(),
        (_, None) => consistency_of(model),
    };

    // The verifier does not get the settings, so the certificate states what they assume.
    Ok(Some(Certificate {
        initial: settings.options.initial.clone(),
        object: object.map(|object| object.text.clone()),
        ..Certificate::new(prepared, file, (model, consistency), &report, &proofs.objects)
    }))
}

/// Words a summary in the terms of the verifier, which knows processes and not the clients of a
/// file.
fn name_processes(violation: &mut Violation) {
    for operation in &violation.operations {
        let process = cite(&Client::Process(operation.process), operation.node.as_deref(), None);
        violation.summary = violation.summary.replace(&operation.describe_process(), &process);
    }
}
