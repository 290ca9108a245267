//! Validates what a workload expects of a run.

use std::time::Duration;

use checker::mutation::Mutation;
use faultline_spec::workload::{Check, Floors, GapMax, Progress, Routing, Staleness};
use faultline_spec::yaml::{Diagnostic, Segment, suggest};

use super::Validation;

impl Validation<'_> {
    pub(super) fn expectations(&mut self) {
        self.time_limits();
        self.staleness();
        self.stable_latency();
        self.mutation_scores();
        self.successes();
        self.fault_floors();
        self.copies();
        self.split_votes();
        self.follower_reads();
        self.recovers_within();
        self.recovers_to();
        self.drains();
        self.progress();
    }

    /// Validates `expect.ok`, the minimum number of successes of each operation.
    fn successes(&mut self) {
        let functions = self.workload.workload.functions();
        for (operation, least) in &self.workload.expect.ok {
            let place = self.map.at(&path!["expect", "ok"]).key(operation);
            let message = match functions.iter().find(|(name, _)| name == operation) {
                Some((_, 0)) => format!("the mix has no {operation}, so none can succeed"),
                Some(_) if *least == 0 => "a minimum of 0 is always met".to_string(),
                Some(_) => continue,
                None => {
                    let known: Vec<_> = functions.iter().map(|(name, _)| *name).collect();
                    format!("unknown operation `{operation}`{}", suggest(operation, &known))
                }
            };
            self.problems.push(Diagnostic { place, message });
        }
    }

    /// Validates `expect.faults`, how often each rule must take effect.
    fn fault_floors(&mut self) {
        let idle = self.workload.faults.is_empty()
            && self.workload.expect.faults.is_some()
            && !self.workload.allows_requests_without_effect();
        self.require(!idle, &path!["expect", "faults"], "there are no faults to inject");
        if let Some(Floors::Each(floors)) = &self.workload.expect.faults {
            let rules = self.workload.faults.len();
            let message = format!("expected one number for each of the {rules} rules, in order");
            self.require(floors.len() == rules, &path!["expect", "faults"], message);
        }
    }

    fn split_votes(&mut self) {
        let split_votes = self.workload.expect.split_votes;
        let nothing = "a minimum of 0 is always met";
        self.require(split_votes != Some(0), &path!["expect", "split_votes"], nothing);
    }

    /// Requires `clients.follower_reads` wherever followers must serve reads.
    fn follower_reads(&mut self) {
        let follower_reads = self.workload.expect.follower_reads;
        let path = path!["expect", "follower_reads"];
        self.require(follower_reads != Some(0), &path, "a minimum of 0 is always met");
        let asked = self.workload.clients.follower_reads || follower_reads.is_none();
        self.require(
            asked,
            &path,
            "followers serve no reads without `follower_reads` in `clients`",
        );

        let clients = &self.workload.clients;
        let is_refused = self.workload.system.is_reference()
            && self.workload.routing() == Routing::Near
            && !clients.follower_reads;
        let message =
            "with `routing: near`, followers reject reads unless `follower_reads: true` is set";
        self.require(!is_refused, &path!["clients", "routing"], message);

        let is_refused = self.workload.system.is_reference()
            && self.workload.workload.is_eventual()
            && !clients.follower_reads;
        let message = "the final reads go to every node, and followers reject them without \
             `follower_reads: true` in `clients`";
        self.require(!is_refused, &path!["workload", "kind"], message);
    }

    fn recovers_within(&mut self) {
        let within = self.workload.expect.recovers_within;
        let never = "the recovery time must be above 0";
        self.require(
            within.is_none_or(|within| !within.is_zero()),
            &path!["expect", "recovers_within"],
            never,
        );
    }

    fn progress(&mut self) {
        if let Progress::On { within, .. } = self.workload.expect.progress {
            let within = within.is_none_or(|within| !within.is_zero());
            let message = "the time limit must be above 0";
            self.require(within, &path!["expect", "progress", "within"], message);
        }
    }

    fn recovers_to(&mut self) {
        let Some(fraction) = self.workload.expect.recovers_to else { return };
        let path = path!["expect", "recovers_to"];
        self.require(fraction.0 > 0.0, &path, "a minimum of 0 is always met");
        let message = "a `test` is one operation, so it has no rate to compare";
        self.require(!self.workload.is_test(), &path, message);
    }

    fn copies(&mut self) {
        let Some(copies) = self.workload.expect.copies else { return };
        let path = path!["expect", "copies"];
        let system = &self.workload.system;
        let layout = self.workload.system.layout();
        let nodes = layout.voters().len();
        let counted = if nodes < layout.nodes.len() { "voters" } else { "nodes" };
        let copies = copies.of(nodes);
        let sees_disks = !system.is_existing_cluster();
        self.require(copies <= nodes as u64, &path, format!("there are only {nodes} {counted}"));
        self.require(sees_disks, &path, "cannot observe the disks of an existing cluster");
        let kind = self.workload.workload.kind;
        let message = format!("cannot identify the writes of kind `{}` in files", kind.name());
        self.require(kind.profile().writes_numbers, &path, message);
    }

    /// Refuses limits for queues where there are none, unless the seed draws the objects.
    fn drains(&mut self) {
        let workload = self.workload;
        let expect = &self.workload.expect;
        let has_queues = workload.workload.has_queues() || workload.draws_objects();
        for (key, limit) in [
            ("drains_within", expect.drains_within),
            ("redelivers_within", expect.redelivers_within),
        ] {
            let message = format!("`{key}` applies only to `kind: queue` and `kind: broker`");
            self.require(limit.is_none() || has_queues, &path!["expect", key], message);
        }
        let message = "must be longer than `redelivers_within`, because queues must stay empty \
             for that long";
        let is_possible = !has_queues || workload.drains_within() > workload.quiet_time();
        self.require(is_possible, &path!["expect", "drains_within"], message);
    }

    /// Only unknown names are wrong. A mutant that these objects cannot show is worth a warning
    /// (`Workload::weakness`): the seed may have drawn them.
    fn mutation_scores(&mut self) {
        let known: Vec<_> = Mutation::all().map(Mutation::name).collect();
        for name in self.workload.expect.notices.keys().filter(|name| !known.contains(&&***name)) {
            let place = self.map.at(&path!["expect", "notices"]).key(name);
            let message = format!("unknown mutant `{name}`{}", suggest(name, &known));
            self.problems.push(Diagnostic { place, message });
        }
    }

    fn staleness(&mut self) {
        let is_checked = self.workload.checks().contains(&Check::BoundedStaleness);
        let Some(Staleness { time, versions }) = self.workload.expect.staleness else {
            let message =
                "`bounded-staleness` needs a bound: write `expect: { staleness: { time: 2s } }`";
            self.require(!is_checked, &path!["checks"], message);
            return;
        };
        let path = path!["expect", "staleness"];
        let is_limited = time.is_some() || versions.is_some();
        self.require(is_limited, &path, "no limit is set: write `staleness: { time: 2s }`");
        let is_register = Check::BoundedStaleness.fits(self.workload.workload.model());
        self.require(is_register, &path, "stale reads can be allowed only for `kind: register`");
        self.require(is_checked, &path, "this limit needs `bounded-staleness` in `checks`");
    }

    fn stable_latency(&mut self) {
        let Some(limits) = &self.workload.expect.stable_latency else { return };
        let path = path!["expect", "stable_latency"];
        let is_limited = limits.limits().next().is_some();
        self.require(is_limited, &path, "no limit is set: write `stable_latency: { max: 600ms }`");
        let is_set = Check::SetFull.fits(self.workload.workload.model());
        self.require(is_set, &path, "`stable_latency` applies only to `kind: set-full`");
        let is_checked = self.workload.checks().contains(&Check::SetFull);
        self.require(is_checked, &path, "this limit needs `set-full` in `checks`");
    }

    fn time_limits(&mut self) {
        let expect = &self.workload.expect;
        let GapMax { all, by_operation } = &expect.gap_max;
        let zero = "the time limit must be above 0";
        for (key, limit) in [("gap_max", *all), ("recovery_max", expect.recovery_max)] {
            self.require(limit != Some(Duration::ZERO), &path!["expect", key], zero);
        }
        for (operation, limit) in by_operation {
            self.limit_of_operation("gap_max", operation, limit.is_zero().then_some(zero));
        }
        for (operation, limits) in &expect.latency_max {
            let error = match limits.limits().map(|(_, limit)| limit).min() {
                None => Some("no limit is set: write `{ p99: 5ms }`"),
                Some(least) if least.is_zero() => Some(zero),
                Some(_) => None,
            };
            self.limit_of_operation("latency_max", operation, error);
        }
    }

    /// Requires an operation of the mix. `error` is what is wrong with its limit.
    fn limit_of_operation(&mut self, key: &str, operation: &str, error: Option<&str>) {
        let functions = self.workload.workload.functions();
        let known: Vec<_> = functions.iter().map(|(name, _)| *name).collect();
        let message = match functions.iter().find(|(name, _)| *name == operation) {
            Some((_, 0)) => Some(format!("the mix has no {operation}, so none can succeed")),
            Some(_) => error.map(String::from),
            None => Some(format!("unknown operation `{operation}`{}", suggest(operation, &known))),
        };
        let place = self.map.at(&path!["expect", key]).key(operation);
        self.problems.extend(message.map(|message| Diagnostic { place, message }));
    }
}
