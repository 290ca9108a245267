//! Runs the steps of `setup`, and shows the response of each.

use faultline_spec::template::Scope;
use faultline_spec::workload::duration_words;
use faultline_spec::yaml::Segment;
use tokio::time::{Instant, sleep};

use super::{Doctor, ELECTION_PATIENCE, Surprise};
use crate::system_file::file::request::{Asked, HookRules};
use crate::system_file::file::setup::{self, Action, RETRY_PAUSE, default_limit};
use crate::system_file::nodes::requester::Requester;
use crate::transcript::{Part, Transcript};

impl Doctor<'_> {
    /// Forms the cluster, as the start of a run does.
    pub async fn try_setup(&self) -> Result<(), Surprise> {
        let system = self.system;
        for (place, step) in system.file.setup.iter().enumerate() {
            for node in step.targets(&system.nodes.layout()) {
                let scope = system.nodes.step_scope(&node, 1);
                let (result, transcript) = match &step.action {
                    Action::Request(asked) => self.repeat(step, asked, &scope).await,
                    Action::Run(_) => {
                        Transcript::of(step.run(place + 1, &scope, &system.nodes, &system.file))
                            .await
                    }
                };
                let title = format!("setup: step {}, on {node}", place + 1);
                self.step(title, transcript, if result.is_ok() { "done" } else { "failed" }.into());
                result.map_err(|why| self.failed_step(place, &node, why))?;
            }
        }
        system.finish_setup().await.map_err(|why| Surprise::new(&["ready"], why))
    }

    /// Repeats the request of a step until it succeeds. Unless the step has its own limit, an error
    /// that outlasts an election will stay.
    async fn repeat(
        &self,
        step: &setup::Step,
        asked: &Asked<HookRules>,
        scope: &Scope,
    ) -> (Result<(), String>, Transcript) {
        let patience = if step.within == default_limit() { ELECTION_PATIENCE } else { step.within };
        let deadline = Instant::now() + step.within;
        let mut last = (String::new(), Instant::now());
        loop {
            let (result, transcript) = self.attempt_step(step, asked, scope).await;
            let Err(why) = result else { return (Ok(()), transcript) };
            if why != last.0 {
                last = (why.clone(), Instant::now());
            }
            if last.1.elapsed() >= patience || Instant::now() >= deadline {
                let time = duration_words(patience.min(step.within));
                return (Err(format!("{why}, also after {time}")), transcript);
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    async fn attempt_step(
        &self,
        step: &setup::Step,
        Asked { request, rules }: &Asked<HookRules>,
        scope: &Scope,
    ) -> (Result<(), String>, Transcript) {
        let nodes = &self.system.nodes;
        let mut requester = Requester::new(nodes.launcher().clone());
        let needs_body = false; // A step has effects, so a response is never fetched twice.
        let asking = requester.ask_for(request, scope, step.within, needs_body);
        let (response, mut transcript) = Transcript::of(asking).await;
        let response = match response {
            Ok(response) => response,
            Err(error) => return (Err(error.to_string()), transcript),
        };
        if step.may_be_secret(&response) {
            transcript.entries.retain(|(part, _)| *part != Part::Response);
            transcript.add(Part::Response, "not shown, because what `keep` takes may be secret");
        }
        (step.accept(rules, &response, nodes, &self.system.file), transcript)
    }

    fn failed_step(&self, place: usize, node: &str, why: String) -> Surprise {
        let what = format!("step {} of `setup` failed on {node}: {why}", place + 1);
        let mut surprise = Surprise::new(&["setup"], what);
        surprise.key.push(Segment::Index(place));
        if self.system.nodes.layout().nodes.len() == 1 {
            surprise = surprise.advise("Only one node was started. For a cluster, add --nodes 3.");
        }
        surprise
            .advise("If the step needs more time, give it `within`.")
            .advise("With --hold, the cluster stays up, so that you can try commands in its nodes.")
    }
}
