//! Limits in bytes, and small commands that would exceed them.

use super::*;

/// The number of elements of a full object.
const FULL: i64 = (OBJECT_BYTES_MAX / 8) as i64;

fn append(key: &str, element: i64) -> Step {
    Step::Append { key: key.into(), element }
}

fn read_steps(key: &str, times: usize) -> Vec<Step> {
    vec![Step::Read { key: key.into() }; times]
}

/// A store with session 1 and a list `k` of the given length. Its last index is below 1,000.
fn with_list(elements: i64) -> Store {
    let mut store = Store::default();
    store.apply(1, &Proposal::Register).unwrap();
    let steps: Vec<_> = (0..elements).map(|element| append("k", element)).collect();
    for (steps, index) in steps.chunks(40_000).zip(2..) {
        let command = Command::Transaction { steps: steps.to_vec() };
        store.apply(index, &Proposal::Plain(command)).unwrap();
    }
    store
}

fn plain(store: &mut Store, command: Command) -> Outcome {
    store.apply(1_000, &Proposal::Plain(command))
}

/// Reads the list `k` in a session.
fn read_once(store: &mut Store, session: u64, sequence: u64, answered: u64) -> Outcome {
    let command = Command::Transaction { steps: read_steps("k", 1) };
    let index = 1_000 + session * 100 + sequence;
    store.apply(index, &Proposal::Once { session, sequence, answered, command })
}

#[test]
fn full_object_is_read_and_takes_no_more_elements() {
    let mut store = with_list(FULL);
    let append_command = Command::Append { key: key(), element: 1 };
    assert_eq!(plain(&mut store, append_command), Err(Refusal::ObjectTooLarge));
    let steps = vec![Step::Write { key: "r".into(), value: 1 }, append("k", 1)];
    assert_eq!(plain(&mut store, Command::Transaction { steps }), Err(Refusal::ObjectTooLarge));
    assert_eq!(read(&store, "r"), None, "no step of a refused transaction takes effect");
    assert!(matches!(read(&store, "k"), Some(Object::List(list)) if list.len() as i64 == FULL));
}

#[test]
fn full_sets_and_queues_refuse_only_what_makes_them_larger() {
    let mut store = Store::default();
    for element in 0..FULL {
        plain(&mut store, Command::Insert { key: "s".into(), element }).unwrap();
        plain(&mut store, Command::Enqueue { key: "q".into(), element }).unwrap();
    }
    let insert = |element| Command::Insert { key: "s".into(), element };
    assert_eq!(plain(&mut store, insert(FULL)), Err(Refusal::ObjectTooLarge));
    assert_eq!(plain(&mut store, insert(5)), Ok(Answer::Flag(false)));
    let enqueue = || Command::Enqueue { key: "q".into(), element: 1 };
    assert_eq!(plain(&mut store, enqueue()), Err(Refusal::ObjectTooLarge));
    plain(&mut store, Command::Dequeue { key: "q".into() }).unwrap();
    assert_eq!(plain(&mut store, enqueue()), Ok(Answer::Done));
}

#[test]
fn transaction_that_reads_a_large_list_many_times_is_refused_whole() {
    let mut store = with_list(10_000);
    let mut steps = vec![append("k", 1)];
    steps.extend(read_steps("k", 1_000));
    let refused = plain(&mut store, Command::Transaction { steps: steps.clone() });
    assert_eq!(refused, Err(Refusal::AnswerTooLarge));
    assert!(matches!(read(&store, "k"), Some(Object::List(list)) if list.len() == 10_000));
    // Elements that the transaction itself appends count as well.
    let growing = (0..2_000).flat_map(|one| [append("n", one), read_steps("n", 1)[0].clone()]);
    let refused = plain(&mut store, Command::Transaction { steps: growing.collect() });
    assert_eq!(refused, Err(Refusal::AnswerTooLarge));
    assert_eq!(read(&store, "n"), None);
    steps.truncate(30);
    assert!(plain(&mut store, Command::Transaction { steps }).is_ok());
}

#[test]
fn query_for_many_copies_of_a_large_list_is_refused() {
    let store = with_list(10_000);
    let snapshot = |times| store.query(&Query::Snapshot { keys: vec![key(); times] });
    assert_eq!(snapshot(1_000), Err(Refusal::AnswerTooLarge));
    assert!(snapshot(30).is_ok_and(|response| response.bytes() <= ANSWER_BYTES_MAX));
}

#[test]
fn transaction_with_too_many_steps_is_refused_in_any_state() {
    let check = |steps| Proposal::Plain(Command::Transaction { steps }).check();
    assert_eq!(check(read_steps("k", 100_000)), Err(Refusal::AnswerTooLarge));
    assert_eq!(check(read_steps("k", 40_000)), Ok(()));
}

#[test]
fn session_that_holds_large_responses_must_acknowledge_them() {
    let mut store = with_list(50_000);
    for sequence in 0..3 {
        assert!(read_once(&mut store, 1, sequence, 0).is_ok());
    }
    // A restored replica refuses the same.
    for mut store in [Store::restore(&store.snapshot()).unwrap(), store] {
        assert_eq!(read_once(&mut store, 1, 3, 0), Err(Refusal::Unacknowledged));
        assert!(read_once(&mut store, 1, 0, 0).is_ok(), "a repeated command is still answered");
        assert!(read_once(&mut store, 1, 3, 1).is_ok());
    }
}

