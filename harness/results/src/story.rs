//! What happened in a run, as every report presents it: its incidents, and its violations by kind.

use checker::analysis::{Class, Judgement};
use checker::report::{STALE_READ, Violation, ViolationGroup};
use checker::run_checks::incidents::Incident;
use checker::verdict::{FaultReport, Verdict};
use faultline_base::console::counted;

/// The most faults of one incident that are named.
const FAULTS_MAX: usize = 4;
/// How many faults before the first violation of a gate are listed.
const LAST_FAULTS: usize = 5;
/// The most leaders that are named between the first and the last of an incident.
const LEADERS_BETWEEN_MAX: usize = 1;

pub(crate) struct Story<'a> {
    pub(crate) incidents: Vec<IncidentRow<'a>>,
    /// The earliest first, because it is closest to the cause.
    pub(crate) entries: Vec<Entry<'a>>,
}

/// The violations of one kind.
pub(crate) struct Entry<'a> {
    pub(crate) check: &'a str,
    pub(crate) class: Class,
    pub(crate) group: ViolationGroup,
    pub(crate) proof: &'a Violation,
    /// The incident in or after which they began, with its number, if that is known.
    pub(crate) incident: Option<(usize, &'a Incident)>,
}

pub(crate) struct IncidentRow<'a> {
    /// Counted from 1.
    pub(crate) number: usize,
    pub(crate) incident: &'a Incident,
    pub(crate) has_first_violation: bool,
    /// Whether that is a loss which a read showed only after further incidents.
    may_be_later: bool,
    faults: Vec<&'a FaultReport>,
    verdict: &'a Judgement,
}

impl<'a> Story<'a> {
    pub(crate) fn of(verdict: &'a Judgement, nodes: &[String]) -> Self {
        let mut entries = Vec::new();
        for check in verdict.checks.iter().filter(|check| check.verdict == Verdict::Invalid) {
            let mut groups = checker::analysis::violation_groups(check, nodes);
            // The operation that ends an outage says nothing about its cause.
            if Class::of(check) == Class::Outage {
                groups.iter_mut().for_each(|group| group.nodes.clear());
            }
            // "16 of them on n1" would suggest that the others were on another node.
            if nodes.len() == 1 {
                let partly_located =
                    groups.iter_mut().filter(|it| it.located < it.count && !it.is_loss);
                partly_located.for_each(|group| group.nodes.clear());
            }
            entries.extend(groups.into_iter().map(|group| Entry {
                check: &check.name,
                class: Class::of(check),
                proof: &check.violations[group.proof],
                incident:
                    incident_of(&group, &check.violations[group.proof], &verdict.incidents).filter(
                        |_| verdict.incidents.len() == 1 || !Class::of(check).compares_replicas(),
                    ),
                group,
            }));
        }
        entries.sort_by_key(|entry| entry.group.from.unwrap_or(u64::MAX));
        let first = entries.first().and_then(|entry| Some(entry.incident?.0));
        let loss_shown = entries.first().filter(|it| it.group.is_loss).and_then(|it| it.proof.time);
        let by_id =
            std::collections::BTreeMap::from_iter(verdict.faults.iter().map(|it| (&it.id, it)));
        let row = |(number, incident): (usize, &'a Incident)| IncidentRow {
            number,
            incident,
            has_first_violation: first == Some(number),
            may_be_later: verdict
                .incidents
                .get(number)
                .is_some_and(|next| Some(next.began) <= loss_shown),
            faults: incident.faults.iter().filter_map(|id| by_id.get(id).copied()).collect(),
            verdict,
        };
        Self { incidents: (1..).zip(&verdict.incidents).map(row).collect(), entries }
    }

    /// Lists the last faults before the first violation of a gate, whose storm has hundreds.
    pub(crate) fn last_faults(&self) -> String {
        let row = self.incidents.iter().find(|row| row.has_first_violation);
        let row = row.filter(|row| !row.verdict.guarantees.is_empty());
        let Some(row) = row else { return String::new() };
        let seen = self.entries[0].proof.time.unwrap_or(u64::MAX);
        let mut faults = Vec::from_iter(
            row.verdict.faults.iter().filter(|it| it.effective && it.began <= Some(seen)),
        );
        faults.sort_by_key(|fault| fault.began);
        let mut text = String::from("\nThe last faults before the violation\n");
        for fault in &faults[faults.len().saturating_sub(LAST_FAULTS)..] {
            text +=
                &format!(" {}  {}\n", tenths(fault.began.unwrap_or_default()), with_length(fault));
        }
        text
    }
}

/// `kill n2, 0.7 s`
fn with_length(fault: &FaultReport) -> String {
    match fault.began.zip(fault.ended) {
        Some((began, ended)) => {
            format!("{}, {}", fault.action, tenths(ended.saturating_sub(began)))
        }
        None => fault.action.clone(),
    }
}

