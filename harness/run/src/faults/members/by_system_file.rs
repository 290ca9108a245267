//! Changes the members of a custom system one node at a time, as its operator would.
//!
//! For example, to add n4 it empties that node's disk, sends `add`, starts the node, and sends
//! `promote`. It repeats each request until the list of members shows the change, because a request
//! without a response may have been executed or not.

use std::time::Duration;

use anyhow::{Context, bail};
use faultline_spec::workload::Standing;
use faultline_spec::workload::fault::ReturnAddress;
use faultline_systems::system_file::SystemFromFile;
use faultline_systems::system_file::file::members::MemberRules;
use faultline_systems::{MemberChange, Members, System};

use super::joining::JoinStep;
use super::lists::refresh;
use crate::faults::operator::{CHANGE_LIMIT, Edit, OperatorActions, Retry};

const PAUSE: Duration = Duration::from_millis(200);

/// The operator of a system whose file has `members`.
pub(in crate::faults) struct FileOperator<'a> {
    actions: &'a OperatorActions,
    system: &'a SystemFromFile,
    rules: &'a MemberRules,
}

impl<'a> FileOperator<'a> {
    /// Returns None for the reference node.
    pub(in crate::faults) fn new(actions: &'a OperatorActions) -> Option<Self> {
        let system = actions.system_file()?;
        Some(Self { actions, system, rules: system.file().members()? })
    }

    /// Makes a change, and returns the members afterwards.
    pub(super) async fn edit(&self, edit: &Edit) -> anyhow::Result<Members> {
        if let Err(why) = self.change_each(edit).await {
            // Even in a storm, whose faults may miss, the run must not pass with weaker checks.
            self.actions.recorder.record_problem(&format!("a change of members failed: {why:#}"));
            self.actions.membership.give_up();
            return Err(why);
        }
        Ok(self.members().await)
    }

    /// A node that cannot be demoted leaves.
    async fn change_each(&self, edit: &Edit) -> anyhow::Result<()> {
        for node in &edit.voters {
            self.add(node, ReturnAddress::Same).await?;
        }
        for node in &edit.learners {
            if self.rules.has(MemberChange::Demote) {
                self.change(MemberChange::Demote, node).await?;
            } else {
                self.remove(node).await?;
            }
        }
        for node in &edit.removed {
            self.remove(node).await?;
        }
        Ok(())
    }

    /// Returns the members as they are listed now, or else as they were known last.
    pub(super) async fn members(&self) -> Members {
        refresh(&self.actions.system, &self.actions.membership)
            .await
            .unwrap_or_else(|_| self.actions.membership.members())
    }

    /// Removes a node, and returns the response as evidence.
    pub(in crate::faults) async fn remove(&self, node: &str) -> anyhow::Result<String> {
        self.actions.membership.set_in_doubt(node, true);
        self.actions.membership.set_standing(node, Some(Standing::Leaving));
        self.change(MemberChange::Remove, node).await
    }

    /// Makes a node a voter, and returns the response as evidence.
    pub(in crate::faults) async fn add(
        &self,
        node: &str,
        address: ReturnAddress,
    ) -> anyhow::Result<String> {
        let mut response = String::new();
        if self.actions.membership.is_outside(node) {
            response = self.join(node, address).await?;
        }
        if self.rules.has(MemberChange::Promote) {
            response = self.change(MemberChange::Promote, node).await?;
        }
        self.actions.membership.set_standing(node, None);
        // A system may give the vote by itself, and the next removal must wait for that.
        let retry = self.retry();
        while let Err(why) = self.system.has_rejoined(node).await {
            retry.wait(&format!("{node} did not pass `rejoined`: {why}"), PAUSE).await?;
        }
        Ok(response)
    }

    /// Starts a node as a new member.
    async fn join(&self, node: &str, address: ReturnAddress) -> anyhow::Result<String> {
        let membership = &self.actions.membership;
        if !membership.has_left(node) {
            bail!("{node} may still be a member, so it must not lose its data");
        }
        if self.rules.has_list() && self.await_list().await?.contains(node) {
            // The system may have taken it back by itself.
            self.remove(node).await?;
        }
        self.ask_injector(JoinStep::Wipe(address), node).await?;

        // A learner changes no majority.
        membership.set_in_doubt(node, !self.rules.has(MemberChange::Promote));
        // A node that joins by itself is listed only after its start.
        let response = self.send_until(MemberChange::Add, node, Confirmation::Response).await?;
        self.ask_injector(JoinStep::GetReady, node).await?;
        if self.rules.has_list() {
            self.await_listing(node).await?;
        }
        self.conclude(MemberChange::Add, node);
        Ok(response)
    }

