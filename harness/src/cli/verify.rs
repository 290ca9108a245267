//! `faultline verify CERTIFICATE HISTORY`: exits with 0 if the certificate proves its verdict,
//! whether valid or invalid.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use checker::analysis::fits;
use checker::certificate::{Accepted, Certificate, Fingerprint, Limit, Refusal, VerifyLimits};
use checker::history::History;
use checker::verdict::{ExitCode, Verdict};
use clap::Args;
use faultline_base::console::{counted, out};
use faultline_spec::objects::ObjectFile;

use super::check::duration;
use super::field_arguments::FieldArguments;
use super::input_limits::{InputLimitArguments, bytes};
use super::{Exit, usage};

/// Arguments of a verification.
#[derive(Debug, Args)]
#[command(after_help = EXIT_CODES)]
pub(super) struct VerifyArguments {
    /// Certificate that `faultline check --certificate` wrote
    certificate: PathBuf,
    /// History that the certificate is about, or its run directory
    history: PathBuf,
    #[command(flatten)]
    fields: FieldArguments,
    /// Time limit for verification [default: 10s, plus 1ms per operation]
    #[arg(long, value_parser = duration)]
    time_limit: Option<Duration>,
    /// Memory limit for searching a core (a minimal counterexample) [default: 256m]
    #[arg(long, value_parser = bytes)]
    memory_limit: Option<u64>,
    #[command(flatten)]
    input_limits: InputLimitArguments,
}

impl VerifyArguments {
    fn limits(&self, history: &History) -> VerifyLimits {
        let mut limits = VerifyLimits::of(history);
        limits.time = self.time_limit.unwrap_or(limits.time);
        limits.memory_bytes = self.memory_limit.unwrap_or(limits.memory_bytes);
        limits
    }
}

const EXIT_CODES: &str = "Exit codes: 0 the certificate proves its verdict (valid or invalid), 1 \
    it does not, 2 a malformed certificate or unreadable file, 3 the verifier reached a limit, or \
    the certificate claims that a truncated history is valid";

pub(super) fn verify(arguments: &VerifyArguments) -> Exit {
    let limits = arguments.input_limits.limits();
    let certificate = Certificate::read_with(&arguments.certificate, &limits).map_err(usage)?;
    let mut path = arguments.history.clone();
    if path.is_dir() {
        path.push("history.jsonl");
    }
    let options = arguments.fields.read_options(limits).map_err(super::usage_in_lines)?;
    let history = History::read_as(&path, &options).map_err(usage)?;
    let file = Fingerprint::of(&path)
        .map_err(|error| usage(format!("cannot read {}: {error}", path.display())))?;

    // The certificate names a model that exists.
    if let Ok(model) = certificate.model.parse()
        && let Err(reason) = fits(&history, model)
    {
        return Err(usage(format!("{}: {reason}", path.display())));
    }
    let object =
        certificate.object.as_ref().map(|text| ObjectFile::parse(&arguments.certificate, text));
    let object = object.transpose().map_err(usage)?.map(|object| Arc::new(object).for_checker());

    let limits = arguments.limits(&history);
    Ok(match certificate.verify_within(&history, &file, object.as_ref(), limits) {
        Ok(accepted) => {
            print(&certificate, &accepted, history.operations().len());
            ExitCode::Valid
        }
        Err(refusal) => report_refusal(&refusal),
    })
}

/// Says why a certificate proves nothing, and which option may help.
fn report_refusal(refusal: &Refusal) -> ExitCode {
    let remedy = match refusal {
        Refusal::Unproved(reason) => {
            return super::fail(ExitCode::Violation, &format!("not proved: {reason}"));
        }
        Refusal::AtLimit(Limit::Time, _) => "; raise --time-limit",
        Refusal::AtLimit(Limit::Memory, _) => "; raise --memory-limit",
        _ => "",
    };
    super::fail(ExitCode::Undecided, &format!("unknown: {refusal}{remedy}"))
}

/// Says what the certificate proves, and under which conditions.
fn print(certificate: &Certificate, accepted: &Accepted, operations: usize) {
    let Certificate { model, consistency, .. } = certificate;
    let verdict = match certificate.verdict {
        Verdict::Invalid => format!("invalid, shown on {} of", accepted.invalid),
        _ => "valid,".to_string(),
    };
    let objects = counted(accepted.valid + accepted.invalid + accepted.unproved, "object");
    let operations = counted(operations, "operation");
    out!("proved: {verdict} {objects}, {operations} ({model}, {consistency})");
    if accepted.unproved > 0 {
        out!("{} of the objects have no proof", accepted.unproved);
    }
    if !certificate.initial.is_empty() {
        out!("assuming the initial values in the certificate: {}", certificate.initial);
    }
    if certificate.object.is_some() {
        out!("assuming the object definition in the certificate: see its `object` field");
    }
}
