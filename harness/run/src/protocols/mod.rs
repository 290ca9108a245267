//! Reads as much of HTTP/1, Redis, PostgreSQL, MySQL and ZooKeeper as it takes to name requests,
//! and the statuses of their responses. Of Kafka, it names only the requests.

mod requests;
mod sql;
mod statuses;

pub(crate) use self::requests::{COMMIT, Protocol, Request, describe};
pub(crate) use self::sql::Prepared;
pub(crate) use self::statuses::{Reply, Statements, Status, statuses};

/// The kind of a request that has only the number of a statement and its data.
const PREPARED: &str = "EXECUTE";
/// How comments of SQL begin and end.
const SQL_COMMENTS: [(&str, &str); 2] = [("/*", "*/"), ("--", "\n")];

/// Skips a value of RESP, the protocol of Redis. None if it is incomplete.
fn after_value(mut bytes: &[u8]) -> Option<&[u8]> {
    let mut left = 1_u64;
    while left > 0 {
        let end = bytes.windows(2).position(|it| it == b"\r\n")?;
        let (kind, line) = bytes[..end].split_first()?;
        // The length of nil is -1.
        let length = str::from_utf8(line).ok().and_then(|it| it.parse::<u32>().ok());
        bytes = &bytes[end + 2..];
        left -= 1;
        match (kind, length) {
            (b'$' | b'=', Some(length)) => bytes = bytes.get(length as usize + 2..)?,
            (b'*' | b'~' | b'>', Some(length)) => left += u64::from(length),
            (b'%', Some(length)) => left += 2 * u64::from(length),
            _ if b"+-:_,#($*".contains(kind) => {}
            _ => return None,
        }
    }
    Some(bytes)
}

/// Returns the first word of a statement. Frameworks put comments before it.
fn sql_verb(query: &[u8]) -> String {
    let query = String::from_utf8_lossy(query);
    let mut rest = query.trim_start_matches(|it: char| it.is_whitespace() || it.is_control());
    while let Some((_, end)) = SQL_COMMENTS.iter().find(|(start, _)| rest.starts_with(start)) {
        rest = rest.split_once(end).map_or("", |(_, after)| after.trim_start());
    }
    first_word(rest.as_bytes())
}

fn first_word(text: &[u8]) -> String {
    let word = text.split(|byte| !byte.is_ascii_alphabetic()).find(|word| !word.is_empty());
    String::from_utf8_lossy(word.unwrap_or_default()).to_uppercase()
}
