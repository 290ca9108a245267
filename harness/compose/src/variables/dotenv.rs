//! The syntax of `.env` and `env_file`. Errors quote no values, which may be secrets.

use std::path::Path;
use std::str::Chars;

use anyhow::{Context, Result, bail, ensure};

use super::Variables;

/// Adds the variables of a file. Each can use those before it.
pub(super) fn parse(
    text: &str,
    path: &Path,
    raw: bool,
    variables: &mut Variables<'_>,
) -> Result<()> {
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        let offset = text.len() - rest.len();
        let line = || format!("line {}", 1 + text[..offset].matches('\n').count());
        rest = statement(rest, path, raw, variables).with_context(line)?.trim_start();
    }
    Ok(())
}

/// Reads a comment or an assignment, and returns the text after it.
fn statement<'t>(
    text: &'t str,
    path: &Path,
    raw: bool,
    variables: &mut Variables<'_>,
) -> Result<&'t str> {
    let (line, next) = first_line(text);
    // A line with many statements is scanned once for each of them, so each scan is charged.
    variables.budget.spend(line.len())?;
    if line.starts_with('#') {
        return Ok(next);
    }
    let separator = line.find(['=', ':']);
    let name = name(&line[..separator.unwrap_or(line.len())])?;
    let (value, rest) = match separator {
        // A bare name inherits its value.
        None => (variables.wanted(name)?, next),
        Some(place) if raw => (Some(line[place + 1..].into()), next),
        Some(place) => {
            variables.secrets.note_assignment(name, &line[place + 1..]);
            let (value, rest) = value(&text[place + 1..], variables)?;
            (Some(value), rest)
        }
    };
    if let Some(value) = value {
        let value = variables.secrets.hide(name, value, Some(path));
        variables.own.insert(name.into(), value);
    }
    Ok(rest)
}

fn name(text: &str) -> Result<&str> {
    let exported = text.strip_prefix("export").filter(|rest| rest.starts_with([' ', '\t']));
    let name = exported.unwrap_or(text).trim();
    let is_valid = name.chars().all(|c| c.is_alphanumeric() || "_.-[]".contains(c));
    ensure!(is_valid && !name.is_empty(), "expected NAME=VALUE");
    Ok(name)
}

/// Returns a value, and the text after it.
fn value<'t>(text: &'t str, variables: &Variables<'_>) -> Result<(String, &'t str)> {
    let text = text.trim_start_matches([' ', '\t']);
    if let Some(text) = text.strip_prefix('\'') {
        return quoted(text, '\'');
    }
    let (value, rest) = match text.strip_prefix('"') {
        Some(text) => quoted(text, '"')?,
        None => {
            let (line, rest) = first_line(text);
            (line.split(" #").next().unwrap_or_default().trim_end().into(), rest)
        }
    };
    Ok((variables.substitute(&value)?, rest))
}

/// Reads up to the closing quote. Within single quotes, only the quote has an escape.
fn quoted(text: &str, quote: char) -> Result<(String, &str)> {
    let mut value = String::new();
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        if c == quote {
            return Ok((value, chars.as_str()));
        }
        if c != '\\' {
            value.push(c);
            continue;
        }

        let Some(escaped) = chars.next() else { break };
        let has_escapes = quote == '"';
        if escaped == quote {
            value.push(quote);
        } else if has_escapes && escaped == '0' {
            value.push(octal(&mut chars).unwrap_or('\\'));
        } else if has_escapes && let Some(meaning) = escape(escaped) {
            value += meaning;
        } else {
            value.extend(['\\', escaped]);
        }
    }
    bail!("the quote is not closed")
}

/// Reads the three digits after `\0`.
fn octal(chars: &mut Chars<'_>) -> Option<char> {
    let (digits, rest) = chars.as_str().split_at_checked(3)?;
    // `from_str_radix` would accept a sign.
    if digits.starts_with('+') {
        return None;
    }
    let code = u8::from_str_radix(digits, 8).ok()?;
    *chars = rest.chars();
    Some(code.into())
}

fn escape(c: char) -> Option<&'static str> {
    Some(match c {
        'a' => "\x07",
        'b' => "\x08",
        'f' => "\x0c",
        'n' => "\n",
        'r' => "\r",
        't' => "\t",
        'v' => "\x0b",
        '\\' => "\\",
        // The value is substituted later, which turns `$$` into a literal `$`.
        '$' => "$$",
        _ => return None,
    })
}

fn first_line(text: &str) -> (&str, &str) {
    text.split_once('\n').unwrap_or((text, ""))
}
