//! Executes the requests for faults and for the status.

use std::os::unix::net::UnixStream;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use faultline_net::Links;
use faultline_os::spawner::Spawner;
use faultline_spec::plan::CLIENTS;
use faultline_spec::workload::{Fault, Workload, WorkloadSyntax};
use faultline_spec::yaml;
use faultline_systems::System;
use faultline_systems::load::problem_with;
use faultline_systems::system_file::file::SystemFile;
use serde_json::{Value, json};
use tokio::runtime::Handle;
use tokio_util::sync::CancellationToken;

use super::ports::LEADER;
use super::{
    Access, FaultRequest, FaultSummary, Healed, Injected, NodeStatus, Ports, Refusal, Request,
    Status,
};
use crate::cluster::{Hosts, StartingNodes};
use crate::faults::Requests;
use crate::leader_address::LeaderAddress;
use crate::observer::Observer;

/// A callback for fault requests. Its arguments are the id of the requesting execution, and whether
/// the request came too late.
pub(crate) type RequestHook = Box<dyn Fn(u64, bool) + Send + Sync>;

/// What requests need of a run.
pub(crate) struct Handler {
    pub(crate) workload: Workload,
    pub(crate) requests: Requests,
    pub(crate) system: Arc<dyn System>,
    pub(crate) links: Arc<dyn Links>,
    pub(crate) observer: Arc<Observer>,
    pub(crate) leader_address: Option<Arc<LeaderAddress>>,
    pub(crate) hosts: Hosts,
    pub(crate) starting: StartingNodes,
    pub(crate) spawner: Spawner,
    pub(crate) note_request: RequestHook,
    pub(crate) ports: Ports,
    /// What `down` cancels, once the cluster is up or held.
    pub(crate) down: OnceLock<CancellationToken>,
}

impl Handler {
    pub(super) fn handle(
        self: Arc<Self>,
        request: Request,
        stream: &UnixStream,
        access: &Access,
        runtime: &Handle,
    ) -> Result<Value, Refusal> {
        // Asynchronous requests run as tasks, which simply end if the runtime does.
        let task = match request {
            Request::Status => return Ok(json!(self.status())),
            Request::Exec(exec) => return Ok(json!(self.exec(exec, stream, access)?)),
            Request::Down => return self.down(stream).map(|()| Value::Null),
            Request::Fault(request) => {
                runtime.spawn(async move { Ok(json!(self.fault(request).await?)) })
            }
            Request::Heal { ids } => {
                runtime.spawn(async move { Ok(json!(self.heal(&ids).await?)) })
            }
            Request::StopFaults(time) => {
                runtime.spawn(async move { Ok(json!(self.stop_faults(time).await?)) })
            }
        };
        runtime.block_on(task).map_err(|_| Refusal::Failed("the run has ended".into()))?
    }

    fn down(&self, stream: &UnixStream) -> Result<(), Refusal> {
        let why = "this cluster ends by itself: `down` is for those of `up` and `--hold`";
        let down = self.down.get().ok_or_else(|| Refusal::Invalid(why.into()))?;
        // Leak the connection, so that it closes only when the harness exits. That tells the client
        // that nothing is left.
        std::mem::forget(stream.try_clone());
        down.cancel();
        Ok(())
    }

    async fn fault(self: Arc<Self>, request: FaultRequest) -> Result<Injected, Refusal> {
        let Some(limit) = request.failover_limit else {
            return Ok(Injected { fault: self.inject(request).await?, leader: None, rival: None });
        };
        self.check_failover()?;
        let old_leader = self.observer.last_leader();
        let fault = self.inject(request).await?;
        self.await_failover(fault, old_leader, limit).await
    }

    async fn inject(self: &Arc<Self>, request: FaultRequest) -> Result<FaultSummary, Refusal> {
        let FaultRequest { yaml, execution, lasts, allows_no_effect, .. } = request;
        let fault = self.parse(&yaml).map_err(Refusal::Invalid)?;
        // A failover of a database is over when it has happened, and needs no heal.
        let is_failover =
            matches!(fault, Fault::Transfer(_)) && self.system.system_file().is_some();
        let lasts = if is_failover { Some(lasts.unwrap_or_default()) } else { lasts };
        let is_optional = allows_no_effect || self.workload.allows_requests_without_effect();
        let begun = self.requests.begin(fault, is_optional).await;
        if let (Some(time), Some(Ok(fault))) = (lasts, &begun) {
            self.heal_after(time, fault.id.clone());
        }
        let is_late = begun.is_none();
        let has_failed = matches!(begun, Some(Err(_)));
        if let Some(execution) = execution
            && !has_failed
        {
            (self.note_request)(execution, is_late);
        }

        let too_late =
            || Err("faults are injected only after `first` and before the final heal".into());
        begun
            .unwrap_or_else(too_late)
            .map_err(|why| Refusal::Failed(format!("not injected: {why}")))
    }

