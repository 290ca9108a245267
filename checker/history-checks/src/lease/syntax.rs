//! How the lines of a history are read as operations of a lease.

use checker_base::history::{Completion, History, Recorded, ValueId, Values};
use checker_base::options::Options;

use super::labels::FIELDS;
use super::lines::LockGuess;
use super::owners::Owners;
use super::reader;
use super::requests::Locks;
use super::tokens::validate_writes;
use crate::syntax::Syntax;

/// What the model reads.
pub const SYNTAX: Syntax =
    Syntax { fields: &FIELD_NAMES, options: &["ttl", "drift"], validate, complete };

const FIELD_NAMES: [&str; FIELDS.len()] = {
    let mut names = [""; FIELDS.len()];
    let mut at = 0;
    while at < FIELDS.len() {
        names[at] = FIELDS[at].0;
        at += 1;
    }
    names
};

fn validate(history: &History, options: &Options) -> Result<(), String> {
    let locks = Locks::new(history, options, reader::read(history, LockGuess::KeyOrName)?)?;
    validate_writes(history, &locks.lines)?;
    locks.lines.iter().try_for_each(|lines| Owners::new(history, lines).map(drop))
}

fn complete(_: &mut Values, f: &str, Recorded { argument, response }: Recorded) -> Completion {
    match response {
        ValueId::FALSE if f != "write" || argument != ValueId::FALSE => Completion::Mismatch,
        ValueId::TRUE => Completion::Ok(ValueId::NIL),
        _ => Completion::Ok(response),
    }
}
