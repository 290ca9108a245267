//! Leases for which the clients compete. A holder renews its lease a few times, then releases it.

use std::io::{self, Write};

use super::MS;
use crate::random::Random;
use crate::simulate::{Load, System};

const LEASES: usize = 10;

/// The leases, and the one that each client believes it holds.
#[derive(Debug, Default)]
pub struct Leases {
    /// The owner of each lease, and when it expires.
    grants: [(u64, u64); LEASES],
    /// The key and the owner.
    held: Vec<Option<(usize, u64)>>,
    owners: u64,
    tokens: u64,
    now: u64,
    client: usize,
}

/// An operation on a lease. Each acquisition has an owner of its own.
#[derive(Clone, Debug)]
pub struct LeaseOperation {
    f: &'static str,
    key: usize,
    owner: u64,
    token: Option<u64>,
    is_refused: bool,
}

impl Leases {
    /// The time to live, in nanoseconds.
    pub const TTL: u64 = 50 * MS;

    /// Creates free leases.
    pub fn new(load: &Load) -> Self {
        Self { held: vec![None; load.clients], ..Self::default() }
    }
}

impl System for Leases {
    type Operation = LeaseOperation;

    fn at(&mut self, time: u64, client: usize) {
        self.now = time;
        self.client = client;
    }

    fn invoke(&mut self, random: &mut Random) -> LeaseOperation {
        let (f, (key, owner)) = match self.held[self.client] {
            Some(held) => (if random.chance(0.7) { "renew" } else { "release" }, held),
            None => {
                self.owners += 1;
                ("acquire", (random.below(LEASES as u64) as usize, self.owners))
            }
        };
        LeaseOperation { f, key, owner, token: None, is_refused: false }
    }

    fn apply(&mut self, operation: &mut LeaseOperation) -> bool {
        let (owner, expires) = self.grants[operation.key];
        let holder = (self.now < expires).then_some(owner);
        if holder != (operation.f != "acquire").then_some(operation.owner) {
            return false;
        }
        if operation.f == "acquire" {
            self.tokens += 1;
            operation.token = Some(self.tokens);
        }
        let expires = if operation.f == "release" { self.now } else { self.now + Self::TTL };
        self.grants[operation.key] = (operation.owner, expires);
        true
    }

    fn complete(&mut self, operation: &mut LeaseOperation, outcome: &str) {
        operation.is_refused = outcome == "fail";
        let holds = outcome == "ok" && operation.f != "release";
        self.held[self.client] = holds.then_some((operation.key, operation.owner));
    }

    fn write(&self, out: &mut dyn Write, operation: &LeaseOperation, done: bool) -> io::Result<()> {
        let LeaseOperation { f, key, owner, token, is_refused } = operation;
        let error = if *is_refused { r#","error":"mismatch""# } else { "" };
        match token.filter(|_| done) {
            Some(token) => write!(out, r#""f":"{f}","key":{key},"value":{token}"#),
            None => write!(out, r#""f":"{f}","key":{key},"value":"o{owner}"{error}"#),
        }
    }
}
