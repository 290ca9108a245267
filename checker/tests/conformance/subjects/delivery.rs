//! Message brokers, as AMQP 0-9-1, JetStream and SQS document them.

mod oracle;
mod server;

use checker::Model;
use serde_json::Value;

use self::oracle::Notation;
use self::server::Style;
use crate::case::{Case, Op};
use crate::mutation;
use crate::random::Random;
use crate::subject::{File, Subject};

thread_local!(static FILE: File = File::new());

const GUARANTEES: [&str; 3] = ["at-least-once", "at-most-once", "exactly-once"];

pub(crate) fn subjects() -> Vec<Box<dyn Subject>> {
    let typed = GUARANTEES.map(|guarantee| Broker(Some(guarantee), Notation::Typed));
    let numbered = [Notation::NumberedPairs, Notation::NumberedBatches].map(|it| Broker(None, it));
    typed.into_iter().chain(numbered).map(|broker| Box::new(broker) as _).collect()
}

/// A broker with one guarantee or with any, and how its histories are written.
struct Broker(Option<&'static str>, Notation);

impl Subject for Broker {
    fn name(&self) -> String {
        let special = match self.1 {
            Notation::Typed => self.0.unwrap_or_default(),
            Notation::NumberedPairs => "numbers as tags and messages",
            Notation::NumberedBatches => "batches of numbers",
        };
        format!("delivery, {special}")
    }

    fn model(&self) -> Model {
        Model::Delivery
    }

    fn generate(&self, random: &mut Random) -> Case {
        let guarantee = self.0.unwrap_or_else(|| random.pick(&GUARANTEES));
        let mut case = server::run(Style::generate(random, guarantee, self.1), random);
        // A few short histories cannot show what their lists mean. They do as the error says.
        let is_rejected = |file: &File| {
            file.check(self, &case).is_err_and(|error| error.contains("add the field `batch`"))
        };
        if FILE.with(is_rejected) {
            for op in &mut case.ops {
                let value = if op.f == "receive" { &op.response } else { &op.argument };
                op.fields.insert("batch".into(), self.1.is_batch(op, value).into());
            }
        }
        case
    }

    fn is_valid(&self, case: &Case) -> Option<bool> {
        oracle::is_valid(case, self.1)
    }

    /// An ack means nothing without the deliveries and replies before it.
    fn is_context(&self, op: &Op, listed: &[&Op]) -> bool {
        listed.iter().any(|ack| ack.f == "ack") && op.f != "publish"
    }

    fn mutate(&self, case: &mut Case, random: &mut Random) {
        let place = random.below(case.ops.len());
let other = random.pick(&case.ops);
        let op = &mut case.ops[place];
        match (op.f.as_str(), random.below(4)) {
            ("ack" | "nack", 0) if op.fields.remove("multiple").is_some() => {}
            ("ack", 0) => op.f = "nack".into(),
            ("receive", 0) if op.is_ok() => op.response = Value::Null,
            ("receive", 1) if op.is_ok() && other.f == op.f && other.is_ok() => {
                op.response = other.response;
            }
            _ => mutation::mutate(case, random),
        }
    }
}
