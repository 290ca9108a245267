//! Tries the operations of clients: at the leader, at a follower, and across a restart.

use std::path::Path;
use std::time::Duration;

use checker::history::{Cause, EventType};
use faultline_spec::plan::Action;
use faultline_spec::workload::ObjectKind;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::advice::{self, Adviser};
use super::script::{Expected, Subject, Trial};
use super::{Doctor, ELECTION_PATIENCE, PATIENCE, PAUSE, Surprise, TIMEOUT};
use crate::system_file::file::clients::ClientSpec;
use crate::transcript::Transcript;
use crate::{Client, Outcome};

/// How long a cluster may take to serve after a restart.
const RESTART_PATIENCE: Duration = Duration::from_secs(60);

/// One attempt at a trial.
#[derive(Clone, Debug)]
pub(super) struct Attempt {
    pub(super) trial: Trial,
    pub(super) node: String,
    pub(super) outcome: Outcome,
    pub(super) transcript: Transcript,
    took: Duration,
}

/// A key that was written before the restart.
#[derive(Debug)]
pub struct Stored(Option<(Subject, String)>);

/// The client of one kind of object.
struct Session<'a> {
    kind: ObjectKind,
    spec: &'a ClientSpec,
    client: Box<dyn Client>,
}

impl<'a> Doctor<'a> {
    /// Writes a key, for [`Self::try_after_restart`] to read.
    pub async fn store(&mut self) -> Result<Stored, Surprise> {
        let key = self.keys.unused();
        for subject in self.subjects.clone() {
            let mut session = self.session(&subject);
            let Some((write, _)) = session.write_and_read(&subject, &key) else { continue };
            self.expect(&mut session, Trial { purpose: "write before a restart", ..write }).await?;
            return Ok(Stored(Some((subject, key))));
        }
        Ok(Stored(None))
    }

    /// Probes a node that has restarted, and reads what was written before.
    pub async fn try_after_restart(&mut self, node: &str, stored: Stored) -> Result<(), Surprise> {
        self.try_ready(node).await?;
        let Stored(Some((subject, key))) = stored else { return Ok(()) };
        let mut session = self.session(&subject);
        let Some((_, read)) = session.write_and_read(&subject, &key) else { return Ok(()) };
        let read = Trial { purpose: "read after the restart", ..read };

        // The cluster may take long to respond. Data that it then lacks will not come later.
        let any_result = Trial { expected: Expected::Response, ..read.clone() };
        let mut attempt = self.at_leader(&mut session, &any_result, RESTART_PATIENCE).await;
        attempt.trial = read.clone();
        if attempt.is_ok() && !attempt.is_expected() {
            attempt = self.at_leader(&mut session, &read, PATIENCE).await;
        }
        self.show_attempt(&session, &attempt);

        if attempt.is_ok() && !attempt.is_expected() {
            return Err(advice::lost_in_restart());
        }
        session.require(&attempt)?;
        if !self.has_files(node) {
            self.note(advice::empty_data_directory(node));
        }
        Ok(())
    }

    pub(super) async fn try_operations(&mut self, subject: &Subject) -> Result<(), Surprise> {
        let mut session = self.session(subject);
        let key = self.keys.unused();
        let mut found = Value::Null;
        if let Some((write, read)) = session.write_and_read(subject, &key) {
            found = self.try_write_and_read(&mut session, write, read).await?;
        }
        if let Some(trials) = subject.overwrite(&mut self.keys, |f| session.spec.performs(f)) {
            self.try_overwrite(&mut session, trials).await?;
        }
        for trial in subject.others(&key, &found, &mut self.keys) {
            if !self.try_other(&mut session, trial).await? {
                break;
            }
        }

        let serving = self.system.nodes.layout().serving();
        let follower = serving.iter().find(|node| Some(*node) != self.leader.as_ref());
        if let Some(follower) = follower.filter(|_| !session.client.chooses_nodes()) {
            session.client.connect(follower).await;
            self.try_write_at(follower, &mut session, subject).await?;
            self.try_read_at(follower, &mut session, subject).await?;
        }
        Ok(())
    }

