//! Judges transactions by their dependency graph (Adya 1999; Kingsbury and Alvaro, *Elle*, 2020).
//! The values that were read show the dependencies, and no serial order explains a cycle of them.
//! The kinds of cycles rule out consistency models (`docs/consistency.md`).
//!
//! `order.rs` first searches for an order of all transactions that respects every dependency and
//! real time. If there is one and nothing else is wrong, every model holds. Otherwise `cycles.rs`
//! searches for a cycle of every kind.

mod anomaly;
mod consistency;
mod cycles;
mod deletes;
mod drawing;
mod explain;
mod findings;
mod graph;
mod levels;
mod lists;
mod micro;
mod order;
mod pattern;
mod polygraph;
mod precedence;
mod registers;
mod rows;
mod states;
mod subgraph;
mod versions;

pub use self::anomaly::{Anomaly, Order, Shape};
pub use self::consistency::{Consistency, RuledOut};
pub use self::drawing::{Drawing, drawings};
pub use self::findings::{Findings, FoundAnomaly};
pub use self::micro::InvalidTransaction;
pub(crate) use self::micro::Transactions;
pub use self::registers::Assumptions;

use self::cycles::StepBudget;
use self::findings::{Anomalies, Dependencies};
use self::graph::Graph;
use self::levels::{Contradiction, Decision};
use self::polygraph::{Answer, Isolation, SearchLimits};
use self::states::ListStates;
use self::subgraph::CyclicSubgraph;
use self::versions::{DuplicateWrite, Versions};
use crate::certificate::{ObjectProof, Proof};
use crate::history::{History, Outcome, ValueId};
use crate::linearizability::Limits;
use crate::models::Model;
use crate::text::counted;
use crate::verdict::{CheckReport, Verdict, Violation};

/// The name of [`FoundAnomaly`] in commit aaf388e.
#[deprecated(note = "renamed to `FoundAnomaly`")]
pub type Found = FoundAnomaly;

/// The name of [`InvalidTransaction`] in commit aaf388e.
#[deprecated(note = "renamed to `InvalidTransaction`")]
pub type NoTransactions = InvalidTransaction;

/// How many arcs all searches for cycles may follow for each second of the time limit. They are
/// counted instead of timed, so that a verdict does not depend on the load of the machine.
const ARCS_PER_SECOND: u64 = 20_000_000;

/// The memory of an arc while the graph is built, in bytes: two copies and its share of the tables.
const ARC_BYTES: u64 = 64;

/// Judges transactions of a model: [`Model::ListAppend`] or [`Model::RwRegister`].
pub fn check(
    history: &History,
    model: Model,
    consistency: Consistency,
    limits: &Limits,
) -> Result<Findings, InvalidTransaction> {
    check_assuming(history, model, consistency, Assumptions::default(), limits)
}

/// Like [`check`], with assumptions about registers.
pub fn check_assuming(
    history: &History,
    model: Model,
    consistency: Consistency,
    assumptions: Assumptions,
    limits: &Limits,
) -> Result<Findings, InvalidTransaction> {
    let transactions = Transactions::of(history, model)?;
    let case = Case { transactions, consistency };
    if (0..case.transactions.len() as u32)
        .all(|place| case.transactions.outcome(place) != Outcome::Ok)
    {
        return Ok(case.undecided("no transaction succeeded: nothing was proved".into()));
    }
    let findings = match case.transactions.has_deletes() {
        true => deletes::check(&case, assumptions, limits),
        false => Versions::of(&case.transactions)
            .map(|versions| case.findings(case.decide(&versions, assumptions, limits))),
    };
    Ok(findings.unwrap_or_else(|twice| case.undecided(case.duplicate_write(&twice))))
}

/// Whether transactions certainly violate a consistency model, as far as the limits can tell.
/// Quicker than [`check`] where no order respects real time, because it does not look for the
/// shortest cycles.
pub(crate) fn is_violated(
    history: &History,
    model: Model,
    consistency: Consistency,
    limits: &Limits,
) -> bool {
    let is_cyclic = || {
        let case = Case { transactions: Transactions::of(history, model).ok()?, consistency };
        (!case.transactions.has_deletes()).then_some(())?;
        let versions = Versions::of(&case.transactions).ok()?;
        let found = case.dependencies(&versions, Assumptions::default(), limits);
        let graph = Graph::of(case.transactions.len(), &found.arcs);
        let order = order::in_real_time(&case.transactions, &graph, &found.live);
        Some(!found.is_cut && order.is_none())
    };
    consistency == Consistency::StrictSerializable && is_cyclic() == Some(true)
        || check(history, model, consistency, limits)
            .is_ok_and(|findings| findings.report.verdict == Verdict::Invalid)
}

