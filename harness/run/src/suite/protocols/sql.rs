//! Reads responses of PostgreSQL and MySQL. A write takes effect when its transaction commits.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::bytes::Regex;

use super::{Meaning, Status, compile, find, group};

struct Patterns {
    postgres_request: Regex,
    postgres_response: Regex,
    /// The group is the first error, or else the tag of a command without results.
    postgres_text: Regex,
    /// The tag of a write that changed rows.
    postgres_rows: Regex,
    /// An OK packet. The groups are its count of rows and its first byte of flags.
    mysql_ok: Regex,
    mysql_commit: Regex,
}

static PATTERNS: LazyLock<Patterns> = LazyLock::new(|| {
    let error = r"^.*?E\x00...S(?:ERROR|FATAL)\x00.*?\x00M([^\x00]*)";
    let number = r"(?:[\x00-\xfa]|\xfc..|\xfd...|\xfe.{8})";
    Patterns {
        postgres_request: compile(r"^(?:[BCDEFHPQSXcdfp]\x00|\x00\x00..(?:\x00\x03|\x04\xd2))"),
        postgres_response: compile(r"^\w(?:\x00\x00|$)"),
        postgres_text: compile(&format!(r"{error}|^(?:[1-3n]\x00{{3}}\x04)*C\x00{{3}}.([^\x00]*)")),
        postgres_rows: compile(r"C\x00{3}.(?:INSERT 0|UPDATE|DELETE|MERGE) [1-9]\d*\x00"),
        mysql_ok: compile(&format!(r"^..\x00\x01\x00({number}){number}(.)")),
        mysql_commit: compile(r"^....\x03.*\b(?i:commit)\b"),
    }
});

/// The ports of the clients whose open transaction has changed rows.
#[derive(Default)]
pub(in crate::suite) struct Transactions(BTreeSet<u16>);

struct Response<'a> {
    text: &'a [u8],
    has_rows: bool,
    transaction: Transaction,
}

enum Transaction {
    Open,
    Committed,
    Lost,
}

impl Transactions {
    /// None if the protocol is another one.
    pub(super) fn status(&mut self, client: u16, request: &[u8], bytes: &[u8]) -> Option<Status> {
        let response = postgres(request, bytes).or_else(|| mysql(request, bytes))?;
        let has_rows = self.0.remove(&client) || response.has_rows;
        match response.transaction {
            Transaction::Committed if has_rows => {
                return Some(Status::new(Meaning::Write, response.text));
            }
            Transaction::Open if has_rows => drop(self.0.insert(client)),
            _ => {}
        }
        Some(Status::new(Meaning::NoEffect, response.text))
    }
}

fn postgres<'a>(request: &[u8], response: &'a [u8]) -> Option<Response<'a>> {
    let has = |part: &[u8]| find(response, part).is_some();
    let has_copied = matches!(request, [b'd' | b'c', ..]) && has(b"COPY ") && !has(b"COPY 0");
    let has_rows = has_copied || PATTERNS.postgres_rows.is_match(response);
    let transaction = match response.ends_with(b"Z\0\0\0\x05I") {
        _ if has(b"ROLLBACK\0") || has(b"SERROR\0") => Transaction::Lost,
        true if has_rows || has(b"COMMIT\0") => Transaction::Committed,
        true => Transaction::Lost,
        false => Transaction::Open,
    };
    let is_postgres = PATTERNS.postgres_request.is_match(request)
        && PATTERNS.postgres_response.is_match(response);
    is_postgres.then(|| Response {
        text: group(&PATTERNS.postgres_text, response).unwrap_or_default(),
        has_rows,
        transaction,
    })
}

fn mysql<'a>(request: &[u8], response: &'a [u8]) -> Option<Response<'a>> {
    // A packet begins with its length in three bytes, and its number.
    let ([_, _, 0, number @ 0..=8, command, ..], [_, _, 0, 1..=9, rest @ ..]) = (request, response)
    else {
        return None;
    };
    if request.starts_with(&[0, 0]) || response.starts_with(&[0, 0]) {
        return None;
    }
    // A query, or an execution of a prepared statement.
    let ok = PATTERNS.mysql_ok.captures(response).filter(|_| matches!(command, 0x03 | 0x17));
    let has_rows = ok.as_ref().is_some_and(|it| it[1] != [0]);
    let is_commit = PATTERNS.mysql_commit.is_match(request);
    let transaction = match ok.as_ref().is_some_and(|it| it[2][0] & 1 == 0) {
        // A new connection may have the port of an earlier one.
        _ if *number > 0 || rest.starts_with(&[0xff]) => Transaction::Lost,
        true if has_rows || is_commit => Transaction::Committed,
        // A prepared COMMIT looks like a prepared ROLLBACK.
        true => Transaction::Lost,
        false => Transaction::Open,
    };
    let text: &[u8] = match rest {
        [0xff, ..] => rest.get(9..).unwrap_or_default(),
        _ if has_rows || is_commit => b"OK",
        _ if ok.is_some() => b"OK 0",
        _ => b"",
    };
    Some(Response { text, has_rows, transaction })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns whether each response shows a write.
    fn writes(exchanges: &[(&[u8], &[u8])]) -> Vec<bool> {
        let mut transactions = Transactions::default();
        let statuses = exchanges.iter().map(|it| transactions.status(1, it.0, it.1).unwrap());
        statuses.map(|it| it.meaning == Meaning::Write).collect()
    }

    #[test]
    fn rows_of_postgres_count_when_they_are_committed() {
        let query = |response: &'static [u8]| (&b"Q\0\0\0\x05\0"[..], response);
        let insert = query(b"C\0\0\0\x0fINSERT 0 1\0Z\0\0\0\x05T");
        let commit = query(b"C\0\0\0\x0bCOMMIT\0Z\0\0\0\x05I");
        let rollback = query(b"C\0\0\0\x0dROLLBACK\0Z\0\0\0\x05I");
        assert_eq!(writes(&[insert, commit, commit]), [false, true, false]);
        assert_eq!(writes(&[insert, rollback, commit]), [false; 3]);
        assert_eq!(writes(&[query(b"C\0\0\0\x0dUPDATE 1\0Z\0\0\0\x05I")]), [true]);
    }

    #[test]
    fn rows_of_mysql_count_when_they_are_committed() {
        let insert = (&b"\x07\0\0\0\x03INSERT"[..], &b"\x07\0\0\x01\0\x01\xfc\0\x01\x01\0\0\0"[..]);
        let idle = &b"\x07\0\0\x01\0\0\0\x02\0\0\0"[..];
        let (commit, rollback) =
            (&b"\x07\0\0\0\x03COMMIT"[..], &b"\x09\0\0\0\x03/**/ rollback"[..]);
        assert_eq!(writes(&[insert, (commit, idle)]), [false, true]);
        assert_eq!(writes(&[insert, (b"\x0a\0\0\0\x17", idle)]), [false; 2]);
        assert_eq!(writes(&[insert, (rollback, idle), (commit, idle)]), [false; 3]);
    }
}
