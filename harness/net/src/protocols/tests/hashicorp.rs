//! Servers with hashicorp/raft, from bytes to verdicts: each rule fails when it is broken, and not
//! for what the library does by design.

use checker::report::CheckReport;
use rmpv::Value;
use rmpv::encode::write_value;

use super::{Protocol, Sent, checked_as, invalid, valid};

const APPEND: u8 = 0;
const VOTE: u8 = 1;
const SNAPSHOT: u8 = 2;
const PRE_VOTE: u8 = 4;
const COMMAND: u64 = 0;
const CONFIGURATION: u64 = 5;

/// The dialer and the listener of a connection.
type Link = (u8, u8);

/// What the servers have sent.
#[derive(Clone, Default)]
struct Wire {
    sent: Vec<Sent>,
    /// How often all connections were replaced.
    generation: u16,
}

impl Wire {
    /// n1 has won term 2, and committed entry 2.
    fn elected() -> Self {
        let mut wire = Self::default();
        wire.elect(1, 2).replicate((1, 2), 2, 2).replicate((1, 3), 2, 2).commit((1, 2), 2, 2);
        wire
    }

    fn send(&mut self, (dialer, listener): Link, responses: bool, values: [Value; 2]) -> &mut Self {
        let connection = self.generation * 100 + u16::from(dialer * 10 + listener);
        let data = values.iter().flat_map(encoded).collect();
        self.sent.push(Sent { connection, dialer, listener, responses, data });
        self
    }

    fn request(&mut self, link: Link, kind: u8, term: u64) -> &mut Self {
        self.send(link, false, [kind.into(), map([("Term", term.into())])])
    }

    fn reply(&mut self, link: Link, term: u64, agrees: bool) -> &mut Self {
        let fields =
            [("Term", term.into()), ("Success", agrees.into()), ("Granted", agrees.into())];
        self.send(link, true, ["".into(), map(fields)])
    }

    fn append(&mut self, link: Link, term: u64, entries: &[Value], commit: u64) -> &mut Self {
        let entries = ("Entries", Value::Array(entries.to_vec()));
        let request = map([("Term", term.into()), entries, ("LeaderCommitIndex", commit.into())]);
        self.send(link, false, [APPEND.into(), request])
    }

    /// The other two of three voters grant their votes.
    fn elect(&mut self, candidate: u8, term: u64) -> &mut Self {
        for voter in (1..=3).filter(|voter| *voter != candidate) {
            self.request((candidate, voter), VOTE, term).reply((candidate, voter), term, true);
        }
        self
    }

    /// A follower accepts a new entry.
    fn replicate(&mut self, link: Link, term: u64, index: u64) -> &mut Self {
        self.append(link, term, &[command(term, index)], 0).reply(link, term, true)
    }

    fn commit(&mut self, link: Link, term: u64, index: u64) -> &mut Self {
        self.append(link, term, &[], index).reply(link, term, true)
    }

    fn reconnect(&mut self) -> &mut Self {
        self.generation += 1;
        self
    }

    fn reports(&self) -> Vec<CheckReport> {
        checked_as(Protocol::HashicorpRaft, self.sent.clone())
    }

    #[track_caller]
    fn assert_breaks(&self, rules: &[&str]) {
        let reports = self.reports();
        assert_eq!(invalid(&reports), rules, "{reports:#?}");
    }

    /// Expects no violation, and whether the rules of quorums are decided.
    #[track_caller]
    fn assert_passes(&self, knows_voters: bool) {
        self.assert_breaks(&[]);
        let reports = self.reports();
        for rule in ["election-quorum", "commit-quorum"] {
            assert_eq!(valid(&reports).contains(&rule), knows_voters, "{reports:#?}");
        }
    }
}

fn map<const N: usize>(fields: [(&str, Value); N]) -> Value {
    Value::Map(fields.map(|(name, value)| (name.into(), value)).into())
}

fn encoded(value: &Value) -> Vec<u8> {
    let mut bytes = Vec::new();
    write_value(&mut bytes, value).unwrap();
    bytes
}

fn entry(term: u64, index: u64, kind: u64, data: Value) -> Value {
    map([("Term", term.into()), ("Index", index.into()), ("Type", kind.into()), ("Data", data)])
}

