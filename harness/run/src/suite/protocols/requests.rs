//! Tells the kinds of request apart by their words.

use std::collections::BTreeSet;

use faultline_base::sanitize::secrets::masked_bytes;

use super::find;

/// The kind of requests without words. It sorts last, so messages name others first.
pub(in crate::suite) const NO_WORDS: &str = "{data}";
/// The words that may name the operation of a request.
const WORDS: usize = 12;

/// Returns the kinds of a request: its first word, alone and with each of the next.
pub(in crate::suite) fn kinds(request: &[u8]) -> BTreeSet<String> {
    let request = command(request);
    let text = masked_bytes(match request {
        // A prepared statement of PostgreSQL or MySQL is executed with only its data.
        [b'B', 0, 0, ..] | [_, _, 0, 0, 0x17, ..] => b"EXECUTE",
        // The length in a message of PostgreSQL may look like a letter.
        [b'P' | b'Q', 0, 0, _, _, text @ ..] => text,
        _ => request,
    });
    let words = match (find(&text, b" HTTP/1."), find(&text, b"\r\n\r\n")) {
        (Some(end), body) => {
            words(&[&text[..end], &text[body.unwrap_or(text.len())..]].concat(), WORDS)
        }
        _ => words(&text, WORDS),
    };
    let mut words = words.split(' ');
    let first = words.next().filter(|it| !it.is_empty()).unwrap_or(NO_WORDS);
    words.map(|word| format!("{first} … {word}")).chain([first.into()]).collect()
}

/// Skips each `COM_STMT_CLOSE` of MySQL, which has no response.
pub(super) fn command(mut request: &[u8]) -> &[u8] {
    while let [5, 0, 0, 0, 0x19, _, _, _, _, rest @ ..] = request {
        request = rest;
    }
    request
}

/// Returns the first words of a message. Those with a digit are values, and short ones occur by
/// chance in binary data.
pub(super) fn words(message: &[u8], count: usize) -> String {
    let message = &message[..message.len().min(256)];
    let words = message.split(|byte| *byte == b'\n').flat_map(|line| {
        let shortest = if is_text(line) { 2 } else { 4 };
        let words = line.split(|byte| !byte.is_ascii_alphanumeric());
        words.filter(move |it| it.len() >= shortest && it.iter().all(u8::is_ascii_alphabetic))
    });
    Vec::from_iter(words.take(count).map(String::from_utf8_lossy)).join(" ")
}

pub(super) fn is_text(message: &[u8]) -> bool {
    message.iter().all(|byte| !byte.is_ascii_control() || byte.is_ascii_whitespace())
}
