//! The arguments that clients generate.

use std::collections::BTreeMap;

use faultline_base::random::Random;
use minijinja::context;
use minijinja::value::{Serde, Value as Item};
use serde_json::Value;

use crate::template::Expression;

/// What `argument` may be.
const FORMS: &str = "an argument is a range (1..100), a list to choose from, `unique`, \
     `client`, the last value that the client saw (`seen`, `seen.revision`), or a mapping of \
     these";

/// How an argument is generated.
#[derive(Clone, Debug)]
pub(super) enum Argument {
    /// `1..100`: a whole number from the first to the last.
    Range(i64, i64),
    /// One of these values.
    Choice(Vec<Value>),
    /// A whole number that no other operation has.
    Unique,
    /// The name of the client.
    Client,
    /// A part of the last result that the client saw of the object.
    Seen(Expression),
    /// Several of them, by name.
    Fields(BTreeMap<String, Self>),
}

/// What arguments are generated from.
pub struct ArgumentSource<'a> {
    random: &'a mut Random,
    unique: &'a mut dyn FnMut() -> i64,
    client: usize,
}

impl<'a> ArgumentSource<'a> {
    pub fn new(random: &'a mut Random, unique: &'a mut dyn FnMut() -> i64, client: usize) -> Self {
        Self { random, unique, client }
    }
}

impl Argument {
    pub(super) fn parse(value: &Value) -> Result<Self, String> {
        Ok(match value {
            Value::String(text) => match text.as_str() {
                "unique" => Self::Unique,
                "client" => Self::Client,
                text if text.starts_with("seen") => {
                    Self::Seen(Expression::parse_with(text, &["seen"])?)
                }
                text => range(text)?,
            },
            Value::Array(values) if values.is_empty() => return Err(FORMS.into()),
            Value::Array(values) => Self::Choice(values.clone()),
            Value::Object(fields) => {
                let field = |(name, value): (&String, &Value)| {
                    Ok::<_, String>((name.clone(), Self::parse(value)?))
                };
                Self::Fields(fields.iter().map(field).collect::<Result<_, _>>()?)
            }
            constant => Self::Choice(vec![constant.clone()]),
        })
    }

    /// Generates an argument. What depends on the client's last result is null until it is filled
    /// in.
    pub(super) fn generate(&self, source: &mut ArgumentSource<'_>) -> Value {
        match self {
            Self::Range(first, last) => {
                let length = last.abs_diff(*first).saturating_add(1);
                first.wrapping_add_unsigned(source.random.below(length)).into()
            }
            Self::Choice(values) => source.random.pick(values).cloned().unwrap_or_default(),
            Self::Unique => (source.unique)().into(),
            Self::Client => format!("c{}", source.client).into(),
            Self::Seen(_) => Value::Null,
            Self::Fields(fields) => {
                let field = |(name, own): (&String, &Self)| (name.clone(), own.generate(source));
                Value::Object(fields.iter().map(field).collect())
            }
        }
    }

    pub(super) fn needs_result(&self) -> bool {
        match self {
            Self::Seen(_) => true,
            Self::Fields(fields) => fields.values().any(Self::needs_result),
            _ => false,
        }
    }

    pub(super) fn renew(&self, argument: &mut Value, unique: &mut dyn FnMut() -> i64) {
        match self {
            Self::Unique => *argument = unique().into(),
            Self::Fields(fields) => {
                for (name, field) in fields {
                    field.renew(&mut argument[name], unique);
                }
            }
            _ => {}
        }
    }

    /// Fills in what depends on the client's last result. A part that the result lacks stays null.
    pub(super) fn fill_in(&self, argument: &mut Value, seen: &Value) {
        match self {
            Self::Seen(expression) => {
                let names = context! { seen => Item::from(Serde(seen)) };
                let item = expression.value(&names).ok();
                let value = item.and_then(|item| serde_json::to_value(item).ok());
                *argument = value.unwrap_or_default();
            }
            Self::Fields(fields) => {
                for (name, field) in fields {
                    field.fill_in(&mut argument[name], seen);
                }
            }
            _ => {}
        }
    }
}

/// Parses `1..100`.
fn range(text: &str) -> Result<Argument, String> {
    let ends = text
        .split_once("..")
        .and_then(|(first, last)| Some((first.trim().parse().ok()?, last.trim().parse().ok()?)));
    match ends {
        Some((first, last)) if first <= last => Ok(Argument::Range(first, last)),
        Some((first, last)) => {
            Err(format!("the range ends at {last}, before its start at {first}"))
        }
        None => Err(format!("`{text}` is not a valid argument: {FORMS}")),
    }
}
