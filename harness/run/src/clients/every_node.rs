//! Reads eventually consistent objects on every node after the heal.
//!
//! A read can itself bring a node up to date, and of many reads one is right by luck. So nodes get
//! their time first, and are read seldom. The checker looks at the last response of each.

use std::collections::VecDeque;
use std::time::Duration;

use checker::history::EventType;
use faultline_spec::plan::{Operation, final_steps, last_changes};
use faultline_spec::workload::{Routing, Workload};
use serde_json::Value;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::patience::Patience;
use super::pool::ClientPool;
use super::runner::ClientProcess;

/// The pause before a read that got no response is sent again.
const PAUSE: Duration = Duration::from_millis(100);
/// The longest pause between two rounds of reads while writes are held back.
const CATCH_UP_PAUSE_MAX: Duration = Duration::from_secs(1);
/// How long the last round of reads may take.
const LAST_ROUND_LIMIT: Duration = Duration::from_secs(10);
/// The time between the last two rounds. A node has lost a change only if it has learned nothing
/// for 5 s.
const LAST_GAP: Duration = Duration::from_secs(6);

impl ClientPool {
    /// Reads every object on each of these nodes, which have `limit` to learn of all changes. Reads
    /// again in the next round where they do not agree yet. Every attempt is recorded.
    pub(crate) async fn read_every_node(
        &self,
        workload: &Workload,
        nodes: &[String],
        limit: Duration,
        stop: &CancellationToken,
    ) {
        let mut readers = self.readers(workload, nodes);
        let mut reads = final_reads(workload);
        if let Some(first) = readers.first_mut()
            && self.has_succeeded("add")
        {
            self.steering.unless_held("add", change_last(first, workload)).await;
        }

        // A round may last until the next one is due, and longer while its reads succeed.
        let start = Instant::now();
        let rounds = rounds(workload, limit);
        let ends = rounds.iter().copied().skip(1).chain([limit + LAST_ROUND_LIMIT]);
        for (begin, end) in rounds.iter().zip(ends) {
            tokio::select! {
                biased; // A simulation has to repeat itself.
                () = stop.cancelled() => return,
                () = tokio::time::sleep_until(start + *begin) => {}
            }
            // Long rounds delay the later ones, which must not give the nodes more time.
            let is_last = start.elapsed() >= limit;
            let time = if is_last { LAST_ROUND_LIMIT } else { end - *begin };
            let responses;
            (readers, responses) = read_all(readers, &reads, &Patience::new(time, stop)).await;
            self.keep_lagging(&mut reads, &responses);
            if reads.is_empty() || is_last {
                return;
            }
        }
    }

    /// Reads every object on each of these nodes until all know every change, while no client
    /// writes. Nodes have `start_limit` to respond, and `limit` after that and after `faults_end`.
    /// If one is still behind then, returns since when all have responded.
    pub(crate) async fn await_catch_up(
        &self,
        workload: &Workload,
        nodes: &[String],
        start_limit: Duration,
        limit: Duration,
        faults_end: &CancellationToken,
        stop: &CancellationToken,
    ) -> Option<Duration> {
        let mut readers = self.readers(workload, nodes);
        let mut reads = final_reads(workload);
        let mut responding = None;
        let mut deadline = None;
        let mut pause = PAUSE;
        loop {
            let responses;
            let patience = Patience::new(start_limit, stop);
            (readers, responses) = read_all(readers, &reads, &patience).await;
            // A node without a response is not behind, and the later phases report it.
            let have_responded = responses.iter().flatten().all(Option::is_some);
            self.keep_lagging(&mut reads, &responses);
            if reads.is_empty() || !have_responded {
                return None;
            }

            // The limit counts only from the end of the faults.
            let since = *responding.get_or_insert_with(|| self.recorder.now());
            if faults_end.is_cancelled() {
                let now = Instant::now();
                let deadline = *deadline.get_or_insert_with(|| Instant::now() + limit);
                if now >= deadline {
                    return Some(since);
                }
            }
            tokio::time::sleep(pause).await;
            pause = (2 * pause).min(CATCH_UP_PAUSE_MAX);
        }
    }

    /// Returns a client for each node that asks only that one.
    fn readers(&self, workload: &Workload, nodes: &[String]) -> Vec<ClientProcess> {
        let reader = |(index, node): (usize, &String)| {
            let mut client = ClientProcess::new(self, index, workload, 0);
            client.routing = Routing::Pinned;
            // A retry asks another node, whose response says nothing about this one.
            client.retry_for = None;
            client.turn_to(Some(node));
            client
        };
        nodes.iter().enumerate().map(reader).collect()
    }

