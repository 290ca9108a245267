//! Begins the faults, each by the file that knows how.

use anyhow::bail;
use faultline_spec::plan::{Damage, PlannedFault};
use faultline_spec::workload::Fault;

use super::in_force::{InForce, Injection, Strike};
use super::operator::OperatorActions;
use super::roles::Roles;
use super::{by_command, connections, hook, members, messages, network, process, transfer};

/// A fault in force, and what the injector has to know of it.
pub(super) struct ActiveFault {
    pub(super) planned: PlannedFault,
    /// Whether it stays in force to the end of the run.
    pub(super) forever: bool,
    /// What was done, in words.
    pub(super) action: String,
    pub(super) in_force: Box<dyn InForce>,
    pub(super) damage: Damage,
}

/// Puts a fault in force. Operator actions are not among them: they take long, and run beside the
/// other faults.
pub(super) async fn begin(strike: Strike<'_>) -> anyhow::Result<Injection> {
    match &strike.planned.fault {
        Fault::Partition(_) | Fault::Packets(_) => network::begin(strike),
        Fault::Connections(fault) => connections::begin(fault, strike),
        Fault::Messages(fault) => messages::begin(fault, strike),
        Fault::Kill(fault) => process::end::kill(fault, strike).await,
        Fault::PowerLoss(fault) => process::power_loss::begin(fault, strike).await,
        Fault::Terminate(fault) => process::end::terminate(fault, strike).await,
        Fault::Restart(fault) => process::restart::begin(fault, strike).await,
        Fault::Pause(fault) => process::pause::begin(fault, strike).await,
        Fault::Starve(fault) => process::starve::begin(fault, strike),
        Fault::Limit(fault) => process::limit::begin(fault, strike),
        Fault::Clock(fault) => process::clock::begin(fault, strike).await,
        Fault::Upgrade(fault) => process::upgrade::begin(fault, strike).await,
        Fault::Wipe(fault) => process::wipe::begin(fault, strike).await,
        Fault::Replace(fault) => process::replace::begin(fault, strike).await,
        Fault::Damage(fault) => process::damage::begin(fault, strike).await,
        Fault::Disk(fault) => process::disk::begin(fault, strike),
        Fault::Members(_) | Fault::Transfer(_) | Fault::Hook(_) => {
            bail!("an operator does this, beside the other faults")
        }
    }
}

/// Has an operator change the members, transfer the leadership, or carry out a hook. Nodes that
/// somebody else started have all their faults from here.
pub(super) async fn begin_by(
    operator: &OperatorActions,
    planned: &PlannedFault,
    roles: &Roles,
    names: &[String],
) -> anyhow::Result<Injection> {
    let view = roles.view(names, planned.seed);
    if let Some(commands) = operator.commands() {
        // The others are requests.
        if let Some(strike) = by_command::resolve(&planned.fault, commands, &view, roles)? {
            return strike.begin(operator, commands).await;
        }
    }
    match &planned.fault {
        Fault::Members(fault) => members::begin(fault, operator, &view).await,
        Fault::Transfer(fault) => transfer::begin(fault, operator, &view, roles).await,
        Fault::Hook(fault) => hook::begin(fault, operator, &view, roles).await,
        other => bail!("`{}` is no action of an operator", other.kind()),
    }
}
