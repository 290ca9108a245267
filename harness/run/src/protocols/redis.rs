//! The commands of Redis. Each is an array of strings, the first of which is its name.
//!
//! An inline command is not read, because any line of text looks like one, even a password.

use super::messages::{Grammar, NoMessage, Reading};
use super::request::{Protocol, kind};

pub(super) const GRAMMAR: Grammar = Grammar { protocol: Protocol::Redis, recognises, length, read };

/// A longer string is not the name of a command.
const NAME_BYTES_MAX: usize = 100;

fn recognises(bytes: &[u8]) -> bool {
    matches!(header(b'*', bytes), Ok((1.., [b'$', ..])))
}

fn length(bytes: &[u8]) -> Result<usize, NoMessage> {
    let (strings, mut rest) = header(b'*', bytes)?;
    for _ in 0..strings {
        (_, rest) = string(rest)?;
    }
    Ok(bytes.len() - rest.len())
}

fn read(command: &[u8], reading: &mut Reading<'_>) {
    if let Ok((_, strings)) = header(b'*', command)
        && let Ok((name @ [b'A'..=b'Z' | b'a'..=b'z', ..], _)) = string(strings)
        && name.len() <= NAME_BYTES_MAX
        && name.iter().all(u8::is_ascii_graphic)
    {
        reading.add(kind(&String::from_utf8_lossy(name).to_uppercase()));
    }
}

/// Splits off a string such as `$3\r\nGET\r\n`.
fn string(bytes: &[u8]) -> Result<(&[u8], &[u8]), NoMessage> {
    let (length, rest) = header(b'$', bytes)?;
    let (text, rest) = rest.split_at_checked(length).ok_or(NoMessage::Unfinished)?;
    Ok((text, after(b"\r\n", rest)?))
}

/// Splits off a line such as `*3\r\n`, and returns its number.
fn header(marker: u8, bytes: &[u8]) -> Result<(usize, &[u8]), NoMessage> {
    let rest = after(&[marker], bytes)?;
    let (digits, rest) = rest.split_at(rest.iter().take_while(|it| it.is_ascii_digit()).count());
    let rest = after(b"\r\n", rest)?;
    let number = String::from_utf8_lossy(digits).parse().or(Err(NoMessage::Malformed))?;
    Ok((number, rest))
}

fn after<'a>(expected: &[u8], bytes: &'a [u8]) -> Result<&'a [u8], NoMessage> {
    match bytes.strip_prefix(expected) {
        Some(rest) => Ok(rest),
        None if expected.starts_with(bytes) => Err(NoMessage::Unfinished),
        None => Err(NoMessage::Malformed),
    }
}
