//! Rejects expressions and templates that would overflow the stack of the template engine.
//!
//! The engine limits nested brackets and blocks. But it also recurses once for each operator of a
//! chain such as `1 + 1 + …`, and for each `elif`. Items of a list do not add up.

use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

use crate::tokens::{Token, tokens};

/// The most tokens on a path from a whole expression to its innermost part.
const TOKENS_MAX: usize = 2_000;
/// The most `elif`s of a template.
const BRANCHES_MAX: usize = 200;

/// The beginning of a raw block, an expression, a statement or a comment.
static OPENING: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\{%[-+]?\s*raw\s*[-+]?%\}|\{[{%#]").expect("the pattern is well-formed")
});
static END_OF_RAW: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\{%[-+]?\s*endraw\s*[-+]?%\}").expect("the pattern is well-formed")
});

/// Checks an expression. The error completes a sentence about it.
pub(crate) fn check_expression(source: &str) -> Result<(), String> {
    if depth(tokens(source)) > TOKENS_MAX {
        return Err(format!(
            "it is too long: more than {TOKENS_MAX} names, values and operators in one chain. \
             Split it, or use a list with a filter such as `sum`"
        ));
    }
    Ok(())
}

/// Checks all expressions and statements of a template.
pub(crate) fn check_template(source: &str) -> Result<(), String> {
    let mut branches = 0;
    for code in code_ranges(source).into_iter().map(|range| &source[range]) {
        check_expression(code)?;
        branches += tokens(code).filter(|token| token.text == "elif").count();
    }
    if branches > BRANCHES_MAX {
        Err(format!("it is too long: more than {BRANCHES_MAX} `elif`s. Use a mapping"))
    } else {
        Ok(())
    }
}

/// Returns where the expressions and statements of a template are.
pub(crate) fn code_ranges(source: &str) -> Vec<Range<usize>> {
    let mut ranges = Vec::new();
    let mut at = 0;
    while let Some(opening) = OPENING.find_at(source, at) {
        let start = opening.end();
        let rest = &source[start..];
        let length = match opening.as_str() {
            "{#" => rest.find("#}"),
            "{{" | "{%" => {
                let length = code_length(rest);
                ranges.push(start..start + length);
                Some(length)
            }
            _ => END_OF_RAW.find(rest).map(|end| end.end()),
        };
        at = start + length.unwrap_or(rest.len());
    }
    ranges
}

/// Returns the offset of the brace that ends an expression or a statement.
fn code_length(source: &str) -> usize {
    let mut open = 0_usize;
    let end = tokens(source).find(|token| {
        let is_end = open == 0 && token.text == "}";
        open = (open + usize::from(token.opens())).saturating_sub(usize::from(token.closes()));
        is_end
    });
    end.map_or(source.len(), |end| end.start)
}

/// What is known of the items between two brackets.
#[derive(Default)]
struct Group {
    /// The depth of the deepest earlier item.
    earlier: usize,
    /// The tokens of the current item, without those in brackets.
    tokens: usize,
    /// The depth of the deepest brackets in the current item.
    inner: usize,
}

impl Group {
    fn depth(&self) -> usize {
        self.earlier.max(self.tokens + self.inner)
    }
}

/// Returns an upper bound of the depth of the syntax tree.
fn depth<'a>(tokens: impl Iterator<Item = Token<'a>>) -> usize {
    let mut outer = Vec::new();
    let mut group = Group::default();
    // Closing a bracket adds the depth of its content to the enclosing item.
    let close =
        |inner: Group, outer: Group| Group { inner: outer.inner.max(inner.depth()), ..outer };
    for token in tokens {
        group.tokens += 1;
        if token.opens() {
            outer.push(std::mem::take(&mut group));
        } else if token.text == "," {
            group = Group { earlier: group.depth(), ..Group::default() };
        } else if let Some(outer) = outer.pop_if(|_| token.closes()) {
            group = close(group, outer);
        }
    }
    // Close the brackets that a malformed expression leaves open.
    outer.into_iter().rfold(group, close).depth()
}
