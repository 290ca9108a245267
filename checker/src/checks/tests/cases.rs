//! The cases of `can_fail.rs`. `<a|b>` is `a` where the check passes, and `b` where it must not.

use std::sync::Arc;

use checker_base::models::Model;
use checker_base::specification::{Call, CustomObject, ObjectConsistency, Specification};
use checker_base::verdict::Verdict;
use checker_run_checks::consensus::raft;
use serde_json::{Value, json};

use super::super::table::{CHECKS, When};

/// The evidence for one check.
pub(super) struct Case {
    pub(super) row: When,
    pub(super) name: &'static str,
    /// The verdict of the broken variant.
    pub(super) broken: Verdict,
    pub(super) plan: Value,
    pub(super) history: String,
    pub(super) traces: String,
    pub(super) wire: String,
    pub(super) object: Option<Arc<CustomObject>>,
    /// Whether the check of the model has to run before.
    pub(super) needs_model: bool,
}

const SECOND: u64 = 1_000_000_000;

pub(super) fn all() -> Vec<Case> {
    [of_models(), of_rules(), of_nodes(), of_service(), of_evidence()]
        .into_iter()
        .flatten()
        .collect()
}

fn of_models() -> Vec<Case> {
    let stale = "0 write 1 1; 0 write 2 2; 0 read null <2|1>";
    let backwards = "0 write 1 1; 0 write 2 2; 1 read null 2; 1 read null <2|1>";
    let append = r#"0 txn [["append","x",1]] [["append","x",1]];
                    1 txn [["r","x",null]] [["r","x",<[1]|[]>]]"#;
    let fork = r#"0 txn [["w","x",1]] [["w","x",1]]; 0 txn [["w","y",1]] [["w","y",1]];
                  1 txn [["r","x",null],["r","y",null]] [["r","x",1],["r","y",null]];
                  2 txn [["r","x",null],["r","y",null]] [["r","x",<1|null>],["r","y",1]]"#;
    let transfer = r#"{"from":"a","to":"b","amount":2}"#;
    let bank = format!(r#"0 transfer {transfer} {transfer}; 0 read null {{"a":3,"b":<7|8>}}"#);
    let delivery = "0 publish 7 7; 1 receive null <7|8>; 1 ack <7 7|8 8>";
    let lease = r#"0 acquire "a" 1; <0 release "a" "a"|>; 1 acquire "b" 2"#;
    let stream = "0 send 10 [0,10] key=k; 1 poll 0 [[0,10]<|,[1,11]>] key=k";
    let sum = r#"0 add 2 2; ! phase {"phase":"final-reads"};;;;;;; 0 read null <2|5>"#;
    let digests =
        r#"! state-digest {"digest":"a"@} node=n1; ! state-digest {"digest":"<a|b>"@} node=n2"#;
    let suite = r#"! phase {"phase":"heal"}; 0 read null 1;
                   ! command {"f":"anytime","end":"<ok|failed>","held":["a"]}"#;
    vec![
        Case::new(When::Named("commands"), "commands", suite),
        Case { object: Some(echo_object()), ..of(Model::Described, "0 echo 1 <1|2>") },
        of(Model::Register, stale),
        of(Model::ListAppend, append),
        of(Model::Bank, &bank).option("total", json!(10)),
        of(Model::BoundedStaleness, stale).option("staleness_max", json!(1_000)),
        of(Model::CounterBounds, "0 add 2 2; 0 read null <2|3>"),
        of(Model::Echo, "0 echo 1 <1|2>"),
        of(Model::LongFork, fork),
        of(Model::MonotonicIds, "0 generate null 5; 0 generate null <6|4>"),
        of(Model::MonotonicReads, backwards),
        of(Model::SessionGuarantees, stale),
        of(Model::UniqueIds, "0 generate null 5; 0 generate null <6|5>"),
        of(Model::Delivery, delivery),
        of(Model::Lease, lease).option("ttl", json!(60 * SECOND)),
        of(Model::SetFull, "0 add 1 1; 0 read null <[1]|[]>"),
        of(Model::Stream, stream),
        of(Model::TotalQueue, "0 enqueue 1 1; <0 dequeue null 1|>; 0 dequeue null null"),
        of(Model::Availability, "0 read null 1; 0 read null <1|fail>")
            .option("success_share_min", json!(1.0)),
        of(Model::EventualCounter, sum),
        of(Model::Latency, "0 read null 1 <|slow>")
            .option("latency_max", json!({ "read": { "max": SECOND / 2 } })),
        of(Model::StateDigests, &digests.replace('@', "")),
        of(Model::StateDigests, &digests.replace('@', r#","applied":4"#)),
        of(Model::StateDigests, "").traces("n1.1 1 commit 4@0 a; n2.1 1 commit 4@0 <a|b>"),
    ]
}

/// Traces for each rule of Raft.
#[rustfmt::skip]
const RULES: [(&str, &str); 15] = [
    ("election-safety", "n1.1 3 leader; n2.1 <4|3> leader"),
    ("election-quorum", "n1.1 0 start n1 n2 n3; n2.1 0 start n1 n2 n3; n3.1 0 start n1 n2 n3;
        n1.1 2 vote n1; n1.1 2 leader 0@0; n2.1 2 vote <n1|n3>"),
    ("vote-once", "n1.1 3 vote n2; n1.1 <4|3> vote n3"),
    ("election-restriction", "n1.1 0 start; n1.1 1 append 1@1 a; n1.1 3 candidate;
        n2.1 0 start; n2.1 <1 append 1@1 a|2 append 1@2 d>; n2.1 3 vote n1"),
    ("term-monotone", "n1.1 1 follower; n1.1 3 follower; n1.1 <4|2> follower"),
    ("log-matching", "n1.1 1 append 2@1 a; n2.1 1 append 2@1 <a|b>"),
    ("acknowledged-log", "n1.1 0 start; n1.1 1 append 1@1 a; n1.1 2 leader 1@1;
        n2.1 0 start; n2.1 1 append 1@1 <a|b>; n2.1 2 ack n1 1"),
    ("leader-append-only", "n1.1 2 leader 4@1; n1.1 2 append <5|4>@2 b"),
    ("leader-completeness", "n1.1 1 append 1@1 a; n1.1 1 commit 1@1 a;
        n2.1 1 append 1@1 <a|b>; n2.1 2 leader 1@1"),
    ("commit-quorum", "n1.1 0 start n1 n2 n3; n1.1 2 leader 0@0; n1.1 2 append 1@2 a;
        n1.1 2 commit 1@2 a; n2.1 2 ack n1 <1|0>; n3.1 2 follower"),
    ("commit-stability", "n1.1 1 commit 3@1 c; n1.1 1 commit <4|2>@1 b"),
    ("state-machine-safety", "n1.1 1 apply 1@1 a; n2.1 1 apply 1@1 <a|b>"),
    ("index-order", "n1.1 0 start; n1.1 1 append 1@1 a; n1.1 1 commit <1|2>@1 a"),
    ("membership-changes", "n1.1 0 start n1 n2 n3; n1.1 2 leader 4@1; n1.1 2 append 5@2 a;
        n1.1 2 commit <5@2 a|4@1 9>; n1.1 2 append 6@2 b; n1.1 2 members n1,n2,n3,n4"),
    ("members-in-force", "n1.1 0 start n1 n2 n3; n1.1 1 append 1@1 a; n1.1 1 append 2@1 b;
        n1.1 1 members n1,n2,n3,n4; n1.1 1 commit 2@1 b; n1.1 1 apply 2@1 b;
        n4.1 1 install 2@1 b 2; n4.1 1 members n1,n2,n3<,n4|>"),
];

fn of_rules() -> Vec<Case> {
    let polled = r#"! leader {"term":7} node=n1; ! leader {"term":<8|7>} node=n2"#;
    let mut cases = vec![Case::new(When::NamedRule, "election-safety", polled)];
    for (name, traces) in RULES {
        cases.push(Case::new(When::NamedRule, name, "").traces(traces));
        cases.push(Case::new(When::OptionalRule, name, "").traces(traces));
        if raft::OF_MESSAGES.contains(&name) {
            cases.push(Case { wire: traces.into(), ..Case::new(When::NamedRule, name, "") });
            cases.push(Case { wire: traces.into(), ..named(name, "") });
        }
    }
    cases
}

fn of_nodes() -> Vec<Case> {
    let damage = r#"<! damage-files {"nodes":[{"node":"n1","damaged":[1]}]} fault=f1 stage=done|>"#;
    let panic = format!(r#"{damage}; ! log-match {{"incarnation":2,"line":"panic"}} node=n1"#);
    let refusal = r#"! restart {"nodes":[{"node":"n1"<|,"did_not_start":{}>}]} fault=f1 stage=end"#;
    let leaders = r#"! wire-leader {"term":1} node=n1; ! wire-leader {"term":<2|1>} node=n2"#;
    let logs =
        r#"! logs {"leader":"n1","waited_ns":9,"nodes":{"n1":{"last":9,"commit":9},"n2":@}}"#;
    let write = "0 write 66743000000001 66743000000001";
    let durable = "! durable [66743000000001] node=n1";
    let old = r#"0 write 7 7 key=k9; ! phase {"phase":"final-reads"}"#;
    let lost =
        format!("{old}; 1 read null null key=k9 node=n1; 2 read null <7|null> key=k9 node=n2");
    let lagging = format!("{old}; 1 read null null key=k9 node=n1; 2 read null 7 key=k9 node=n2");
    let late = format!("{lagging};;;;;;;;;; 1 read null <7|null> key=k9 node=n1");
    let early = format!("{lagging}; 1 read null <7|null> key=k9 node=n1");
    let in_transaction = r#"0 txn [["w","k9",7]] [["w","k9",7]]; ! phase {"phase":"final-reads"};
                            1 txn [["r","k9",null]] [["r","k9",<7|null>]]"#;
    let mut in_transaction = durability(in_transaction, false);
    in_transaction.plan["model"] = "rw-register".into();
    let copies = format!("! durable [] node=n1; <{durable}; {write}|{write}; {durable}>");
    vec![
        durability(&lost, false),
        in_transaction,
        durability(&format!("{old}; 1 read null <7|fail> key=k9"), false).unknown(),
        durability(&late, true),
        durability(&early, true).unknown(),
        named("wire-leaders", leaders),
        named("wire-leaders", r#"! wire-leader {"term":1} node=n1"#).traces("n1.1 <1|2> leader"),
        named("nodes-alive", "<|! node-died {} node=n1>"),
        named("nodes-alive", refusal),
        named("nodes-alive", "<|! not-ready {} node=n1>").unknown(),
        named("nodes-alive", "! nodes-found {}; ! not-ready {\"incarnation\":2} node=n1")
            .before(damage)
            .unknown(),
        named("node-logs", &panic),
        named("invariants", r#"! invariants {"a":{"evaluations":<1|0>}}"#).unknown(),
        named("disk-repairs", damage).traces("n1.2 1 repair 4 1@1 a n1"),
        named("convergence", &logs.replace('@', r#"{"last":9,"commit":<9|8>}"#)),
        named("members-agree", &lists(r#"["n1","n2"]"#, r#"<["n1","n2"]|["n2"]>"#)),
        named("members-agree", &lists(r#"<["n1","n2"]|["n2"]>"#, r#"<["n1","n2"]|["n2"]>"#))
            .unknown(),
        named("durable-copies", &copies).expect("copies", json!(1)),
    ]
}

/// Writes the lists of two members, given their voters.
fn lists(of_n1: &str, of_n2: &str) -> String {
    let [n1, n2] = [of_n1, of_n2].map(|it| format!(r#"{{"voters":{it},"learners":[]}}"#));
    let nodes = format!(r#"{{"n1":{n1},"n2":{n2}}}"#);
    format!(r#"! members-listed {{"nodes":{nodes},"expected":["n1","n2"],"waited_ns":0}}"#)
}

fn of_service() -> Vec<Case> {
    let stall = "0 read null 1 node=n1;".to_string()
        + &"0 read null <1|fail> node=n1;".repeat(6)
        + "0 read null 1 node=n1";
    let healthy = r#"! conditions {"voters":[["n1"]]}; ! leader {"term":1} node=n1"#;
    let messages = r#"0 read null 1; ! messages {"nodes":<2|3>}"#;
    vec![
        named("availability", &stall).option("gap_max", json!(2 * SECOND)),
        named("progress", &stall)
            .before(healthy)
            .expect("progress", json!({ "within_ns": 2 * SECOND })),
        named("recovery", &stall.replacen(';', r#"; ! phase {"phase":"heal"};"#, 1))
            .before(healthy)
            .expect("recovers_within", json!(2 * SECOND)),
        named("messages-per-operation", messages).expect("messages_per_operation", json!(2)),
    ]
}

/// The checks of whether a run proves anything. They never blame the system.
fn of_evidence() -> Vec<Case> {
    let fault = r#"! kill {"kill":{}} fault=f1 stage=plan;
                   ! restart {"effective":<true|false>} fault=f1 stage=end"#;
    let final_read = r#"! phase {"phase":"final-reads"}; 0 read null <1|fail> key=k"#;
    let phases = r#"! phase {"phase":"drive"}; ! phase {"phase":"end","interrupted":<false|true>}"#;
    let spread = r#"{"p50_ns":0,"p99_ns":0,"max_ns":<0|3000000000>}"#;
    let noise = format!(
        r#"0 read null fail slow node=n1;
           ! host-noise {{"from":0,"to":3000000000,"phase":"drive","scheduling":{spread},"fsync":{spread}}};
           ! phase {{"phase":"end"}}"#
    );
    let writes = (1..=12).map(|n| format!("0 write {n} {n}; <0 read null {n}|>;"));
    let writes = writes.collect::<String>() + r#"0 read null 12; ! phase {"phase":"end"}"#;
    let mut final_reads = named("final-reads", final_read);
    final_reads.plan["keys"] = json!(["k"]);
    let cases = [
        named("faults-effective", fault),
        named("operations", "0 read null <1|fail>"),
        named("evidence", r#"<|! state-elsewhere {"acknowledged":1}>"#),
        Case::new(When::Alone("operations"), "operations", "0 read null <1|fail>"),
        final_reads,
        Case { needs_model: true, ..named("notices", &writes) }
            .expect("notices", json!({ "lost_write": 95 })),
        named("split-votes", "")
            .traces("n1.1 1 candidate; n2.1 <1|2> candidate")
            .expect("split_votes", json!(1)),
        named("follower-reads", r#"! reads-served {"followed":<1|0>}"#)
            .expect("follower_reads", json!(1)),
        named("host", &noise).option("slow_host", json!(5)),
        named("run-complete", phases),
    ];
    cases.map(Case::unknown).into()
}

fn durability(history: &str, may_be_stale: bool) -> Case {
    let demands = json!({ "old_data": { "in_new_keys": { "may_be_stale": may_be_stale } } });
    named("durability", history).before(&format!("! workload {demands}"))
}

/// A case of the row of a model.
fn of(model: Model, history: &str) -> Case {
    let has_row = CHECKS.iter().any(|row| row.when == When::Model(model));
    let row = if has_row { When::Model(model) } else { When::Family(model.family()) };
    let mut case = Case::new(row, model.name(), history);
    case.plan["model"] = model.name().into();
    case
}

/// A case of the row that runs under a name in every run.
fn named(name: &'static str, history: &str) -> Case {
    let has_name = |when: &When| match when {
        When::Run(names) => names.contains(&name),
        other => *other == When::Always(name),
    };
    Case::new(CHECKS.iter().map(|row| row.when).find(has_name).expect(name), name, history)
}

impl Case {
    fn new(row: When, name: &'static str, history: &str) -> Self {
        Self {
            row,
            name,
            broken: Verdict::Invalid,
            plan: json!({ "model": "register", "checks": [], "expect": {}, "options": {} }),
            history: history.into(),
            traces: String::new(),
            wire: String::new(),
            object: None,
            needs_model: false,
        }
    }

    fn unknown(self) -> Self {
        Self { broken: Verdict::Unknown, ..self }
    }

    fn before(self, steps: &str) -> Self {
        Self { history: format!("{steps}; {}", self.history), ..self }
    }

    fn traces(self, traces: &str) -> Self {
        Self { traces: traces.into(), ..self }
    }

    fn option(mut self, name: &str, value: Value) -> Self {
        self.plan["options"][name] = value;
        self
    }

    fn expect(mut self, name: &str, value: Value) -> Self {
        self.plan["expect"][name] = value;
        self
    }
}

/// An object that responds with 1.
fn echo_object() -> Arc<CustomObject> {
    struct One;
    impl Specification for One {
        type State = Value;

        fn initial(&self) -> Value {
            Value::Null
        }

        fn step(&self, _: &Value, call: &Call<'_>) -> Vec<Value> {
            Vec::from_iter(call.may_return(1).then_some(Value::Null))
        }
    }
    Arc::new(CustomObject {
        text: String::new(),
        consistency: ObjectConsistency::default(),
        operations: vec!["echo".into()],
        is_deterministic: true,
        specification: Arc::new(One),
    })
}
