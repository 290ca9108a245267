//! The file format of certificates (`checker/verifier/README.md`): one JSON object.

use std::borrow::Cow;
use std::collections::{HashMap, VecDeque};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use checker_base::history::{History, Shape, ValueId};
use checker_base::input::{self, InputLimits};
use checker_base::models::{Family, InitialValues, Model};
use checker_base::proof::{Dependency, Edge, ObjectProof, Proof};
use checker_base::report::{CheckReport, Violation};
use checker_base::specification::CustomObject;
use checker_base::verdict::Verdict;
use checker_verifier::{
    Accepted, Claim, Refusal, VerifyLimits, consistency_of, keys, verify_within,
};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::fingerprint::Fingerprint;
use crate::prepare;

/// The version of the file format.
pub const FORMAT: u32 = 1;

/// A certificate: the verdict on a history, and its proof.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Certificate {
    /// The version of this format, [`FORMAT`].
    pub format: u32,
    /// The version of the program that wrote the certificate.
    pub faultline: String,
    /// The model by which the history was checked.
    pub model: String,
    /// The consistency model: `linearizable`, `strict-serializable`, `snapshot-isolation`, …
    pub consistency: String,
    /// The states in which the objects began.
    #[serde(default, skip_serializing_if = "InitialValues::is_empty")]
    pub initial: InitialValues,
    /// The file that describes the objects, if one does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub object: Option<String>,
    /// The history that the certificate is about.
    pub history: HistoryMark,
    /// The verdict.
    pub verdict: Verdict,
    /// A description for people, which is not verified. For *unknown*, the limit that was reached.
    pub detail: String,
    /// Every object with its proof. Invalid transactions may have several proofs, and then appear
    /// several times.
    pub objects: Vec<ObjectDocument>,
}

/// Identifies the history of a certificate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HistoryMark {
    /// The file.
    pub file: Fingerprint,
    /// The number of events, including those of the nemesis.
    pub events: u64,
    /// The number of client operations.
    pub operations: u64,
}

/// One object and its proof.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ObjectDocument {
    /// The key; null in a history without keys and for transactions.
    pub key: Value,
    /// The proof of the verdict.
    pub proof: ProofDocument,
    /// A description for people, which is not verified.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sentence: Option<String>,
}

/// A [`Proof`] in the file, or the absence of one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase", deny_unknown_fields)]
pub enum ProofDocument {
    /// Valid: the operations that took effect, in order. Each is the difference from the one
    /// before, the first from 0.
    Order(Vec<i64>),
    /// Invalid: these operations are impossible by themselves.
    Core(Vec<u32>),
    /// Invalid: each of these transactions must come before the next.
    Cycle(Vec<EdgeDocument>),
    /// Invalid: these transactions show an anomaly.
    Anomaly {
        /// The anomaly, as Elle names it.
        name: String,
        /// The transactions that show the anomaly.
        transactions: Vec<u32>,
    },
    /// Nothing was proved about the object.
    None,
}

/// An [`Edge`] of a cycle.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EdgeDocument {
    /// The earlier transaction.
    pub from: u32,
    /// The later one.
    pub to: u32,
    /// The reason.
    pub kind: Dependency,
    /// The key concerned.
    #[serde(default)]
    pub key: Value,
    /// The value concerned.
    #[serde(default)]
    pub value: Value,
}

/// Why a certificate cannot be read or written.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The file cannot be read or written.
    #[error("{}: {source}", path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// The file is not a certificate.
    #[error("{}: not a certificate: {reason}", path.display())]
    Malformed {
        /// The file.
        path: PathBuf,
        /// The reason.
        reason: String,
    },
}

impl Certificate {
    /// Creates a certificate from the report of a check and its proofs. `checked_by` has the model
    /// and the name of the consistency model.
    pub fn new(
        history: &History,
        file: Fingerprint,
        checked_by: (Model, &str),
        report: &CheckReport,
        proofs: &[ObjectProof],
    ) -> Self {
        let (model, consistency) = checked_by;
        let keys = keys(history, model);
        let mut proofs_of: HashMap<ValueId, Vec<&Proof>> = HashMap::new();
        for object in proofs {
            proofs_of.entry(object.key).or_default().push(&object.proof);
        }
        let mut violations_of: HashMap<Option<String>, VecDeque<&Violation>> = HashMap::new();
        for violation in &report.violations {
            // Transactions are one object, whatever the key of a violation.
            let is_whole = keys.first() == Some(&ValueId::NIL);
            let name = if is_whole { None } else { violation.key.clone() };
            violations_of.entry(name).or_default().push_back(violation);
        }

        let mut objects = Vec::new();
        for key in keys {
            let name = if key == ValueId::NIL { None } else { Some(history.values().words(key)) };
            let mut violations = violations_of.remove(&name).unwrap_or_default();
            let proofs = proofs_of.remove(&key).unwrap_or_default();
            let mut documents: Vec<_> =
                proofs.into_iter().map(|proof| to_document(history, proof)).collect();
            if documents.is_empty() {
                documents.push(ProofDocument::None);
            }
            objects.extend(documents.into_iter().map(|proof| ObjectDocument {
                key: history.values().json(key),
                proof,
                sentence: violations.pop_front().map(|violation| violation.summary.clone()),
            }));
        }

        Self {
            format: FORMAT,
            faultline: env!("CARGO_PKG_VERSION").into(),
            model: model.name().into(),
            consistency: consistency.into(),
            initial: InitialValues::default(),
            object: None,
            history: HistoryMark {
                file,
                events: history.events() as u64,
                operations: history.operations().len() as u64,
            },
            verdict: report.verdict,
            detail: report.detail.clone(),
            objects,
        }
    }

