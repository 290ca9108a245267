//! The load of a cluster: how many clients send how much to which nodes.

use std::time::Duration;

use faultline_base::random::{Random, stream};
use faultline_spec::workload::duration_words;
use serde_json::{Value, json};

use super::Subject;
use super::setup::{IDLE, ROUTING, Setup};
use crate::search::needs::Needs;
use crate::search::timing::Timing;

/// The acknowledged writes per second from which one rate is chosen for a cluster. Most are low,
/// because the CPU that a cluster saves buys another cluster.
const WRITES: [f64; 6] = [20.0, 20.0, 20.0, 20.0, 40.0, 100.0];
const IDLE_WRITES: f64 = 5.0;
/// A crash point can lose only the writes of a moment.
const CRASH_POINT_WRITES: f64 = 40.0;
/// Clients make up for the requests that followers refuse, up to so many operations per second. A
/// refusal costs as much CPU time as a write.
const WITH_REFUSALS_MAX: f64 = 200.0;
/// A system with slow writes gets up to so many times the clients. If that only makes them queue,
/// they still stay within their timeout.
const MORE_CLIENTS_MAX: f64 = 3.0;
/// The most clients.
const CROWD_MAX: usize = 30;
/// The operations per second of each client in a crowd.
const CROWD_RATE: f64 = 3.0;

/// A client that has lost a response gets so much more time. What it reports after its retries is
/// what is tested, and a timeout would hide that.
const RETRIES: Duration = Duration::from_secs(10);

impl Subject {
    /// Returns the section `clients` of a run with faults.
    pub(crate) fn load_of(
        &self,
        setup: &Setup,
        timing: &Timing,
        seed: u64,
        needs: &Needs,
    ) -> Value {
        let client = self.client(setup);
        let mut random = stream(seed, "search load");
        let sampled = *random.pick(&WRITES).expect("there are rates");
        let writes = if setup.0.contains_key(IDLE) {
            IDLE_WRITES
        } else if needs.has_crash_point() {
            CRASH_POINT_WRITES
        } else {
            sampled
        };
        let routing = self.routing(setup, &mut random);

        // More client programs would only compete for the host, until none starts in time.
        let is_program = self.is_program(client);
        let client_factor_max = if is_program { 1.0 } else { MORE_CLIENTS_MAX };
        let client_factor = (writes / timing.sustainable_writes()).clamp(1.0, client_factor_max);
        let served =
            writes.min(client_factor * timing.sustainable_writes()) / client.write_fraction();

        // Followers may refuse writes, so send more operations than are meant to be served.
        let accepted_fraction =
            if routing == "leader" { 1.0 } else { timing.accepting.unwrap_or(1.0) };
        let served = served.min(client.rate_max().into());
        let rate = (served / accepted_fraction).min(served.max(WITH_REFUSALS_MAX)).ceil();

        // Each client blocks on its first write at a deposed leader, so only a crowd keeps reading.
        let may_be_crowd = !is_program && routing == "pinned";
        let has_refusals = accepted_fraction < 1.0;
        let is_crowd = may_be_crowd && (has_refusals || random.chance(0.5));
        let base_count = self.client_count(setup);
        let crowd = if is_crowd { ((rate / CROWD_RATE) as usize).min(CROWD_MAX) } else { 0 };
        let count = crowd.max(base_count * client_factor.round() as usize);

        let may_retry = needs.has("responses") && is_program;
        let retries = if may_retry { RETRIES } else { Duration::ZERO };
        let usual_timeout = self.own_timeout().unwrap_or_else(|| timing.timeout(base_count));
        let timeout = duration_words(usual_timeout + retries);
        let is_routed =
            routing == "leader" && self.file.is_some() && self.required_routing().is_none();
        let reroute_after =
            if is_routed { Some(duration_words(timing.failover_limit() / 2)) } else { None };

        json!({
            "count": count,
            "rate": format!("{rate}/s"),
            "routing": routing,
            "reroute_after": reroute_after,
            "timeout": timeout,
        })
    }

    /// Returns the clients' timeout, if `--set` or the system file sets it.
    pub(crate) fn own_timeout(&self) -> Option<Duration> {
        match self.overrides["clients"]["timeout"].as_str() {
            Some(text) => humantime::parse_duration(text).ok(),
            None => self.file.as_ref()?.search.timeout,
        }
    }

    /// Chooses the routing. Pinned clients keep talking to a deposed leader, and those that follow
    /// the leader waste no requests.
    fn routing<'a>(&'a self, setup: &'a Setup, random: &mut Random) -> &'a str {
        let moving = if self.has_leader() { "leader" } else { "any" };
        let chosen = match random.below(6) {
            _ if setup.0.contains_key(IDLE) => moving,
            0..3 if !self.client(setup).holds_locks() => "pinned",
            3 => "any",
            _ => moving,
        };
        self.required_routing().or_else(|| setup.0.get(ROUTING)?.as_str()).unwrap_or(chosen)
    }
}