fn command(term: u64, index: u64) -> Value {
    entry(term, index, COMMAND, "x".into())
}

/// An entry that lists voters, and then non-voters.
fn members(term: u64, index: u64, voters: &[u8], non_voters: &[u8]) -> Value {
    let server = |id: &u8| {
        let suffrage = u8::from(non_voters.contains(id));
        map([("Suffrage", suffrage.into()), ("ID", id.to_string().into())])
    };
    let servers = Value::Array(voters.iter().chain(non_voters).map(server).collect());
    entry(term, index, CONFIGURATION, encoded(&map([("Servers", servers)])).into())
}

#[test]
fn servers_that_keep_the_rules_pass_although_two_nodes_are_client_agents() {
    let mut wire = Wire::elected();
    // n1 is down.
    wire.request((2, 3), VOTE, 3).reply((2, 3), 3, true);
    wire.append((2, 3), 3, &[command(2, 2), command(3, 3)], 2).reply((2, 3), 3, true);
    let reports = wire.commit((2, 3), 3, 3).reports();
    let rules = ["election-quorum", "vote-once", "term-monotone", "log-matching", "commit-quorum"];
    assert_eq!(valid(&reports), [&rules[..], &["wire-leaders"]].concat(), "{reports:#?}");
}

#[test]
fn leader_without_votes_breaks_election_quorum() {
    let mut refused = Wire::elected();
    refused.request((2, 3), VOTE, 3).reply((2, 3), 3, false).request((2, 3), APPEND, 3);
    refused.assert_breaks(&["election-quorum"]);
    Wire::default().replicate((1, 2), 2, 2).assert_breaks(&["election-quorum"]);
}

#[test]
fn second_vote_breaks_vote_once_and_second_leader_wire_leaders() {
    let mut wire = Wire::elected();
    wire.request((3, 2), VOTE, 2).reply((3, 2), 2, true).assert_breaks(&["vote-once"]);
    wire.request((3, 2), APPEND, 2).assert_breaks(&["vote-once", "wire-leaders"]);
}

#[test]
fn candidate_may_vote_for_another_one_unless_it_wins() {
    let mut wire = Wire::elected();
    wire.request((3, 2), VOTE, 3).request((1, 3), VOTE, 3).reply((1, 3), 3, true);
    wire.assert_passes(true);
    wire.reply((3, 2), 3, true).request((3, 2), APPEND, 3).assert_breaks(&["vote-once"]);
}

#[test]
fn other_entry_breaks_log_matching_unless_each_server_wrote_it_to_bootstrap() {
    let mut wire = Wire::elected();
    wire.append((1, 3), 2, &[members(1, 1, &[1, 2, 3], &[])], 0).reply((1, 3), 2, true);
    wire.elect(2, 3).append((2, 3), 3, &[members(1, 1, &[2, 3, 1], &[])], 0).assert_passes(true);
    wire.append((2, 3), 3, &[entry(2, 2, COMMAND, "y".into())], 0).assert_breaks(&["log-matching"]);
}

#[test]
fn commit_before_any_reply_breaks_commit_quorum() {
    let mut with_entry = Wire::elected();
    with_entry.append((1, 2), 2, &[command(2, 3)], 3).reply((1, 2), 2, true);
    let mut beyond_the_log = Wire::elected();
    beyond_the_log.append((1, 2), 2, &[command(2, 3)], 4).reply((1, 2), 2, true);
    let mut before_the_entry = Wire::elected();
    before_the_entry.commit((1, 2), 2, 3).replicate((1, 2), 2, 3);
    let mut refused = Wire::elected();
    refused.append((1, 2), 2, &[command(2, 3)], 2).reply((1, 2), 2, false).commit((1, 2), 2, 3);
    for wire in [with_entry, beyond_the_log, before_the_entry, refused] {
        wire.assert_breaks(&["commit-quorum"]);
    }
}

