//! Splits SQL into tokens, so that a semicolon in a string or a comment ends no statement.

/// The rules for strings and comments, with the default settings of each server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::protocols) enum Dialect {
    Postgres,
    MySql,
}

pub(super) enum Token<'a> {
    /// A keyword or a name.
    Word(&'a [u8]),
    Semicolon,
    /// A string or a comment that is still open at the end of the text.
    Unterminated,
    Other,
}

/// Splits off the first token, unless the text is empty.
pub(super) fn next_token(text: &[u8], dialect: Dialect) -> Option<(Token<'_>, &[u8])> {
    use Dialect::{MySql, Postgres};
    let rest = match (text, dialect) {
        ([], _) => return None,
        ([b';', rest @ ..], _) => return Some((Token::Semicolon, rest)),
        ([b'E' | b'e', quote @ b'\'', rest @ ..], Postgres)
        | ([quote @ (b'\'' | b'"'), rest @ ..], MySql) => after_escaped_string(*quote, rest),
        ([quote @ (b'\'' | b'"'), rest @ ..], Postgres) | ([quote @ b'`', rest @ ..], MySql) => {
            after(&[*quote], rest)
        }
        ([b'$', rest @ ..], Postgres) => match dollar_quote(text) {
            Some(quote) => after(quote, &text[quote.len()..]),
            None => Some(rest),
        },
        ([b'-', b'-', ..], Postgres) | ([b'-', b'-', ..=b' ', ..] | [b'#', ..], MySql) => {
            Some(after(b"\n", text).unwrap_or_default())
        }
        ([b'/', b'*', rest @ ..], Postgres) => after_nested_comment(rest),
        ([b'/', b'*', rest @ ..], MySql) => after(b"*/", rest),
        ([b'A'..=b'Z' | b'a'..=b'z', ..], _) => {
            let length = text.iter().take_while(|it| is_in_name(**it) || **it == b'$').count();
            return Some((Token::Word(&text[..length]), &text[length..]));
        }
        ([_, rest @ ..], _) => Some(rest),
    };
    Some(match rest {
        Some(rest) => (Token::Other, rest),
        None => (Token::Unterminated, &[]),
    })
}

fn is_in_name(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_' || !byte.is_ascii()
}

/// Returns the `$$` or `$tag$` with which a text begins. `$1` is a parameter.
fn dollar_quote(text: &[u8]) -> Option<&[u8]> {
    let tag_length = text[1..].iter().take_while(|it| is_in_name(**it)).count();
    let quote = text.get(..tag_length + 2)?;
    (quote.ends_with(b"$") && !quote[1].is_ascii_digit()).then_some(quote)
}

/// Returns the text after the first occurrence of `end`.
fn after<'a>(end: &[u8], text: &'a [u8]) -> Option<&'a [u8]> {
    let start = text.windows(end.len()).position(|it| it[0] == end[0] && it == end)?;
    Some(&text[start + end.len()..])
}

/// Skips the rest of a string in which a backslash, or a second quote, escapes a quote.
fn after_escaped_string(quote: u8, mut text: &[u8]) -> Option<&[u8]> {
    loop {
        text = match text {
            [] => return None,
            [b'\\', _, rest @ ..] => rest,
            [first, second, rest @ ..] if *first == quote && *second == quote => rest,
            [first, rest @ ..] if *first == quote => return Some(rest),
            [_, rest @ ..] => rest,
        };
    }
}

fn after_nested_comment(mut text: &[u8]) -> Option<&[u8]> {
    let mut depth = 1_usize;
    while depth > 0 {
        (depth, text) = match text {
            [] => return None,
            [b'/', b'*', rest @ ..] => (depth + 1, rest),
            [b'*', b'/', rest @ ..] => (depth - 1, rest),
            [_, rest @ ..] => (depth, rest),
        };
    }
    Some(text)
}