    async fn change(&self, change: MemberChange, node: &str) -> anyhow::Result<String> {
        self.actions.membership.set_in_doubt(node, true);
        let by = if self.rules.has_list() { Confirmation::List } else { Confirmation::Response };
        let response = self.send_until(change, node, by).await?;
        self.conclude(change, node);
        Ok(response)
    }

    /// Asks one member after the other for a change, until it is confirmed or listed.
    async fn send_until(
        &self,
        change: MemberChange,
        node: &str,
        confirmation: Confirmation,
    ) -> anyhow::Result<String> {
        self.actions.membership.note_change();
        let retry = self.retry();
        let mut evidence = "the list of members shows it".to_string();
        for attempt in 0.. {
            self.keep_running(change, node).await?;
            // A system may drop a silent node from its list, and take it back unless it has left.
            let must_send = attempt == 0 && change == MemberChange::Remove;
            if !must_send && self.is_listed(change, node).await.is_ok() {
                break;
            }
            let through = self.recipient(node, attempt)?;
            let why = match self.system.change_member(change, node, &through).await {
                Ok(response) => {
                    evidence = format!("{through}: {response}");
                    if confirmation == Confirmation::Response {
                        break;
                    }
                    let Err(why) = self.is_listed(change, node).await else { break };
                    format!("{through} accepted `{change}` of {node}, but {why}")
                }
                Err(why) => format!("`{change}` of {node} failed on {through}: {why}"),
            };
            retry.wait(&why, PAUSE).await?;
        }
        Ok(evidence)
    }

    /// Starts a joining node that a request needs. It may have exited since the last attempt.
    async fn keep_running(&self, change: MemberChange, node: &str) -> anyhow::Result<()> {
        match change {
            MemberChange::Add if self.rules.starts_first => {
                self.ask_injector(JoinStep::Launch, node).await
            }
            MemberChange::Promote if self.actions.membership.is_outside(node) => {
                self.ask_injector(JoinStep::GetReady, node).await
            }
            _ => Ok(()),
        }
    }

    /// Returns the node that gets a request. Every second attempt goes to the leader, because not
    /// every system forwards such requests.
    fn recipient(&self, member: &str, attempt: usize) -> anyhow::Result<String> {
        let mut others = self.actions.membership.layout().voters();
        others.retain(|node| node != member);
        let leader = self.actions.observer.leader().map(|leader| leader.node);
        let other = others.iter().cycle().nth(attempt / 2).cloned();
        leader.filter(|_| attempt % 2 == 1).or(other).context("no other voter is left")
    }

    async fn await_list(&self) -> anyhow::Result<Members> {
        let retry = self.retry();
        loop {
            match refresh(&self.actions.system, &self.actions.membership).await {
                Ok(members) => return Ok(members),
                Err(why) => retry.wait(&why, PAUSE).await?,
            }
        }
    }

    async fn await_listing(&self, node: &str) -> anyhow::Result<()> {
        let retry = self.retry();
        while let Err(why) = self.is_listed(MemberChange::Add, node).await {
            retry.wait(&format!("{node} has started, but {why}"), PAUSE).await?;
            // It may have exited meanwhile.
            self.ask_injector(JoinStep::GetReady, node).await?;
        }
        Ok(())
    }

    /// Fails unless the list of members shows a change.
    async fn is_listed(&self, change: MemberChange, node: &str) -> Result<(), String> {
        if !self.rules.has_list() {
            return Err("there is no list".into());
        }
        let members = refresh(&self.actions.system, &self.actions.membership).await?;
        if members.shows(change, node) {
            return Ok(());
        }
        Err(format!("`list` has {members}"))
    }

    /// Notes that a change was made. Without a list, the members follow from the responses.
    fn conclude(&self, change: MemberChange, node: &str) {
        let membership = &self.actions.membership;
        if !self.rules.has_list() {
            let mut members = membership.members();
            members.voters.retain(|voter| voter != node);
            members.learners.retain(|learner| learner != node);
            let is_learner = change == MemberChange::Demote
                || change == MemberChange::Add && self.rules.has(MemberChange::Promote);
            match change {
                MemberChange::Remove => {}
                _ if is_learner => members.learners.push(node.into()),
                _ => members.voters.push(node.into()),
            }
            members.voters.sort();
            membership.set_members(members);
        }
        membership.set_in_doubt(node, false);
    }

    /// Repeats a step until the injector, which owns the processes, has done it.
    async fn ask_injector(&self, step: JoinStep, node: &str) -> anyhow::Result<()> {
        let retry = self.retry();
        loop {
            match self.actions.joins.ask(step, node).await {
                Ok(()) => return Ok(()),
                Err(refusal) => retry.wait_after(refusal, PAUSE).await?,
            }
        }
    }

    fn retry(&self) -> Retry {
        self.actions.retry(CHANGE_LIMIT.max(self.system.ready_limit()))
    }
}

/// What ends the repetition of a request.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Confirmation {
    Response,
    List,
}
