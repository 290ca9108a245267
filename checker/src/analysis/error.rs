//! Why a history or a run cannot be checked.

use std::path::PathBuf;

use checker_base::models::Model;
use checker_base::{history, trace};

/// An error that makes it impossible to check a run or history. All of them are malformed input.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The history is malformed.
    #[error(transparent)]
    History(#[from] history::Error),
    /// A trace is malformed.
    #[error(transparent)]
    Trace(#[from] trace::Error),
    /// `run.json` is missing or malformed.
    #[error("{}: {reason}", path.display())]
    Run {
        /// The file.
        path: PathBuf,
        /// The reason for the error.
        reason: String,
    },
    /// A certificate was requested for a check without proofs.
    #[error(
        "no certificate: the checker for {model} produces no proofs; omit --certificate to check \
         the history"
    )]
    NoProofs {
        /// What the history was to be checked as.
        model: Model,
    },
    /// The history has an operation that the model does not know.
    #[error("{}: {reason}", path.display())]
    Operation {
        /// The history.
        path: PathBuf,
        /// Which operation, and what to do.
        reason: String,
    },
}
