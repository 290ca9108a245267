//! `kind: lease`

use std::time::Duration;

use checker::Options;
use checker::models::Model;

use super::{
    Action, FinalStep, Generator, Kind, LeaseStep, Operation, Problems, Profile, Work, on, once,
};
use crate::check::Check;

/// The default time to live.
const TTL: Duration = Duration::from_secs(2);
/// The range of the time to live. The final reads wait until the last lease has expired.
const TTL_MIN: Duration = Duration::from_millis(100);
const TTL_MAX: Duration = Duration::from_secs(5);

pub(super) struct Lease;

impl Kind for Lease {
    fn profile(&self) -> Profile {
        Profile {
            keys: &["ttl", "drift"],
            is_connection_bound: true,
            ..Profile::new(Model::Lease, &["acquire", "renew", "release"], &[Check::Lease])
        }
    }

    fn generate(&self, generator: &mut Generator) -> Operation {
        let key = generator.key();
        let step = match generator.f() {
            "acquire" => LeaseStep::Acquire,
            "renew" => LeaseStep::Renew,
            _ => LeaseStep::Release,
        };
        Operation::on(key, action(step, "", ttl(&generator.work)))
    }

    fn final_steps(&self, work: &Work, key: &str, _: usize) -> Vec<FinalStep> {
        once(on(key, [action(LeaseStep::Acquire, "", ttl(work))]))
    }

    fn examples(&self, key: &str) -> Vec<Operation> {
        let steps = [LeaseStep::Acquire, LeaseStep::Renew, LeaseStep::Release];
        on(key, steps.map(|step| action(step, "c0-1", TTL)))
    }

    fn options(&self, work: &Work, _: bool) -> Options {
        let ttl = Some(ttl(work).as_nanos() as u64);
        let drift = work.drift.map(|drift| drift.as_nanos() as u64);
        let mut options = Options::default();
        options.ttl = ttl;
        options.drift = drift;
        options
    }

    fn validate(&self, work: &Work, problems: &mut Problems) {
        let is_possible = (TTL_MIN..=TTL_MAX).contains(&ttl(work));
        problems.require(is_possible, &["ttl"], "must be from 100ms to 5s");
        let is_short = work.drift.is_none_or(|drift| drift < ttl(work));
        problems.require(is_short, &["drift"], "must be shorter than the time to live");
    }
}

fn action(step: LeaseStep, owner: &str, ttl: Duration) -> Action {
    Action::Lease(super::Lease { step, owner: owner.into(), ttl })
}

fn ttl(work: &Work) -> Duration {
    work.ttl.unwrap_or(TTL)
}
