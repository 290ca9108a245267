//! Reads as much of HTTP/1, Redis, PostgreSQL, MySQL and ZooKeeper as it takes to name requests,
//! and to match each with its response. Of Kafka, it names only the requests.
//!
//! A name has only the verb, and the path of HTTP. Arguments, headers, queries and bodies are left
//! out, because they may hold passwords.

mod dialogue;
mod http;
mod kafka;
mod messages;
mod mysql;
mod postgres;
mod reader;
mod redis;
mod reply;
mod request;
mod sql;
#[cfg(test)]
mod tests;
mod zookeeper;

pub(crate) use self::dialogue::{Answer, Dialogue, Outcome, Statement};
pub(crate) use self::reader::RequestReader;
pub(crate) use self::reply::Reply;
pub(crate) use self::request::{LOGIN, Protocol, Request};

fn first_word(text: &[u8]) -> String {
    let word = text.split(|byte| !byte.is_ascii_alphabetic()).find(|word| !word.is_empty());
    String::from_utf8_lossy(word.unwrap_or_default()).to_uppercase()
}
