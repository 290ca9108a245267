//! Injects faults into an existing cluster, by the commands of its system file.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use faultline_base::sanitize::secrets::masked;
use faultline_os::ledger::Repair;
use faultline_os::processes::{FreeCommand, Ran};
use faultline_spec::template::{Scope, Template, arguments};

use crate::system_file::file::hooks::CommandHook;
use crate::system_file::file::request::Request;
use crate::system_file::file::{SystemFile, response};
use crate::system_file::nodes::program::{Launcher, find_program};
use crate::system_file::nodes::requester::{READY_PAUSE, RESPONSE_LIMIT, Requester};

/// How long a command may take to report whether a fault shows.
const COMMAND_RESPONSE_LIMIT: Duration = Duration::from_secs(5);

/// A command that a hook ran, and what became of it.
#[derive(Clone, Debug)]
pub struct HookRun {
    pub command: String,
    pub ran: Result<Ran, String>,
}

impl HookRun {
    pub fn succeeded(&self) -> bool {
        self.ran.as_ref().is_ok_and(Ran::succeeded)
    }

    /// Whether the command succeeded, or was killed at its limit before it could say.
    pub fn may_have_succeeded(&self) -> bool {
        self.ran.as_ref().is_ok_and(|ran| ran.status.is_none_or(|status| status.success()))
    }

    /// Says what became of the command.
    pub fn outcome(&self) -> String {
        self.ran.as_ref().map_or_else(Clone::clone, ToString::to_string)
    }
}

/// A fault on a node, begun by the command of a hook.
#[derive(Clone, Debug)]
pub struct Begun {
    pub run: HookRun,
    /// The command that ends it, and its number in the ledger.
    end: Option<(FreeCommand, u64)>,
}

/// The hooks with commands of a system file.
#[derive(Clone, Debug)]
pub struct FaultCommands {
    file: Arc<SystemFile>,
    /// The names for templates, by node.
    scopes: Arc<BTreeMap<String, Scope>>,
    launcher: Launcher,
}

impl FaultCommands {
    pub(crate) fn new(
        file: Arc<SystemFile>,
        scopes: Arc<BTreeMap<String, Scope>>,
        launcher: Launcher,
    ) -> Self {
        Self { file, scopes, launcher }
    }

    /// Returns the hook of this name, if it has commands.
    pub fn find(&self, name: &str) -> Option<&CommandHook> {
        self.file.hooks.get(name)?.commands()
    }

    /// Begins a fault on a node. `others` are the nodes from which it is partitioned, if any.
    ///
    /// The ledger knows how to end the fault before the command runs, which may have an effect even
    /// if it fails. So [`Self::end`] has to follow in any case.
    pub async fn begin(&self, name: &str, node: &str, others: &[String]) -> Result<Begun, String> {
        let hook = self.find(name).ok_or("the system file has no such hook with `begin`")?;
        let others: Vec<_> =
            others.iter().filter_map(|other| self.scopes.get(other)?.value("node")).collect();
        let scope = self.scopes[node].clone().with("others", others);
        let begin = command(&hook.begin, &scope, hook.within)?;
        let end = hook.end.as_ref().map(|end| command(end, &scope, hook.within)).transpose()?;

        let mut recorded_end = None;
        if let Some(end) = end {
            let repair = Repair { fault: format!("{name} {node}"), command: end.clone() };
            let recorded = self.launcher.ledger().breaking(repair);
            let id = recorded.map_err(|error| format!("cannot write the ledger: {error}"))?;
            recorded_end = Some((end, id));
        }
        Ok(Begun { run: run(begin).await, end: recorded_end })
    }

    /// Ends a fault on a node. Returns nothing if no command does that.
    pub async fn end(&self, begun: &Begun) -> Option<HookRun> {
        let (end, id) = begun.end.as_ref()?;
        let run = run(end.clone()).await;
        if run.succeeded() {
            self.launcher.ledger().repaired(*id);
        }
        Some(run)
    }

    /// Whether the fault shows on a node now: by `effect` of the hook, or because the node is not
    /// ready.
    pub async fn shows(&self, name: &str, node: &str) -> bool {
        match self.find(name).and_then(|hook| hook.effect.as_ref()) {
            Some(effect) => {
                let response = self.ask(&effect.request, node).await;
                response.is_some_and(|response| effect.rules.hold(&response))
            }
            None => !self.is_ready(name, node).await,
        }
    }

    /// Waits until a node is ready and shows the fault no more. Returns whether that was in time.
    pub async fn comes_back(&self, name: &str, node: &str) -> bool {
        let within = self.find(name).map_or(Duration::ZERO, |hook| hook.within);
        let back = async {
            while self.shows(name, node).await || !self.is_ready(name, node).await {
                tokio::time::sleep(READY_PAUSE).await;
            }
        };
        tokio::time::timeout(within, back).await.is_ok()
    }

    /// Probes a node once, with `ready` of the hook `name`, or else with that of the file.
    async fn is_ready(&self, name: &str, node: &str) -> bool {
        let (request, when) = match self.find(name).and_then(|hook| hook.ready.as_ref()) {
            Some(ready) => (&ready.request, &ready.rules.when),
            None => (&self.file.ready_of(node).request, &self.file.ready_of(node).rules.when),
        };
        let response = self.ask(request, node).await;
        response.is_some_and(|response| response::is_ready(when.as_ref(), &response))
    }

    async fn ask(&self, request: &Request, node: &str) -> Option<Scope> {
        let limit = match request {
            Request::Command(_) => COMMAND_RESPONSE_LIMIT,
            _ => RESPONSE_LIMIT,
        };
        let mut requester = Requester::new(self.launcher.clone());
        requester.ask(request, &self.scopes[node], limit).await.ok()
    }
}

/// Fills in a command, and finds its program.
fn command(templates: &[Template], scope: &Scope, limit: Duration) -> Result<FreeCommand, String> {
    let words = arguments(templates, scope)?;
    let [name, arguments @ ..] = words.as_slice() else {
        return Err("the command is empty".into());
    };
    let program = find_program(name, scope.text("here").map(Path::new));
    let program = program.ok_or_else(|| format!("there is no program `{name}`"))?;
    let directory = std::env::current_dir().map_err(|error| error.to_string())?;
    Ok(FreeCommand { program, arguments: arguments.to_vec(), directory, limit })
}

async fn run(command: FreeCommand) -> HookRun {
    // Mask each argument before it is quoted, because quoting may split a secret.
    let arguments = command.arguments.iter().map(|word| masked(word).into_owned()).collect();
    let shown = FreeCommand { arguments, ..command.clone() }.short();
    let ran = tokio::task::spawn_blocking(move || command.run()).await;
    let ran = match ran {
        Ok(ran) => ran.map_err(|error| format!("it could not be started: {error}")),
        Err(error) => Err(error.to_string()),
    };
    HookRun { command: shown, ran }
}
