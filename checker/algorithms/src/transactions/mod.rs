//! Checks transactions by their dependency graph (Adya 1999; Kingsbury and Alvaro, *Elle*, 2020).
//! The values that were read show the dependencies, and no serial order explains a cycle of them.
//! The kinds of cycles rule out consistency models (`README.md` beside this file).
//!
//! `order.rs` first searches for an order of all transactions that respects every dependency and
//! real time. If there is one and nothing else is wrong, every model holds. Otherwise `cycles.rs`
//! searches for a cycle of every kind.

mod anomaly;
mod budget;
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
mod phantoms;
mod polygraph;
mod precedence;
mod registers;
mod report;
mod rows;
mod scans;
mod states;
mod stronger;
mod strongest;
mod subgraph;
mod versions;

use checker_base::history::{History, Outcome};
use checker_base::models::Model;
use checker_base::verdict::Verdict;

pub use self::anomaly::{Anomaly, Order, Shape};
use self::budget::Budget;
pub use self::consistency::{Consistency, RuledOut};
pub use self::drawing::draw_cycles;
pub use self::drawing::{Drawing, drawings};
use self::findings::{Anomalies, Dependencies};
pub use self::findings::{Findings, FoundAnomaly};
use self::graph::Graph;
use self::levels::{Contradiction, Decision};
pub use self::micro::InvalidTransaction;
pub(crate) use self::micro::Transactions;
use self::polygraph::{Isolation, OrderResult};
pub use self::registers::Assumptions;
pub use self::scans::{has_scans, with_point_reads};
use self::states::ListStates;
use self::subgraph::CyclicSubgraph;
use self::versions::{DuplicateWrite, Versions, without_repeated_values};
use crate::linearizability::Limits;

/// The memory of an arc while the graph is built, in bytes: two copies and its share of the tables.
const ARC_BYTES: u64 = 64;

/// Checks transactions of a model: [`Model::ListAppend`] or [`Model::RwRegister`].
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
    let budget = Budget::new(limits);
    let mut findings = check_within(history, model, consistency, assumptions, budget)?;
    if !findings.anomalies.is_empty()
        && let Some(passed) = strongest::passed(history, model, assumptions, &findings, budget)
    {
        findings.report.detail += &format!("; {}", strongest::describe(&passed));
    }
    Ok(findings)
}

fn check_within(
    history: &History,
    model: Model,
    consistency: Consistency,
    assumptions: Assumptions,
    budget: Budget,
) -> Result<Findings, InvalidTransaction> {
    let transactions = Transactions::of(history, model)?;
    let case = Case { transactions, consistency };
    let is_ok = |place: u32| case.transactions.outcome(place) == Outcome::Ok;
    let has_success = (0..case.transactions.len() as u32).any(is_ok);
    if !has_success {
        return Ok(case.unknown("no transaction succeeded, so the result is unknown".into()));
    }
    if let Some((place, stray)) = case.transactions.stray_row {
        let mut anomalies = Anomalies::default();
        let (key, value) = stray.row;
        anomalies.record(stray.anomaly, key, value, &[place]);
        return Ok(case.findings(Search { anomalies: anomalies.found, ..Search::default() }));
    }

    let duplicate = match case.check(assumptions, budget) {
        Ok(findings) => return Ok(findings),
        Err(duplicate) => duplicate,
    };

    // A value was written twice, so reads of its key are ambiguous. A violation among the other
    // keys is still certain.
    let rest = Case { transactions: without_repeated_values(&case.transactions), consistency };
    match rest.check(assumptions, budget) {
        Ok(mut findings) if findings.report.verdict == Verdict::Invalid => {
            findings.report.detail += "; keys with a repeated value were left out";
            Ok(findings)
        }
        _ => Ok(case.unknown(case.duplicate_write(&duplicate))),
    }
}

