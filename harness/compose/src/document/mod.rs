//! Parses YAML within a budget. Aliases and merge keys are expanded, and every scalar but null
//! becomes the string that Compose would pass to a container.

mod anchors;

use std::fmt;

use anyhow::{Result, ensure};
use serde::de::{self, DeserializeSeed, EnumAccess, MapAccess, SeqAccess, VariantAccess, Visitor};
use serde_yaml::value::{Tag, TaggedValue};
use serde_yaml::{Mapping, Value};

use crate::budget::{Budget, VALUE_BYTES};

/// The tag that removes a key of the overridden file or service.
pub(crate) const RESET: &str = "reset";
/// The tag that replaces a value instead of merging with it.
const OVERRIDE: &str = "override";
/// The most opening brackets. The parser's time is quadratic in those that are nested.
const BRACKETS_MAX: usize = 10_000;

pub(crate) fn parse(text: &str, budget: &Budget) -> Result<Value> {
    let brackets = text.bytes().filter(|byte| b"[{".contains(byte)).count();
    ensure!(brackets <= BRACKETS_MAX, "more than {BRACKETS_MAX} opening brackets");
    let source = &anchors::made_unique(text, budget)?;
    let reader = Reader { source, budget, is_extension: false };
    Ok(reader.deserialize(serde_yaml::Deserializer::from_str(source))?)
}

/// Reads a YAML value, and charges its size to the budget.
#[derive(Clone, Copy)]
struct Reader<'a> {
    source: &'a str,
    budget: &'a Budget,
    /// Whether the value is below a key `x-…`, where other tools have their own tags.
    is_extension: bool,
}

impl Reader<'_> {
    /// Whether a slice of the source is an unquoted scalar.
    fn is_plain(self, scalar: &str) -> bool {
        // serde does not report quoting, but the address of a borrowed scalar shows where it is in
        // the source. Any other scalar gives an offset that is out of range.
        let start = scalar.as_ptr().addr().wrapping_sub(self.source.as_ptr().addr());
        let before = self.source.get(..start);
        before.is_some_and(|text| !text.ends_with(['"', '\'']) && !text.ends_with("!!str "))
    }
}

impl<'de> DeserializeSeed<'de> for Reader<'_> {
    type Value = Value;

    fn deserialize<D: de::Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        self.budget.spend(VALUE_BYTES).map_err(de::Error::custom)?;
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Reader<'_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a YAML value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_none<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.to_string().into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.to_string().into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.to_string().into())
    }

    fn visit_i128<E>(self, value: i128) -> Result<Value, E> {
        Ok(float(value as f64).into())
    }

    fn visit_u128<E>(self, value: u128) -> Result<Value, E> {
        Ok(float(value as f64).into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(float(value).into())
    }

    fn visit_borrowed_str<E: de::Error>(self, text: &'de str) -> Result<Value, E> {
        match old_integer(text) {
            Some(number) if self.is_plain(text) => self.visit_i64(number),
            _ => self.visit_str(text),
        }
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Value, E> {
        self.budget.spend(text.len()).map_err(E::custom)?;
        Ok(text.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        std::iter::from_fn(|| access.next_element_seed(self).transpose()).collect()
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let mut map = Mapping::new();
        while let Some(key) = access.next_key_seed(self)? {
            let Value::String(key) = key else {
                return Err(de::Error::custom("a key must be a string"));
            };
            let is_extension = self.is_extension || key.starts_with("x-");
            let value = access.next_value_seed(Self { is_extension, ..self })?;
            if map.insert(key.as_str().into(), value).is_some() {
                return Err(de::Error::custom(format!("duplicate key `{key}`")));
            }
        }
        expand_merge_key(map).map_err(de::Error::custom)
    }

    fn visit_enum<A: EnumAccess<'de>>(self, access: A) -> Result<Value, A::Error> {
        let (tag, content): (String, _) = access.variant()?;
        if tag != RESET && tag != OVERRIDE {
            return if self.is_extension {
                content.newtype_variant_seed(self)
            } else {
                Err(de::Error::custom(format!("unknown tag `!{tag}`")))
            };
        }
        let value = content.newtype_variant_seed(self)?;
        Ok(Value::Tagged(Box::new(TaggedValue { tag: Tag::new(tag), value })))
    }
}

/// Expands the key `<<`. The mapping's own keys win, and then those of earlier sources.
fn expand_merge_key(mut map: Mapping) -> Result<Value, &'static str> {
    let sources = match map.shift_remove("<<") {
        None => Vec::new(),
        Some(Value::Sequence(sources)) => sources,
        Some(source) => vec![source],
    };
    for source in sources {
        let Value::Mapping(source) = source else {
            return Err("`<<` needs a mapping or a list of mappings");
        };
        for (key, value) in source {
            map.entry(key).or_insert(value);
        }
    }
    Ok(map.into())
}

/// Parses the integers of YAML 1.1 that Compose still reads: `1_000`, and `010` as octal.
fn old_integer(text: &str) -> Option<i64> {
    let unsigned = text.trim_start_matches(['+', '-']);
    if !unsigned.starts_with(|c: char| c.is_ascii_digit()) {
        return None;
    }
    let digits = text.replace('_', "");
    if unsigned.starts_with('0')
        && let Ok(octal) = i64::from_str_radix(&digits, 8)
    {
        return Some(octal);
    }
    digits.parse().ok()
}

/// Formats a number like Go's `%g`.
fn float(value: f64) -> String {
    let scientific = format!("{value:e}");
    let Some((digits, exponent)) = scientific.split_once('e') else { return scientific };
    match exponent.parse::<i32>() {
        Ok(exponent) if !(-4..6).contains(&exponent) => format!("{digits}e{exponent:+03}"),
        _ => value.to_string(),
    }
}
