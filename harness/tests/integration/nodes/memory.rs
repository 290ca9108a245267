//! The memory of a node while a client asks for as much as it can.

use node::client::{Request, Response};
use node::kv::{Answer, Command, OBJECT_BYTES_MAX, Proposal, Query, Refusal, Step};

use super::Cluster;

/// Above all limits on requests, answers, sessions and the log together.
const MEMORY_MAX: usize = 768 << 20;

fn plain(command: Command) -> Request {
    Request::Propose(Proposal::Plain(command))
}

/// Appends elements to the list `k` until it is full.
fn fill_list(cluster: &Cluster) {
    let step = Step::Append { key: "k".into(), element: 1 };
    let steps = vec![step; OBJECT_BYTES_MAX / 8 / 8];
    for _ in 0..8 {
        // A change that is repeated after a timeout may take effect twice.
        let filled = cluster.change(&Command::Transaction { steps: steps.clone() });
        let is_filled = matches!(filled, Ok(Answer::Objects(_)) | Err(Refusal::ObjectTooLarge));
        assert!(is_filled, "{filled:?}");
    }
    let append = Command::Append { key: "k".into(), element: 1 };
    assert_eq!(cluster.change(&append), Err(Refusal::ObjectTooLarge));
}

#[test]
fn client_that_asks_for_many_copies_of_a_large_list_does_not_exhaust_the_memory_of_a_node() {
    let cluster = Cluster::start(3);
    fill_list(&cluster);
    let leader = cluster.leader();
    let read = || Step::Read { key: "k".into() };
    // Each of these small requests once asked for gigabytes.
    let transaction = plain(Command::Transaction { steps: vec![read(); 40_000] });
    let snapshot = Request::Query(Query::Snapshot { keys: vec!["k".into(); 40_000] });
    let too_large = Some(Response::Outcome(Err(Refusal::AnswerTooLarge)));
    assert_eq!(cluster.ask(leader, &transaction), too_large);
    assert_eq!(cluster.ask(leader, &snapshot), too_large);

    // Many responses that are allowed, at once and in sessions that acknowledge nothing.
    let query = Request::Query(Query::Read { key: "k".into() });
    let once = |session| {
        let command = Command::Transaction { steps: vec![read()] };
        Request::Propose(Proposal::Once { session, sequence: 0, answered: 0, command })
    };
    // A slow host may have deposed the leader meanwhile.
    cluster.wait_for("a request of many is served", |cluster| {
        let leader = cluster.leader();
        let register = vec![Request::Propose(Proposal::Register); 100];
        let registered = cluster.ask_many(leader, register, || {});
        let sessions = registered.into_iter().filter_map(|response| match response {
            Ok(Response::Outcome(Ok(Answer::Session(session)))) => Some(session),
            _ => None,
        });
        let mut requests: Vec<_> = sessions.map(once).collect();
        if requests.len() <= 50 {
            return None;
        }
        requests.extend(vec![query.clone(); 100]);
        let responses = cluster.ask_many(leader, requests, || {});
        responses
            .iter()
            .any(|response| matches!(response, Ok(Response::Outcome(Ok(_)))))
            .then_some(())
    });
    for node in 1..=3 {
        let peak = cluster.peak_memory(node);
        assert!(peak < MEMORY_MAX, "n{node} took {} MiB", peak >> 20);
    }
}
