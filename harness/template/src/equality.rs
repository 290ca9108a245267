//! Makes `==`, `!=` and `in` compare as JSON does: `true` is not 1, and `false` is not 0.
//!
//! The template engine follows Python there, and its operators cannot be replaced. So `a == b` is
//! rewritten to a test, `(a) is _equal(b)`, before it is compiled.

use std::ops::Range;

use minijinja::value::{Value as Item, ValueKind};
use minijinja::{Environment, Error, ErrorKind, State};

use super::language::invalid;
use super::tokens::{Token, tokens};

/// So many comparisons cost one unit of fuel.
const ITEMS_PER_FUEL: usize = 8;

/// Adds the tests that [`rewritten`] uses, and replaces those for `select` and `reject`.
pub(super) fn add_tests(environment: &mut Environment<'static>) {
    environment.add_test("_equal", |state: &State<'_, '_>, a: &Item, b: &Item| {
        is_equal(state, defined(a)?, defined(b)?)
    });
    environment.add_test("_member", |state: &State<'_, '_>, item: &Item, all: &Item| {
        is_member(state, defined(item)?, defined(all)?)
    });
    for name in ["eq", "equalto", "=="] {
        environment.add_test(name, is_equal);
    }
    for name in ["ne", "!="] {
        environment.add_test(name, |state: &State<'_, '_>, a: &Item, b: &Item| {
            is_equal(state, a, b).map(|is_equal| !is_equal)
        });
    }
    environment.add_test("in", |state: &State<'_, '_>, item: &Item, all: &Item| {
        if is_list(all) {
            is_member(state, item, all)
        } else {
            minijinja::tests::is_in(state, item, all)
        }
    });
}

/// Returns a well-formed expression with tests in place of the operators.
pub(super) fn rewritten(source: &str) -> String {
    edited(source, Comparison::equality)
}

/// Rewrites `a < b <= c` to `[a, '<', b, '<=', c] is _ordered()`, for [`is_ordered`].
pub(super) fn with_strict_order(source: &str) -> String {
    edited(source, Comparison::order)
}

/// Evaluates operands with operators between them. The engine would order different types by
/// their kind, so that `status < 300` held for no string, and for every absent field.
pub(super) fn is_ordered(chain: Vec<Item>) -> Result<bool, Error> {
    // Each link is `[a, operator, b]`, and shares `b` with the next.
    chain.windows(3).step_by(2).try_fold(true, |holds, link| {
        let a = &link[0];
        let b = &link[2];
        if a.kind() != b.kind() || defined(a)?.is_none() {
            let a = a.kind();
            let b = b.kind();
            return Err(invalid(format!(
                "{a} and {b} have no order; convert with `| int`, or test `is number` first"
            )));
        }
        let sign = if a == b {
            '='
        } else if a < b {
            '<'
        } else {
            '>'
        };
        // An operator holds if it contains the sign: `<=` holds for `<` and for `=`.
        Ok(holds && link[1].as_str().is_some_and(|operator| operator.contains(sign)))
    })
}

/// Applies the edits that `rewrite` makes to each comparison of the source.
fn edited(source: &str, rewrite: Rewrite) -> String {
    let mut edits = edits(source, rewrite);
    edits.sort_by_key(|(range, _)| (range.start, range.end));
    let mut text = String::new();
    let mut copied = 0;
    for (range, replacement) in edits {
        text.extend([&source[copied..range.start], replacement]);
        copied = range.end;
    }
    text + &source[copied..]
}

