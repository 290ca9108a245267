//! Chooses the model of a history from all the evidence: its operations, its fields, its times, and
//! the options that the user gave.

use std::borrow::Cow;

use rustc_hash::{FxHashMap, FxHashSet};

use crate::history::{History, Outcome, Recorded, Shape, ValueId, View, field_name};
use crate::models::names::{canonical, own_name};
use crate::models::{Family, Model, appends_to_strings};
use crate::options::Options;

/// The model that the evidence points to.
#[derive(Clone, Debug)]
pub struct Choice {
    pub model: Model,
    /// The options of the user, and those that the evidence implies.
    pub options: Options,
    /// What was assumed, if it demands less than the names of the operations do.
    pub assumption: Option<String>,
    /// A weaker model to which some evidence points. A violation must be one of it, too.
    pub rival: Option<Rival>,
    /// A stronger model that fits the operations too. Its pass counts if this one is unknown.
    pub stronger: Option<Model>,
}

/// Another model that the user may mean.
#[derive(Clone, Debug)]
pub struct Rival {
    pub model: Model,
    pub options: Options,
    /// What points to it.
    pub evidence: &'static str,
    /// The options of the command line that choose it.
    pub flags: &'static str,
}

/// Options that belong to few models, with these in the order in which they are tried.
const BY_OPTION: [(&[&str], &[Model]); 7] = [
    (&["staleness_max", "versions_behind_max"], &[Model::BoundedStaleness]),
    (&["ttl", "drift"], &[Model::Lease]),
    (&["redelivers_within"], &[Model::Delivery]),
    (&["compacted"], &[Model::Stream]),
    (&["delivery"], &[Model::Stream, Model::Delivery]),
    (&["stable_latency_max"], &[Model::SetFull]),
    (&["total", "negative_balances"], &[Model::Bank]),
];

/// A pause before the last reads that is this long lets replicas converge. Jepsen's tests usually
/// wait for 10 s.
const QUIET_NS: u64 = 5_000_000_000;

/// A lock that is granted again after this long may have expired.
const SHORTEST_LEASE_NS: u64 = 1_000_000_000;

impl Model {
    /// Returns the model that fits the operations of a history, their values and their fields.
    pub fn guess(history: &History) -> Self {
        Choice::of(history, &Options::default()).model
    }
}

impl Choice {
    /// Takes the model that the user gave.
    pub fn given(model: Model, options: &Options) -> Self {
        Self { model, options: options.clone(), assumption: None, rival: None, stronger: None }
    }

    /// Guesses the model.
    pub fn of(history: &History, options: &Options) -> Self {
        let model = by_options(history, options).unwrap_or_else(|| Model::of_operations(history));
        let mut choice = Self::given(model, options);
        match model {
            Model::Counter | Model::Set | Model::SetFull => choice.consider_convergence(history),
            Model::Lock | Model::Mutex => choice.consider_owners(history),
            // A string may also be a list in a notation of the recorder, so only a pass counts.
            Model::List if appends_to_strings(history) => choice.stronger = Some(Model::Kv),
            _ => {}
        }
        if matches!(choice.model, Model::BoundedStaleness | Model::Lease) {
            choice.stronger = Some(Model::of_operations(history))
                .filter(|model| model.family() == Family::Object);
        }
        choice
    }

    /// Final reads show that the other reads may be stale.
    fn consider_convergence(&mut self, history: &History) {
        let (model, flags) = match self.model {
            Model::Counter => (Model::EventualCounter, "--model eventual-counter"),
            _ => (Model::SetFull, r#"--model set-full --options '{"eventual":true}'"#),
        };
        let is_refused = self.options.eventual == Some(false);
        if is_refused || self.options.linearizable || !knows_all_functions(history, model) {
            return;
        }

        let mut options = self.options.clone();
        options.eventual = Some(true);
        let finals = history.field("final");
        let has_finals = (0..history.operations().len()).any(|place| finals.is_set(place));
        let has_unmarked_finals = || self.model == model && waits_for_last_reads(history);
        let is_eventual = self.options.is_eventual() || has_finals || has_unmarked_finals();
        if is_eventual {
            let strict = if model == Model::SetFull { Model::Set } else { Model::Counter };
            self.assumption = if self.options.is_eventual() {
                None
            } else {
                Some(format!(
                    "the history ends with final reads, so earlier reads may be stale; --model \
                     {strict} demands linearizability"
                ))
            };
            self.model = model;
            self.options = options;
        } else if waits_for_last_reads(history) {
            let evidence = "several clients read once more after a long pause, as in tests of eventual consistency";
            self.rival = Some(Rival { model, options, evidence, flags });
        }
    }

    /// A value may name an owner and not be a token, and a lock with owners may expire.
    fn consider_owners(&mut self, history: &History) {
        let names = history.by_function(None, |f| own_name(Model::Lock, f));
        let is_grant = |view: &View<'_>| {
            names[view.operation().function as usize] == Some("acquire")
                && view.outcome() == Outcome::Ok
        };
        let rival = |model, evidence, flags| {
            Some(Rival { model, options: self.options.clone(), evidence, flags })
        };
        let mut grants = history.views().zip(history.recorded()).filter(|(view, _)| is_grant(view));
        let is_token = |(view, recorded): (View<'_>, &Recorded)| {
            view.id() != recorded.argument && history.values().as_integer(view.id()).is_some()
        };

        let lease = r#"--model lease --options '{"ttl":NANOSECONDS}'"#;
        let names_of_ttl = times_to_live(history);
        if names_of_ttl.iter().any(|name| name != "ttl") {
            self.model = Model::Lease;
        } else if !names_of_ttl.is_empty() {
            self.rival = rival(Model::Lease, "locks have a `ttl`, as leases do", lease);
        } else if may_have_expired(history, &names) {
            let evidence = "locks have owners, and were granted again only long after an owner had \
                            left them, as leases are";
            self.rival = rival(Model::Lease, evidence, lease);
        } else if self.model == Model::Lock && !grants.any(is_token) {
            let evidence = "its numbers may name owners, and not be fencing tokens that grow";
            self.rival = rival(Model::Mutex, evidence, "--model mutex");
        }
    }
}

