//! Members of etcd, from bytes to verdicts: what the order of their messages proves, and who votes.

use super::*;

const HEARTBEAT_REPLY: u64 = 9;
const PRE_VOTED: u64 = 18;

/// n1 opens a stream, on which n2 sends messages of these types and terms.
fn stream(connection: u16, messages: &[(u64, u64)]) -> Vec<Sent> {
    let data = b"GET /raft/stream/message/1 HTTP/1.1\r\n\r\n".to_vec();
    let request = Sent { connection, dialer: 1, listener: 2, responses: false, data };
    let mut data = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n".to_vec();
    for (kind, term) in messages {
        let message = message(*kind, *term, 0, 0, None);
        data.extend(chunk(&[&(message.len() as u64).to_be_bytes()[..], &message].concat()));
    }
    vec![request.clone(), Sent { responses: true, data, ..request }]
}

fn goes_back(sent: Vec<Sent>) -> bool {
    invalid(&checked_bytes(sent)).contains(&"term-monotone")
}

#[test]
fn only_replies_that_wait_for_the_disk_may_follow_a_higher_term() {
    for (messages, is_violation) in [
        ([(VOTE, 3), (APPENDED, 2)], false),
        ([(VOTE, 3), (VOTED, 2)], false),
        ([(PRE_VOTED, 3), (HEARTBEAT_REPLY, 2)], false),
        ([(VOTE, 3), (HEARTBEAT_REPLY, 2)], true),
        ([(APPENDED, 3), (HEARTBEAT_REPLY, 2)], true),
        ([(VOTED, 3), (APPENDED, 2)], true),
        ([(VOTE, 3), (VOTE, 2)], true),
    ] {
        assert_eq!(goes_back(stream(1, &messages)), is_violation, "{messages:?}");
        // A new stream, as after a restart.
        let streams = [stream(1, &messages[..1]), stream(2, &messages[1..])];
        assert_eq!(goes_back(streams.concat()), is_violation, "{messages:?}");
    }
}

#[test]
fn messages_on_concurrent_connections_have_no_order() {
    let high = stream(1, &[(VOTE, 3)]);
    let low = stream(2, &[(VOTE, 2)]);
    assert!(!goes_back([&low[..1], &high, &low[1..]].concat()));
    let posts = [3, 2].map(|term| post(&(2, 1, message(VOTE, term, 0, 0, None))));
    assert!(!goes_back(posts.into()));
}

#[test]
fn commit_before_any_reply_breaks_commit_quorum() {
    let early = (1, 2, message(APPEND, 2, 2, 3, Some((2, 3, "c"))));
    let reply = (2, 1, message(APPENDED, 2, 3, 0, None));
    let reports = checked(&[correct(), vec![early, reply]].concat());
    assert_eq!(invalid(&reports), ["commit-quorum"]);
}

#[test]
fn entry_that_two_leaders_sent_passes_log_matching() {
    let second = vec![
        (2, 3, message(VOTE, 3, 0, 0, None)),
        (3, 2, message(VOTED, 3, 0, 0, None)),
        (2, 3, message(APPEND, 3, 1, 1, Some((2, 2, "b")))),
    ];
    let reports = checked(&[correct(), second].concat());
    assert!(valid(&reports).contains(&"log-matching") && invalid(&reports).is_empty());
}

#[test]
fn member_that_is_added_leaves_quorums_unknown() {
    // The only voter has committed the change by itself.
    let change = bytes(7, &[field(1, 1), entry((2, 3, "add n2"))].concat());
    let by_entry = [message(APPEND, 2, 2, 3, None), change].concat();
    for added in [by_entry, message(SNAPSHOT, 2, 0, 0, None)] {
        let reports =
            checked(&[(1, 2, added), (1, 2, message(APPEND, 2, 3, 4, Some((2, 4, "a"))))]);
        assert_eq!(invalid(&reports), [""; 0]);
        assert_eq!(valid(&reports), ["term-monotone", "wire-leaders"]);
    }
}
