//! Lists the variables that an expression or a template uses.
//!
//! The engine's `undeclared_variables` misses the subject of a slice: it finds nothing in `a[1:]`.
//! So it gets a copy of the source in which each slice is a call, `a(1,)`.

use std::collections::HashSet;

use super::depth::code_ranges;
use crate::language::ENVIRONMENT;
use crate::tokens::{Token, tokens};

/// Each variable with the attributes that follow it, such as `state.balance`.
#[derive(Debug, Default)]
pub(crate) struct Variables {
    pub(crate) paths: HashSet<String>,
}

impl Variables {
    pub(crate) fn of_expression(source: &str) -> Result<Self, minijinja::Error> {
        let compiled = ENVIRONMENT.compile_expression_owned(without_slices(source))?;
        Ok(Self { paths: compiled.undeclared_variables(true) })
    }

    pub(crate) fn of_template(source: &str) -> Result<Self, minijinja::Error> {
        let mut text = String::new();
        let mut copied = 0;
        for code in code_ranges(source) {
            text += &source[copied..code.start];
            copied = code.end;
            text += &without_slices(&source[code]);
        }
        text += &source[copied..];
        Ok(Self { paths: ENVIRONMENT.template_from_str(&text)?.undeclared_variables(true) })
    }

    /// Lists the variables without their attributes.
    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.paths.iter().filter_map(|path| path.split('.').next())
    }
}

fn without_slices(code: &str) -> String {
    let mut text = String::new();
    let mut copied = 0;
    let mut previous = "";
    // The offset of each open bracket in `text`, and its token.
    let mut open: Vec<(usize, Token<'_>)> = Vec::new();
    for token in tokens(code) {
        text += &code[copied..token.start];
        copied = token.range().end;
        match (token.text, open.last()) {
            (":", Some((at, Token { text: "[", .. }))) => {
                text.replace_range(*at..=*at, "(");
                text += if matches!(previous, "[" | ":") { "0," } else { "," };
            }
            ("]", Some((at, _))) if text[*at..].starts_with('(') => text += ")",
            _ => text += token.text,
        }
        if token.opens() {
            open.push((text.len() - 1, token));
        } else if token.closes() {
            open.pop();
        }
        previous = token.text;
    }
    text + &code[copied..]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sorted(variables: Variables) -> String {
        Vec::from_iter(std::collections::BTreeSet::from_iter(variables.paths)).join(" ")
    }

    #[test]
    fn subject_and_bounds_of_a_slice_are_used() {
        for (source, expected) in [
            ("a[1:]", "a"),
            ("a.b[:c][::-1][:]", "a.b c"),
            ("(a | list)[b[1:][0]:c:d]", "a b c d"),
            ("[{ 'x[:]': a[{1: 2}[b]:] }]", "a b"),
        ] {
            assert_eq!(sorted(Variables::of_expression(source).unwrap()), expected);
        }
        let template = "[::1] it's {{ a[1:] }}{% for b in c[:2] %}{{ b[1:] }}{% endfor %}";
        assert_eq!(sorted(Variables::of_template(template).unwrap()), "a c");
    }
}