#[test]
fn deposed_leader_may_send_its_old_term_with_the_commit_index_of_its_successor() {
    let mut wire = Wire::elected();
    wire.append((1, 3), 2, &[command(2, 3)], 2).reconnect();
    wire.elect(2, 3).replicate((2, 1), 3, 3).commit((2, 1), 3, 3);
    wire.append((1, 3), 2, &[command(3, 3)], 3).reply((1, 3), 3, false).assert_passes(true);
}

#[test]
fn late_requests_and_pre_votes_do_not_break_term_monotone() {
    let mut wire = Wire::elected();
    wire.elect(1, 4).replicate((1, 2), 4, 3);
    wire.request((1, 2), APPEND, 2).reply((1, 2), 4, false);
    wire.request((1, 2), VOTE, 3).reply((1, 2), 4, false);
    wire.request((3, 2), PRE_VOTE, 5).reply((3, 2), 5, true).replicate((1, 2), 4, 4);
    // A slow reply, which one on another connection overtakes.
    wire.request((1, 3), APPEND, 4).elect(2, 5).reply((1, 3), 4, true).assert_passes(true);
}

#[test]
fn candidate_may_return_to_the_term_before_unless_it_has_won_or_voted() {
    let mut candidate = Wire::elected();
    candidate.request((2, 3), VOTE, 3);
    let mut leader = candidate.clone();
    let mut voter = candidate.clone();
    candidate.replicate((1, 2), 2, 3).assert_passes(true);
    leader.reply((2, 3), 3, true).request((2, 3), APPEND, 3);
    voter.request((3, 2), VOTE, 3).reply((3, 2), 3, true);
    for mut wire in [leader, voter] {
        wire.replicate((1, 2), 2, 3).assert_breaks(&["term-monotone"]);
    }
}

#[test]
fn leader_of_a_lower_term_breaks_term_monotone() {
    let mut wire = Wire::default();
    // The voters never hear of term 9.
    wire.request((1, 2), VOTE, 9).reconnect().elect(1, 3).replicate((1, 2), 3, 2);
    wire.assert_breaks(&["term-monotone"]);
    let reports = wire.reports();
    let report = reports.iter().find(|report| report.name == "term-monotone").unwrap();
    assert!(report.detail.starts_with("1 violation: n1 went back from term 9 to term 3"));
}

#[test]
fn reply_of_a_lower_term_breaks_term_monotone() {
    let mut pipelined = Wire::elected();
    pipelined.request((1, 2), APPEND, 2).request((1, 2), APPEND, 2);
    pipelined.reply((1, 2), 9, false).reply((1, 2), 2, true);
    let mut restarted = Wire::elected();
    restarted.request((2, 3), VOTE, 9).reconnect().replicate((1, 2), 2, 3);
    for wire in [pipelined, restarted] {
        wire.assert_breaks(&["term-monotone"]);
    }
}

#[test]
fn quorums_are_checked_only_in_the_terms_before_the_members_change() {
    let change = |wire: &mut Wire| {
        wire.elect(2, 3).request((2, 4), APPEND, 3).request((2, 5), APPEND, 3);
        wire.append((2, 3), 3, &[members(3, 3, &[1, 2, 3], &[4, 5])], 2).reply((2, 3), 3, true);
        wire.commit((2, 3), 3, 3);
    };
    let mut correct = Wire::elected();
    change(&mut correct);
    correct.assert_passes(false);
    let mut early = Wire::elected();
    early.append((1, 2), 2, &[command(2, 3)], 3).reply((1, 2), 2, true);
    change(&mut early);
    early.assert_breaks(&["commit-quorum"]);
}

#[test]
fn nodes_that_may_have_no_vote_leave_quorums_unknown() {
    let mut never_asked = Wire::elected();
    never_asked.request((1, 4), APPEND, 2).request((1, 5), APPEND, 2);
    never_asked.replicate((1, 2), 2, 3).commit((1, 2), 2, 3);
    // A single voter needs no election.
    let mut listed = Wire::default();
    listed.append((1, 2), 2, &[members(1, 1, &[1], &[2]), command(2, 2)], 2);
    let mut joined = Wire::default();
    joined.request((1, 2), SNAPSHOT, 2).append((1, 2), 2, &[command(2, 9)], 9);
    for wire in [never_asked, listed, joined] {
        wire.assert_passes(false);
    }
}
