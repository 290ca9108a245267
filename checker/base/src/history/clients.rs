//! What a history file calls its clients.
//!
//! The checks need processes: numbers that do one operation at a time, and end with an unknown
//! outcome. So readers number the clients of a file, and split some into several processes. A proof
//! must not show these numbers, because the file does not have them.

use std::fmt;

use rustc_hash::FxHashMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::View;
use crate::escape::name;

/// Where a history file has an operation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Source {
    /// The client, as the file calls it.
    pub client: Client,
    /// The line of its invocation.
    pub line: usize,
}

/// A client, as its history calls it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum Client {
    /// A process, as Jepsen and Faultline record them.
    Process(u64),
    /// The name or the number of a client, safe to print.
    Named(String),
    /// The file does not say who did the operation.
    Unnamed,
}

impl Client {
    /// Returns its name or its number alone.
    pub fn id(&self) -> String {
        match self {
            Self::Process(process) => process.to_string(),
            Self::Named(name) => name.clone(),
            Self::Unnamed => String::new(),
        }
    }

    /// Returns the word for such a client.
    pub fn noun(&self) -> &'static str {
        match self {
            Self::Process(_) => "process",
            Self::Named(_) | Self::Unnamed => "client",
        }
    }
}

impl fmt::Display for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unnamed => f.write_str("an unnamed client"),
            _ => write!(f, "{} {}", self.noun(), self.id()),
        }
    }
}

impl View<'_> {
    /// Returns who did the operation.
    #[doc(hidden)]
    pub fn client(&self) -> Client {
        match &self.history.clients {
            Some(clients) => clients.client(self.process()),
            None => Client::Process(self.process()),
        }
    }

    /// Returns where the user's file has the operation. A run and a history in memory have no such
    /// file.
    #[doc(hidden)]
    pub fn source(&self) -> Option<Source> {
        if self.history.clients.is_none() || self.is_initial() {
            return None;
        }
        Some(Source { client: self.client(), line: self.line() })
    }
}

/// The client of each process of a file.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClientTable {
    pub(crate) naming: Naming,
    /// The number of the client, for each process that has another one.
    pub(crate) renumbered: FxHashMap<u64, u64>,
}

/// What the numbers of clients stand for.
#[derive(Clone, Debug, Default)]
pub(crate) enum Naming {
    /// The file has them, as processes.
    #[default]
    Processes,
    /// The file has them, as clients.
    Numbers,
    /// The reader gave them to these names, and to each operation without a client.
    Names(FxHashMap<u64, Box<str>>),
}

impl ClientTable {
    pub(crate) fn new(naming: Naming) -> Self {
        Self { naming, renumbered: FxHashMap::default() }
    }

    /// Notes that a process belongs to the same client as an earlier one.
    pub(crate) fn add_process(&mut self, process: u64, earlier: u64) {
        if process != earlier {
            self.renumbered.insert(process, self.number(earlier));
        }
    }

    fn client(&self, process: u64) -> Client {
        let number = self.number(process);
        match &self.naming {
            Naming::Processes => Client::Process(number),
            Naming::Numbers => Client::Named(number.to_string()),
            Naming::Names(names) => {
                names.get(&number).map_or(Client::Unnamed, |text| Client::Named(name(text)))
            }
        }
    }

    fn number(&self, process: u64) -> u64 {
        self.renumbered.get(&process).copied().unwrap_or(process)
    }
}
