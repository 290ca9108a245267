//! Compiles an expression over a record of a history to a term of the checker.
//!
//! The template engine is too slow to run several times for each of a million records. So fields,
//! lists and conditionals become terms of their own. The engine computes the rest from the fields
//! that it uses, and the checker caches that.

mod comparisons;

use std::sync::{Arc, LazyLock};

use checker_base::history::mapping::{Mapping, Term};
use minijinja::value::Value as Item;
use minijinja::{Environment, context};
use serde_json::Value;

use self::comparisons::comparisons;
use super::data::DATA_ENVIRONMENT;
use super::tokens::{Token, tokens};
use super::{Expression, about, check_filters, depth, equality, to_item, to_json};

/// The name of the whole record, for fields whose names are no identifiers.
const RECORD: &str = "record";

/// An absent field is `none`, because recorders omit fields and write `null` interchangeably.
static ENVIRONMENT: LazyLock<Environment<'static>> = LazyLock::new(|| {
    let is_absent = |value: &Item| value.is_none() || value.is_undefined();
    let mut environment = DATA_ENVIRONMENT.clone();
    environment.add_test("undefined", is_absent);
    environment.add_test("defined", move |value: &Item| !is_absent(value));
    for name in ["default", "d"] {
        environment.add_filter(
            name,
            move |value: Item, other: Item| if is_absent(&value) { other } else { value },
        );
    }
    environment.add_test("_ordered", equality::is_ordered);
    environment
});

/// Compiles an expression, and registers its fields in the mapping.
pub fn compile(source: &str, mapping: &mut Mapping) -> Result<Term, String> {
    depth::check_expression(source).map_err(|reason| about("expression", source, &reason))?;
    let whole = Expression::of_code(&ENVIRONMENT, source, source)?;
    check_filters(&ENVIRONMENT, source, source)?;
    let names = whole.variables.names().collect();
    Compiler { source, names, mapping }.term(&tokens(source).collect::<Vec<_>>())
}

/// Returns the path that an expression is; nothing if it computes anything.
pub fn whole_path(source: &str) -> Option<Vec<String>> {
    let tokens: Vec<_> = tokens(source).collect();
    path(&tokens).filter(|(_, rest)| rest.is_empty()).map(|(path, _)| path)
}

struct Compiler<'a> {
    source: &'a str,
    /// The variables of the expression.
    names: Vec<&'a str>,
    mapping: &'a mut Mapping,
}

