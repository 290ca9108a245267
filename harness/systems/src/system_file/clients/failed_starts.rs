//! While a node is down, its adapters fail to start. If every client kept trying, they would use
//! more CPU time than the cluster, so one tries for all.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

/// The pause between two tries for one node.
const RETRY: Duration = Duration::from_millis(500);
/// How long a client waits before it asks again.
const PAUSE: Duration = Duration::from_millis(100);

/// For each node whose last adapter did not start: the time of the last try, and the error.
type Failures = BTreeMap<String, (Instant, String)>;

#[derive(Clone, Debug, Default)]
pub struct FailedStarts(Arc<Mutex<Failures>>);

impl FailedStarts {
    /// Starts an adapter for a node, or returns the error of a start that has just failed.
    pub(super) async fn start<T>(
        &self,
        node: &str,
        start: impl Future<Output = Result<T, String>>,
    ) -> Result<T, String> {
        if let Some(error) = self.recent_error(node) {
            tokio::time::sleep(PAUSE).await;
            return Err(error);
        }
        let started = start.await;
        match &started {
            Ok(_) => self.lock().remove(node),
            Err(error) => self.lock().insert(node.into(), (Instant::now(), error.clone())),
        };
        started
    }

    /// Returns none if it is the caller's turn to try.
    fn recent_error(&self, node: &str) -> Option<String> {
        let mut failures = self.lock();
        let (tried, error) = failures.get_mut(node)?;
        if tried.elapsed() < RETRY {
            return Some(error.clone());
        }
        *tried = Instant::now();
        None
    }

    fn lock(&self) -> MutexGuard<'_, Failures> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn failed_start_stands_for_the_next_ones_of_its_node_for_a_while() {
        let starts = FailedStarts::default();
        let refused = Err("refused".to_string());
        let start = |node, result: &Result<(), String>| {
            starts.start(node, std::future::ready(result.clone()))
        };
        assert_eq!(start("n1", &refused).await, refused);
        assert_eq!([start("n1", &Ok(())).await, start("n2", &Ok(())).await], [refused, Ok(())]);
        tokio::time::sleep(RETRY).await;
        assert_eq!([start("n1", &Ok(())).await, start("n1", &Ok(())).await], [Ok(()), Ok(())]);
    }
}