    /// Reads a missing key, writes it, and reads it back. Returns the result of that.
    async fn try_write_and_read(
        &mut self,
        session: &mut Session<'_>,
        write: Trial,
        read: Trial,
    ) -> Result<Value, Surprise> {
        let missing = Trial::new("read a missing key", read.operation.clone(), Expected::Nothing);
        let missing = self.perform(session, missing).await;
        if !missing.is_expected() {
            // The right rules also depend on the response for a key that exists.
            session.attempt(&missing.node, &write).await;
            let present = session.attempt(&missing.node, &read).await;
            return Err(session.adviser().missing_key(&missing, &present));
        }

        let written = self.expect(session, write).await?;
        let first = session.attempt(&written.node, &read).await;
        if first.is_expected() {
            self.show_attempt(session, &first);
            return Ok(first.outcome.value);
        }
        if first.may_have_taken() {
            self.show_attempt(session, &first);
            return Err(session.adviser().read_back(&missing, &written, &first));
        }

        let present = self.perform(session, read).await;
        if !present.is_expected() {
            return Err(session.adviser().read_back(&missing, &written, &present));
        }
        if first.is_ok() {
            self.note(advice::LATE_WRITE.into());
        }
        Ok(present.outcome.value)
    }

    /// A request that ignores its key, or only creates, works for the first write of a register.
    async fn try_overwrite(
        &mut self,
        session: &mut Session<'_>,
        [missing, create, replace, read]: [Trial; 4],
    ) -> Result<(), Surprise> {
        let missing = self.perform(session, missing).await;
        if missing.is_ok() && !missing.is_expected() {
            return Err(session.adviser().ignored_key(&missing));
        }
        self.expect(session, create).await?;
        self.expect(session, replace).await.map_err(|it| it.advise(advice::MUST_REPLACE))?;
        self.expect(session, read).await.map_err(|it| it.advise(advice::MUST_REPLACE)).map(drop)
    }

    /// Tries an operation other than the write and its read. Returns whether those that build on it
    /// can follow.
    async fn try_other(
        &mut self,
        session: &mut Session<'_>,
        trial: Trial,
    ) -> Result<bool, Surprise> {
        if !session.spec.performs(trial.operation.f()) {
            return Ok(false);
        }
        let attempt = self.perform(session, trial).await;
        if attempt.is_expected() {
            return Ok(true);
        }

        let is_error = attempt.outcome.cause == Some(Cause::Error);
        if is_error && attempt.trial.expected == Expected::Refusal {
            self.note(session.adviser().uncertain_refusal(&attempt, "mismatch"));
            return Ok(true);
        }
        // A file cannot leave an operation out of a client that has no rules.
        let is_cas = matches!(attempt.trial.operation.action, Action::Cas { .. });
        if is_error && is_cas && !session.spec.has_rules() {
            self.note("`cas` does not work, so leave it out of the workload's `mix`".into());
            return Ok(false);
        }
        Err(session.adviser().unexpected(&attempt))
    }

    /// A follower may serve a write or refuse it, but the outcome must say which.
    async fn try_write_at(
        &mut self,
        follower: &str,
        session: &mut Session<'_>,
        subject: &Subject,
    ) -> Result<(), Surprise> {
        let key = self.keys.unused();
        let Some((write, read)) = session.write_and_read(subject, &key) else {
            let first = subject.others(&key, &Value::Null, &mut self.keys).into_iter().next();
            let Some(first) = first.filter(|it| session.spec.performs(it.operation.f())) else {
                return Ok(());
            };
            return self.try_at(follower, session, first).await.map(drop);
        };

        let missing = Trial::new("read a missing key", read.operation.clone(), Expected::Nothing);
        self.try_at(follower, session, missing).await?;
        let written = self.try_at(follower, session, write).await?;
        let read = match written.outcome.event_type {
            EventType::Ok => read,
            EventType::Fail => {
                Trial::new("find it still missing", read.operation, Expected::Nothing)
            }
            _ => return Ok(()),
        };
        let found = self.perform(session, read).await;
        if found.is_ok() && !found.is_expected() {
            return Err(session.adviser().write_at_follower(&written));
        }
        session.require(&found)
    }

