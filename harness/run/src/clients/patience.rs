//! How long a client goes on with its final reads.

use std::time::Duration;

use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// The most time that one success gives the next read.
const RENEWAL_MAX: Duration = Duration::from_secs(10);

/// A time limit that each success renews. So any number of keys can be read, and the reads of a
/// system that has stopped answering still end.
#[derive(Clone)]
pub(super) struct Patience {
    deadline: Instant,
    renewal: Duration,
    stop: CancellationToken,
}

impl Patience {
    pub(super) fn new(limit: Duration, stop: &CancellationToken) -> Self {
        let deadline = Instant::now() + limit;
        Self { deadline, renewal: limit.min(RENEWAL_MAX), stop: stop.clone() }
    }

    /// Notes that there is one read less to do.
    pub(super) fn renew(&mut self) {
        self.deadline = self.deadline.max(Instant::now() + self.renewal);
    }

    pub(super) fn is_over(&self) -> bool {
        Instant::now() >= self.deadline || self.stop.is_cancelled()
    }
}