/// Violations belong to the last incident before them. Data is lost after it was last seen, so a
/// loss belongs to the next incident that ends, unless a read had shown it before that one began.
fn incident_of<'a>(
    group: &ViolationGroup,
    proof: &Violation,
    incidents: &'a [Incident],
) -> Option<(usize, &'a Incident)> {
    let from = group.from?;
    let all = (1..).zip(incidents);
    let next = all.clone().find(|(_, it)| group.is_loss && from <= it.end());
    let next = next.filter(|(_, it)| Some(it.began) <= proof.time);
    next.or_else(|| all.take_while(|(_, it)| it.began <= from).last())
}

impl Entry<'_> {
    /// Names the anomaly for a headline: `12 stale reads on the isolated leader n2`. Returns
    /// nothing unless its kind has a name, and clients saw it.
    pub(crate) fn anomaly(&self) -> Option<String> {
        let ViolationGroup { kind, count, located, nodes, is_loss, is_lower_bound, .. } =
            &self.group;
        if self.class != Class::Safety || self.proof.operations.is_empty() || kind.contains('…') {
            return None;
        }
        let what = match (self.is_countable(), is_lower_bound) {
            (true, false) => counted(*count, kind),
            (true, true) => format!("at least {}", counted(*count, kind)),
            (false, _) => kind.clone(),
        };
        // The nodes of a loss are those that last had the data.
        let is_on_one_node = nodes.len() == 1 && located == count && !is_loss;
        match nodes.first() {
            Some(node) if is_on_one_node => Some(format!("{what} on {}{node}", self.role_of(node))),
            _ => Some(what),
        }
    }

    fn is_countable(&self) -> bool {
        self.group.is_loss || self.group.kind == STALE_READ
    }

    /// Returns the words before the name of a node, if it had led before the incident.
    fn role_of(&self, node: &String) -> &'static str {
        let Some((_, incident)) = self.incident else { return "" };
        let during = incident.began..=incident.healed.unwrap_or(u64::MAX);
        let is_during = self.group.from.is_some_and(|from| during.contains(&from));
        if incident.leader_before.as_ref() != Some(node) || !is_during {
            ""
        } else if incident.leader_isolated {
            "the isolated leader "
        } else if incident.leader_after.as_ref() != Some(node) {
            "the former leader "
        } else {
            "the leader "
        }
    }

    /// Introduces the proof.
    pub(crate) fn lead_in(&self) -> &'static str {
        let ViolationGroup { count, located, is_loss, from, .. } = self.group;
        match count {
            1 => ":",
            _ if self.proof.outage.is_some() => ". The first:",
            _ if count == located && (is_loss || from == self.proof.time) => ". The first:",
            _ => ". One of them:",
        }
    }
}

/// `827 stale reads, all on n2, from 15.2 s to 109.0 s, beginning in incident 2`
impl std::fmt::Display for Entry<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let ViolationGroup { kind, count, located, nodes, from, to, is_loss, .. } = &self.group;
        let mut parts = vec![match count {
            _ if self.is_countable() => counted(*count, kind),
            // A fingerprint with its gaps says less than the proof.
            _ if kind.contains('…') => {
                format!("{} of {}", counted(*count, "violation"), self.check)
            }
            _ => format!("{} of {} ({kind})", counted(*count, "violation"), self.check),
        }];
        let mut which = match (is_loss, located < count) {
            (true, _) => "last seen ".into(),
            (_, true) => format!("{located} of them "),
            _ if *count > 1 && nodes.len() == 1 => "all ".into(),
            _ => String::new(),
        };
        let mut add = |part: String| parts.push(std::mem::take(&mut which) + &part);
        if !nodes.is_empty() {
            add(format!("on {}", Vec::from_iter(nodes.iter().cloned()).join(", ")));
        }
        match from.map(tenths).zip(to.map(tenths)).filter(|_| self.proof.has_times()) {
            Some((from, to)) if from == to => add(format!("at {from}")),
            Some((from, to)) => add(format!("from {from} to {to}")),
            None => {}
        }
        if let Some((number, incident)) = self.incident {
            let beginning = if *count > 1 { "beginning " } else { "" };
            let relation = match from.unwrap_or_default() {
                from if from < incident.began => "before",
                from if from > incident.end() => "after",
                _ => "in",
            };
            add(format!("{beginning}{relation} incident {number}"));
        }
        let at_least = if self.group.is_lower_bound { "at least " } else { "" };
        write!(f, "{at_least}{}", parts.join(", "))
    }
}