impl Compiler<'_> {
    /// Compiles conditionals, lists and parentheses to terms, and leaves the rest to the engine.
    fn term(&mut self, tokens: &[Token<'_>]) -> Result<Term, String> {
        let outer = outer(tokens);
        let find = |word| outer.iter().copied().find(|at| is_word(tokens, *at, word));
        let is_group = outer.len() == 1 && tokens.len() > 2;
        let inside = tokens.get(1..tokens.len().saturating_sub(1)).unwrap_or_default();

        // A conditional: `THEN if CONDITION else OTHERWISE`.
        if let (Some(if_at), Some(else_at)) = (find("if"), find("else")) {
            let is_nested_if =
                |at: &usize| (if_at + 1..else_at).contains(at) && is_word(tokens, *at, "if");
            if !outer.iter().any(is_nested_if) {
                let parts = [&tokens[if_at + 1..else_at], &tokens[..if_at], &tokens[else_at + 1..]];
                let [condition, then, otherwise] = parts.map(|part| self.term(part));
                return Ok(Term::If(Box::new([condition?, then?, otherwise?])));
            }
        }

        if is_group && tokens[0].text == "[" {
            return elements(inside)
                .map(|element| self.term(element))
                .collect::<Result<_, _>>()
                .map(Term::List);
        }

        // Parentheses only group if they contain no comma. Otherwise they are a tuple.
        if is_group
            && tokens[0].text == "("
            && elements(inside).all(|element| element.len() == inside.len())
        {
            return self.term(inside);
        }
        self.call(tokens)
    }

    /// Compiles an expression to a call of the engine, with its fields as arguments: `a.b + c`
    /// becomes `fields[0] + fields[1]`.
    fn call(&mut self, tokens: &[Token<'_>]) -> Result<Term, String> {
        let mut code = String::new();
        let mut arguments = Vec::new();
        let mut at = 0;
        // The offset in the source up to which `code` is complete.
        let mut copied = tokens.first().map_or(0, |first| first.start);
        while at < tokens.len() {
            let found = if self.is_variable(tokens, at) { path(&tokens[at..]) } else { None };
            let Some((path, rest)) = found else {
                at += 1;
                continue;
            };
            let next: Vec<_> = rest.iter().take(6).map(|token| token.text).collect();
            let field = self.mapping.field(path, allows_absence(&next));
            // An expression that is only a field needs no engine.
            if at == 0 && matches!(next[..], [] | ["|", "default", "(", "none", ")"]) {
                return Ok(field);
            }
            let before_field = &self.source[copied..tokens[at].start];
            code += &format!("{before_field}fields[{}]", arguments.len());
            arguments.push(field);
            at = tokens.len() - rest.len();
            copied = tokens[at - 1].range().end;
        }
        code += &self.source[copied..tokens.last().map_or(0, |last| last.range().end)];

        let strict = equality::rewritten(&equality::with_strict_order(&code));
        let expression = Expression::of_code(&ENVIRONMENT, self.source, &strict)?;
        if arguments.is_empty() {
            return Ok(Term::Constant(evaluate(&expression, &[])?.to_string()));
        }
        let comparisons = comparisons(&code, &arguments);
        let call =
            self.mapping.call(arguments, Arc::new(move |fields| evaluate(&expression, fields)));
        Ok(call.with_comparisons(comparisons))
    }

    /// Whether a token is a variable, and not an attribute, a filter, a test or a function.
    fn is_variable(&self, tokens: &[Token<'_>], at: usize) -> bool {
        let before = |back: usize| at.checked_sub(back).map_or("", |at| tokens[at].text);
        self.names.contains(&tokens[at].text)
            && !matches!((before(2), before(1)), (_, "." | "|" | "is") | ("is", "not"))
            && !tokens.get(at + 1).is_some_and(|next| matches!(next.text, "(" | "="))
    }
}

fn evaluate(expression: &Expression, fields: &[Value]) -> Result<Value, String> {
    let fields = Item::from(fields.iter().map(to_item).collect::<Vec<_>>());
    to_json(&expression.value(&context! { fields })?).map_err(|error| error.to_string())
}

/// Whether the tokens after a field provide for its absence.
fn allows_absence(next: &[&str]) -> bool {
    matches!(
        next,
        ["|", "default" | "d", ..]
            | ["is", "defined" | "undefined", ..]
            | ["is", "not", "defined", ..]
    )
}

/// Splits off a leading path such as `a.b[0]['c d']`.
fn path<'t, 's>(tokens: &'t [Token<'s>]) -> Option<(Vec<String>, &'t [Token<'s>])> {
    let (first, mut rest) = tokens.split_first()?;
    let mut path = Vec::new();
    if first.text != RECORD {
        path.push(first.text.to_string());
    }
    loop {
        let next: Vec<_> = rest.iter().take(3).map(|token| token.text).collect();
        let (name, length) = match next[..] {
            [".", _, "("] => break,
            [".", name, ..] => (name.to_string(), 2),
            ["[", index, "]"] if let Some(name) = literal(index) => (name, 3),
            _ => break,
        };
        path.push(name);
        rest = &rest[length..];
    }
    Some((path, rest))
}

/// Returns the content of a string or an integer.
fn literal(token: &str) -> Option<String> {
    let is_literal = token.starts_with(|c: char| c.is_ascii_digit() || c == '"' || c == '\'');
    if !is_literal {
        return None;
    }
    let expression = Expression::of_code(&ENVIRONMENT, token, token).ok()?;
    Some(expression.value(&context! {}).ok()?.to_string())
}

/// Lists the positions of the tokens outside of brackets, and of each opening bracket.
fn outer(tokens: &[Token<'_>]) -> Vec<usize> {
    let mut open = 0;
    let is_outer = |at: &usize| {
        let was_open = open;
        open += i32::from(tokens[*at].opens()) - i32::from(tokens[*at].closes());
        was_open == 0
    };
    (0..tokens.len()).filter(is_outer).collect()
}

/// Whether a token is this keyword, and not the name of a field such as `if` or `a.if`.
fn is_word(tokens: &[Token<'_>], at: usize, word: &str) -> bool {
    tokens[at].text == word && at > 0 && tokens[at - 1].text != "."
}

/// Splits tokens at their outer commas.
fn elements<'t, 's>(tokens: &'t [Token<'s>]) -> impl Iterator<Item = &'t [Token<'s>]> {
    let ends = outer(tokens).into_iter().filter(|at| tokens[*at].text == ",").chain([tokens.len()]);
    let parts = ends.scan(0, |start, end| Some(&tokens[std::mem::replace(start, end + 1)..end]));
    parts.filter(|part| !part.is_empty())
}