#[test]
fn least_recently_used_sessions_are_forgotten_when_responses_take_too_much() {
    let mut store = with_list(FULL);
    for index in 101..=140 {
        store.apply(index, &Proposal::Register).unwrap();
    }
    for session in 101..=140 {
        assert!(read_once(&mut store, session, 0, 0).is_ok());
    }
    let kept = (101..=140).filter(|session| read_once(&mut store, *session, 0, 0).is_ok());
    assert_eq!(kept.count(), SESSIONS_BYTES_MAX / (OBJECT_BYTES_MAX + 64));
    assert_eq!(read_once(&mut store, 101, 0, 0), Err(Refusal::NoSession));
    assert!(read_once(&mut store, 140, 0, 0).is_ok());
}

/// A store with a list `k` of `elements`, appended by entries without a mark.
fn with_unlimited_list(elements: i64) -> Store {
    let mut store = Store::default();
    let steps: Vec<_> = (0..elements).map(|element| append("k", element)).collect();
    for (steps, index) in steps.chunks(40_000).zip(2..) {
        let command = Command::Transaction { steps: steps.to_vec() };
        let entry = postcard::to_vec(&Proposal::Plain(command)).unwrap();
        let (proposal, limits) = Proposal::from_entry(&entry).unwrap();
        store.apply_within(&limits, index, &proposal).unwrap();
    }
    store
}

#[test]
fn entry_without_a_mark_is_executed_beyond_the_limits_of_today() {
    let mut store = with_unlimited_list(FULL + 1);
    assert!(matches!(read(&store, "k"), Some(Object::List(list)) if list.len() as i64 == FULL + 1));
    let append = Proposal::Plain(Command::Append { key: key(), element: 1 });
    let (proposal, limits) = Proposal::from_entry(&append.to_entry()).unwrap();
    assert_eq!(store.apply_within(&limits, 1_000, &proposal), Err(Refusal::ObjectTooLarge));
}

#[test]
fn entry_is_a_proposal_followed_by_its_mark() {
    let command = Command::Append { key: key(), element: -1 };
    let once = Proposal::Once { session: 9, sequence: 300, answered: 2, command };
    let entry = once.to_entry();
    assert_eq!(entry, [2, 9, 172, 2, 2, 4, 1, b'k', 1, 1]);
    assert_eq!(Proposal::from_entry(&entry), Ok((once, Limits::CURRENT)));
}

#[test]
fn list_from_before_the_limits_is_read_whole() {
    let store = with_unlimited_list(500_000);
    let snapshot = |times| store.query(&Query::Snapshot { keys: vec![key(); times] });
    assert!(matches!(read(&store, "k"), Some(Object::List(list)) if list.len() == 500_000));
    assert!(snapshot(2).is_ok());
    assert_eq!(snapshot(3), Err(Refusal::AnswerTooLarge), "it does not fit into a frame");
}

#[test]
fn responses_from_before_the_limits_remove_no_session() {
    let mut store = with_unlimited_list(FULL);
    let once = |session, sequence| {
        let command = Command::Transaction { steps: read_steps("k", 1) };
        Proposal::Once { session, sequence, answered: 0, command }
    };
    for session in 101..=140 {
        store.apply(session, &Proposal::Register).unwrap();
    }
    for session in 101..=140 {
        for sequence in 0..2 {
            let index = 1_000 + 2 * session + sequence;
            let proposal = once(session, sequence);
            assert!(store.apply_within(&Limits::UNNAMED, index, &proposal).is_ok());
        }
    }
    let repeated = |session| store.clone().apply(10_000, &once(session, 0));
    assert!((101..=140).all(|session| repeated(session).is_ok()));
}

#[test]
fn command_that_would_exceed_a_limit_is_refused_before_it_enters_the_log() {
    let store = with_list(FULL - 1);
    let append = || Command::Append { key: key(), element: 1 };
    let check = |proposal: &Proposal, growth| store.check_limits(proposal, 100, growth);
    assert_eq!(check(&Proposal::Plain(append()), 0), Ok(()));
    assert_eq!(check(&Proposal::Plain(append()), 8), Err(Refusal::ObjectTooLarge));
    let other = Command::Append { key: "other".into(), element: 1 };
    assert_eq!(check(&Proposal::Plain(other), 8), Ok(()));
    let once = |session| Proposal::Once { session, sequence: 0, answered: 0, command: append() };
    assert_eq!(check(&once(1), 8), Err(Refusal::ObjectTooLarge));
    assert_eq!(check(&once(2), 0), Err(Refusal::NoSession));
    assert_eq!(check(&once(101), 0), Ok(()), "its registration may not be applied yet");
}

#[test]
fn retry_of_an_executed_command_is_not_refused_for_its_size() {
    let mut store = with_list(FULL - 1);
    let command = Command::Append { key: key(), element: 1 };
    let once = Proposal::Once { session: 1, sequence: 0, answered: 0, command };
    assert_eq!(store.apply(1_000, &once), Ok(Answer::Done));
    assert_eq!(store.check_limits(&once, 1_000, 0), Ok(()));
}
