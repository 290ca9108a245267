//! `faultline doctor SYSTEM`: tries each part of a system file on a cluster without faults.
//!
//! Each step is shown with its request and its response. The first [`Surprise`] ends the trial, and
//! names the key of the file that has to change.

mod advice;
mod names;
mod operations;
mod probes;
mod script;
mod setup;

use std::time::Duration;

use faultline_spec::workload::{Workload, duration_words};
use faultline_spec::yaml::{Diagnostic, Node, Segment};

pub use self::operations::Stored;
pub use self::script::keys_needed;
use self::script::{Keys, Subject};
use super::SystemFromFile;
use super::file::SystemFile;
use crate::transcript::Transcript;

/// How long a cluster that is ready may take to give the expected response.
const PATIENCE: Duration = Duration::from_secs(5);
/// The same, if it may have to elect a leader first. A run waits as long for its first leader.
const ELECTION_PATIENCE: Duration = Duration::from_secs(15);
/// How long one request may take.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The pause before a step is repeated.
const PAUSE: Duration = Duration::from_millis(200);

/// Tries the system file of a cluster that has started.
pub struct Doctor<'a> {
    system: &'a SystemFromFile,
    show: &'a (dyn Fn(Observation) + Sync),
    /// The kinds of object to try.
    subjects: Vec<Subject>,
    keys: Keys,
    /// The node that served the last step for a leader.
    leader: Option<String>,
    /// `clients.timeout` of the workload.
    timeout: Duration,
    /// The shortest time that a write has taken. The first one may also have had to connect.
    fastest_write: Option<Duration>,
}

/// What the doctor has to tell.
#[derive(Clone, Debug)]
pub enum Observation {
    Step(Step),
    /// Something that a run tolerates, but that the user may want to change.
    Note(String),
}

/// One request, or the few of one operation.
#[derive(Clone, Debug)]
pub struct Step {
    /// What was tried, and on which node.
    pub title: String,
    pub transcript: Transcript,
    /// What the file makes of the response.
    pub result: String,
}

/// A response that a working file would not get from a correct server.
#[derive(Clone, Debug)]
pub struct Surprise {
    /// The path of the key that is most likely wrong.
    key: Vec<Segment>,
    what: String,
    /// What to change, a sentence or a line of YAML each.
    pub advice: Vec<String>,
}

/// Which kinds of object the doctor tries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kinds {
    /// All for which the file has clients.
    All,
    /// Only that of the workload.
    OfWorkload,
}

impl<'a> Doctor<'a> {
    pub fn new(
        system: &'a SystemFromFile,
        workload: &Workload,
        kinds: Kinds,
        show: &'a (dyn Fn(Observation) + Sync),
    ) -> Self {
        let subjects = Subject::all(workload, kinds);
        let timeout = workload.clients.timeout;
        Self {
            system,
            show,
            subjects,
            keys: Keys::default(),
            leader: None,
            timeout,
            fastest_write: None,
        }
    }

    /// Tries all probes and operations.
    pub async fn try_file(&mut self) -> Result<(), Surprise> {
        self.try_ready(&self.system.nodes.layout().nodes[0]).await?;
        self.try_name(&self.system.nodes.layout().nodes[0])?;
        self.try_rejoined(&self.system.nodes.layout().voters()).await?;
        self.try_leader().await?;
        self.try_leader_pattern()?;
        for subject in self.subjects.clone() {
            self.try_operations(&subject).await?;
        }
        // Followers may print their line a moment after the leader.
        self.try_leader_pattern()?;
        self.compare_latency();
        self.try_digest().await?;
        self.try_status().await?;
        self.try_key_leader();
        self.suggest_probes();
        Ok(())
    }

    /// Under faults and load, a write takes longer than on this idle cluster.
    fn compare_latency(&self) {
        if let Some(took) = self.fastest_write.filter(|took| 2 * *took > self.timeout) {
            self.note(format!(
                "the fastest write took {:.1} s, and `clients.timeout` is {}: raise it in the \
                 workload, or most operations will time out",
                took.as_secs_f64(),
                duration_words(self.timeout)
            ));
        }
    }

    /// Returns the node to restart, if the harness starts the nodes. It is not the leader if there
    /// is a choice, because a failover can take long.
    pub fn node_to_restart(&self) -> Option<String> {
        if self.system.file.is_existing_cluster() {
            return None;
        }
        let voters = self.system.nodes.layout().voters();
        let follower = voters.iter().rfind(|node| Some(*node) != self.leader.as_ref());
        follower.or_else(|| voters.first()).cloned()
    }

    pub fn show_restart(&self, node: &str) {
        let result = "it was shut down, and started again".into();
        self.step(format!("restart {node}"), Transcript::default(), result);
    }

    fn step(&self, title: String, transcript: Transcript, result: String) {
        (self.show)(Observation::Step(Step { title, transcript, result }));
    }

    fn note(&self, text: String) {
        (self.show)(Observation::Note(text));
    }
}

impl Surprise {
    pub fn new(key: &[&str], what: impl Into<String>) -> Self {
        let key = key.iter().map(|key| Segment::from(*key)).collect();
        Self { key, what: what.into(), advice: Vec::new() }
    }

    pub fn advise(mut self, advice: impl Into<String>) -> Self {
        self.advice.push(advice.into());
        self
    }

    /// Returns what happened, with the position of its key in the file.
    pub fn diagnostic(&self, file: &SystemFile) -> Diagnostic {
        let place = Node::map(&file.text).ok().map(|map| map.at(&self.key).place);
        Diagnostic { place, message: self.what.clone() }
    }
}
