//! Names the statements that a request of PostgreSQL or MySQL executes.
//!
//! A driver may send the text of a statement once for each connection, and later only its name or
//! number. JDBC does that even with `COMMIT`. So each connection remembers what it has prepared.

mod tokens;

use std::collections::BTreeMap;

use faultline_spec::workload::{RequestKind, RequestPurpose};

pub(super) use self::tokens::Dialect;
use self::tokens::{Token, next_token};
use super::first_word;
use super::messages::Reading;
use super::request::{COMMIT, EXECUTE, PREPARE, kind};

/// The most statements that are remembered for one connection.
const STATEMENTS_MAX: usize = 10_000;
/// So many words at the beginning of a statement decide its kinds, as in `XA COMMIT`.
const LEADING_WORDS: usize = 2;

/// The kinds of the statements in a text.
#[derive(Clone, Debug)]
pub(super) struct Text {
    kinds: Vec<RequestKind>,
    /// The first word of each statement.
    verbs: Vec<String>,
    /// Whether it is known where each statement begins.
    is_complete: bool,
}

/// The texts that a connection has prepared, by their names or numbers.
#[derive(Debug, Default)]
pub(super) struct Prepared(BTreeMap<Vec<u8>, Text>);

impl Text {
    pub(super) fn read(mut text: &[u8], dialect: Dialect) -> Self {
        let mut statements = vec![Vec::new()];
        let mut is_complete = true;
        while let Some((token, rest)) = next_token(text, dialect) {
            let words = statements.last_mut().expect("it begins with one statement");
            match token {
                Token::Word(word) if words.len() < LEADING_WORDS => words.push(first_word(word)),
                Token::Semicolon if !words.is_empty() => statements.push(Vec::new()),
                Token::Unterminated => is_complete = false,
                _ => {}
            }
            text = rest;
        }
        // The server has other rules for quotes, so a later "statement" may be part of a password.
        if !is_complete {
            statements.truncate(1);
        }
        let kinds = statements.iter().flat_map(|words| kinds_of_statement(words, dialect));
        let verbs = statements.iter().filter_map(|words| words.first().cloned());
        Self { kinds: kinds.collect(), verbs: verbs.collect(), is_complete }
    }
}

impl Prepared {
    pub(super) fn remove(&mut self, name: &[u8]) {
        self.0.remove(name);
    }

    /// Gives a text a second name.
    pub(super) fn copy(&mut self, name: &[u8], other: &[u8]) {
        if let Some(text) = self.0.get(name).filter(|_| self.0.len() < STATEMENTS_MAX) {
            self.0.insert(other.into(), text.clone());
        }
    }
}

impl Reading<'_> {
    pub(super) fn execute(&mut self, text: &Text) {
        self.is_complete &= text.is_complete;
        self.verbs.clone_from(&text.verbs);
        for kind in &text.kinds {
            self.add(kind.clone());
        }
    }

    pub(super) fn prepare(&mut self, name: &[u8], text: Text) {
        self.session.has_prepared = true;
        self.verbs.clone_from(&text.verbs);
        let Prepared(texts) = &mut self.session.prepared;
        if texts.len() < STATEMENTS_MAX || texts.contains_key(name) {
            texts.insert(name.into(), text);
        }
    }

    pub(super) fn execute_prepared(&mut self, name: &[u8]) {
        let text = match self.session.prepared.0.get(name) {
            Some(text) => text.clone(),
            None => {
                Text { kinds: vec![kind(EXECUTE)], verbs: vec![EXECUTE.into()], is_complete: false }
            }
        };
        self.execute(&text);
    }
}

/// A statement is named after its first word. Any that commits is also named `COMMIT`.
fn kinds_of_statement(words: &[String], dialect: Dialect) -> Vec<RequestKind> {
    match Vec::from_iter(words.iter().map(String::as_str))[..] {
        [] => Vec::new(),
        [verb @ "XA", COMMIT] => vec![kind(verb), kind(COMMIT)],
        [verb @ "END", ..] if dialect == Dialect::Postgres => vec![kind(verb), kind(COMMIT)],
        // It is the first phase of a commit, which a crash must not undo.
        [PREPARE, "TRANSACTION"] => {
            vec![RequestKind { purpose: RequestPurpose::Commit, ..kind(PREPARE) }]
        }
        [verb, ..] => vec![kind(verb)],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(text: &str, dialect: Dialect) -> String {
        let Text { kinds, is_complete, .. } = Text::read(text.as_bytes(), dialect);
        let names = Vec::from_iter(kinds.into_iter().map(|kind| kind.name)).join(" ");
        if is_complete { names } else { names + " ?" }
    }

    #[test]
    fn each_statement_is_named_after_its_first_word() {
        for (text, expected) in [
            ("BEGIN; INSERT INTO t VALUES (1);; commit;\n", "BEGIN INSERT COMMIT"),
            ("/* app; it's */ (select 1); -- it's; a\n COMMIT -- done", "SELECT COMMIT"),
            ("XA COMMIT 'x'", "XA COMMIT"),
            ("INSERT INTO \"a; b\" VALUES ('it''s; commit', $1)", "INSERT"),
            ("CREATE TEMP TABLE t (v int) ON COMMIT DROP", "CREATE"),
            ("SET a = 'b'; secret'; DROP", "SET ?"),
        ] {
            assert_eq!(names(text, Dialect::Postgres), expected);
            assert_eq!(names(text, Dialect::MySql), expected);
        }
    }

    #[test]
    fn each_dialect_has_its_own_quotes_and_comments() {
        for (text, expected) in [
            (r"SELECT 'a\', e'\'; secret', a$b$ # 1; END", "SELECT END COMMIT"),
            (
                "DO $a$ BEGIN $$; secret; END $a$; SELECT $$;a$$, $1, $2; END",
                "DO SELECT END COMMIT",
            ),
            ("/* a /* b */ c; d */ COMMIT", "COMMIT"),
        ] {
            assert_eq!(names(text, Dialect::Postgres), expected);
        }
        for (text, expected) in [
            (r#"SELECT '\'; secret', "\"; secret", `;a\`; END"#, "SELECT END"),
            ("# it's; a\nSELECT 1--1; /* /* */ COMMIT", "SELECT COMMIT"),
        ] {
            assert_eq!(names(text, Dialect::MySql), expected);
        }
    }

    #[test]
    fn first_phase_of_a_commit_is_no_read() {
        let text = Text::read(b"prepare transaction 'a'", Dialect::Postgres);
        assert_eq!(text.kinds[0].purpose, RequestPurpose::Commit);
    }
}
