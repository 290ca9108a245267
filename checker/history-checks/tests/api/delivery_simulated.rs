//! A simulated broker, correct or with a bug that it counts. The check must find the same.

use std::collections::BTreeMap;

use checker::Options;
use checker::history_checks::delivery::Guarantee;
use checker::models::Model;
use checker::verdict::Verdict;

use super::by_definition::{Random, cases};
use super::support::{history, metric};

/// For how many events a consumer can hold a message. An event takes a millisecond.
const HOLD: u64 = 9;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Mistake {
    None,
    /// Some messages are acknowledged and not stored.
    LosesPublished,
    /// Some messages are not delivered again when their consumer has died.
    ForgetsHeld,
    /// Some messages stay after their acknowledgement.
    KeepsAcknowledged,
}

/// Where a message is.
#[derive(Clone, Copy, PartialEq)]
enum Place {
    Ready,
    /// A consumer has it until then.
    Held(u64),
    Gone,
}

/// What clients know of a message.
#[derive(Clone, Copy, Default)]
struct Known {
    is_published: bool,
    is_delivered: bool,
    may_be_acked: bool,
    /// When the first ack was confirmed.
    acked: Option<u64>,
    came_after_ack: bool,
}

struct Run {
    random: Random,
    mistake: Mistake,
    text: String,
    now: u64,
    /// The messages by number. A delivery has the number of the event at which it was made.
    messages: Vec<Place>,
    deliveries: BTreeMap<u64, usize>,
    known: Vec<Known>,
}

/// A client with its open operation: its name, its argument, and when it began.
#[derive(Clone, Default)]
struct Client {
    process: u64,
    open: Option<(&'static str, u64, u64)>,
    /// The delivery that it has not acknowledged yet.
    holds: Option<u64>,
}

impl Run {
    fn says(&mut self, process: u64, kind: &str, f: &str, value: &str) {
        self.text += &format!("{process} {kind} {f} {value};");
        self.now += 1;
    }

    fn errs(&mut self, mistake: Mistake) -> bool {
        self.mistake == mistake && self.random.below(3) == 0
    }

    /// Returns messages to the queue whose consumers had their time.
    fn expire(&mut self) {
        for message in 0..self.messages.len() {
            if matches!(self.messages[message], Place::Held(until) if until <= self.now) {
                let forgets = self.errs(Mistake::ForgetsHeld);
                self.messages[message] = if forgets { Place::Gone } else { Place::Ready };
            }
        }
    }

    /// Hands out any message that is ready.
    fn deliver(&mut self) -> Option<usize> {
        self.expire();
        let ready: Vec<_> =
            (0..self.messages.len()).filter(|m| self.messages[*m] == Place::Ready).collect();
        let message = *ready.get(self.random.below(ready.len().max(1) as u64) as usize)?;
        self.messages[message] = Place::Held(self.now + 1 + self.random.below(HOLD - 1));
        self.deliveries.insert(self.now, message);
        Some(message)
    }

    /// Lets the open operation of a client take effect, and returns its result.
    fn take_effect(&mut self, client: &mut Client, f: &str, argument: u64, began: u64) -> String {
        match f {
            "publish" => {
                let is_lost = self.errs(Mistake::LosesPublished);
                self.messages[argument as usize] = if is_lost { Place::Gone } else { Place::Ready };
                argument.to_string()
            }
            "receive" => {
                let Some(message) = self.deliver() else { return "null".into() };
                client.holds = Some(self.now);
                let known = &mut self.known[message];
                known.is_delivered = true;
                known.came_after_ack |= known.acked.is_some_and(|acked| acked < began);
                format!("[{},{message}]", self.now)
            }
            _ => {
                let message = self.deliveries[&argument];
                if !self.errs(Mistake::KeepsAcknowledged) {
                    self.messages[message] = Place::Gone;
                }
                argument.to_string()
            }
        }
    }

    fn begin(&mut self, client: &mut Client) {
        let (f, argument) = match (client.holds.take(), self.random.below(8)) {
            (Some(delivery), 1..) => ("ack", delivery),
            (_, 0..4) => {
                self.messages.push(Place::Gone);
                self.known.push(Known::default());
                ("publish", self.messages.len() as u64 - 1)
            }
            _ => ("receive", 0),
        };
        client.open = Some((f, argument, self.now));
        let value = if f == "receive" { "null".into() } else { argument.to_string() };
        self.says(client.process, "invoke", f, &value);
    }

