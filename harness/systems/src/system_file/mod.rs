//! Systems that a system file describes.
//!
//! Each module uses only those above it in this list. [`SystemFromFile`] joins them, and
//! [`doctor`] tries it.
//!
//! * [`mod@file`] has the data of all sections.
//! * `nodes` installs and starts the nodes, and sends them requests.
//! * [`clients`] performs operations.
//! * `operator` sets a cluster up, and changes it.
//! * `probes` observes it.
//! * [`suite`] starts the user's own tests.

pub mod clients;
pub mod doctor;
pub mod file;
mod nodes;
mod operator;
mod probes;
pub mod suite;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use async_trait::async_trait;
use faultline_base::recorder::Recorder;
use faultline_net::{Links, MessageLinks};
use faultline_os::spawner::Placement;
use faultline_spec::workload::{ObjectKind, SystemSection};
use tokio::sync::mpsc::UnboundedReceiver;

pub use self::clients::ClientContext;
use self::clients::own_keys::OwnKeys;
use self::file::LogRules;
pub use self::file::clients::ClientSpec;
pub use self::file::hooks::CommandHook;
use self::file::hooks::Hook;
use self::file::request::Request;
pub use self::file::secrets::{Secret, sealed};
use self::file::{Leadership, SystemFile, keep};
pub use self::nodes::companions::{
    Omission, Omissions, StoredCompanions, command_inputs, is_private, is_program,
};
use self::nodes::exposure::Exposure;
use self::nodes::host_network::HostNetwork;
pub use self::nodes::images::image_digests;
use self::nodes::installation::data_directory;
pub use self::nodes::program::Launcher;
pub(crate) use self::nodes::program::{find_program, is_of_project};
pub use self::nodes::program_of;
use self::nodes::requester::{Requester, default_timeout};
use self::nodes::{Nodes, keys};
pub use self::operator::fault_commands::{Begun, FaultCommands, HookRun};
pub use self::operator::runbook::Runbook;
pub use self::probes::invariants::Sampler;
use self::probes::key_leaders::KeyLeaders;
use self::probes::monitor::SystemFileMonitor;
use self::probes::output::Output;
use self::probes::readiness::{Readiness, probe_timeout};
use self::suite::InstalledSuite;
use super::{
    Client, HookFailure, Launch, MemberChange, Members, Monitor, NodeStart, Operator, Setup, System,
};
use crate::LeaderClaim;
use crate::LogRule;
use crate::SetupError;
use crate::http::NoResponse;
use crate::launch::{Program, RestartPolicy};

/// How long a hook may take.
const HOOK_LIMIT: Duration = Duration::from_secs(10);
/// How long to wait for a restarted node. Other faults wait meanwhile.
const RESTART_LIMIT: Duration = Duration::from_secs(1);

const NO_MEMBERS: &str = "the system file has no `members`";

/// The system that a system file describes.
#[derive(Debug)]
pub struct SystemFromFile {
    file: Arc<SystemFile>,
    /// What the workload says of the system.
    section: SystemSection,
    nodes: Arc<Nodes>,
    /// None for `kind: commands`, which has a suite instead.
    client: Option<ClientSpec>,
    suite: Option<Arc<InstalledSuite>>,
    context: ClientContext,
    output: Output,
    key_leaders: KeyLeaders,
    readiness: Readiness,
    host_network: Option<HostNetwork>,
    exposure: Option<Exposure>,
    /// Faults on an existing cluster. None if the harness starts the nodes.
    commands: Option<FaultCommands>,
    /// What an operator does if the cluster does not recover by itself.
    runbook: Option<Arc<Runbook>>,
    /// Whether the nodes start from the data of a cluster that is set up already.
    is_prepared: bool,
    /// Whether the doctor runs the steps of `setup`.
    defers_setup: bool,
    /// The suffix of all keys, if the cluster still has the objects of earlier runs.
    own_keys: Option<String>,
    /// The single messages between nodes, if the links read them.
    messages: Option<Arc<MessageLinks>>,
}

