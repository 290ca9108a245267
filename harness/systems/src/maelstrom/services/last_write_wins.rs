//! `lww-kv`: several replicas, each of which responds alone. They exchange what they have now and
//! then, and of two writes the one with the later timestamp stays.

use std::collections::BTreeMap;

use faultline_base::random::Random;
use serde_json::Value;

use super::store::{Refusal, Request};

const REPLICAS: usize = 5;
/// How many exchanges are made up for at most. After these, all replicas have the same.
const EXCHANGES_MAX: u64 = 64;

/// An eventually consistent store that loses concurrent writes.
#[derive(Debug, Default)]
pub(super) struct LastWriteWinsStore {
    /// The number of requests so far. With each, one replica sends another what it has.
    requests: u64,
    /// The clock of each replica. It counts writes, so clocks differ.
    clocks: [u64; REPLICAS],
    keys: BTreeMap<String, Replicated>,
}

/// A key on all replicas.
#[derive(Debug, Default)]
struct Replicated {
    /// The timestamp, with the replica that gave it, and the value.
    values: [Option<((u64, usize), Value)>; REPLICAS],
    /// The number of the last request for the key.
    request: u64,
}

impl LastWriteWinsStore {
    pub(super) fn execute(
        &mut self,
        request: &Request,
        random: &mut Random,
    ) -> Result<Value, Refusal> {
        self.requests += 1;
        let (from, to) = two(random);
        self.clocks[to] = self.clocks[to].max(self.clocks[from]);
        let key = self.keys.entry(request.key.clone()).or_default();
        // No client saw the key since, so its exchanges can be made up for now.
        for _ in 0..(self.requests - key.request).min(EXCHANGES_MAX) {
            let (from, to) = two(random);
            key.exchange(from, to);
        }
        key.request = self.requests;
        let replica = random.below(REPLICAS as u64) as usize;
        let before = key.values[replica].as_ref().map(|(_, value)| value);
        let value = request.apply(before)?;
        if !request.is_read() {
            self.clocks[replica] += 1;
            key.values[replica] = Some(((self.clocks[replica], replica), value.clone()));
        }
        Ok(value)
    }
}

impl Replicated {
    /// Lets one replica tell another what it has.
    fn exchange(&mut self, from: usize, to: usize) {
        let time = |replica: usize| self.values[replica].as_ref().map(|(time, _)| *time);
        if time(from) > time(to) {
            self.values[to] = self.values[from].clone();
        }
    }
}

/// Chooses two replicas, which may be the same.
fn two(random: &mut Random) -> (usize, usize) {
    let mut choose = || random.below(REPLICAS as u64) as usize;
    (choose(), choose())
}
