//! Polls every stream from its beginning to its end, after the heal.
//!
//! An entry may become visible some time after its acknowledgement. So an empty poll is the end
//! only behind the last entry that clients know of. If a stream never gets there, it is late or has
//! lost entries. One more send indicates which: a stream that has lost them uses their offsets
//! again.

use std::time::Duration;

use faultline_spec::plan::{Action, Operation};
use faultline_systems::Ending;
use serde_json::json;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::acknowledged::Acknowledged;
use super::offset::{Offset, last_offset};
use super::patience::Patience;
use super::runner::ClientProcess;

/// The pause before a stream is polled again.
const PAUSE: Duration = Duration::from_millis(100);
/// How long the extra sends may take, and then the polls for them.
const EXTRA_LIMIT: Duration = Duration::from_secs(2);

/// A stream whose end was not reached yet.
struct Unfinished {
    poll: Operation,
    /// The offset of the last entry that was polled.
    reached: Option<Offset>,
    /// Whether a poll has found no further entry.
    has_ended: bool,
}

impl ClientProcess {
    /// Repeats each poll until its stream has ended, or the time is over. A stream that is behind
    /// does not hold up the others.
    pub(super) async fn poll_to_ends(
        &mut self,
        polls: impl Iterator<Item = Operation>,
        acknowledged: &Acknowledged,
        patience: &mut Patience,
        stop: &CancellationToken,
    ) {
        let mut streams: Vec<_> =
            polls.map(|poll| Unfinished { poll, reached: None, has_ended: false }).collect();
        self.poll_all(&mut streams, acknowledged, patience).await;

        // The remaining streams are behind. Send one more entry to each, and poll again.
        let deadline = Instant::now() + EXTRA_LIMIT;
        // Without a response to its polls, it is unknown where a stream ends.
        streams.retain(|stream| stream.has_ended && !stop.is_cancelled());
        for stream in &streams {
            let key = stream.poll.key.as_deref().unwrap_or_default();
            self.send_one_more(key, acknowledged, deadline).await;
        }
        self.poll_all(&mut streams, acknowledged, &mut Patience::new(EXTRA_LIMIT, stop)).await;
    }

    /// Polls streams until each has reached its last known entry, or the time is over. Only those
    /// that are still behind remain in `streams`.
    async fn poll_all(
        &mut self,
        streams: &mut Vec<Unfinished>,
        acknowledged: &Acknowledged,
        patience: &mut Patience,
    ) {
        loop {
            for stream in streams.iter_mut() {
                self.poll_until_empty(stream, patience).await;
            }
            streams.retain(|Unfinished { poll, reached, .. }| {
                *reached < acknowledged.last_offset(poll.key.as_deref().unwrap_or_default())
            });
            if streams.is_empty() || patience.is_over() {
                return;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Sends a new value to a stream, and tries again until it gets a response or the time is over.
    async fn send_one_more(&mut self, key: &str, acknowledged: &Acknowledged, deadline: Instant) {
        while Instant::now() < deadline {
            let send = Operation::on(key, Action::Send(acknowledged.unsent_value(key)));
            if self.perform(send).await.ending == Ending::Responded {
                return;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    async fn poll_until_empty(&mut self, stream: &mut Unfinished, patience: &mut Patience) {
        while !patience.is_over() {
            let outcome = self.perform_as_consumer(stream.poll.clone()).await;
            match (outcome.ending, last_offset(&outcome.value)) {
                (Ending::Responded, _) if outcome.value == json!([]) => {
                    // A stream that is behind ends again and again, which is no progress.
                    if !stream.has_ended {
                        patience.renew();
                    }
                    stream.has_ended = true;
                    return;
                }
                (Ending::Responded, last) if last > stream.reached => stream.reached = last,
                // No response, a refusal, or the same entries again.
                _ => tokio::time::sleep(PAUSE).await,
            }
        }
    }
}