    /// A follower may refuse a read. If it serves one, it must soon have the leader's data.
    async fn try_read_at(
        &mut self,
        follower: &str,
        session: &mut Session<'_>,
        subject: &Subject,
    ) -> Result<(), Surprise> {
        let key = self.keys.unused();
        let Some((write, read)) = session.write_and_read(subject, &key) else { return Ok(()) };
        self.expect(session, Trial { purpose: "write another key", ..write }).await?;
        self.try_at(follower, session, read).await.map(drop)
    }

    /// Performs a trial at a follower, which may refuse it, and may lag for a moment.
    async fn try_at(
        &self,
        follower: &str,
        session: &mut Session<'_>,
        trial: Trial,
    ) -> Result<Attempt, Surprise> {
        let deadline = Instant::now() + PATIENCE;
        let mut attempt = session.attempt(follower, &trial).await;
        while attempt.is_ok() && attempt.is_worth_repeating() && Instant::now() < deadline {
            sleep(PAUSE).await;
            attempt = session.attempt(follower, &trial).await;
        }
        self.show_attempt(session, &attempt);

        if attempt.claims_success() && !attempt.is_expected() {
            return Err(session.adviser().success_at_follower(&attempt));
        }
        // A read has no effect, so its outcome does not matter.
        if attempt.outcome.event_type == EventType::Info && trial.expected == Expected::Success {
            self.note(session.adviser().uncertain_refusal(&attempt, "fail"));
        }
        Ok(attempt)
    }

    /// Performs a trial at the leader, where it must have its expected result.
    async fn expect(
        &mut self,
        session: &mut Session<'_>,
        trial: Trial,
    ) -> Result<Attempt, Surprise> {
        let attempt = self.perform(session, trial).await;
        session.require(&attempt)?;
        if attempt.trial.expected == Expected::Success {
            self.fastest_write =
                Some(attempt.took.min(self.fastest_write.unwrap_or(Duration::MAX)));
        }
        Ok(attempt)
    }

    /// Performs a trial at the leader, and shows it.
    async fn perform(&mut self, session: &mut Session<'_>, trial: Trial) -> Attempt {
        // Without a probe, only the first success shows that the nodes have elected a leader.
        let may_be_electing = self.leader.is_none() && self.system.nodes.layout().nodes.len() > 1;
        let patience = if may_be_electing { ELECTION_PATIENCE } else { PATIENCE };
        let attempt = self.at_leader(session, &trial, patience).await;
        self.show_attempt(session, &attempt);
        attempt
    }

    /// Repeats a trial at the nodes that may lead, until it has its expected result. Otherwise it
    /// returns the attempt that tells most.
    async fn at_leader(
        &mut self,
        session: &mut Session<'_>,
        trial: &Trial,
        patience: Duration,
    ) -> Attempt {
        let deadline = Instant::now() + patience;
        loop {
            let mut attempts = Vec::new();
            for node in self.possible_leaders().await {
                session.client.connect(&node).await;
                let attempt = session.attempt(&node, trial).await;
                if attempt.is_expected() {
                    self.leader = Some(node);
                }
                if !attempt.is_worth_repeating() {
                    return attempt;
                }
                attempts.push(attempt);
            }
            if Instant::now() >= deadline {
                return odd_one_out(&attempts).clone();
            }
            sleep(PAUSE).await;
        }
    }

    /// Lists the leader, or else all nodes that serve, beginning with the one that did last.
    async fn possible_leaders(&self) -> Vec<String> {
        let mut nodes = self.system.nodes.layout().serving();
        if let Some(leader) = self.only_leader().await.filter(|leader| nodes.contains(leader)) {
            return vec![leader];
        }
        nodes.sort_by_key(|node| Some(node) != self.leader.as_ref());
        nodes
    }