impl Story<'_> {
    /// Returns the header of the table of incidents.
    pub(crate) fn header(&self) -> [&'static str; 6] {
        let has_application = self.incidents.iter().any(|row| row.incident.application.is_some());
        let outage = if has_application { "application resumed" } else { "writes stopped" };
        ["#", "at", "fault", "leader", outage, ""]
    }
}

impl IncidentRow<'_> {
    pub(crate) fn cells(&self) -> [String; 6] {
        let Incident { began, write_gap_ns, application, .. } = self.incident;
        // The time at which the table of faults and the logs have it.
        let at = self.faults.first().and_then(|fault| fault.began).unwrap_or(*began);
        [
            self.number.to_string(),
            tenths(at),
            self.faults(),
            match application.and_then(|it| it.failover_ns) {
                Some(failover) => format!("{} in {}", self.leaders(), tenths(failover)),
                None => self.leaders(),
            },
            match application {
                Some(impact) if impact.never_resumed => "never".into(),
                Some(impact) => gap(impact.resumed_ns),
                None => gap(*write_gap_ns),
            },
            self.remarks(),
        ]
    }

    /// `n1 → n3 → n1`, or `n1 → … → n2, 104 elections`.
    fn leaders(&self) -> String {
        let Incident { leader_before, leaders_between, leader_after, .. } = self.incident;
        let [before, after] = [leader_before, leader_after].map(|it| it.as_deref().unwrap_or("–"));
        if leaders_between.len() > LEADERS_BETWEEN_MAX {
            return format!("{before} → … → {after}, {} elections", leaders_between.len() + 1);
        }
        let between = leaders_between.iter().map(String::as_str);
        let mut all = Vec::from_iter([before].into_iter().chain(between).chain([after]));
        all.dedup();
        all.join(" → ")
    }

    fn faults(&self) -> String {
        let mut all = Vec::from_iter(self.faults.iter().take(FAULTS_MAX).copied().map(with_length));
        if self.faults.len() > FAULTS_MAX {
            all.push("…".into());
        }
        match self.faults.len() {
            0 => "none active".into(),
            1 => all.concat(),
            count => format!("{count} faults: {}", all.join("; ")),
        }
    }

    pub(crate) fn remarks(&self) -> String {
        let Incident { exited, permanent, .. } = self.incident;
        let has_faults = !self.faults.is_empty();

        let mut remarks: Vec<String> = Vec::new();
        if self.has_first_violation {
            let mark =
                if self.may_be_later { "← lost here or later" } else { "← violations begin" };
            remarks.push(mark.into());
        }
        if !exited.is_empty() {
            remarks.push(format!("{} exited", Vec::from_iter(exited.iter().cloned()).join(", ")));
        }
        if let Some(writes @ 1..) = self.incident.application.map(|it| it.former_leader_writes) {
            let writes = counted(writes, "write");
            remarks.push(format!("{writes} acknowledged by a former leader"));
        }
        if *permanent {
            remarks.push("never healed".into());
        }
        remarks.extend(self.below_baseline());
        if has_no_recovery(self.incident) {
            remarks.push("no recovery".into());
        }
        if has_faults && self.faults.iter().all(|fault| self.verdict.is_without_effect(fault)) {
            remarks.push("no effect".into());
        }
        remarks.join("; ")
    }

    /// `below the baseline for 6.0 s (writes of k0: 0 of 112 succeeded; before, 40 of 40)`
    fn below_baseline(&self) -> Option<String> {
        let Incident { slow_ns, degraded, shortfall, not_compared, .. } = self.incident;
        let length = match slow_ns {
            _ if *degraded => String::new(),
            Some(length) => format!(" for {}", tenths(*length)),
            None => return None,
        };
        let what = match (shortfall, not_compared) {
            (Some(shortfall), _) => format!(" ({shortfall})"),
            (None, Some(reason)) => format!(" ({reason})"),
            (None, None) => String::new(),
        };
        Some(format!("below the baseline{length}{what}"))
    }
}

/// Whether the system did not serve again after an incident, although no fault was left.
pub(crate) fn has_no_recovery(incident: &Incident) -> bool {
    let Incident { faults, healed, recovered, degraded, permanent, .. } = incident;
    let could_recover = faults.is_empty() || healed.is_some() && !permanent;
    could_recover && recovered.is_none() && !degraded
}

/// Formats an outage, which is unknown if no client tried.
pub(crate) fn gap(nanoseconds: Option<u64>) -> String {
    nanoseconds.map_or_else(|| "–".into(), tenths)
}

/// Formats nanoseconds as seconds, to the millisecond.
pub fn seconds(nanoseconds: u64) -> String {
    format!("{:.3}", nanoseconds as f64 / 1e9)
}

fn tenths(nanoseconds: u64) -> String {
    format!("{:.1} s", nanoseconds as f64 / 1e9)
}
