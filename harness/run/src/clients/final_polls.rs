//! Polls every stream from its beginning to its end, after the heal.
//!
//! An entry may become visible some time after its acknowledgement. So an empty poll is the end
//! only behind the last entry that clients know of.

use std::time::Duration;

use faultline_spec::plan::Operation;
use faultline_systems::Ending;
use serde_json::json;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::acknowledged::Acknowledged;
use super::offset::{Offset, last_offset};
use super::runner::ClientProcess;

/// The pause before a stream is polled again.
const PAUSE: Duration = Duration::from_millis(100);

/// A stream whose end was not reached yet.
struct Unfinished {
    poll: Operation,
    /// The offset of the last entry that was polled.
    reached: Option<Offset>,
}

impl ClientProcess {
    /// Repeats each poll until its stream has ended, or the time is over. A stream that is behind
    /// does not hold up the others.
    pub(super) async fn poll_to_ends(
        &mut self,
        polls: impl Iterator<Item = Operation>,
        acknowledged: &Acknowledged,
        deadline: Instant,
        stop: &CancellationToken,
    ) {
        let mut streams: Vec<_> = polls.map(|poll| Unfinished { poll, reached: None }).collect();
        loop {
            for stream in &mut streams {
                self.poll_until_empty(stream, deadline).await;
            }
            streams.retain(|Unfinished { poll, reached }| {
                *reached < acknowledged.last_offset(poll.key.as_deref().unwrap_or_default())
            });
            if streams.is_empty() || Instant::now() + PAUSE >= deadline || stop.is_cancelled() {
                return;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    async fn poll_until_empty(&mut self, stream: &mut Unfinished, deadline: Instant) {
        while Instant::now() < deadline {
            let outcome = self.perform_as_consumer(stream.poll.clone()).await;
            match (outcome.ending, last_offset(&outcome.value)) {
                (Ending::Answered, _) if outcome.value == json!([]) => return,
                (Ending::Answered, last) if last > stream.reached => stream.reached = last,
                // No response, a refusal, or the same entries again.
                _ => tokio::time::sleep(PAUSE).await,
            }
        }
    }
}
