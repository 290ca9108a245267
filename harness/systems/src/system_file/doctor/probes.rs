//! Tries the probes: `ready`, `rejoined`, `leader`, `digest`, `status` and `key_leader`.

use faultline_spec::template::Expression;
use tokio::time::{Instant, sleep};

use super::{Doctor, ELECTION_PATIENCE, PATIENCE, PAUSE, Surprise, TIMEOUT};
use crate::system_file::file::request::{Asked, Request};
use crate::system_file::file::{LeaderRules, Leadership};
use crate::system_file::nodes::requester::asked;
use crate::system_file::probes::invariants::{SampleResult, try_sample};
use crate::transcript::{Part, Transcript};
use crate::{Status, System};

/// What the probe `leader` says of one node.
struct Role {
    node: String,
    /// None if the node did not respond.
    status: Option<Status>,
    transcript: Transcript,
}

impl Doctor<'_> {
    /// Repeats the probe that a node has passed, to show it.
    pub(super) async fn try_ready(&self, node: &str) -> Result<(), Surprise> {
        let ready = self.system.file.ready_of(node);
        let deadline = Instant::now() + PATIENCE;
        let (is_ready, mut transcript) = loop {
            let (is_ready, transcript) = Transcript::of(self.system.is_still_ready(node)).await;
            if is_ready || Instant::now() >= deadline {
                break (is_ready, transcript);
            }
            sleep(PAUSE).await;
        };
        self.add_log_request(&mut transcript, &ready.request, node);
        add_rule(&mut transcript, "when", ready.rules.when.as_ref());
        let result = if is_ready { "ready" } else { "not ready" };
        self.step(format!("ready: probe {node}"), transcript, result.into());

        if is_ready {
            return Ok(());
        }
        let surprise = Surprise::new(&["ready"], format!("{node} was ready, and no longer is"));
        Err(surprise.advise("The probe must keep succeeding while the node works."))
    }

    /// Waits until each of some nodes passes the probe `rejoined`.
    pub(super) async fn try_rejoined(&self, nodes: &[String]) -> Result<(), Surprise> {
        let Some(probe) = &self.system.file.rejoined else { return Ok(()) };
        let deadline = Instant::now() + self.system.file.ready_limit();
        for node in nodes {
            let (result, mut transcript) = loop {
                let (result, transcript) = Transcript::of(self.system.has_rejoined(node)).await;
                if result.is_ok() || Instant::now() >= deadline {
                    break (result, transcript);
                }
                sleep(PAUSE).await;
            };
            add_rule(&mut transcript, "when", probe.rules.when.as_ref());
            let word = if result.is_ok() { "has rejoined" } else { "has not rejoined" };
            self.step(format!("rejoined: probe {node}"), transcript, word.into());
            result.map_err(|why| {
                Surprise::new(&["rejoined"], format!("{node} does not count as rejoined: {why}"))
                    .advise("Every node of a healthy cluster must pass it within `ready.within`.")
            })?;
        }
        Ok(())
    }

    /// Waits until one node leads, or several if the system has shards.
    pub(super) async fn try_leader(&mut self) -> Result<(), Surprise> {
        let is_cluster = self.system.nodes.layout().voters().len() > 1;
        if is_cluster && matches!(self.system.file.leader, Leadership::Untold) {
            let advice = "add a probe `leader`, or `leader: none`, or a gate cannot pass";
            self.note(format!("the file does not say which node leads: {advice}"));
        }
        let Leadership::Sources(sources) = &self.system.file.leader else { return Ok(()) };
        let deadline = Instant::now() + ELECTION_PATIENCE;
        let mut roles = self.roles().await;
        while self.leader_error(&roles).is_some() && Instant::now() < deadline {
            sleep(PAUSE).await;
            roles = self.roles().await;
        }
        for role in &roles {
            self.show_role(role, sources);
        }
        self.leader = leaders(&roles).first().map(|role| role.node.clone());
        self.leader_error(&roles).map_or(Ok(()), Err)
    }

    /// A probe takes the last node that has logged the pattern, which hides that others have too.
    pub(super) fn try_leader_pattern(&self) -> Result<(), Surprise> {
        let claimants = self.system.output.claimants();
        if claimants.len() <= 1 || self.system.file.sharded {
            return Ok(());
        }
        let what = format!("{} have logged that they lead the same term", claimants.join(" and "));
        Err(Surprise::new(&["leader", "log"], what)
            .advise("The pattern must match only a line that the leader alone prints.")
            .advise("If each node has elected itself, check the list of their peers."))
    }

    /// Returns the node that leads now, if exactly one does.
    pub(super) async fn only_leader(&self) -> Option<String> {
        match leaders(&self.roles().await)[..] {
            [leader] if !self.system.file.sharded => Some(leader.node.clone()),
            _ => None,
        }
    }

    pub(super) async fn try_digest(&self) -> Result<(), Surprise> {
        let file = &self.system.file;
        let Some(digest) = &file.digest else { return Ok(()) };
        for node in self.system.nodes.layout().nodes.iter().filter(|it| file.has_digest(it)) {
            let mut monitor = self.system.monitor(node);
            let (result, mut transcript) = Transcript::of(monitor.digest(TIMEOUT)).await;
            add_rule(&mut transcript, "value", Some(&digest.rules.value));
            add_rule(&mut transcript, "index", digest.rules.index.as_ref());
            let title = format!("digest: probe {node}");
            match result {
                Ok(digest) => {
                    let index = digest.index.map(|index| format!(", index {index}"));
                    self.step(title, transcript, digest.value + &index.unwrap_or_default());
                }
                Err(why) => {
                    self.step(title, transcript, why);
                    let surprise = Surprise::new(&["digest"], format!("{node} has no digest"));
                    return Err(surprise.advise(COMPARE));
                }
            }
        }
        Ok(())
    }

    /// Evaluates the invariants once on each node. A run skips the samples in which one fails to
    /// evaluate, so that is a surprise only if it does on all nodes.
    pub(super) async fn try_status(&self) -> Result<(), Surprise> {
        let file = &self.system.file;
        let Some(status) = &file.status else { return Ok(()) };
        let mut all = Vec::new();
        for node in self.system.context.scopes.keys().filter(|node| file.may_lead(node)) {
            let sample = try_sample(file, status, &self.system.context, node);
            let (results, transcript) = Transcript::of(sample).await;
            let shown = results.iter().map(|(name, result)| format!("{name}: {result}"));
            self.step(
                format!("status: probe {node}"),
                transcript,
                Vec::from_iter(shown).join("; "),
            );
            all.extend(results);
        }

        for (name, result) in &all {
            let mut results = all.iter().filter(|(other, _)| other == name);
            let what = if *result == SampleResult::Violated {
                "does not hold, although there was no fault"
            } else if results.all(|(_, it)| matches!(it, SampleResult::Error(_))) {
                "cannot be evaluated on any node"
            } else {
                continue;
            };
            let key = ["status", "invariants", name.as_str()];
            return Err(Surprise::new(&key, format!("`{name}` {what}")).advise(COMPARE));
        }
        Ok(())
    }

    /// Says what a gate would see with the keys that the file of a cluster lacks.
    pub(super) fn suggest_probes(&self) {
        let file = &self.system.file;
        if self.system.nodes.layout().voters().len() < 3 {
            return;
        }
        if file.reports_leader() && !file.reports_terms() {
            self.note(
                "with `term` in `leader`, a gate would notice two leaders in one term".into(),
            );
        }
        if file.digest.is_none() {
            self.note("with a `digest`, a gate would notice replicas whose data differ".into());
        }
        if file.search.snapshots.is_none() && !file.is_existing_cluster() {
            self.note(
                "snapshots go untested unless `search.snapshots` says how to force them".into(),
            );
        }
    }

    pub(super) fn try_key_leader(&self) {
        if self.system.file.key_leader.is_none() {
            return;
        }
        match self.system.key_leaders().first() {
            Some((key, node)) => {
                let title = "key_leader: search the logs".into();
                self.step(title, Transcript::default(), format!("{node} leads {key}"));
            }
            None => self.note("no line matched `key_leader`, so no fault can use it".into()),
        }
    }

    /// Probes all nodes that may lead.
    async fn roles(&self) -> Vec<Role> {
        let mut roles = Vec::new();
        for node in self.system.nodes.layout().nodes {
            if self.system.file.may_lead(&node) {
                let mut monitor = self.system.monitor(&node);
                let (status, transcript) = Transcript::of(monitor.status(PATIENCE)).await;
                roles.push(Role { node, status, transcript });
            }
        }
        roles
    }

    fn leader_error(&self, roles: &[Role]) -> Option<Surprise> {
        let file = &self.system.file;
        let has_response = roles.iter().any(|role| role.transcript.response.is_some());
        let key: &[&str] = if has_response { &["leader", "leads"] } else { &["leader"] };
        match leaders(roles)[..] {
            [] => Some(
                Surprise::new(key, "no node is the leader")
                    .advise("`leads` must hold for the leader's response, or `log` match its line.")
                    .advise("If the nodes have elected none, check the list of their peers.")
                    .advise(NO_LEADER),
            ),
            [leader] if file.reports_terms() && leader.term().is_none() => {
                let what = format!("the leader {} has no number for its term", leader.node);
                Some(Surprise::new(&["leader", "term"], what).advise(COMPARE))
            }
            [_] => None,
            _ if file.sharded => None,
            _ => Some(
                Surprise::new(&["leader", "leads"], "several nodes lead at once")
                    .advise("`leads` must hold only for the response of the leader itself.")
                    .advise("If each node has elected itself, check the list of their peers.")
                    .advise("If each leads a part of the data, add `sharded: true`."),
            ),
        }
    }

    fn show_role(&self, role: &Role, sources: &[Asked<LeaderRules>]) {
        let mut transcript = role.transcript.clone();
        for source in sources {
            self.add_log_request(&mut transcript, &source.request, &role.node);
            add_rule(&mut transcript, "leads", source.rules.leads.as_ref());
            add_rule(&mut transcript, "term", source.rules.term.as_ref());
        }
        let result = match (&role.status, role.term()) {
            (None, _) => "no response".into(),
            (Some(status), _) if !status.leads => "does not lead".into(),
            (Some(_), Some(term)) => format!("leads, in term {term}"),
            (Some(_), None) => "leads".into(),
        };
        self.step(format!("leader: probe {}", role.node), transcript, result);
    }

    /// Shows a probe that sends nothing.
    fn add_log_request(&self, transcript: &mut Transcript, request: &Request, node: &str) {
        if matches!(request, Request::Log(_)) {
            let pattern = asked(request, &self.system.context.scopes[node]);
            transcript.add(Part::Rule, &format!("log: {pattern}"));
        }
    }
}

const COMPARE: &str = "Make the request and the expressions fit the response above.";
const NO_LEADER: &str = "If your system has no leader, write `leader: none`, and let `faultline \
    new` write the workload again.";

impl Role {
    fn term(&self) -> Option<u64> {
        self.status.as_ref()?.term
    }
}

fn leaders(roles: &[Role]) -> Vec<&Role> {
    roles.iter().filter(|role| role.status.as_ref().is_some_and(|it| it.leads)).collect()
}

/// Shows a rule, with the reason if it cannot be evaluated. A run then takes it for false.
fn add_rule(transcript: &mut Transcript, key: &str, rule: Option<&Expression>) {
    let Some(rule) = rule else { return };
    transcript.add_rule(key, rule);
    let error = transcript.response.as_ref().and_then(|response| rule.evaluate(response).err());
    if let Some(error) = error {
        transcript.add(Part::Rule, &error);
    }
}
