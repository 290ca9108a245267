//! Names the fields and options that a model does not use, so that none is dropped silently.

use checker_base::history::{History, OUTPUT};
use checker_base::import::mapping::is_note;
use checker_base::import::wrapper::is_acknowledgement;
use checker_base::models::Model;
use checker_base::options::Options;
use checker_base::text::name;

use super::syntax;

/// The fields and the options that a model uses, unless it has a [`syntax`].
const USED: [(Model, &[&str], &[&str]); 8] = [
    (Model::Lock, &["token"], &[]),
    (Model::SetFull, &["final"], &["linearizable", "eventual", "stable_latency_max", "slow_host"]),
    (Model::EventualCounter, &["final"], &["eventual", "slow_host"]),
    (Model::Bank, &[], &["total", "negative_balances"]),
    (Model::BoundedStaleness, &[], &["staleness_max", "versions_behind_max"]),
    (
        Model::Availability,
        &[],
        &["gap_max", "gap_max_by_operation", "recovery_max", "success_share_min", "slow_host"],
    ),
    (Model::StateDigests, &[], &["slow_host"]),
    (Model::Latency, &[], &["latency_max", "slow_host"]),
];

/// How many fields a warning names.
const NAMED_MAX: usize = 12;

/// Returns a warning on the fields of a history that the model does not read, if there are any.
pub(crate) fn unused_fields(history: &History, model: Model) -> Option<String> {
    let is_unused = |(field, _): &(String, String)| {
        if field.is_empty() || is_note(field) {
            return false;
        }
        let only_acknowledges = field == OUTPUT && are_acknowledgements(history);
        !only_acknowledges && !uses_field(model, field)
    };
    // Each field has its name in snake case, and the name as it was written in the file.
    let fields: Vec<_> = history
        .field_names()
        .into_iter()
        .filter(is_unused)
        .map(|(_, written)| if written == OUTPUT { "output".into() } else { written })
        .collect();
    if fields.is_empty() {
        return None;
    }

    let more = match fields.len().saturating_sub(NAMED_MAX) {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    let named: Vec<_> =
        fields.iter().take(NAMED_MAX).map(|field| format!("`{}`", name(field))).collect();
    let subject = if fields.len() == 1 { "the field" } else { "the fields" };
    let named = named.join(", ");
    Some(format!(
        "{model} does not check {subject} {named}{more}; --field MEANING=NAME gives a field a \
         meaning"
    ))
}

/// Returns a warning on each option that the model does not use.
pub(crate) fn unused_options(options: &Options, model: Model) -> impl Iterator<Item = String> {
    let is_unused = move |option: &String| option != "initial" && !uses_option(model, option);
    options.names().into_iter().filter(is_unused).map(move |option| {
        let users = Model::all().filter(|other| uses_option(*other, &option));
        let users: Vec<_> = users.map(Model::name).collect();
        format!(
            "{model} does not use the option `{option}`, which is for --model {}",
            users.join(" or ")
        )
    })
}

/// Whether a model reads a field, given by its name in snake case.
pub(crate) fn uses_field(model: Model, field: &str) -> bool {
    let (fields, _) = used(model);
    fields.contains(&field)
}

/// Whether a model uses an option.
fn uses_option(model: Model, option: &str) -> bool {
    let (_, options) = used(model);
    options.contains(&option)
}

/// Returns the fields and the options that a model uses.
fn used(model: Model) -> (&'static [&'static str], &'static [&'static str]) {
    if let Some(syntax) = syntax(model) {
        return (syntax.fields, syntax.options);
    }
    let row = USED.into_iter().find(|(user, ..)| *user == model);
    row.map(|(_, fields, options)| (fields, options)).unwrap_or_default()
}

fn are_acknowledgements(history: &History) -> bool {
    let outputs = history.field(OUTPUT);
    (0..history.operations().len())
        .all(|place| is_acknowledgement(history.values(), outputs.get(place)))
}
