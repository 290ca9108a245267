//! Faultline: fault injection for replicated systems, with verdicts that can be checked.
//!
//! `faultline run` starts a cluster of real processes, breaks it on purpose, records what clients
//! saw, and checks the history. See `docs/ARCHITECTURE.md`.

mod cli;
mod doctor;

fn main() -> std::process::ExitCode {
    cli::main()
}