    fn heal_after(self: &Arc<Self>, time: Duration, id: String) {
        // The timer must not keep the network of a run that has ended.
        let handler = Arc::downgrade(self);
        tokio::spawn(async move {
            tokio::time::sleep(time).await;
            handler.upgrade()?.requests.end(id).await
        });
    }

    /// Parses a fault, and checks that this run can inject it.
    fn parse(&self, text: &str) -> Result<Fault, String> {
        let parsed = yaml::parse_as::<Fault>(&WorkloadSyntax::FAULT, Path::new("fault"), text);
        let (fault, _) = parsed.map_err(|wrong| {
            let problems = Vec::from_iter(wrong.problems.into_iter().map(|it| it.message));
            format!("{} (a fault looks like 'kill: {{ node: n1 }}')", problems.join("; "))
        })?;
        if let Some(problem) = problem_with(&self.workload, &fault) {
            return Err(problem);
        }
        if let Fault::PowerLoss(_) = fault {
            self.system.check_power_loss().map_err(|error| format!("{error:#}"))?;
        }

        let kind = fault.kind();
        let is_existing = self.workload.system.is_existing_cluster();
        let needs_preparation = Fault::kinds_to_prepare(is_existing).contains(&kind);
        if !needs_preparation || self.workload.prepares_for(kind) {
            return Ok(fault);
        }
        let remedy = match self.workload.workload.suite() {
            None => "request it in `faultline with` instead".into(),
            Some(_) if self.workload.is_test() => format!(
                "it needs `--prepare-for {kind}`, and a machine that allows it (`faultline doctor`)"
            ),
            Some(_) => format!("add `prepare_for: [{kind}]` to `workload`"),
        };
        Err(format!("this run is not prepared for `{kind}`: {remedy}"))
    }

    /// Heals the faults with these ids, or all without ids, the latest first. Then waits for the
    /// restarted nodes.
    async fn heal(&self, ids: &[String]) -> Result<Vec<Healed>, Refusal> {
        let active = self.requests.active().into_iter().rev().filter(|fault| !fault.forever);
        let active = Vec::from_iter(active.map(|fault| fault.id));
        if let Some(id) =
            ids.iter().find(|id| !active.contains(id) && !self.requests.has_issued(id))
        {
            let why = format!("there is no fault `{id}` to heal: `faultline status` lists them");
            return Err(Refusal::Invalid(why));
        }
        let mut results = Vec::new();
        for id in active.into_iter().filter(|id| ids.is_empty() || ids.contains(id)) {
            results.extend(self.requests.end(id).await);
        }
        let unready = self.requests.await_restarts(self.system.ready_limit()).await;
        results.extend(unready.map(|node| Err(format!("{node} restarted, but did not get ready"))));
        results.into_iter().collect::<Result<_, _>>().map_err(Refusal::Failed)
    }

    /// Heals all faults, and withholds scheduled ones for `time`, which begins
    /// when the nodes are back.
    async fn stop_faults(&self, time: Duration) -> Result<Vec<Healed>, Refusal> {
        let suspension = self.requests.suspend().await;
        let healed = self.heal(&[]).await;
        tokio::spawn(async move {
            tokio::time::sleep(time).await;
            drop(suspension);
        });
        healed
    }

    pub(super) fn status(&self) -> Status {
        let names = self.workload.system.node_names();
        let nodes = Vec::from_iter(names.into_iter().map(|name| self.node_status(name)));
        // The last poll may be from just before a kill.
        let is_stopped = |node: &String| self.hosts.family(node).is_some_and(|it| !it.is_running());
        let leader = self.observer.leader().map(|it| it.node).filter(|node| !is_stopped(node));
        Status {
            nodes,
            leader,
            leader_ports: self.ports.of(LEADER),
            faults: self.requests.active(),
        }
    }

    pub(super) fn node_status(&self, name: String) -> NodeStatus {
        let family = self.hosts.family(&name);
        let state = match &family {
            None => "unknown",
            Some(family) if family.ending().is_some() => "down",
            Some(family) if !family.is_running() => "paused",
            Some(_) if self.starting.is_unready(&name) => "starting",
            Some(_) => "running",
        };

        // An address in the system file takes precedence over that of the run's network.
        let listed = SystemFile::of(&self.workload.system).into_iter().flat_map(|file| &file.nodes);
        let listed = listed.filter(|node| node.name == name).map(|node| node.address.clone());
        let address = self.links.address_seen_by(CLIENTS, &name).map(|it| it.to_string());
        let address = listed.chain(address).next();
        let pid = family.and_then(|family| family.pids().first().copied());
        NodeStatus { ports: self.ports.of(&name), name, address, state: state.into(), pid }
    }
}