/// A part of the source, and what replaces it.
type Edit = (Range<usize>, &'static str);

/// Returns the edits of a comparison that ends at an offset.
type Rewrite = fn(Comparison, usize) -> Vec<Edit>;

/// The source since the last token that binds less tightly than a comparison.
struct Comparison {
    start: usize,
    /// Its operators of equality and of order, each with its replacement.
    tests: Vec<Edit>,
    orders: Vec<Edit>,
}

impl Comparison {
    fn at(start: usize) -> Self {
        Self { start, tests: Vec::new(), orders: Vec::new() }
    }

    /// Rewrites a single `==`, `!=` or `in` to a test. A chain such as `a == b == c` stays as it
    /// is.
    fn equality(self, end: usize) -> Vec<Edit> {
        match (&self.tests[..], &self.orders[..]) {
            ([test], []) => vec![(self.start..self.start, "("), test.clone(), (end..end, ")")],
            _ => Vec::new(),
        }
    }

    /// Rewrites a chain of `<`, `<=`, `>` and `>=` to a list with the test `_ordered`.
    fn order(self, end: usize) -> Vec<Edit> {
        let ends = [(self.start..self.start, "["), (end..end, "] is _ordered()")];
        match (&self.tests[..], &self.orders[..]) {
            ([], orders @ [_, ..]) => [orders, &ends].concat(),
            _ => Vec::new(),
        }
    }
}

/// Splits the source into comparisons, and collects the edits of each.
fn edits(source: &str, rewrite: Rewrite) -> Vec<Edit> {
    let mut edits = Vec::new();
    // The comparisons that open brackets have interrupted.
    let mut outer = Vec::new();
    let mut current = Comparison::at(0);
    let mut tokens = without_names(source).peekable();
    while let Some(token) = tokens.next() {
        let Range { start, end } = token.range();
        let mut replace = |end, test| current.tests.push((start..end, test));
        match token.text {
            "==" => replace(end, ") is _equal("),
            "!=" => replace(end, ") is not _equal("),
            "in" => replace(end, ") is _member("),
            "not" if let Some(next) = tokens.next_if(|next| next.text == "in") => {
                replace(next.range().end, ") is not _member(");
            }
            "<" => current.orders.push((start..end, ", '<', ")),
            "<=" => current.orders.push((start..end, ", '<=', ")),
            ">" => current.orders.push((start..end, ", '>', ")),
            ">=" => current.orders.push((start..end, ", '>=', ")),
            "and" | "or" | "not" | "if" | "else" | "," | ":" | "=" => {
                edits.extend(rewrite(std::mem::replace(&mut current, Comparison::at(end)), start));
            }
            _ if token.opens() => outer.push(std::mem::replace(&mut current, Comparison::at(end))),
            _ if token.closes() => {
                let Some(enclosing) = outer.pop() else { continue };
                edits.extend(rewrite(std::mem::replace(&mut current, enclosing), start));
            }
            _ => {}
        }
    }
    edits.extend(rewrite(current, source.len()));
    edits
}

/// Returns the tokens without the names of fields, filters and tests, which may look like
/// operators: `state.in`, `a is not in(b)`.
fn without_names(source: &str) -> impl Iterator<Item = Token<'_>> {
    let mut before = "";
    tokens(source).filter(move |token| {
        let is_name = matches!(before, "." | "|" | "is");
        // In `is not NAME`, `before` stays `is`, so that the name is dropped as well.
        if (before, token.text) != ("is", "not") {
            before = if is_name { "" } else { token.text };
        }
        !is_name
    })
}

/// Whether two values are equal as JSON.
fn is_equal(state: &State<'_, '_>, a: &Item, b: &Item) -> Result<bool, Error> {
    if is_list(a) && is_list(b) {
        let mut others = b.try_iter()?;
        let differs = |item: Item| match others.next() {
            Some(other) => is_equal(state, &item, &other).map(|is_equal| !is_equal),
            None => Ok(true),
        };
        return Ok(!any(state, a, differs)? && others.next().is_none());
    }
    if a.kind() == ValueKind::Map && b.kind() == ValueKind::Map {
        let differs = |key: Item| Ok(!is_equal(state, &a.get_item(&key)?, &b.get_item(&key)?)?);
        return Ok(a.len() == b.len() && !any(state, a, differs)?);
    }
    Ok(a.kind() == b.kind() && a == b)
}

fn is_member(state: &State<'_, '_>, item: &Item, all: &Item) -> Result<bool, Error> {
    if is_list(all) {
        return any(state, all, |other| is_equal(state, item, &other));
    }
    match all.kind() {
        ValueKind::Map | ValueKind::String => minijinja::tests::is_in(state, item, all),
        kind => Err(invalid(format!("`in` needs a list, a mapping or a string, not {kind}"))),
    }
}

/// Whether a condition holds for any item. That costs fuel, because a list may be lazy and huge.
fn any(
    state: &State<'_, '_>,
    items: &Item,
    mut holds: impl FnMut(Item) -> Result<bool, Error>,
) -> Result<bool, Error> {
    for (index, item) in items.try_iter()?.checked().enumerate() {
        state.consume_fuel(u64::from(index.is_multiple_of(ITEMS_PER_FUEL)))?;
        if holds(item?)? {
            return Ok(true);
        }
    }
    Ok(false)
}

fn is_list(item: &Item) -> bool {
    matches!(item.kind(), ValueKind::Seq | ValueKind::Iterable)
}

fn defined(item: &Item) -> Result<&Item, Error> {
    if item.is_undefined() { Err(ErrorKind::UndefinedError.into()) } else { Ok(item) }
}
