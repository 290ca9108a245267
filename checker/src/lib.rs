//! Checks histories of replicated systems.
//!
//! The inputs are a *history* (the operations of clients), optional *traces* (the internal events
//! of nodes) and the plan of the run. The output is a *verdict*: pass ([`Verdict::Valid`]), fail
//! ([`Verdict::Invalid`]) or unknown ([`Verdict::Unknown`]). The crate only reads files. It starts
//! no processes, opens no sockets and does not depend on the system under test.
//!
//! # Check a file
//!
//! [`analyze`] does what `faultline check` does, for a history in any format or a run directory.
//! [`Settings`] holds every option.
//!
//! ```no_run
//! use checker::{Model, Settings, Verdict};
//!
//! let mut settings = Settings::default();
//! settings.model = Some(Model::ListAppend);
//! let analysis = checker::analyze("history.edn".as_ref(), &settings)?;
//! assert_eq!(analysis.verdict(), Verdict::Valid); // Unknown is not a pass.
//! # Ok::<(), checker::CheckError>(())
//! ```
//!
//! With `settings.certify`, the result includes a [`Certificate`]. [`Certificate::verify`] checks
//! it with code that is independent of the search.
//!
//! # Check a history in memory
//!
//! In your own test, record the operations of each client and check the history:
//!
//! ```
//! use checker::{History, Model, Recorder, Verdict};
//! use serde_json::json;
//!
//! let mut recorder = Recorder::new();
//! let write = recorder.invoke(0, "write", json!(1));
//! let read = recorder.invoke(1, "read", json!(null));
//! recorder.ok(read, json!(1)); // It may see the write before that completes, ...
//! recorder.ok(write, json!(1));
//! let read = recorder.invoke(1, "read", json!(null));
//! recorder.ok(read, json!(null)); // ... but not lose it afterwards.
//!
//! let history: History = recorder.history();
//! let report = checker::check(&history, Model::Register);
//! assert_eq!(report.verdict, Verdict::Invalid);
//! assert!(report.violations[0].summary.contains("stale read"));
//! ```
//!
//! [`Model`] lists the built-in models. For a custom object, implement [`Specification`] and
//! call [`check_object`].
//!
//! # Stability
//!
//! `checker/README.md` names the items that later releases keep. The hidden modules are public
//! only for the `faultline` binary, and may change in any release.
#![warn(missing_docs)]

#[doc(hidden)]
pub mod analysis;
#[doc(hidden)]
pub mod certificate;
mod checks;
#[doc(hidden)]
pub mod coverage;
pub mod fingerprint;
#[doc(hidden)]
pub mod mutation;
#[doc(hidden)]
pub mod online;
mod prepare;
mod settings;

#[doc(hidden)]
pub use checker_algorithms::{linearizability, transactions};
#[doc(hidden)]
pub use checker_base::{
    encoding, history, import, input, models, nemesis, quantiles, report, specification, text,
    trace, verdict,
};
#[doc(hidden)]
pub use checker_history_checks as history_checks;
#[doc(hidden)]
pub use checker_run_checks as run_checks;
#[doc(hidden)]
pub use checker_timeline as timeline;

pub use analysis::{
    Analysis, Error as CheckError, Judgement, Limits, Settings, analyze, check, check_object,
    check_with, fits,
};
pub use certificate::{
    Accepted, Certificate, Error as CertificateError, Fingerprint, Limit, Refusal, VerifyLimits,
};
pub use checker_base::options::{Guarantee, Options};
pub use checker_run_checks::incidents::Incident;
pub use history::{
    Error as ReadError, Event, EventType, FieldMap, Format, History, OpenOperation, Outcome,
    Process, Recorder, View,
};
pub use input::InputLimits;
pub use models::{InitialValues, Model};
pub use report::{CheckReport, OperationReport, Violation, Warning};
pub use specification::{Call, Specification};
pub use transactions::Consistency;
pub use verdict::{ExitCode, Verdict};