impl SystemFromFile {
    /// Makes sure that all programs are there, and prepares the names for templates.
    pub fn open(setup: &Setup<'_>, file: &SystemFile, links: &dyn Links) -> anyhow::Result<Self> {
        let host_network =
            HostNetwork::open(file, &setup.workload.system, links).map_err(anyhow::Error::msg)?;
        let exposure =
            setup.workload.system.uses_host_network().then(|| Exposure::new(file.users()));
        let file = &Arc::new(file.clone());
        let kind = setup.workload.workload.kind;
        let client = file.clients.get(&kind);
        let launcher = Launcher::new(setup.spawner.clone());
        let nodes = Arc::new(Nodes::new(setup, file, links, &launcher)?);
        let suite = InstalledSuite::find(setup, &nodes)?;

        let logs = setup.directory.path().join("logs");
        let context = ClientContext {
            kind,
            scopes: nodes.scopes(),
            launcher,
            logs,
            epoch: setup.recorder.epoch(),
            bounds: Default::default(),
            failed_starts: Default::default(),
        };
        if let Some(client) = client {
            for scope in context.scopes.values() {
                let scope = keep::made_up(scope, file.kept_names());
                client.check(&scope).map_err(anyhow::Error::msg).context("in the system file")?;
            }
        }

        let output = Output::new(file, setup.recorder.clone());
        let commands = if file.is_existing_cluster() {
            Some(FaultCommands::new(file.clone(), nodes.scopes(), context.launcher.clone()))
        } else {
            None
        };
        let runbook = file.recover.as_ref().map(|rules| Runbook::new(rules, &nodes));
        let is_prepared = setup.is_prepared;
        let own_keys = keys::ending_of(setup);
        let readiness = Readiness::new(file.clone(), nodes.clone(), output.clone());
        let file = file.clone();
        let client = client.cloned();
        let messages = links.messages().cloned();
        let section = setup.workload.system.clone();
        Ok(Self {
            file,
            section,
            nodes,
            client,
            suite,
            context,
            output,
            key_leaders: KeyLeaders::default(),
            commands,
            runbook,
            is_prepared,
            defers_setup: setup.defers_setup,
            own_keys,
            messages,
            readiness,
            host_network,
            exposure,
        })
    }

    /// Waits until the nodes agree, after the steps of `setup`.
    async fn finish_setup(&self) -> Result<(), String> {
        self.readiness.note_setup();
        for ready in self.file.ready_sections() {
            let limit = ready.rules.within;
            tokio::time::timeout(limit, self.readiness.agreed(ready)).await.map_err(|_| {
                let limit = limit.as_secs();
                format!("the nodes did not agree within {limit} s (`agree` in the system file)")
            })?;
        }
        Ok(())
    }

    pub fn file(&self) -> &SystemFile {
        &self.file
    }

    /// Asks the leader to make another node its successor. Returns the response as evidence.
    pub async fn transfer(&self, leader: &str, successor: &str) -> Result<String, HookFailure> {
        let Some(transfer) = &self.file.transfer else {
            return Err(HookFailure::NotApplied("the system file has no `transfer`".into()));
        };
        let scopes = &self.context.scopes;
        let scope = scopes[leader].clone().with("successor", scopes[successor].value("node"));
        transfer.send(&self.context.launcher, scope).await
    }

    /// Asks the node `through` for a change of a member. Returns the response as evidence, or why
    /// the change was not made.
    pub async fn change_member(
        &self,
        change: MemberChange,
        member: &str,
        through: &str,
    ) -> Result<String, String> {
        let rules = self.file.members().ok_or(NO_MEMBERS)?;
        let mut member = self.as_member(member);
        member["joins"] = (change == MemberChange::Add).into();
        let scope = self.nodes.member_scope(through).with("member", member);
        rules.change(change, &mut self.requester(), scope).await
    }

    /// Describes a node for the name `member` in templates.
    fn as_member(&self, node: &str) -> serde_json::Value {
        let mut member = self.nodes.member_scope(node).value("node").unwrap_or_default();
        member["runs"] = self.output.started(node).is_some().into();
        member
    }

    fn client_of(&self, kind: ObjectKind, spec: &ClientSpec, number: usize) -> Box<dyn Client> {
        let client = spec.client(number, &ClientContext { kind, ..self.context.clone() });
        match &self.own_keys {
            Some(ending) => Box::new(OwnKeys::new(client, ending)),
            None => client,
        }
    }

    fn requester(&self) -> Requester {
        Requester::new(self.context.launcher.clone())
    }
}

