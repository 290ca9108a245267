//! Finds the fields that an expression of a map compares with constants, so that the checker can
//! determine which of their values no rule covers.

use checker_base::history::mapping::{Comparison, Term};
use serde_json::Value;

use crate::language::ENVIRONMENT;
use crate::tokens::{Token, tokens};

const OPERATORS: [&str; 7] = ["==", "!=", "<", "<=", ">", ">=", "in"];

/// Returns a comparison for each clause with one field and some constants. `code` has `fields[0]`
/// for the first of `fields`, as in `fields[0] in ['a', 'b'] or fields[1] == 5`.
pub(super) fn comparisons(code: &str, fields: &[Term]) -> Vec<Comparison> {
    let tokens: Vec<_> = tokens(code).collect();
    let clauses = tokens.split(|token| matches!(token.text, "and" | "or" | "if" | "else"));
    clauses.filter_map(|clause| comparison(clause, fields)).collect()
}

fn comparison(clause: &[Token<'_>], fields: &[Term]) -> Option<Comparison> {
    let texts: Vec<_> = clause.iter().map(|token| token.text).collect();
    let mut compared = Vec::new();
    let mut constants = Vec::new();
    let mut is_direct = has_operator(&texts) && !has_subscript(&texts);
    let mut rest = &texts[..];
    while let [first, ..] = rest {
        let mut length = 1;
        match rest {
            ["fields", "[", index, "]", ..] => {
                compared.push(fields.get(index.parse::<usize>().ok()?)?);
                length = 4;
            }
            ["-", digits, ..] if let Ok(number) = digits.parse::<i64>() => {
                constants.push(Value::from(-number));
                length = 2;
            }
            ["(" | ")" | "[" | "]" | "," | "not", ..] => {}
            _ if OPERATORS.contains(first) => {}
            _ => match constant(first) {
                Some(constant) => constants.push(constant),
                None => is_direct = false,
            },
        }
        rest = &rest[length..];
    }
    let is_limit = texts.iter().any(|text| text.starts_with(['<', '>']));
    match compared[..] {
        [Term::Field(slot)] if !constants.is_empty() => {
            Some(Comparison::new(*slot, constants, is_direct, is_limit))
        }
        _ => None,
    }
}

fn has_operator(clause: &[&str]) -> bool {
    clause.iter().any(|text| OPERATORS.contains(text))
}

/// Whether a clause takes a part of a value, as `code[0]` and `['get', 'put'][kind]` do. Any other
/// bracket begins a list, or belongs to the name of a field.
fn has_subscript(clause: &[&str]) -> bool {
    clause.windows(2).any(|pair| match pair {
        ["fields" | "(" | "[" | "," | "not", _] => false,
        [before, "["] => !OPERATORS.contains(before),
        _ => false,
    })
}

fn constant(token: &str) -> Option<Value> {
    let value = ENVIRONMENT.compile_expression(token).ok()?.eval(()).ok()?;
    let is_literal = !value.is_undefined() && value.as_object().is_none();
    if is_literal { serde_json::to_value(value).ok() } else { None }
}