    fn session(&self, subject: &Subject) -> Session<'a> {
        let kind = subject.kind;
        let spec = &self.system.file.clients[&kind];
        Session { kind, spec, client: self.system.client_of(kind, spec, 0) }
    }

    fn show_attempt(&self, session: &Session<'_>, attempt: &Attempt) {
        let Attempt { trial, node, outcome, transcript, .. } = attempt;
        let has_one_leader = self.system.file.reports_leader() && !self.system.file.sharded;
        let role = match &self.leader {
            Some(leader) if has_one_leader && leader == node => "the leader ",
            Some(_) if has_one_leader => "the follower ",
            _ => "",
        };
        let error = outcome.error.as_deref().unwrap_or_default();
        // The error of a response that the transcript has would only repeat it.
        let is_shown = transcript.response.is_some() && outcome.cause == Some(Cause::Error);
        let error = if is_shown { String::new() } else { format!(": {error}") };
        let result = match outcome.event_type {
            EventType::Ok => format!("ok, {}", advice::shown(&outcome.value)),
            EventType::Fail => format!("fail (it had no effect){error}"),
            _ => format!("info (it may have taken effect){error}"),
        };
        let title = format!("{}: {}, at {role}{node}", session.kind.name(), trial.purpose);
        self.step(title, transcript.clone(), result);
    }

    /// Whether the data directory of a node has anything in it.
    fn has_files(&self, node: &str) -> bool {
        let names = self.system.context.scopes[node].value("node").unwrap_or_default();
        let Some(data) = names["data"].as_str().map(Path::new) else { return true };
        // The directory may belong to another user, or be a path in an image.
        data.read_dir().map_or(true, |mut entries| entries.next().is_some())
    }
}

impl Session<'_> {
    /// Returns the write of a key and its read, if the kind and the client have both.
    fn write_and_read(&self, subject: &Subject, key: &str) -> Option<(Trial, Trial)> {
        let write = subject.write(key).filter(|it| self.spec.performs(it.f()))?;
        let read = subject.read(key).filter(|it| self.spec.performs(it.f()))?;
        let write = Trial::new("write it", write, Expected::Success);
        Some((write, Trial::new("read it back", read, Expected::Written)))
    }

    async fn attempt(&mut self, node: &str, trial: &Trial) -> Attempt {
        let attempt = self.client.attempt(node, &trial.operation, None, TIMEOUT);
        let began = Instant::now();
        let (outcome, transcript) = Transcript::of(attempt).await;
        Attempt {
            trial: trial.clone(),
            node: node.into(),
            outcome,
            transcript,
            took: began.elapsed(),
        }
    }

    fn require(&self, attempt: &Attempt) -> Result<(), Surprise> {
        if attempt.is_expected() { Ok(()) } else { Err(self.adviser().unexpected(attempt)) }
    }

    fn adviser(&self) -> Adviser<'_> {
        Adviser { kind: self.kind, spec: self.spec }
    }
}

impl Attempt {
    pub(super) fn is_ok(&self) -> bool {
        self.outcome.event_type == EventType::Ok
    }

    /// Whether the response counts as a success, even if it has no value that fits.
    pub(super) fn claims_success(&self) -> bool {
        self.is_ok() || self.outcome.cause == Some(Cause::NotUnderstood)
    }

    fn is_expected(&self) -> bool {
        self.trial.accepts(&self.outcome)
    }

    fn is_worth_repeating(&self) -> bool {
        !self.is_expected() && !self.may_have_taken() && self.trial.may_repeat(&self.outcome)
    }

    /// Whether the response may have had an element of a queue, in a form that is not understood. A
    /// repetition would find the queue empty, and hide that response.
    fn may_have_taken(&self) -> bool {
        self.outcome.cause == Some(Cause::NotUnderstood)
            && matches!(self.trial.operation.action, Action::Dequeue | Action::Receive(_))
    }
}

/// Returns the attempt with the rarest error. Followers refuse alike, so it is the leader's.
fn odd_one_out(attempts: &[Attempt]) -> &Attempt {
    let odd = attempts.iter().min_by_key(|attempt| {
        attempts.iter().filter(|other| other.outcome.error == attempt.outcome.error).count()
    });
    odd.expect("some node serves clients")
}