/// Whether transactions certainly violate a consistency model, as far as can be decided within the
/// limits. Quicker than [`check`] where no order respects real time, because it does not look for
/// the shortest cycles.
pub fn is_violated(
    history: &History,
    model: Model,
    consistency: Consistency,
    limits: &Limits,
) -> bool {
    let budget = Budget::untimed(limits);
    let is_cyclic = || {
        let case = Case { transactions: Transactions::of(history, model).ok()?, consistency };
        if case.transactions.has_deletes() {
            return None;
        }
        let versions = Versions::of(&case.transactions).ok()?;
        let found = case.dependencies(&versions, Assumptions::default(), budget);
        let graph = Graph::of(case.transactions.len(), &found.arcs);
        let order = order::in_real_time(&case.transactions, &graph, &found.live);
        Some(!found.is_cut && order.is_none())
    };
    if consistency == Consistency::StrictSerializable && is_cyclic() == Some(true) {
        return true;
    }
    check_within(history, model, consistency, Assumptions::default(), budget)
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
    /// An order of the commits that proves the model only if no anomaly violates it.
    commits: Option<Vec<u32>>,
    /// Whether there is an order if no cycle was found.
    exact: bool,
    /// Which transactions took effect.
    live: Vec<bool>,
    /// The anomalies whose search reached a limit.
    unsearched: Vec<Anomaly>,
    /// Whether any transaction depends on another.
    any_dependency: bool,
    /// The result for a level that `levels/` or `polygraph/` decided.
    level: Option<LevelResult>,
    /// The anomalies that are cycles through a key which a scan did not find.
    phantoms: Vec<Anomaly>,
    /// Whether no violation is known without the keys that scans did not find.
    needs_gaps: bool,
}

impl Search {
    /// Returns the models that the anomalies rule out.
    fn ruled_out(&self) -> RuledOut {
        let all = self.anomalies.iter().map(|found| match found.anomaly {
            Anomaly::Contradiction(Consistency::MonotonicAtomicView) if self.needs_gaps => {
                found.anomaly.all_ruled_out().without(Consistency::RepeatableRead)
            }
            anomaly => anomaly.all_ruled_out(),
        });
        all.fold(RuledOut::default(), RuledOut::and)
    }
}

/// The result for a level, if no anomaly proved a violation before.
enum LevelResult {
    Holds,
    Violated(Contradiction),
    Unknown,
    /// The search for the deletes that reads of null saw reached its limit.
    UnknownSources,
}

