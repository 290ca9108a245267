//! Faults that act again while they are active: they repeat, or move with the leader.

use checker::nemesis::{FaultLine, Note};
use faultline_base::recorder::Line;
use faultline_spec::plan::Damage;
use tokio::time::Instant;

use super::injector::{ActiveFault, FaultInjector};
use super::roles::Roles;

impl FaultInjector {
    /// When the next periodic fault is due.
    pub(super) fn next_repeat(&self) -> Option<Instant> {
        self.active.iter().filter_map(|active| active.injected.next_repeat()).min()
    }

    pub(super) async fn repeat_faults(&mut self) {
        let now = Instant::now();
        for active in &mut self.active {
            if active.injected.next_repeat().is_some_and(|next| next <= now) {
                active.injected.repeat(&mut self.system.cluster).await;
            }
        }
    }

    /// Whether the links of a fault move with the roles of the nodes.
    pub(super) fn follows_roles(&self) -> bool {
        self.active.iter().any(|active| active.planned.fault.follows_leader())
    }

    /// Moves faults that follow a role to the nodes that have it now.
    pub(super) fn follow_roles(&mut self) {
        self.followed = self.system.observer.terms_led();
        let leader = self.system.observer.leader();
        let mut roles = Roles { running: self.system.cluster.running(), ..Roles::default() }
            .led_by(leader, &self.system.observer);
        roles.key_leaders = self.system.system.key_leaders();
        for active in &mut self.active {
            let ActiveFault { planned, injected, action, damage, names, .. } = active;
            if !planned.fault.follows_leader() {
                continue;
            }
            roles.names.clone_from(names);
            match injected.follow(&self.system, planned, &roles) {
                Ok(Some(moved)) => *action = moved,
                // The fault stays where it is until another node has the role.
                Ok(None) | Err(_) => continue,
            }
            *damage = Damage::of(&planned.fault, &roles.view(&self.system.layout(), planned.seed));
            let line = Line::note(Note::MoveFault, FaultLine::default().action(action));
            let line = Line { fault: Some(planned.id.clone()), ..line };
            self.system.recorder.record(line);
        }
        self.changed();
    }
}
