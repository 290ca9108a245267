//! The statements of a connection that wait for their responses.

use std::collections::VecDeque;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::time::Duration;

use super::{Answer, Outcome, Statement};
use crate::protocols::messages::{Grammar, NoMessage, Reading, Session};

/// The most steps that may wait. A longer pipeline is not read.
const WAITING_MAX: usize = 100_000;
/// The statements of SQL that change rows.
const SQL_WRITES: [&str; 6] = ["INSERT", "UPDATE", "DELETE", "MERGE", "REPLACE", "UPSERT"];
/// The values of SQLSTATE that are about the server or the connection, by their beginnings. They
/// are those of the standard, and of appendix A of PostgreSQL's manual.
const SERVER_STATES: [&str; 10] = ["08", "25006", "40", "53", "55", "57", "58", "70", "HY", "XX"];

/// What the client waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Execute,
    /// A server that only reads still prepares an `INSERT`, so only an error counts here.
    Prepare,
    /// The end of a request, which may have several statements.
    End,
    /// The same for the extended protocol of PostgreSQL.
    Sync,
}

#[derive(Debug, Default)]
pub(super) struct Queue {
    pub(super) session: Session,
    /// Whether the protocol keeps a connection open, and the client has not taken its leave.
    pub(super) has_session: bool,
    /// When the client last sent something.
    pub(super) now: Duration,
    pub(super) answers: Vec<Answer>,
    waiting: VecDeque<(Step, Statement)>,
    /// The writes that have succeeded since the last commit.
    uncommitted: u64,
}

impl Queue {
    /// Splits off a message of the client, and names what it executes or prepares.
    pub(super) fn read<'a>(
        &mut self,
        grammar: &Grammar,
        bytes: &'a [u8],
    ) -> Result<(&'a [u8], Vec<String>), NoMessage> {
        let (message, _) = grammar.split(bytes)?;
        self.has_session = true;
        let mut reading = Reading::new(&mut self.session, b"");
        (grammar.read)(message, &mut reading);
        let Reading { kinds, verbs, .. } = reading;
        let names = kinds.into_iter().map(|kind| kind.name);
        Ok((message, if verbs.is_empty() { names.collect() } else { verbs }))
    }

    /// Creates a statement that begins now.
    pub(super) fn statement(&self, kinds: Vec<String>, bytes: &[u8]) -> Statement {
        let digest = BuildHasherDefault::<DefaultHasher>::new().hash_one(bytes);
        Statement { kinds, digest, began: self.now, ..Statement::default() }
    }

    pub(super) fn sql(&self, verb: Option<String>, bytes: &[u8]) -> Statement {
        let is_write = verb.as_deref().is_some_and(|verb| SQL_WRITES.contains(&verb));
        Statement { is_write, ..self.statement(Vec::from_iter(verb), bytes) }
    }

    pub(super) fn push(&mut self, step: Step, statement: Statement) {
        self.waiting.push_back((step, statement));
    }

    /// Adds the statements of a text of SQL, and then its end.
    pub(super) fn push_text(&mut self, verbs: Vec<String>, bytes: &[u8]) {
        for verb in verbs {
            self.push(Step::Execute, self.sql(Some(verb), bytes));
        }
        self.push(Step::End, self.sql(None, b""));
    }

    pub(super) fn next(&self) -> Option<Step> {
        self.waiting.front().map(|(step, _)| *step)
    }

    pub(super) fn is_next(&self, kind: &str) -> bool {
        self.waiting.front().is_some_and(|(_, it)| it.kinds.first().is_some_and(|own| own == kind))
    }

    /// Drops the next step, if it is this one.
    pub(super) fn skip(&mut self, step: Step) {
        self.waiting.pop_front_if(|(next, _)| *next == step);
    }

    pub(super) fn remove_all(&mut self, step: Step) {
        self.waiting.retain(|(other, _)| *other != step);
    }

    /// Answers the next statement of the current request. An error counts even without one.
    pub(super) fn answer(&mut self, outcome: Outcome) {
        let next = self.waiting.pop_front_if(|(it, _)| matches!(it, Step::Execute | Step::Prepare));
        match next {
            Some((_, statement)) => {
                self.uncommitted += u64::from(statement.is_write && outcome == Outcome::Ok);
                self.answers.push(Answer::new(statement, outcome));
            }
            None if outcome == Outcome::Ok => {}
            None => self.report(outcome),
        }
    }

    /// Drops the rest of the current request, which the server has skipped.
    pub(super) fn end_request(&mut self) {
        while let Some((Step::Execute | Step::Prepare, _)) = self.waiting.pop_front() {}
    }

    /// Acknowledges the writes since the last commit.
    pub(super) fn commit(&mut self) {
        let acknowledged = std::mem::take(&mut self.uncommitted);
        if acknowledged > 0 {
            let statement = Statement { began: self.now, ..Statement::default() };
            self.answers.push(Answer { statement, outcome: Outcome::Ok, acknowledged });
        }
    }

    pub(super) fn roll_back(&mut self) {
        self.uncommitted = 0;
    }

    /// Adds an answer that belongs to no statement.
    pub(super) fn report(&mut self, outcome: Outcome) {
        let statement = Statement { began: self.now, ..Statement::default() };
        self.answers.push(Answer::new(statement, outcome));
    }

    pub(super) fn end_all(&mut self, outcome: &Outcome) {
        let has_execution = self.waiting.iter().any(|(step, _)| *step == Step::Execute);
        // The other steps belong to those, unless the client waits for nothing else.
        let ended = self.waiting.drain(..).filter(|(it, _)| *it == Step::Execute || !has_execution);
        self.answers.extend(ended.map(|(_, statement)| Answer::new(statement, outcome.clone())));
    }

    pub(super) fn clear(&mut self) {
        self.waiting.clear();
        self.roll_back();
    }

    pub(super) fn oldest(&self) -> Option<&Statement> {
        self.waiting.front().map(|(_, statement)| statement)
    }

    pub(super) fn is_full(&self) -> bool {
        self.waiting.len() > WAITING_MAX
    }
}

/// Classifies an error of SQL by its SQLSTATE.
pub(super) fn sql_error(code: String, state: &[u8]) -> Outcome {
    if SERVER_STATES.iter().any(|class| state.starts_with(class.as_bytes())) {
        Outcome::ServerError(code)
    } else {
        Outcome::Result(code)
    }
}