    /// Reads a certificate from a file.
    pub fn read(path: &Path) -> Result<Self, Error> {
        Self::read_with(path, &InputLimits::default())
    }

    /// Like [`Certificate::read`], with other limits.
    pub fn read_with(path: &Path, limits: &InputLimits) -> Result<Self, Error> {
        let malformed = |reason| Error::Malformed { path: path.to_path_buf(), reason };
        let text = input::read(path, limits)
            .map_err(|source| Error::Io { path: path.to_path_buf(), source })?;
        let certificate: Self =
            serde_json::from_slice(&text).map_err(|error| malformed(error.to_string()))?;
        if certificate.format != FORMAT {
            let reason = format!("unsupported format {}", certificate.format);
            return Err(malformed(reason));
        }
        certificate.model.parse::<Model>().map_err(malformed)?;
        Ok(certificate)
    }

    /// Whether every object has a proof.
    pub fn is_complete(&self) -> bool {
        self.verdict != Verdict::Unknown
            && self.objects.iter().all(|object| object.proof != ProofDocument::None)
    }

    /// Writes the certificate to a file.
    pub fn write(&self, path: &Path) -> Result<(), Error> {
        let write = || self.write_to(&mut io::BufWriter::new(std::fs::File::create(path)?));
        write().map_err(|source| Error::Io { path: path.to_path_buf(), source })
    }

    /// Writes it to an output, and flushes that.
    pub fn write_to(&self, out: &mut dyn Write) -> io::Result<()> {
        serde_json::to_writer(&mut *out, self)?;
        out.write_all(b"\n")?;
        out.flush()
    }

    /// Verifies that the certificate proves its verdict on a history. `file` is the fingerprint of
    /// the file from which the history was read.
    pub fn verify(&self, history: &History, file: &Fingerprint) -> Result<Accepted, Refusal> {
        self.verify_within(history, file, None, VerifyLimits::of(history))
    }

    /// Verifies a certificate about custom objects. `object` is what that file says,
    /// which is in [`Certificate::object`].
    pub fn verify_described(
        &self,
        history: &History,
        file: &Fingerprint,
        object: &Arc<CustomObject>,
    ) -> Result<Accepted, Refusal> {
        self.verify_within(history, file, Some(object), VerifyLimits::of(history))
    }

    /// Like [`Certificate::verify`], or with an `object` like [`Certificate::verify_described`],
    /// but with other limits.
    pub fn verify_within(
        &self,
        history: &History,
        file: &Fingerprint,
        object: Option<&Arc<CustomObject>>,
        limits: VerifyLimits,
    ) -> Result<Accepted, Refusal> {
        let model = self.model.parse::<Model>().map_err(Refusal::Undecided)?;
        let history = match object {
            Some(object) => {
                prepare::read_results(history, &*object.specification, &object.operations)
                    .map_err(Refusal::Unproved)?
            }
            None => Cow::Borrowed(history),
        };
        let history = &*prepare::with_initial_values(&history, model, &self.initial)
            .map_err(Refusal::Unproved)?;
        self.check_mark(history, file)?;
        match object {
            Some(object) => check_object(model, &self.consistency, object)?,
            None => check_consistency(model, &self.consistency)?,
        }
        let claim = Claim { model, consistency: &self.consistency, verdict: self.verdict };
        verify_within(history, claim, object, &self.proofs(history, model)?, limits)
    }

    /// Refuses any history other than the one for which the certificate was issued.
    fn check_mark(&self, history: &History, file: &Fingerprint) -> Result<(), Refusal> {
        let mark = HistoryMark {
            file: file.clone(),
            events: history.events() as u64,
            operations: history.operations().len() as u64,
        };
        if self.history == mark {
            return Ok(());
        }
        let reason = "it was issued for another history, or the history was changed";
        Err(Refusal::Unproved(reason.into()))
    }