/// Whether a model knows every function of a history.
fn knows_all_functions(history: &History, model: Model) -> bool {
    history.functions().all(|f| model.reads(f))
}

/// Returns the first model that uses one of the options and can read the history.
fn by_options(history: &History, options: &Options) -> Option<Model> {
    let names = options.names();
    let given =
        BY_OPTION.iter().filter(|(options, _)| options.iter().any(|name| names.contains(*name)));
    let mut models = given.flat_map(|(_, models)| models.iter().copied());
    let fits = |model: Model| {
        canonical(Cow::Borrowed(history), model).is_ok_and(|history| model.fits(&history))
    };
    models.find(|model| knows_all_functions(history, *model) && fits(*model))
}

/// Whether several processes read at the end, after a pause, and nothing else follows. Faultline's
/// own runs do that whatever they check.
fn waits_for_last_reads(history: &History) -> bool {
    if history.operations().is_empty() {
        return false;
    }

    // The last reads are the trailing ones, up to the first process that reads a second time.
    let mut readers = FxHashSet::default();
    let is_last_read =
        |view: &View<'_>| matches!(view.f(), "read" | "get") && readers.insert(view.process());
    let last: Vec<_> = history.views().rev().take_while(is_last_read).collect();

    // The pause must be followed by at least two of them, so the last invocation is left out.
    let earlier = history.operations().len() - last.len();
    let before = history.view(earlier.saturating_sub(1));
    let begins = [before].into_iter().chain(last.into_iter().rev()).map(|view| view.invoked_time());
    let begins: Vec<_> = begins.collect();
    let is_pause = |two: &[u64]| two[1] >= two[0] + QUIET_NS;
    history.phase("drive").is_none() && begins[..begins.len() - 1].windows(2).any(is_pause)
}

/// Returns the names of the fields, and of the parts of values, that are a time to live.
fn times_to_live(history: &History) -> Vec<String> {
    let values = history.values();
    let parts = |value| match values.shape(value) {
        Shape::Map(entries) => entries,
        _ => &[],
    };
    let all = history.recorded().iter().flat_map(|recorded| [recorded.argument, recorded.response]);
    let parts: FxHashSet<_> =
        all.flat_map(|value| parts(value).iter().map(|[name, _]| name)).collect();
    let parts = parts.into_iter().map(|name| field_name(&values.words(*name)));
    let names = history.field_names().into_keys().chain(parts);
    names.filter(|name| name == "ttl" || name.starts_with("ttl_")).collect()
}

/// Whether some lock was granted while another owner seemed to hold it, but only long after that
/// one got it, and that one did not release it successfully.
fn may_have_expired(history: &History, names: &[Option<&str>]) -> bool {
    let owners = history.field("owner");
    // For each lock, its owner and the time at which that one began to acquire it.
    let mut holders: FxHashMap<ValueId, (ValueId, u64)> = FxHashMap::default();
    // The locks, with their former owners, that were granted to another without a release.
    let mut expired = FxHashSet::default();
    let mut has_expired = false;
    for (place, view) in
        history.views().enumerate().filter(|(_, view)| view.outcome() != Outcome::Fail)
    {
        let owner = [owners.get(place), history.recorded()[place].argument]
            .into_iter()
            .find(|owner| *owner != ValueId::NIL);
        let Some(owner) = owner else { return false };
        let key = view.operation().key;

        match (names[view.operation().function as usize], view.completed_time()) {
            (Some("acquire"), None) => {}
            (Some("acquire"), Some(end)) => {
                expired.remove(&(key, owner));
                if let Some((holder, since)) = holders.insert(key, (owner, view.invoked_time())) {
                    if end < since + SHORTEST_LEASE_NS {
                        return false;
                    }
                    has_expired = true;
                    if holder != owner {
                        expired.insert((key, holder));
                    }
                }
            }
            (_, Some(_)) if expired.contains(&(key, owner)) => return false,
            _ if holders.get(&key).is_some_and(|(holder, _)| *holder == owner) => {
                holders.remove(&key);
            }
            _ => {}
        }
    }
    has_expired
}
