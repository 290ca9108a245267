//! Programs that were written for commits aaf388e and 8c82c0e still compile. `.ci/api` checks the
//! whole API of the last release.
#![expect(deprecated, reason = "some names have changed since")]

use checker::history::{Begun, History, Tuples};
use checker::judge::{JudgeOptions, Question, judge};
use checker::{Model, Recorder, Verdict};
use serde_json::json;

/// Every path that the crate offered.
#[expect(unused_imports, reason = "the paths must exist")]
mod paths {
    mod p0 {
        use checker::{CheckReport, History, Limits, Model, Recorder, Verdict, check};
    }
    mod p1 {
        use checker::certificate::{
            Accepted, Certificate, Claim, Dependency, Edge, EdgeDocument, Error, FORMAT,
            Fingerprint, HistoryMark, ObjectDocument, ObjectProof, Proof, ProofDocument, Refusal,
            consistency_of, verify, verify_all,
        };
    }
    mod p2 {
        use checker::history::{
            Begun, Compression, Compressor, Error, Event, EventType, Format, History, Malformed,
            NEVER, Operation, Outcome, Process, Recorder, Shape, Stage, Tuples, ValueId, Values,
            View, WriteError,
        };
    }
    mod p3 {
        use checker::judge::{
            Error, Expectations, JudgePlan, Judged, Limits, Question, check, fits, judge,
        };
    }
    mod p4 {
        use checker::linearizability::{Limits, NAME, check, check_with_proofs};
    }
    mod p5 {
        use checker::models::{Family, Model};
    }
    mod p6 {
        use checker::online::{Followed, Judge, Registers};
    }
    mod p7 {
        use checker::properties::{Options, check};
    }
    mod p8 {
        use checker::properties::availability::{NAME, check};
    }
    mod p9 {
        use checker::properties::bank::{NAME, check};
    }
    mod p10 {
        use checker::properties::counter_bounds::{NAME, check};
    }
    mod p11 {
        use checker::properties::faults_effective::{NAME, check, faults};
    }
    mod p12 {
        use checker::properties::final_reads::{NAME, check};
    }
    mod p13 {
        use checker::properties::follower_reads::{NAME, check};
    }
    mod p14 {
        use checker::properties::host::NAME;
    }
    mod p15 {
        use checker::properties::latency::{NAME, check};
    }
    mod p16 {
        use checker::properties::long_fork::{NAME, check};
    }
    mod p17 {
        use checker::properties::monotonic_reads::{NAME, check};
    }
    mod p18 {
        use checker::properties::nodes_alive::{NAME, check};
    }
    mod p19 {
        use checker::properties::operations::{NAME, check};
    }
    mod p20 {
        use checker::properties::raft::{Check, PROPERTIES, check};
    }
    mod p21 {
        use checker::properties::raft::commit_quorum::{NAME, check};
    }
    mod p22 {
        use checker::properties::raft::commit_stability::{NAME, check};
    }
    mod p23 {
        use checker::properties::raft::election_safety::{NAME, check};
    }
    mod p24 {
        use checker::properties::raft::index_order::{NAME, check};
    }
    mod p25 {
        use checker::properties::raft::leader_append_only::{NAME, check};
    }
    mod p26 {
        use checker::properties::raft::leader_completeness::{NAME, check};
    }
    mod p27 {
        use checker::properties::raft::log_matching::{NAME, check};
    }
    mod p28 {
        use checker::properties::raft::state_machine_safety::{NAME, check};
    }
    mod p29 {
        use checker::properties::raft::term_monotone::{NAME, check};
    }
    mod p30 {
        use checker::properties::raft::vote_once::{NAME, check};
    }
    mod p31 {
        use checker::properties::recovery::NAME;
    }
    mod p32 {
        use checker::properties::run_complete::{NAME, check};
    }
    mod p33 {
        use checker::properties::session_guarantees::{NAME, check};
    }
    mod p34 {
        use checker::properties::set_full::{NAME, check};
    }
    mod p35 {
        use checker::properties::split_votes::{NAME, check};
    }
    mod p36 {
        use checker::properties::state_digests::{NAME, check};
    }
    mod p37 {
        use checker::properties::total_queue::{NAME, check};
    }
    mod p38 {
        use checker::properties::unique_ids::{NAME, check};
    }
    mod p39 {
        use checker::properties::wire_leaders::{NAME, check};
    }
    mod p40 {
        use checker::trace::{Error, Event, Hash, Line, Position, Trace, Written, read_dir};
    }
    mod p41 {
        use checker::transactions::{
            Anomaly, Assumptions, Consistency, Drawing, Findings, Found, NoTransactions, Order,
            RuledOut, Shape, check, check_assuming, drawings,
        };
    }
    mod p42 {
        use checker::verdict::{
            CheckReport, ExitCode, FaultReport, Judgement, OperationReport, OutcomeCounts, Verdict,
            Violation,
        };
    }
}

/// A client that keeps its open operation.
struct Client {
    open: Option<Begun>,
}

#[test]
fn program_of_that_time_records_and_checks() {
    let mut recorder = Recorder::new();
    let client = Client { open: Some(recorder.invoke(0, "write", json!(1))) };
    recorder.ok(client.open.unwrap(), json!(1));
    let file = tempfile::NamedTempFile::new().unwrap();
    let format = checker::history::Format::Json;
    recorder.history().write(format, &mut file.as_file()).unwrap();

    let options = Question { certify: true, ..Question::default() };
    let checked = judge(file.path(), &options).unwrap();
    assert_eq!(checked.judgement.verdict, Verdict::Valid);
    assert_eq!(History::read_with(file.path(), Tuples::Detect).unwrap().operations().len(), 1);
}

#[test]
fn program_of_8c82c0e_catches_panics_of_a_check() {
    fn is_unwind_safe<T: std::panic::UnwindSafe + std::panic::RefUnwindSafe>() {}
    is_unwind_safe::<JudgeOptions>();
    is_unwind_safe::<checker::online::Judge>();

    let options =
        JudgeOptions { model: Some(Model::Register), certify: true, ..Default::default() };
    let checked = std::panic::catch_unwind(|| judge("no-history.jsonl".as_ref(), &options).is_ok());
    assert!(matches!(checked, Ok(false)));
}
