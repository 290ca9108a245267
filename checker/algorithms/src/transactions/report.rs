//! Turns what the searches found into a verdict, with its report and its proofs.

use checker_base::history::ValueId;
use checker_base::proof::{ObjectProof, Proof};
use checker_base::report::{CheckReport, Violation, ViolationGroup};
use checker_base::text::counted;
use checker_base::verdict::Verdict;

use super::anomaly::Anomaly;
use super::consistency::{Consistency, RuledOut};
use super::findings::{Findings, FoundAnomaly};
use super::versions::DuplicateWrite;
use super::{Case, LevelResult, Search, explain};

impl Case<'_> {
    pub(super) fn findings(&self, search: Search) -> Findings {
        let ruled_out = search.ruled_out();
        let report = self.report(&search, &ruled_out);
        let proofs = self.proofs(&search, report.verdict);
        Findings { report, proofs, anomalies: search.anomalies, ruled_out }
    }

    fn report(&self, search: &Search, ruled_out: &RuledOut) -> CheckReport {
        let violated: Vec<_> = self.violated(search).collect();
        let name = self.consistency.name().to_string();
        if !violated.is_empty() {
            let contradiction = match &search.level {
                Some(LevelResult::Violated(contradiction)) => Some(contradiction),
                _ => None,
            };
            let violation =
                |found: &&FoundAnomaly| explain::explain(&self.transactions, found, contradiction);
            let violations: Vec<Violation> = violated.iter().map(violation).collect();
            let detail = format!("{}; {}", self.scope(), summarize_anomalies(search, ruled_out));
            let group = |(proof, found): (usize, &&FoundAnomaly)| {
                let mut group = ViolationGroup::new(&found.anomaly.to_string());
                group.add_proven(&violations[proof]);
                group.count = found.count;
                group.proof = proof;
                group
            };
            let groups = Vec::from_iter(violated.iter().enumerate().map(group));
            let mut report = CheckReport::invalid(name, detail, violations);
            report.groups = groups;
            return report;
        }
        let (verdict, detail) = self.verdict_without_violation(search, ruled_out);
        CheckReport::new(name, verdict, detail)
    }

    /// Lists the anomalies that the requested model forbids.
    pub(super) fn violated<'b>(
        &self,
        search: &'b Search,
    ) -> impl Iterator<Item = &'b FoundAnomaly> {
        let consistency = self.consistency;
        search.anomalies.iter().filter(move |found| found.anomaly.all_ruled_out().has(consistency))
    }

    /// Says which limit left the verdict open, if any did.
    pub(super) fn limit_reached(&self, search: &Search) -> Option<String> {
        let forbidden = |anomaly: &&Anomaly| anomaly.all_ruled_out().has(self.consistency);
        match (&search.level, search.unsearched.iter().find(forbidden)) {
            (Some(LevelResult::Holds), _) => None,
            (_, Some(anomaly)) => {
                Some(format!("a limit was reached before {anomaly} could be ruled out"))
            }
            (Some(LevelResult::Unknown), _) if search.any_dependency => Some(
                "too many orders of the versions are possible to try them all; a read of each key \
                 in the transactions that write it would decide it, and often a last read of \
                 every key does, or a longer time limit"
                    .into(),
            ),
            (Some(LevelResult::UnknownSources), _) => Some(
                "reads of null may have seen too many different deletes to try them all; a write \
                 of a unique value in the place of each delete would decide it, or a longer time \
                 limit"
                    .into(),
            ),
            _ => None,
        }
    }

    fn verdict_without_violation(
        &self,
        search: &Search,
        ruled_out: &RuledOut,
    ) -> (Verdict, String) {
        let scope = self.scope();
        if let Some(limit) = self.limit_reached(search) {
            return (Verdict::Unknown, format!("{scope}; {limit}"));
        }
        if !search.any_dependency {
            let detail = format!("{scope}; none depends on another, so the result is unknown");
            return (Verdict::Unknown, detail);
        }
        let holds = matches!(search.level, Some(LevelResult::Holds));
        let proved = match &search.order {
            Some(_) => "one order explains all".to_string(),
            None if holds => format!("an order of the versions fits {}", self.consistency),
            None => format!("no anomaly found that {} forbids", self.consistency),
        };
        let beyond = if search.anomalies.is_empty() {
            String::new()
        } else {
            format!("; {}", summarize_anomalies(search, ruled_out))
        };
        (Verdict::Valid, format!("{scope}; {proved}{beyond}"))
    }

    fn proofs(&self, search: &Search, verdict: Verdict) -> Vec<ObjectProof> {
        let proofs: Vec<Proof> = match verdict {
            Verdict::Invalid => self.violated(search).map(|found| proof(search, found)).collect(),
            Verdict::Valid => {
                let order = search.order.as_ref().or(search.commits.as_ref());
                order.cloned().map(Proof::Order).into_iter().collect()
            }
            Verdict::Unknown => vec![],
        };
        proofs.into_iter().map(|proof| ObjectProof { key: ValueId::NIL, proof }).collect()
    }

    fn scope(&self) -> String {
        let keys = counted(self.transactions.keys.len(), "key");
        format!("{} on {keys}", counted(self.transactions.len(), "transaction"))
    }

    pub(super) fn unknown(&self, detail: String) -> Findings {
        let name = self.consistency.name().to_string();
        let report = CheckReport::new(name, Verdict::Unknown, detail);
        let ruled_out = RuledOut::default();
        Findings { report, proofs: vec![], anomalies: vec![], ruled_out }
    }

    /// Explains that two writers of one value make reads ambiguous, which is a fault of the
    /// workload.
    pub(super) fn duplicate_write(&self, twice: &DuplicateWrite) -> String {
        let history = self.transactions.history;
        let [a, b] = twice.writers.map(|place| history.view(place as usize).line());
        let value = history.values().words(twice.value);
        let key = history.values().words(self.transactions.keys[twice.key as usize]);
        format!(
            "{value} is written to key {key} twice, by the transactions of lines {a} and {b}, so a read \
             may have seen either; a workload must write each value once"
        )
    }
}

fn proof(search: &Search, found: &FoundAnomaly) -> Proof {
    let has_cycle = !found.cycle.is_empty();
    if has_cycle && search.phantoms.contains(&found.anomaly) {
        return Proof::Cycle(found.cycle.clone());
    }
    match found.anomaly {
        Anomaly::Contradiction(_) => Proof::Core(found.transactions.clone()),
        _ if has_cycle => Proof::Cycle(found.cycle.clone()),
        Anomaly::Cycle(..) => Proof::Core(found.transactions.clone()),
        _ => Proof::Anomaly {
            name: found.anomaly.name().into(),
            transactions: found.transactions.clone(),
        },
    }
}

/// Summarises the anomalies: `found G1a, G-single-item: not read-committed`.
fn summarize_anomalies(search: &Search, ruled_out: &RuledOut) -> String {
    let anomalies = Vec::from_iter(search.anomalies.iter().map(|found| found.anomaly.name()));
    let not = Vec::from_iter(ruled_out.not().map(Consistency::name));
    format!("found {}: not {}", anomalies.join(", "), not.join(", "))
}
