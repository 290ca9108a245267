//! Which endings count when searches are resumed and merged.

use super::record::{Ending, Header};

/// The endings of all logs that a directory has read.
#[derive(Debug, Default)]
pub(crate) struct Endings(Vec<Log>);

/// One copy of the log of a shard. Each resumption adds an ending.
#[derive(Debug)]
struct Log {
    header: Header,
    endings: Vec<Ending>,
}

impl Endings {
    pub(crate) fn begin_log(&mut self, header: &Header) {
        self.0.push(Log { header: header.clone(), endings: Vec::new() });
    }

    /// Adds an ending to the latest log of its shard.
    pub(crate) fn add(&mut self, ending: &Ending) {
        if let Some(log) = self.0.iter_mut().rfind(|log| log.header.shard == ending.shard) {
            log.endings.push(ending.clone());
        }
    }

    /// Forgets the endings of a search that goes on.
    pub(crate) fn reopen(&mut self) {
        self.0.iter_mut().for_each(|log| log.endings.clear());
    }

    /// Lists the last ending of each log, unless a copy of that log was resumed afterwards.
    pub(crate) fn current(&self) -> impl Iterator<Item = &Ending> {
        let current = self.0.iter().filter(|log| !self.0.iter().any(|it| it.continues(log)));
        current.filter_map(|log| log.endings.last())
    }
}

impl Log {
    fn continues(&self, other: &Self) -> bool {
        self.endings.len() > other.endings.len()
            && self.endings.starts_with(&other.endings)
            && self.header == other.header
    }
}