impl Case<'_> {
    fn check(&self, assumptions: Assumptions, budget: Budget) -> Result<Findings, DuplicateWrite> {
        let search = if self.transactions.has_gaps() {
            phantoms::check(self, assumptions, budget)?
        } else {
            self.check_reads(assumptions, budget)?
        };
        Ok(self.findings(search))
    }

    /// Checks the transactions as if every read were of a single key.
    fn check_reads(
        &self,
        assumptions: Assumptions,
        budget: Budget,
    ) -> Result<Search, DuplicateWrite> {
        if self.transactions.has_deletes() {
            return deletes::check(self, assumptions, budget);
        }
        let versions = Versions::of(&self.transactions)?;
        Ok(self.decide(&versions, assumptions, budget))
    }

    /// Runs the searches from the cheapest to the most expensive. Each adds to the result, and the
    /// later ones do nothing once the verdict is settled.
    fn decide(&self, versions: &Versions, assumptions: Assumptions, budget: Budget) -> Search {
        let mut search = match self.in_real_time(versions, budget) {
            Some(search) => search,
            None => self.search(self.dependencies(versions, assumptions, budget), budget),
        };
        self.order_versions(versions, &mut search, budget);
        // The search for a level can take all the time, where a stronger model is easy to prove.
        self.decide_level(versions, &mut search, self.quick_steps(), budget);
        if self.is_open(&search) && !self.prove_stronger(versions, &mut search, budget) {
            self.decide_level(versions, &mut search, budget.steps, budget);
        }
        self.certify_repeatable_read(versions, &mut search, budget);
        search
    }

    /// Finds an order in real time that explains everything, without the graph of dependencies. It
    /// proves every model, and most histories have one.
    fn in_real_time(&self, versions: &Versions, budget: Budget) -> Option<Search> {
        let transactions = &self.transactions;
        let (order, any_dependency) = match transactions.model {
            Model::ListAppend => {
                let states = ListStates::of(transactions, versions)?;
                let any_dependency = states.any_dependency();
                let live = states.live.clone();
                (order::in_real_time_after(transactions, states, &live)?, any_dependency)
            }
            _ => polygraph::in_real_time(transactions, versions, budget)?,
        };
        Some(Search { order: Some(order), any_dependency, ..Search::default() })
    }

    fn dependencies(
        &self,
        versions: &Versions,
        assumptions: Assumptions,
        budget: Budget,
    ) -> Dependencies {
        match self.transactions.model {
            Model::RwRegister => {
                registers::dependencies(&self.transactions, versions, assumptions, arcs_max(budget))
            }
            _ => lists::dependencies(&self.transactions, versions, arcs_max(budget)),
        }
    }

    /// Searches the graph of dependencies for an order in real time, or else for cycles.
    fn search(&self, dependencies: Dependencies, budget: Budget) -> Search {
        let Dependencies { arcs, live, exact, is_cut, mut anomalies } = dependencies;
        if is_cut {
            // Arcs are missing, so no kind of cycle can be ruled out.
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
        let commits = order::of_commits(&self.transactions, &graph, &live, self.consistency);
        let search = Search { live, commits, exact, any_dependency, ..Search::default() };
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
            None => self.find_cycles(&graph, &search.live, &mut anomalies, budget),
        };
        let ignores_time = self.consistency == Consistency::Serializable;
        let order = if none_but_cycles && ignores_time {
            order::in_any_time(&graph, &search.live).filter(is_witness)
        } else {
            None
        };
        Search { anomalies: anomalies.found, order, unsearched, ..search }
    }

    /// Searches for an order of the versions where the dependencies leave it open: that of blind
    /// writes to registers, and that of appends which were never read. For the latter it matters
    /// only who saw whom at the time of the append.
    fn order_versions(&self, versions: &Versions, search: &mut Search, budget: Budget) {
        let Some(isolation) = Isolation::of(self.consistency) else { return };
        let is_list = self.transactions.model == Model::ListAppend;
        if is_list && !isolation.has_snapshots() {
            return;
        }
        let is_open = search.order.is_none() && self.violated(search).next().is_none();
        if !is_open || !search.any_dependency {
            return;
        }

        match polygraph::decide(&self.transactions, versions, &search.live, isolation, budget) {
            OrderResult::Order(order) => {
                search.order = Some(order);
                search.unsearched.clear();
            }
            OrderResult::Impossible(found, contradiction) => {
                search.anomalies.push(found);
                search.level = Some(LevelResult::Violated(contradiction));
            }
            // Without open orders of versions, the search for cycles was complete.
            OrderResult::Unknown if search.exact && !is_list => {}
            OrderResult::Unknown => search.level = Some(LevelResult::Unknown),
        }
    }

    /// Decides the level by its definition, unless an order of all transactions proves it or an
    /// anomaly refutes it.
    fn decide_level(
        &self,
        versions: &Versions,
        search: &mut Search,
        steps_max: u64,
        budget: Budget,
    ) {
        let is_open = search.order.is_none() && self.violated(search).next().is_none();
        if !is_open || !levels::is_decided(self.consistency) {
            return;
        }
        let Case { transactions, consistency } = self;
        match levels::decide(transactions, versions, *consistency, steps_max, budget) {
            // The search for cycles did the rest.
            Decision::Holds if *consistency == Consistency::StrongReadCommitted => {}
            Decision::Holds => search.level = Some(LevelResult::Holds),
            Decision::Unknown => search.level = Some(LevelResult::Unknown),
            Decision::Forbidden(found) => search.anomalies.extend(found),
            Decision::Contradiction(contradiction) => {
                search.anomalies.push(contradiction.anomaly(*consistency));
                search.level = Some(LevelResult::Violated(contradiction));
            }
        }
    }

    /// Finds a shortest cycle of every shape. Cycles in the order of processes or in real time are
    /// searched for only if they would rule out more.
    fn find_cycles(
        &self,
        graph: &Graph,
        live: &[bool],
        anomalies: &mut Anomalies,
        mut budget: Budget,
    ) -> Vec<Anomaly> {
        let mut unsearched = Vec::new();
        for order in [Order::Plain, Order::Process, Order::RealTime] {
            let component = graph::components_in(order, &self.transactions, graph, live);
            let subgraph = CyclicSubgraph::of(&self.transactions, graph, live, &component);
            for shape in Shape::ALL {
                let anomaly = Anomaly::Cycle(shape, order);
                if order != Order::Plain && is_known(anomaly, anomalies) {
                    continue;
                }
                match subgraph.shortest(shape, order, &mut budget) {
                    Ok(Some(cycle)) => anomalies.record_cycle(anomaly, cycle),
                    Ok(None) => {}
                    Err(budget::LimitReached) => unsearched.push(anomaly),
                }
            }
        }
        unsearched
    }
}

fn arcs_max(budget: Budget) -> usize {
    usize::try_from(budget.memory_bytes / ARC_BYTES).unwrap_or(usize::MAX)
}

/// Whether cycles that were found rule out everything that an anomaly would.
fn is_known(anomaly: Anomaly, anomalies: &Anomalies) -> bool {
    let cycles = anomalies.found.iter().filter(|found| !found.cycle.is_empty());
    let ruled_out = cycles.map(|found| found.anomaly.all_ruled_out());
    let ruled_out = ruled_out.fold(RuledOut::default(), RuledOut::and);
    anomaly.rules_out().iter().all(|model| ruled_out.has(*model))
}
