//! The language of files that describe objects. It treats values as the JSON that they are: strings
//! are compared byte by byte, `true` is not 1, 1.0 is 1, and the keys of a mapping are strings.

use std::collections::{BTreeMap, HashSet};
use std::io;
use std::sync::{Arc, LazyLock};

use minijinja::value::{Enumerator, Kwargs, Object, Serde, Value as Item, ValueKind};
use minijinja::{Environment, Error, State, filters};
use serde_json::{Number, Value};

use super::equality;
use super::language::{ENVIRONMENT, invalid};

/// The longest JSON of a value, in bytes.
const JSON_BYTES_MAX: usize = 2 << 20;
/// How many bytes of JSON cost one unit of fuel.
const BYTES_PER_FUEL: u64 = 64;
/// The functions that expressions can call.
pub(super) const FUNCTIONS: [&str; 2] = ["dict", "range"];

/// Settings that the expressions of all objects share.
pub(super) static DATA_ENVIRONMENT: LazyLock<Environment<'static>> = LazyLock::new(|| {
    let mut environment = ENVIRONMENT.clone();
    equality::add_tests(&mut environment);
    let orders: [(_, Order); 4] = [
        ("sort", filters::sort),
        ("min", filters::min),
        ("max", filters::max),
        ("dictsort", dictsort),
    ];
    for (name, order) in orders {
        environment.add_filter(name, move |state: &State<'_, '_>, items: Item, options: Kwargs| {
            order(state, items, case_sensitive(&options)?)
        });
    }
    environment.add_filter("groupby", groupby);
    environment.add_filter("unique", unique);
    environment.add_filter("with", with);
    environment.add_filter("without", without);
    environment.add_function("dict", dict);
    environment
});

/// A filter that orders items, and ignores the case of letters by default.
type Order = fn(&State<'_, '_>, Item, Kwargs) -> Result<Item, Error>;

/// Converts JSON to a value of the language.
pub fn to_item(value: &Value) -> Item {
    match value {
        Value::Array(items) => Item::from(items.iter().map(to_item).collect::<Vec<_>>()),
        Value::Object(fields) => {
            let fields = fields.iter().map(|(name, value)| (name.clone(), to_item(value)));
            Item::from_object(Mapping(fields.collect()))
        }
        Value::Number(number) if let Some(whole) = whole(number) => Item::from(whole),
        scalar => Item::from(Serde(scalar)),
    }
}

/// Converts a value of the language to JSON.
pub fn to_json(item: &Item) -> serde_json::Result<Value> {
    // Check the size first. A lazy value such as `[[0] * 9999] * 9999` costs no fuel until it is
    // read.
    serde_json::to_writer(ByteBudget(JSON_BYTES_MAX), item)?;
    serde_json::to_value(item).map(plain)
}

/// Replaces numbers such as `2.0`, which a division returns, by whole ones. They are equal.
pub fn plain(value: Value) -> Value {
    match value {
        Value::Number(number) => whole(&number).map_or(Value::Number(number), Value::from),
        Value::Array(items) => items.into_iter().map(plain).collect(),
        Value::Object(fields) => {
            fields.into_iter().map(|(name, value)| (name, plain(value))).collect()
        }
        other => other,
    }
}

/// Returns a key as JSON has it. A state is JSON, so the key 1 is read back from it as `"1"`.
pub fn key_of(key: &Item) -> Option<String> {
    match key.kind() {
        ValueKind::String => key.as_str().map(String::from),
        ValueKind::Number | ValueKind::Bool => to_json(key).ok().map(|key| key.to_string()),
        _ => None,
    }
}

/// A mapping in which a number finds the key that spells it.
#[derive(Debug, Default)]
struct Mapping(BTreeMap<String, Item>);

impl Object for Mapping {
    fn get_value(self: &Arc<Self>, key: &Item) -> Option<Item> {
        self.get_value_by_str(&key_of(key)?)
    }

    fn get_value_by_str(self: &Arc<Self>, key: &str) -> Option<Item> {
        self.0.get(key).cloned()
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Values(self.0.keys().map(|key| Item::from(key.as_str())).collect())
    }

    fn enumerator_len(self: &Arc<Self>) -> Option<usize> {
        Some(self.0.len())
    }
}

impl Mapping {
    /// Copies a mapping.
    fn of(state: &State<'_, '_>, mapping: &Item) -> Result<Self, Error> {
        if mapping.kind() != ValueKind::Map {
            return Err(invalid(format!("a mapping is needed, not {}", mapping.kind())));
        }
        state.consume_fuel(mapping.len().unwrap_or_default() as u64)?;
        let entry = |key: Item| Ok((required_key(&key)?, mapping.get_item(&key)?));
        mapping.try_iter()?.map(entry).collect::<Result<_, _>>().map(Self)
    }

