//! Certificates: proofs of verdicts that an independent verifier can check.
//!
//! The algorithms give a [`Proof`] for each object. A [`Certificate`] is the file that contains
//! these proofs (`checker/verifier/README.md`), and its [`Fingerprint`] identifies the history.
//! [`verify()`] checks the proofs with its own code.

mod document;
mod fingerprint;

pub use checker_base::proof::{Dependency, Edge, ObjectProof, Proof};
pub use checker_verifier::{
    Accepted, Claim, Limit, Refusal, VerifyLimits, consistency_of, verify, verify_all,
    verify_described,
};

pub use self::document::{
    Certificate, EdgeDocument, Error, FORMAT, HistoryMark, ObjectDocument, ProofDocument,
};
pub use self::fingerprint::Fingerprint;
