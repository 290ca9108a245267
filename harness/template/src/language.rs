//! The language of templates and expressions: Jinja, with filters for what servers send.

use std::sync::LazyLock;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use minijinja::syntax::SyntaxConfig;
use minijinja::value::{Serde, Value as Item, ValueKind};
use minijinja::{Environment, Error, ErrorKind, UndefinedBehavior, context};
use serde_json::Value;

/// The work that one evaluation may do, in minijinja's unit: about one instruction or 64 bytes.
const FUEL: u64 = 200_000;

/// Settings that all templates and expressions share.
pub(super) static ENVIRONMENT: LazyLock<Environment<'static>> = LazyLock::new(|| {
    let mut environment = Environment::new();
    // A test for a missing field is allowed (`if body.kvs`). Any other use of one is an error.
    environment.set_undefined_behavior(UndefinedBehavior::SemiStrict);
    environment.set_fuel(Some(FUEL));
    // The line end of a request to a line protocol is part of it.
    let syntax = SyntaxConfig::builder().keep_trailing_newline(true).build();
    environment.set_syntax(syntax.expect("the usual marks are well-formed"));
    environment.set_formatter(|output, _, value| {
        // Only the result of an `if` without `else` arrives here undefined. The engine has rejected
        // a missing name or field before.
        if value.is_undefined() {
            return Ok(());
        }
        Ok(output.write_str(&filled_in(value)?)?)
    });
    environment
        .add_filter("base64", |value: &Item| Ok::<_, Error>(STANDARD.encode(filled_in(value)?)));
    environment.add_filter("unbase64", unbase64);
    environment.add_filter("int", int);
    environment.add_filter("hex", hex);
    environment.add_filter("json", |text: &str| {
        let value: Result<Value, _> = serde_json::from_str(text);
        value.map(|value| Item::from(Serde(value))).map_err(|error| invalid(error.to_string()))
    });
    environment
});

/// Whether a value is the result of an `if` without `else` whose condition is false. Only rendering
/// distinguishes it from a missing name or field.
pub(super) fn is_omitted(value: &Item) -> bool {
    value.is_undefined()
        && ENVIRONMENT.render_str("{{ value }}", context! { value => value.clone() }).is_ok()
}

/// Formats a value for insertion into a text. Fails for *none*, which has no spelling that every
/// system understands. Many would store `null` as a value, and then fail a check because of it.
fn filled_in(value: &Item) -> Result<String, Error> {
    if value.is_none() {
        return Err(invalid(
            "a value can be none here, which no text can show; say by `{{ … if … is not none else \
             … }}` what the system understands then"
                .into(),
        ));
    }
    text_of(value)
}

/// Formats a value as JSON writes it, but a text as it is.
pub(super) fn text_of(value: &Item) -> Result<String, Error> {
    match (value.as_str(), value.kind()) {
        (Some(text), _) => Ok(text.to_string()),
        (None, ValueKind::Undefined) => Err(ErrorKind::UndefinedError.into()),
        (None, ValueKind::Invalid) => Err(invalid("not a value".into())),
        _ => serde_json::to_string(value).map_err(|error| invalid(error.to_string())),
    }
}

fn unbase64(text: &str) -> Result<String, Error> {
    let bytes = STANDARD.decode(text).map_err(|error| invalid(format!("not base64: {error}")))?;
    String::from_utf8(bytes).map_err(|_| invalid("not UTF-8 text".into()))
}

/// Converts a text or a number to a whole number. Nothing is rounded, because a value that was
/// changed on its way would cause a false positive.
fn int(value: &Item) -> Result<i64, Error> {
    let number = match value.as_str() {
        Some(text) => text.trim().parse().ok(),
        None if value.kind() == ValueKind::Number => value.as_i64(),
        None => None,
    };
    number.ok_or_else(|| invalid(format!("not a whole number: {value}")))
}

/// Converts hexadecimal digits, with or without `0x`, to a number.
fn hex(text: &str) -> Result<i64, Error> {
    let digits = text.trim().trim_start_matches("0x");
    i64::from_str_radix(digits, 16).map_err(|_| invalid(format!("not hexadecimal: {text}")))
}

pub(super) fn invalid(message: String) -> Error {
    Error::new(ErrorKind::InvalidOperation, message)
}