    /// Removes the reads of the objects that all nodes know.
    fn keep_lagging(&self, reads: &mut Vec<Operation>, responses: &[Responses]) {
        let mut next_place: usize = 0;
        reads.retain(|read| {
            let place = next_place;
            next_place += 1;
            let of_each: Vec<_> = responses.iter().map(|of_node| of_node[place].as_ref()).collect();
            !self.acknowledged.is_known_to_all(read.key.as_deref().unwrap_or_default(), &of_each)
        });
    }
}

fn final_reads(workload: &Workload) -> Vec<Operation> {
    final_steps(workload).into_iter().map(|step| step.operation).collect()
}

/// Performs the last changes, until one does not succeed.
async fn change_last(client: &mut ClientProcess, workload: &Workload) {
    for change in last_changes(workload) {
        if client.perform(change).await.event_type != EventType::Ok {
            return;
        }
    }
}

/// Returns when the rounds of reads begin. Programs for Maelstrom are read once, as there. Other
/// systems may have a long limit, and a run with a quick one should not last so long.
fn rounds(workload: &Workload, limit: Duration) -> Vec<Duration> {
    if workload.system.maelstrom.is_some() || limit.is_zero() {
        return vec![limit];
    }
    let last_but_one = limit.saturating_sub(LAST_GAP);
    // The early rounds begin after 1 s, 4 s, 16 s, and so on.
    let early = std::iter::successors(Some(Duration::from_secs(1)), |time| Some(4 * *time));
    early.take_while(|time| *time < last_but_one).chain([last_but_one, limit]).collect()
}

/// The responses of a node, as far as it gave any.
type Responses = Vec<Option<Value>>;

/// Lets every reader perform all reads, side by side.
async fn read_all(
    readers: Vec<ClientProcess>,
    reads: &[Operation],
    patience: &Patience,
) -> (Vec<ClientProcess>, Vec<Responses>) {
    let mut reading = JoinSet::new();
    for (index, mut reader) in readers.into_iter().enumerate() {
        let reads = reads.to_vec();
        let patience = patience.clone();
        reading.spawn(async move {
            let responses = read_each_once(&mut reader, &reads, patience).await;
            (index, reader, responses)
        });
    }
    let mut done = reading.join_all().await;
    done.sort_by_key(|(index, ..)| *index);
    done.into_iter().map(|(_, reader, responses)| (reader, responses)).unzip()
}

/// Performs reads until each has succeeded once, or the time is over.
async fn read_each_once(
    reader: &mut ClientProcess,
    reads: &[Operation],
    mut patience: Patience,
) -> Responses {
    let mut responses = vec![None; reads.len()];
    let mut open: VecDeque<_> = (0..reads.len()).collect();
    while let Some(place) = open.pop_front()
        && !patience.is_over()
    {
        let outcome = reader.perform(reads[place].clone()).await;
        if outcome.event_type == EventType::Ok {
            responses[place] = Some(outcome.value);
            patience.renew();
        } else {
            open.push_back(place);
            tokio::time::sleep(PAUSE).await;
        }
    }
    responses
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use async_trait::async_trait;
    use faultline_base::recorder::Recorder;
    use faultline_systems::load::check_text;
    use faultline_systems::{Client, Outcome};
    use serde_json::json;

    use super::*;

    /// Reaches every node but n3.
    struct WithoutN3;

    #[async_trait]
    impl Client for WithoutN3 {
        async fn attempt(
            &mut self,
            node: &str,
            operation: &Operation,
            _once: Option<u64>,
            _limit: Duration,
        ) -> Outcome {
            match node {
                "n3" => Outcome::error(EventType::Fail, operation, "no answer"),
                _ => Outcome::ok(json!(0)),
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn no_node_responds_for_another() {
        let text = "system: { kind: raft, nodes: 3 }\n\
                    clients: { count: 1, rate: 10/s, follower_reads: true, retry_for: 10s }\n\
                    workload: { kind: pn-counter, keys: 1 }\nduration: 5s\n";
        let workload = check_text(Path::new("w.yaml"), text).unwrap();
        let file = tempfile::NamedTempFile::new().unwrap();
        let names: Vec<_> = ["n1", "n2", "n3"].map(String::from).into();
        let recorder = Arc::new(Recorder::create(file.path()).unwrap());
        let pool = ClientPool::new(recorder, Box::new(|_| Box::new(WithoutN3)), names.clone());
        let limit = Duration::from_secs(2);
        let stop = CancellationToken::new();
        pool.read_every_node(&workload, &names, limit, &stop).await;
        let history = std::fs::read_to_string(file.path()).unwrap();
        let lines: Vec<Value> =
            history.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        let responded = |node: &str| {
            let begun =
                lines.iter().filter(|line| line["node"] == node && line["type"] == "invoke");
            let readers: Vec<_> = begun.map(|line| &line["process"]).collect();
            lines.iter().any(|line| line["type"] == "ok" && readers.contains(&&line["process"]))
        };
        assert_eq!(["n1", "n2", "n3"].map(responded), [true, true, false], "{history}");
    }
}
