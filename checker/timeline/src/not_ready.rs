//! Nodes that did not serve at the end of a run, though no fault touched them any more. The harness
//! records a `not-ready` line for each (`checker/base/src/nemesis/README.md`).
//!
//! That is no violation, because no finite wait distinguishes a node that hangs from one that is
//! slow. But the run does not pass.

use checker_base::history::{Event, History};
use checker_base::nemesis::{NodeLine, Note};

use super::symptoms::Symptom;

/// A `not-ready` line.
pub struct NotReady<'a>(&'a Event);

impl<'a> NotReady<'a> {
    pub fn all(history: &'a History) -> impl Iterator<Item = Self> {
        Note::NotReady.lines(history).map(Self)
    }

    pub fn node(&self) -> &'a str {
        self.0.node.as_deref().unwrap_or("a node")
    }

    /// The beginning and the end of the harness's wait.
    pub fn wait(&self) -> (u64, u64) {
        let waited = NodeLine::of(self.0).waited_ns().unwrap_or_default();
        (self.0.time.saturating_sub(waited), self.0.time)
    }

    pub fn symptom(&self) -> Symptom<'a> {
        Symptom::of(self.0)
    }

    pub fn describe(&self) -> String {
        format!("{} {}", self.node(), NodeLine::of(self.0).what().unwrap_or("was not ready"))
    }
}
