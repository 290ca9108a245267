//! Finds the code that injects a fault.

use anyhow::bail;
use faultline_spec::plan::PlannedFault;
use faultline_spec::workload::{Fault, Layout};

use super::by_command;
use super::injection::{Inject, Injection, Request};
use super::operator::OperatorActions;
use super::roles::Roles;

/// How a fault is injected into nodes that the harness started.
pub(super) enum Method<'a> {
    Direct(&'a dyn Inject),
    Operator(&'a dyn Request),
}

pub(super) fn method(fault: &Fault) -> Method<'_> {
    use Method::{Direct, Operator};
    match fault {
        Fault::Partition(fault) => Direct(fault),
        Fault::Packets(fault) => Direct(fault),
        Fault::Connections(fault) => Direct(fault),
        Fault::Responses(fault) => Direct(fault),
        Fault::Messages(fault) => Direct(fault),
        Fault::Kill(fault) => Direct(fault),
        Fault::PowerLoss(fault) => Direct(fault),
        Fault::Terminate(fault) => Direct(fault),
        Fault::Restart(fault) => Direct(fault),
        Fault::Pause(fault) => Direct(fault),
        Fault::Starve(fault) => Direct(fault),
        Fault::Limit(fault) => Direct(fault),
        Fault::Clock(fault) => Direct(fault),
        Fault::Upgrade(fault) => Direct(fault),
        Fault::Wipe(fault) => Direct(fault),
        Fault::Replace(fault) => Direct(fault),
        Fault::Damage(fault) => Direct(fault),
        Fault::Disk(fault) => Direct(fault),
        Fault::Members(fault) => Operator(fault),
        Fault::Transfer(fault) => Operator(fault),
        Fault::Hook(fault) => Operator(fault),
    }
}

/// Injects a fault as an operator does: by a command of the system file, or else by a request.
pub(super) async fn by_operator(
    operator: &OperatorActions,
    planned: &PlannedFault,
    roles: &Roles,
    layout: &Layout,
) -> anyhow::Result<Injection> {
    let view = roles.view(layout, planned.seed);
    if let Some(commands) = operator.commands()
        && let Some(plan) = by_command::resolve(&planned.fault, commands, &view, roles)?
    {
        return plan.begin(operator, commands).await;
    }
    match method(&planned.fault) {
        Method::Operator(fault) => fault.request(operator, &view, roles).await,
        Method::Direct(_) => bail!("no command can do `{}`", planned.fault.kind()),
    }
}