/// A check of transactions against a consistency model.
struct Case<'a> {
    transactions: Transactions<'a>,
    consistency: Consistency,
}

/// The result of searching for an order and for cycles.
#[derive(Default)]
struct Search {
    anomalies: Vec<FoundAnomaly>,
    /// An order of the transactions that proves the requested model.
    order: Option<Vec<u32>>,
    /// Whether there is an order if no cycle was found.
    exact: bool,
    /// Which transactions took effect.
    live: Vec<bool>,
    /// The anomalies whose search reached a limit.
    unsearched: Vec<Anomaly>,
    /// Whether any transaction depends on another.
    any_dependency: bool,
    /// The answer about a level that `levels/` or `polygraph/` decided.
    level: Option<LevelAnswer>,
}

/// The answer about a level, if no anomaly convicted before.
enum LevelAnswer {
    Holds,
    Violated(Contradiction),
    Undecided,
    /// The search for the deletes that reads of null saw reached its limit.
    UnknownSources,
}

impl Case<'_> {
    fn decide(&self, versions: &Versions, assumptions: Assumptions, limits: &Limits) -> Search {
        let mut search = match self.in_real_time(versions, limits) {
            Some(search) => search,
            None => self.search(self.dependencies(versions, assumptions, limits), limits),
        };
        self.order_versions(versions, &mut search, limits);
        self.decide_level(versions, &mut search, limits);
        search
    }

    fn findings(&self, search: Search) -> Findings {
        let all = search.anomalies.iter().map(|found| found.anomaly.all_ruled_out());
        let ruled_out = all.fold(RuledOut::default(), RuledOut::and);
        let report = self.report(&search, &ruled_out);
        let proofs = self.proofs(&search, report.verdict);
        Findings { report, proofs, anomalies: search.anomalies, ruled_out }
    }

    /// Finds an order in real time that explains everything, without the graph of dependencies. It
    /// proves every model, and most histories have one.
    fn in_real_time(&self, versions: &Versions, limits: &Limits) -> Option<Search> {
        let transactions = &self.transactions;
        let (order, any_dependency) = match transactions.model {
            Model::ListAppend => {
                let states = ListStates::of(transactions, versions)?;
                let any_dependency = states.any_dependency();
                let live = states.live.clone();
                (order::in_real_time_after(transactions, states, &live)?, any_dependency)
            }
            _ => polygraph::in_real_time(transactions, versions, search_limits(limits))?,
        };
        Some(Search { order: Some(order), any_dependency, ..Search::default() })
    }

    fn dependencies(
        &self,
        versions: &Versions,
        assumptions: Assumptions,
        limits: &Limits,
    ) -> Dependencies {
        match self.transactions.model {
            Model::RwRegister => registers::dependencies(&self.transactions, versions, assumptions),
            _ => lists::dependencies(&self.transactions, versions, arcs_max(limits)),
        }
    }

    fn search(&self, dependencies: Dependencies, limits: &Limits) -> Search {
        let Dependencies { arcs, live, exact, is_cut, mut anomalies } = dependencies;
        if is_cut {
            let cycle = |order| Shape::ALL.map(|shape| Anomaly::Cycle(shape, order));
            let unsearched = [Order::Plain, Order::Process, Order::RealTime].map(cycle).concat();
            let anomalies = anomalies.found;
            return Search {
                anomalies,
                unsearched,
                live,
                any_dependency: true,
                ..Search::default()
            };
        }
        let graph = Graph::of(self.transactions.len(), &arcs);
        drop(arcs);
        let any_dependency = !graph.arcs().is_empty();
        let in_time = order::in_real_time(&self.transactions, &graph, &live);
        let is_witness =
            |order: &Vec<u32>| exact || order::explains_registers(&self.transactions, order);
        let search = Search { live, exact, any_dependency, ..Search::default() };
        if anomalies.found.is_empty() && in_time.is_some() {
            return Search { order: in_time.filter(is_witness), ..search };
        }
        match self.transactions.model {
            Model::RwRegister => registers::lost_updates(&self.transactions, &mut anomalies),
            _ => lists::lost_updates(&self.transactions, &mut anomalies),
        }
        let none_but_cycles = anomalies.found.is_empty();
        let unsearched = match in_time {
            Some(_) => vec![],
            None => self.find_cycles(&graph, &search.live, &mut anomalies, limits),
        };
        let order = (none_but_cycles && self.consistency == Consistency::Serializable)
            .then(|| order::in_any_time(&graph, &search.live))
            .flatten()
            .filter(is_witness);
        Search { anomalies: anomalies.found, order, unsearched, ..search }
    }

    /// Searches for an order of the versions where the dependencies leave it open: that of blind
    /// writes to registers, and that of appends which were never read. For the latter it matters
    /// only who saw whom at the time of the append.
    fn order_versions(&self, versions: &Versions, search: &mut Search, limits: &Limits) {
        let Some(isolation) = Isolation::of(self.consistency) else { return };
        let is_list = self.transactions.model == Model::ListAppend;
        if is_list && !isolation.has_snapshots()
            || search.order.is_some()
            || !search.any_dependency
            || self.convicting(search).next().is_some()
        {
            return;
        }
        let limits = search_limits(limits);
        match polygraph::decide(&self.transactions, versions, &search.live, isolation, limits) {
            Answer::Order(order) => {
                search.order = Some(order);
                search.unsearched.clear();
            }
            Answer::Impossible(found, contradiction) => {
                search.anomalies.push(found);
                search.level = Some(LevelAnswer::Violated(contradiction));
            }
            // Without open orders of versions, the search for cycles was complete.
            Answer::Undecided if search.exact && !is_list => {}
            Answer::Undecided => search.level = Some(LevelAnswer::Undecided),
        }
    }

    /// Decides the level by its definition, unless an order of all transactions proves it or an
    /// anomaly convicts.
    fn decide_level(&self, versions: &Versions, search: &mut Search, limits: &Limits) {
        let is_open = search.order.is_none() && self.convicting(search).next().is_none();
        if !is_open || !levels::is_decided(self.consistency) {
            return;
        }
        let mut steps = step_budget(limits);
        let Case { transactions, consistency } = self;
        search.level =
            Some(match levels::decide(transactions, versions, *consistency, &mut steps) {
                // The search for cycles did the rest.
                Decision::Holds if *consistency == Consistency::StrongReadCommitted => return,
                Decision::Holds => LevelAnswer::Holds,
                Decision::Undecided => LevelAnswer::Undecided,
                Decision::Forbidden(found) => {
                    search.anomalies.extend(found);
                    return;
                }
                Decision::Contradiction(contradiction) => {
                    search.anomalies.push(contradiction.anomaly(*consistency));
                    LevelAnswer::Violated(contradiction)
                }
            });
    }

    /// Finds a shortest cycle of every shape. Cycles in the order of processes or in real time are
    /// searched for only if they would rule out more.
    fn find_cycles(
        &self,
        graph: &Graph,
        live: &[bool],
        anomalies: &mut Anomalies,
        limits: &Limits,
    ) -> Vec<Anomaly> {
        let mut steps = step_budget(limits);
        let mut unsearched = Vec::new();
        for order in [Order::Plain, Order::Process, Order::RealTime] {
            let component = graph::components_in(order, &self.transactions, graph, live);
            let subgraph = CyclicSubgraph::of(&self.transactions, graph, live, &component);
            for shape in Shape::ALL {
                let anomaly = Anomaly::Cycle(shape, order);
                if order != Order::Plain && is_known(anomaly, anomalies) {
                    continue;
                }
                match subgraph.shortest(shape, order, &mut steps) {
                    Ok(Some(cycle)) => anomalies.record_cycle(anomaly, cycle),
                    Ok(None) => {}
                    Err(cycles::StepLimitReached) => unsearched.push(anomaly),
                }
            }
        }
        unsearched
    }

    fn report(&self, search: &Search, ruled_out: &RuledOut) -> CheckReport {
        let convicting: Vec<_> = self.convicting(search).collect();
        let name = self.consistency.name().to_string();
        if !convicting.is_empty() {
            let contradiction = match &search.level {
                Some(LevelAnswer::Violated(contradiction)) => Some(contradiction),
                _ => None,
            };
            let violation =
                |found: &&FoundAnomaly| explain::explain(&self.transactions, found, contradiction);
            let violations: Vec<Violation> = convicting.iter().map(violation).collect();
            let detail = format!("{}; {}", self.scope(), facts(search, ruled_out));
            return CheckReport::invalid(name, detail, violations);
        }
        let (verdict, detail) = self.not_convicted(search, ruled_out);
        CheckReport::new(name, verdict, detail)
    }

    /// Lists the anomalies that the requested model forbids.
    fn convicting<'b>(&self, search: &'b Search) -> impl Iterator<Item = &'b FoundAnomaly> {
        let consistency = self.consistency;
        search.anomalies.iter().filter(move |found| found.anomaly.all_ruled_out().has(consistency))
    }

    /// Says which limit left the verdict open, if any did.
    fn limit_reached(&self, search: &Search) -> Option<String> {
        let forbidden = |anomaly: &&Anomaly| anomaly.all_ruled_out().has(self.consistency);
        match (&search.level, search.unsearched.iter().find(forbidden)) {
            (Some(LevelAnswer::Holds), _) => None,
            (_, Some(anomaly)) => {
                Some(format!("a limit was reached before {anomaly} could be ruled out"))
            }
            (Some(LevelAnswer::Undecided), _) if search.any_dependency => Some(
                "too many orders of the versions are possible to try them all; a read of each key \
                 in the transactions that write it would decide it, and often a last read of \
                 every key does, or a longer time limit"
                    .into(),
            ),
            (Some(LevelAnswer::UnknownSources), _) => Some(
                "reads of null may have seen too many different deletes to try them all; a write \
                 of a unique value in the place of each delete would decide it, or a longer time \
                 limit"
                    .into(),
            ),
            _ => None,
        }
    }

    fn not_convicted(&self, search: &Search, ruled_out: &RuledOut) -> (Verdict, String) {
        let scope = self.scope();
        if let Some(limit) = self.limit_reached(search) {
            return (Verdict::Unknown, format!("{scope}; {limit}"));
        }
        if !search.any_dependency {
            let detail = format!("{scope}; none depends on another: nothing was proved");
            return (Verdict::Unknown, detail);
        }
        let holds = matches!(search.level, Some(LevelAnswer::Holds));
        let proved = match &search.order {
            Some(_) => "one order explains all".to_string(),
            None if holds => format!("an order of the versions fits {}", self.consistency),
            None => format!("no anomaly found that {} forbids", self.consistency),
        };
        let beyond = match search.anomalies.is_empty() {
            true => String::new(),
            false => format!("; {}", facts(search, ruled_out)),
        };
        (Verdict::Valid, format!("{scope}; {proved}{beyond}"))
    }

    fn proofs(&self, search: &Search, verdict: Verdict) -> Vec<ObjectProof> {
        let proofs: Vec<Proof> = match verdict {
            Verdict::Invalid => self.convicting(search).map(proof).collect(),
            Verdict::Valid => search.order.clone().map(Proof::Order).into_iter().collect(),
            Verdict::Unknown => vec![],
        };
        proofs.into_iter().map(|proof| ObjectProof { key: ValueId::NIL, proof }).collect()
    }

    fn scope(&self) -> String {
        let keys = counted(self.transactions.keys.len(), "key");
        format!("{} on {keys}", counted(self.transactions.len(), "transaction"))
    }

    fn undecided(&self, detail: String) -> Findings {
        let name = self.consistency.name().to_string();
        let report = CheckReport::new(name, Verdict::Unknown, detail);
        let ruled_out = RuledOut::default();
        Findings { report, proofs: vec![], anomalies: vec![], ruled_out }
    }

    /// Explains that two writers of one value make reads ambiguous, which is a fault of the
    /// workload.
    fn duplicate_write(&self, twice: &DuplicateWrite) -> String {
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

fn step_budget(limits: &Limits) -> StepBudget {
    StepBudget { left: (limits.time.as_secs_f64() * ARCS_PER_SECOND as f64) as u64 }
}

fn search_limits(limits: &Limits) -> SearchLimits {
    SearchLimits { steps: step_budget(limits).left, memory_bytes: limits.memory_bytes }
}

fn arcs_max(limits: &Limits) -> usize {
    usize::try_from(limits.memory_bytes / ARC_BYTES).unwrap_or(usize::MAX)
}

fn proof(found: &FoundAnomaly) -> Proof {
    match found.cycle.is_empty() {
        _ if matches!(found.anomaly, Anomaly::Contradiction(_)) => {
            Proof::Core(found.transactions.clone())
        }
        true if matches!(found.anomaly, Anomaly::Cycle(..)) => {
            Proof::Core(found.transactions.clone())
        }
        true => Proof::Anomaly {
            name: found.anomaly.name().into(),
            transactions: found.transactions.clone(),
        },
        false => Proof::Cycle(found.cycle.clone()),
    }
}

/// Whether cycles that were found rule out everything that an anomaly would.
fn is_known(anomaly: Anomaly, anomalies: &Anomalies) -> bool {
    let cycles = anomalies.found.iter().filter(|found| !found.cycle.is_empty());
    let ruled_out = cycles.map(|found| found.anomaly.all_ruled_out());
    let ruled_out = ruled_out.fold(RuledOut::default(), RuledOut::and);
    anomaly.rules_out().iter().all(|model| ruled_out.has(*model))
}

/// Summarises the anomalies: `G1a, G-single-item: not read-committed; at most read-uncommitted`.
fn facts(search: &Search, ruled_out: &RuledOut) -> String {
    let list = |names: Vec<&str>| names.join(", ");
    let anomalies = list(search.anomalies.iter().map(|found| found.anomaly.name()).collect());
    let not = list(ruled_out.not().map(Consistency::name).collect());
    let left = match list(ruled_out.strongest_left().map(Consistency::name).collect()) {
        left if left.is_empty() => "no model is left".to_string(),
        left => format!("at most {left}"),
    };
    format!("found {anomalies}: not {not}; {left}")
}