    /// Builds a mapping from a list of pairs.
    fn of_pairs(state: &State<'_, '_>, pairs: Item) -> Result<Self, Error> {
        let entry = |pair: Item| match pair.len() {
            Some(2) => Ok((required_key(&pair.get_item_by_index(0)?)?, pair.get_item_by_index(1)?)),
            _ => Err(invalid("`dict` needs a mapping or a list of pairs".into())),
        };
        filters::list(state, pairs)?.try_iter()?.map(entry).collect::<Result<_, _>>().map(Self)
    }
}

fn required_key(key: &Item) -> Result<String, Error> {
    key_of(key).ok_or_else(|| invalid(format!("a key is a string or a number, not {}", key.kind())))
}

/// Returns a mapping in which a key has this value.
fn with(state: &State<'_, '_>, mapping: &Item, key: &Item, value: Item) -> Result<Item, Error> {
    let mut mapping = Mapping::of(state, mapping)?;
    mapping.0.insert(required_key(key)?, value);
    Ok(Item::from_object(mapping))
}

/// Returns a mapping without a key, which need not be in it.
fn without(state: &State<'_, '_>, mapping: &Item, key: &Item) -> Result<Item, Error> {
    let mut mapping = Mapping::of(state, mapping)?;
    mapping.0.remove(&required_key(key)?);
    Ok(Item::from_object(mapping))
}

/// Builds a mapping as Python does: from a mapping or from pairs, and then from named arguments.
fn dict(state: &State<'_, '_>, first: Option<Item>, named: Kwargs) -> Result<Item, Error> {
    let mut mapping = match first {
        None => Mapping::default(),
        Some(first) if first.kind() == ValueKind::Map => Mapping::of(state, &first)?,
        Some(pairs) => Mapping::of_pairs(state, pairs)?,
    };
    mapping.0.extend(Mapping::of(state, &named.into())?.0);
    Ok(Item::from_object(mapping))
}

/// Keeps the first of equal items, or of those with an equal `attribute`.
fn unique(state: &State<'_, '_>, items: Item, options: Kwargs) -> Result<Item, Error> {
    if options.peek::<Option<bool>>("case_sensitive")? == Some(false) {
        return filters::unique(state, items, options);
    }
    // Reading the option marks it as used for `assert_all_used`.
    options.get::<Option<bool>>("case_sensitive")?;
    let path = options.get::<Option<&str>>("attribute")?;
    options.assert_all_used()?;

    let mut seen = HashSet::new();
    let mut kept = Vec::new();
    for item in filters::list(state, items)?.try_iter()? {
        let json = to_json(&item).map_err(|error| invalid(error.to_string()))?;
        state.consume_fuel(json.to_string().len() as u64 / BYTES_PER_FUEL)?;
        let pointer = path.map_or(String::new(), |path| format!("/{}", path.replace('.', "/")));
        if seen.insert(json.pointer(&pointer).cloned()) {
            kept.push(item);
        }
    }
    Ok(kept.into())
}

fn dictsort(state: &State<'_, '_>, mapping: Item, options: Kwargs) -> Result<Item, Error> {
    state.consume_fuel(mapping.len().unwrap_or_default() as u64)?;
    filters::dictsort(&mapping, options)
}

fn groupby(
    state: &State<'_, '_>,
    items: Item,
    by: Option<&str>,
    options: Kwargs,
) -> Result<Item, Error> {
    filters::groupby(filters::list(state, items)?, by, case_sensitive(&options)?)
}

/// Returns the options of a filter, with `case_sensitive=true` unless they say otherwise.
fn case_sensitive(options: &Kwargs) -> Result<Kwargs, Error> {
    let given = options.args().map(|name| Ok((name, options.get::<Item>(name)?)));
    std::iter::once(Ok(("case_sensitive", Item::from(true)))).chain(given).collect()
}

/// Converts a float such as `2.0` to an integer, if it is whole and small enough to be exact.
fn whole(number: &Number) -> Option<i64> {
    if !number.is_f64() {
        return None;
    }
    let float = number.as_f64()?;
    let is_exact = float.abs() < (1_u64 << f64::MANTISSA_DIGITS) as f64;
    let is_whole = float.fract() == 0.0 && is_exact;
    is_whole.then_some(float as i64)
}

/// A writer that discards its input, and fails after this many bytes.
struct ByteBudget(usize);

impl io::Write for ByteBudget {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let left = self.0.checked_sub(bytes.len());
        self.0 = left.ok_or_else(|| io::Error::other("its value is too large"))?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