    fn end(&mut self, client: &mut Client, next: &mut u64) {
        let Some((f, argument, began)) = client.open.take() else { return };
        let outcome = self.random.below(10);
        let argument_text = if f == "receive" { "null".into() } else { argument.to_string() };
        if f == "ack" && outcome != 0 {
            self.known[self.deliveries[&argument]].may_be_acked = true;
        }
        match outcome {
            0 => self.says(client.process, "fail", f, &argument_text),
            1 | 2 => {
                // The client never learns what it did.
                if outcome == 1 {
                    match f {
                        "receive" => drop(self.deliver()),
                        _ => drop(self.take_effect(client, f, argument, began)),
                    }
                }
                self.says(client.process, "info", f, &argument_text);
                *client = Client { process: *next, ..Client::default() };
                *next += 1;
            }
            _ => {
                let result = self.take_effect(client, f, argument, began);
                match f {
                    "publish" => self.known[argument as usize].is_published = true,
                    "ack" => {
                        let message = self.deliveries[&argument];
                        self.known[message].acked.get_or_insert(self.now);
                    }
                    _ => {}
                }
                self.says(client.process, "ok", f, &result);
            }
        }
    }

    /// Receives and acknowledges until the queue has stayed empty for long enough.
    fn drain(&mut self, process: u64) {
        let mut client = Client { process, ..Client::default() };
        let mut empty_since = None;
        while empty_since.is_none_or(|since| self.now < since + HOLD) {
            let began = self.now;
            self.says(process, "invoke", "receive", "null");
            let result = self.take_effect(&mut client, "receive", 0, began);
            self.says(process, "ok", "receive", &result);
            let Some(delivery) = client.holds.take() else {
                empty_since = empty_since.or(Some(self.now));
                continue;
            };
            empty_since = None;
            self.says(process, "invoke", "ack", &delivery.to_string());
            let message = self.deliveries[&delivery];
            // It never errs here, or the drain might not end.
            self.messages[message] = Place::Gone;
            self.known[message].may_be_acked = true;
            self.known[message].acked.get_or_insert(self.now);
            self.says(process, "ok", "ack", &delivery.to_string());
        }
        self.says(process, "invoke", "receive", "null");
        self.says(process, "ok", "receive", "null");
    }
}

/// Lets four clients use a broker, and drains it.
fn run(seed: u64, mistake: Mistake) -> Run {
    let mut run = Run {
        random: Random(seed),
        mistake,
        text: String::new(),
        now: 0,
        messages: Vec::new(),
        deliveries: BTreeMap::new(),
        known: Vec::new(),
    };
    let mut clients: Vec<_> =
        (0..4).map(|process| Client { process, ..Client::default() }).collect();
    let mut next = 4;
    for _ in 0..20 + run.random.below(30) {
        let number = run.random.below(4) as usize;
        let mut client = clients[number].clone();
        match client.open {
            None => run.begin(&mut client),
            Some(_) => run.end(&mut client, &mut next),
        }
        clients[number] = client;
    }
    for client in &mut clients {
        run.end(client, &mut next);
    }
    run.drain(next);
    run
}

/// Checks runs of a broker with a bug. Returns how often it was seen.
fn check(mistake: Mistake, guarantee: Guarantee) -> i64 {
    let mut options = Options::default();
    options.delivery = Some(guarantee);
    options.redelivers_within = Some(HOLD * 1_000_000);
    let mut seen = 0;
    for seed in 1..=cases() {
        let run = run(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15), mistake);
        let report = checker::check_with(&history(&run.text), Model::Delivery, &options);
        let missing = |is_delivered| {
            let of = |(place, known): (&Place, &Known)| {
                *place == Place::Gone
                    && known.is_published
                    && !known.may_be_acked
                    && known.is_delivered == is_delivered
            };
            run.messages.iter().zip(&run.known).filter(|each| of(*each)).count() as i64
        };
        let again = run.known.iter().filter(|known| known.came_after_ack).count() as i64;
        let expected = [missing(false), missing(true), again];
        let found = ["lost", "not_redelivered", "after_ack"].map(|name| metric(&report, name));
        assert_eq!(found, expected, "{mistake:?}, seed {seed}: {}\n{report:#?}", run.text);
        let wrong = expected[0] + expected[1];
        let wrong = if guarantee == Guarantee::ExactlyOnce { wrong + again } else { wrong };
        assert_eq!(report.verdict == Verdict::Invalid, wrong > 0, "{}\n{report:#?}", run.text);
        seen += wrong;
    }
    seen
}

#[test]
fn correct_broker_never_fails() {
    assert_eq!(check(Mistake::None, Guarantee::AtLeastOnce), 0);
    assert_eq!(check(Mistake::None, Guarantee::ExactlyOnce), 0);
}

#[test]
fn every_message_that_a_broker_loses_is_found() {
    assert!(check(Mistake::LosesPublished, Guarantee::AtLeastOnce) > 0);
    assert!(check(Mistake::ForgetsHeld, Guarantee::AtLeastOnce) > 0);
}

#[test]
fn every_message_that_comes_after_its_ack_is_found() {
    assert_eq!(check(Mistake::KeepsAcknowledged, Guarantee::AtLeastOnce), 0);
    assert!(check(Mistake::KeepsAcknowledged, Guarantee::ExactlyOnce) > 0);
}
