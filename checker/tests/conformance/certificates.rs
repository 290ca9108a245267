//! The verifier accepts every certificate that a check writes, and rejects every forged one.

use checker::Verdict;
use checker::analysis::Settings;
use checker::certificate::{
    Certificate, Dependency, EdgeDocument, ObjectDocument, ProofDocument, Refusal, VerifyLimits,
};
use checker::history::History;
use checker::models::Family;
use serde_json::Value;

use crate::case::{Case, Op};
use crate::random::Random;
use crate::subject::{File, Sample, Subject, cases, describe, json_lines, samples, settings};

/// The random proofs that are tried on each history.
const FORGERIES: usize = 12;
const ANOMALIES: [&str; 11] = [
    "G1a",
    "G1b",
    "internal",
    "lost-update",
    "dirty-update",
    "duplicate-elements",
    "incompatible-order",
    "thin-air",
    "future-read",
    "missed-own-write",
    "reordered-appends",
];

pub(crate) fn check(subject: &dyn Subject) {
    if subject.model().family() == Family::Property {
        return;
    }
    let file = File::new();
    let mut accepted = 0;
    let mut rejected = 0;
    for Sample { seed, reference, mutant } in samples(subject, cases(200).div_ceil(4)) {
        let mut random = Random::new(seed);
        let cases = [(reference, true)].into_iter().chain(mutant);
        let all: Vec<_> = cases.filter_map(|case| Certified::of(subject, &file, case)).collect();
        for own in &all {
            let shown = || describe(subject, seed, &own.case);
            if own.certificate.verdict != Verdict::Unknown {
                let verified = own.verify(&own.certificate);
                assert_eq!(verified, Ok(()), "{:?}\n{}", own.certificate, shown());
                accepted += 1;
            }
            let random = (0..FORGERIES).map(|_| own.false_proofs(&mut random));
            for objects in all.iter().map(|other| other.certificate.objects.clone()).chain(random) {
                let verdict = if own.is_valid { Verdict::Invalid } else { Verdict::Valid };
                let mut forged = own.certificate.clone();
                forged.verdict = verdict;
                forged.objects = objects;
                assert!(own.verify(&forged).is_err(), "accepted {forged:?}\n{}", shown());
                rejected += 1;
            }
        }
    }
    println!(
        "| {} | certificates accepted {accepted} | forged and rejected {rejected} |",
        subject.name()
    );
    assert!(accepted > 0, "{}: no certificate", subject.name());
}

/// A history with the certificate that its check wrote.
struct Certified {
    case: Case,
    /// The verdict of the oracle.
    is_valid: bool,
    settings: Settings,
    history: History,
    certificate: Certificate,
}

impl Certified {
    /// Returns nothing for a mutant that the check cannot read.
    fn of(subject: &dyn Subject, file: &File, (case, is_valid): (Case, bool)) -> Option<Self> {
        let mut settings = settings(subject, &case);
        settings.certify = true;
        let checked = file.analyze(&json_lines(&case), &settings).ok()?;
        let written = serde_json::to_string(&checked.certificate?).unwrap();
        let certificate = serde_json::from_str(&written).unwrap();
        let history = History::read(file.path()).unwrap();
        Some(Self { case, is_valid, settings, history, certificate })
    }

    fn verify(&self, certificate: &Certificate) -> Result<(), Refusal> {
        let file = &self.certificate.history.file;
        let object = self.settings.object.as_ref();
        let limits = VerifyLimits::of(&self.history);
        certificate.verify_within(&self.history, file, object, limits).map(drop)
    }

    /// Generates proofs of the verdict that the oracle does not have.
    fn false_proofs(&self, random: &mut Random) -> Vec<ObjectDocument> {
        let mut objects = self.certificate.objects.clone();
        objects.dedup_by(|a, b| a.key == b.key);
        if self.is_valid {
            objects = vec![random.pick(&objects)];
        }
        for object in &mut objects {
            let operations = self.operations(&object.key);
            object.proof = match object.proof {
                _ if self.is_valid => self.violation(&operations, random),
                // The other objects keep their true proofs.
                ProofDocument::Order(_) => continue,
                _ => self.order(&operations, random),
            };
        }
        objects
    }

    /// Returns the operations on an object, with their numbers in certificates.
    fn operations(&self, key: &Value) -> Vec<(u32, &Op)> {
        let is_own = |(_, op): &(u32, &Op)| self.has_transactions() || op.key == *key;
        (self.initial_operations()..).zip(&self.case.ops).filter(is_own).collect()
    }

    /// Returns the number of operations that stand for initial values. They come first.
    fn initial_operations(&self) -> u32 {
        (self.certificate.history.operations as u32).saturating_sub(self.case.ops.len() as u32)
    }

    fn has_transactions(&self) -> bool {
        self.settings.model.is_some_and(|model| model.family() == Family::Transactions)
    }

    /// Claims that some of the operations are impossible: all, most, or about half.
    fn violation(&self, operations: &[(u32, &Op)], random: &mut Random) -> ProofDocument {
        let left_out = random.pick(&[2, 5, usize::MAX]);
        let places = (0..self.initial_operations()).chain(operations.iter().map(|own| own.0));
        let places: Vec<_> = places.filter(|_| !random.one_in(left_out)).collect();
        match random.below(if self.has_transactions() { 3 } else { 1 }) {
            0 => ProofDocument::Core(places),
            1 => ProofDocument::Anomaly {
                name: random.pick(&ANOMALIES).into(),
                transactions: places,
            },
            _ => cycle(operations, random),
        }
    }

    /// Claims an order that respects real time, with or without what may not have happened.
    fn order(&self, operations: &[(u32, &Op)], random: &mut Random) -> ProofDocument {
        let mut moments = Vec::new();
        for (place, op) in operations {
            let is_refusal = op.error.as_deref() == Some("mismatch");
            if !random.one_in(if op.is_ok() || is_refusal { 20 } else { 2 }) {
                moments.push((random.within(op.start..=op.end), *place));
            }
        }
        moments.sort_unstable();
        let places = (0..self.initial_operations()).chain(moments.into_iter().map(|own| own.1));
        let delta = |last: &mut i64, place| Some(place - std::mem::replace(last, place));
        ProofDocument::Order(places.map(i64::from).scan(0, delta).collect())
    }
}

/// Claims that two transactions depend on each other, by keys and values of their steps.
fn cycle(operations: &[(u32, &Op)], random: &mut Random) -> ProofDocument {
    use Dependency::{Process, ReadWrite, RealTime, WriteRead, WriteWrite};
    let a = random.pick(operations);
    let b = random.pick(operations);
    let edge = |((from, earlier), (to, later)): ((u32, &Op), (u32, &Op))| {
        let kind = random.pick(&[WriteWrite, WriteRead, ReadWrite, Process, RealTime]);
        let writer = if kind == ReadWrite { later } else { earlier };
        let step = &writer.argument
            [random.below(writer.argument.as_array().map_or(1, |steps| steps.len().max(1)))];
        let step = if matches!(kind, Process | RealTime) { &Value::Null } else { step };
        EdgeDocument { from, to, kind, key: step[1].clone(), value: step[2].clone() }
    };
    ProofDocument::Cycle([(a, b), (b, a)].map(edge).into())
}