    /// Converts the proofs, with keys and values as the history numbers them.
    fn proofs(&self, history: &History, model: Model) -> Result<Vec<ObjectProof>, Refusal> {
        let keys = keys(history, model).into_iter();
        let keys: HashMap<String, ValueId> =
            keys.map(|key| (history.values().json(key).to_string(), key)).collect();
        let mut proofs = Vec::new();
        for object in &self.objects {
            let name = object.key.to_string();
            let Some(key) = keys.get(&name) else {
                return Err(Refusal::Unproved(format!("the history has no key {name}")));
            };
            let proof = from_document(history, &object.proof)?;
            proofs.extend(proof.map(|proof| ObjectProof { key: *key, proof }));
        }
        Ok(proofs)
    }
}

/// Refuses another claim than the one that the file of the objects makes.
fn check_object(model: Model, consistency: &str, object: &CustomObject) -> Result<(), Refusal> {
    let of_file = object.consistency.name();
    if (model, consistency) != (Model::Described, of_file) {
        return Err(Refusal::Unproved(format!(
            "the object file requires the objects to be {of_file}"
        )));
    }
    Ok(())
}

/// Refuses another consistency model than the one by which an object is checked.
fn check_consistency(model: Model, consistency: &str) -> Result<(), Refusal> {
    if model.family() == Family::Object && consistency != consistency_of(model) {
        let reason = format!("the consistency model {consistency} does not apply to a {model}");
        return Err(Refusal::Unproved(reason));
    }
    Ok(())
}

fn to_document(history: &History, proof: &Proof) -> ProofDocument {
    let json = |id| history.values().json(id);
    let edge = |edge: &Edge| EdgeDocument {
        from: edge.from,
        to: edge.to,
        kind: edge.kind,
        key: json(edge.key),
        value: json(edge.value),
    };
    match proof {
        Proof::Order(order) => ProofDocument::Order(deltas(order)),
        Proof::Core(core) => ProofDocument::Core(core.clone()),
        Proof::Cycle(edges) => ProofDocument::Cycle(edges.iter().map(edge).collect()),
        Proof::Anomaly { name, transactions } => {
            ProofDocument::Anomaly { name: name.clone(), transactions: transactions.clone() }
        }
    }
}

/// Encodes an order as differences: `[3, 5, 4]` becomes `[3, 2, -1]`.
fn deltas(order: &[u32]) -> Vec<i64> {
    let mut deltas = Vec::with_capacity(order.len());
    let mut previous = 0;
    for &place in order {
        deltas.push(i64::from(place) - previous);
        previous = i64::from(place);
    }
    deltas
}

fn from_document(history: &History, proof: &ProofDocument) -> Result<Option<Proof>, Refusal> {
    Ok(Some(match proof {
        ProofDocument::Order(deltas) => Proof::Order(places(deltas)?),
        ProofDocument::Core(core) => Proof::Core(core.clone()),
        ProofDocument::Cycle(edges) => {
            let edges: Result<_, _> =
                edges.iter().map(|edge| edge_from_document(history, edge)).collect();
            Proof::Cycle(edges?)
        }
        ProofDocument::Anomaly { name, transactions } => {
            Proof::Anomaly { name: name.clone(), transactions: transactions.clone() }
        }
        ProofDocument::None => return Ok(None),
    }))
}

/// Decodes the result of [`deltas`]. The file is untrusted, so every sum is checked.
fn places(deltas: &[i64]) -> Result<Vec<u32>, Refusal> {
    let mut place = 0_i64;
    let next = |delta: &i64| {
        place = place.checked_add(*delta)?;
        u32::try_from(place).ok()
    };
    let places: Option<_> = deltas.iter().map(next).collect();
    places.ok_or_else(|| Refusal::Unproved("the order has an operation index out of range".into()))
}

/// Finds the key and the value of an edge in its two transactions.
fn edge_from_document(history: &History, edge: &EdgeDocument) -> Result<Edge, Refusal> {
    // The file has JSON, and a proof needs the history's ids. So search both operations, and the
    // lists nested in them, for an equal value.
    let id = |json: &Value| {
        let mut pending: Vec<ValueId> = [edge.from, edge.to]
            .into_iter()
            .filter_map(|place| history.operations().get(place as usize))
            .flat_map(|operation| [operation.key, operation.value])
            .collect();
        pending.push(ValueId::NIL);
        while let Some(id) = pending.pop() {
            if history.values().json(id) == *json {
                return Ok(id);
            }
            if let Shape::List(elements) = history.values().shape(id) {
                pending.extend(elements);
            }
        }
        let reason = format!("transactions {} and {} do not contain {json}", edge.from, edge.to);
        Err(Refusal::Unproved(reason))
    };
    let key = id(&edge.key)?;
    let value = id(&edge.value)?;
    Ok(Edge { from: edge.from, to: edge.to, kind: edge.kind, key, value })
}