#[async_trait]
impl System for SystemFromFile {
    async fn launch(&self, start: NodeStart<'_>) -> anyhow::Result<Launch> {
        self.output.starts(start.node, start.incarnation);
        self.host_network.iter().for_each(HostNetwork::before_start);
        let launch = self.nodes.launch(start).await?;
        self.readiness.started(start.node, start.incarnation);
        Ok(launch)
    }

    fn data(&self, own: PathBuf) -> PathBuf {
        data_directory(&own)
    }

    fn start_order(&self) -> Option<Vec<(String, Vec<String>)>> {
        if self.file.is_existing_cluster() {
            return None;
        }
        Some(self.file.start_order(&self.section))
    }

    fn log_rule(&self, line: &str) -> Option<LogRule<'_>> {
        let LogRules { allow, convict } = &self.file.logs;
        if allow.iter().any(|pattern| pattern.matches(line)) {
            return Some(LogRule::Allow);
        }
        convict.iter().find(|it| it.matches(line)).map(|it| LogRule::Convict(it.source()))
    }

    fn printed(&self, node: &str, incarnation: u64, line: &[u8]) -> bool {
        self.output.printed(node, incarnation, line);
        if let Some(rules) = &self.file.key_leader {
            self.key_leaders.printed(rules, node, &String::from_utf8_lossy(line));
        }
        false
    }

    async fn ready(&self, node: &str, incarnation: u64) -> Result<(), String> {
        self.readiness.wait(node, incarnation).await;
        Ok(())
    }

    fn awaits_setup(&self, node: &str) -> bool {
        self.readiness.awaits_setup(node)
    }

    async fn is_still_ready(&self, node: &str) -> bool {
        self.readiness.holds(node).await
    }

    async fn has_rejoined(&self, node: &str) -> Result<(), String> {
        self.readiness.has_rejoined(node).await
    }

    async fn all_ready(&self) -> Result<(), SetupError> {
        self.exposure.iter().try_for_each(Exposure::check)?;
        self.host_network.iter().try_for_each(HostNetwork::check_when_ready)?;
        if !self.defers_setup {
            self.file.set_up(&self.nodes, self.is_prepared).await?;
            self.finish_setup().await?;
            self.readiness.all_joined().await?;
        }
        Ok(())
    }

    fn check_port_conflicts(&self) -> Result<(), String> {
        self.exposure.iter().try_for_each(Exposure::check)?;
        self.host_network.iter().try_for_each(HostNetwork::check_at_end)
    }

    fn ready_limit(&self) -> Duration {
        self.file.ready_limit()
    }

    fn ready_limit_of(&self, node: &str) -> Duration {
        self.file.ready_of(node).rules.within
    }

    fn probe_timeout(&self, node: &str) -> Duration {
        probe_timeout(self.file.ready_of(node))
    }

    fn restart_limit(&self) -> Option<Duration> {
        Some(RESTART_LIMIT)
    }

    fn restart_policy(&self, node: &str) -> RestartPolicy {
        self.nodes.spec(node).map(|spec| spec.restart).unwrap_or_default()
    }

    fn follows_node_contract(&self) -> bool {
        false
    }

    fn unready_response(&self, node: Option<&str>) -> Option<String> {
        self.readiness.obstacle(node)
    }

    fn ready_hint(&self) -> String {
        let description = self.unready_response(None).unwrap_or_else(|| "none".into());
        let advice =
            if description.contains("Connection refused") && !self.file.is_existing_cluster() {
                ". Does the node listen on this port, and not only on 127.0.0.1?"
            } else {
                ""
            };
        format!(
            "`ready` in the system file defines when a node is ready (docs/system-files.md#probes). The \
             last response was: {description}{advice}{}",
            self.nodes.image_hint()
        )
    }

    fn stopped(&self, node: &str) {
        self.host_network.iter().for_each(HostNetwork::reserve_ports);
        self.readiness.stopped(node);
        self.output.stopped(node);
        self.key_leaders.stopped(node);
    }

    fn client(&self, number: usize) -> Box<dyn Client> {
        let spec = self.client.as_ref().expect("validation found the kind of object");
        self.client_of(self.context.kind, spec, number)
    }

    fn system_file(&self) -> Option<&SystemFromFile> {
        Some(self)
    }

    fn data_owners(&self, node: &str) -> Vec<String> {
        self.nodes.data_owners(node)
    }

    fn has_tmp_per_node(&self) -> bool {
        self.file.tmp == file::Tmp::PerNode
    }

    fn check_power_loss(&self) -> anyhow::Result<()> {
        self.nodes.check_power_loss()
    }

    fn site(&self, node: &str) -> Option<(Program, Placement)> {
        let site = self.nodes.launcher().sites().get(node)?.clone();
        let placement = site.base.placement(site.namespace, site.memory.as_ref());
        Some((site.base, placement))
    }

    fn suite(&self) -> Option<&Arc<InstalledSuite>> {
        self.suite.as_ref()
    }

    fn monitor(&self, node: &str) -> Box<dyn Monitor> {
        Box::new(SystemFileMonitor {
            file: self.file.clone(),
            node: node.to_string(),
            scope: self.context.scopes[node].clone(),
            requester: self.requester(),
            output: self.output.clone(),
        })
    }

    fn sample_status(&self, recorder: &Arc<Recorder>, least_pause: Duration) -> Option<Sampler> {
        Sampler::start(&self.file, &self.context, &self.output, recorder, least_pause)
    }

    fn has_leaders(&self) -> bool {
        self.file.reports_leader()
    }

    fn key_leaders(&self) -> Vec<(String, String)> {
        self.key_leaders.current()
    }

    fn is_sharded(&self) -> bool {
        self.file.sharded
    }

    fn logged_claims(&self) -> Option<UnboundedReceiver<LeaderClaim>> {
        self.output.take_claims()
    }

    fn last_logged_leader(&self) -> Option<String> {
        let Leadership::Sources(sources) = &self.file.leader else { return None };
        let are_logs = sources.iter().all(|source| matches!(source.request, Request::Log(_)));
        if are_logs { self.output.last_leader() } else { None }
    }

    fn started(&self, node: &str) -> Option<Duration> {
        self.output.started(node)
    }

    async fn why_no_leader(&self) -> Option<String> {
        let Leadership::Sources(sources) = &self.file.leader else { return None };
        let mut reasons = Vec::new();
        for source in sources {
            if let Request::Log(pattern) = &source.request {
                reasons.push(format!("no line matched `{}`", pattern.source()));
                continue;
            }
            let candidates =
                self.context.scopes.iter().filter(|(node, _)| self.file.may_lead(node));
            for (node, scope) in candidates {
                let limit =
                    source.rules.timeout.unwrap_or_else(|| default_timeout(&source.request));
                let response = self.requester().ask(&source.request, scope, limit).await;
                let response =
                    response.map_or_else(|error| error.to_string(), |response| response.summary());
                reasons.push(format!("{node} responded: {response}"));
            }
        }
        Some(format!(
            "no node is the leader according to `leader` in the system file: {}",
            reasons.join("; ")
        ))
    }

    fn operator(&self) -> Option<Box<dyn Operator>> {
        None
    }

    async fn hook(&self, name: &str, node: &str) -> Result<String, HookFailure> {
        let Some(Hook::Request(hook)) = self.file.hooks.get(name) else {
            return Err(HookFailure::NotApplied("the system file has no such hook".into()));
        };
        let scope = &self.context.scopes[node];
        match self.requester().ask(&hook.request, scope, HOOK_LIMIT).await {
            Ok(response) => hook.rules.evaluate(&response).map_err(HookFailure::NotApplied),
            Err(error @ NoResponse::NotSent(_)) => Err(HookFailure::NotApplied(error.to_string())),
            Err(error) => Err(HookFailure::OutcomeUnknown(error.to_string())),
        }
    }

    async fn members(&self, node: &str) -> Result<Members, String> {
        let rules = self.file.members().ok_or(NO_MEMBERS)?;
        let names = self.nodes.layout().nodes;
        let candidates = Vec::from_iter(names.iter().map(|name| self.as_member(name)));
        rules.listed(&candidates, &mut self.requester(), &self.nodes.member_scope(node)).await
    }

    fn fault_commands(&self) -> Option<&FaultCommands> {
        self.commands.as_ref()
    }

    fn runbook(&self) -> Option<&Arc<Runbook>> {
        self.runbook.as_ref()
    }

    fn messages(&self) -> Option<&Arc<MessageLinks>> {
        self.messages.as_ref()
    }
}
