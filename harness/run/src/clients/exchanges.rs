//! Records a few requests that did not succeed, with their responses, so that a report can quote
//! one if the system file turns out to be wrong.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

use checker::history::{Cause, EventType};
use checker::nemesis::Note;
use checker::run_checks::client_errors::Exchange;
use faultline_base::recorder::{Line, Recorder};
use faultline_systems::Outcome;
use faultline_systems::transcript::{Part, Transcript};
use serde_json::json;

/// How many attempts at each kind of operation get a transcript. A wrong file shows at once.
const TRANSCRIPTS_MAX: u32 = 200;

/// The samples of a run, by the name of the operation.
#[derive(Debug, Default)]
pub(crate) struct Exchanges(Mutex<BTreeMap<&'static str, Samples>>);

#[derive(Debug, Default)]
struct Samples {
    transcripts: u32,
    /// The nodes and causes that have their sample.
    recorded: Vec<(String, Option<Cause>)>,
}

impl Exchanges {
    /// Makes an attempt at the operation `f`. Records it if it is the first on this node to end
    /// with its cause.
    pub(super) async fn sample(
        &self,
        f: &'static str,
        node: &str,
        recorder: &Recorder,
        attempt: impl Future<Output = Outcome>,
    ) -> Outcome {
        if !self.wants_transcript(f) {
            return attempt.await;
        }
        let (outcome, transcript) = Transcript::of(attempt).await;
        if outcome.event_type != EventType::Ok
            && let Some(request) = transcript.joined(Part::Request)
            && self.is_first(f, node, outcome.cause)
        {
            let response = transcript.joined(Part::Response);
            let exchange =
                Exchange { operation: f.into(), error: outcome.error.clone(), request, response };
            recorder.record(Line::note(Note::Exchange, json!(exchange)));
        }
        outcome
    }

    fn wants_transcript(&self, f: &'static str) -> bool {
        let mut all = self.lock();
        let samples = all.entry(f).or_default();
        samples.transcripts = samples.transcripts.saturating_add(1);
        samples.transcripts <= TRANSCRIPTS_MAX
    }

    fn is_first(&self, f: &'static str, node: &str, cause: Option<Cause>) -> bool {
        let mut all = self.lock();
        let recorded = &mut all.entry(f).or_default().recorded;
        let sample = (node.to_string(), cause);
        let is_first = !recorded.contains(&sample);
        if is_first {
            recorded.push(sample);
        }
        is_first
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<&'static str, Samples>> {
        self.0.lock().expect("no client panics")
    }
}
