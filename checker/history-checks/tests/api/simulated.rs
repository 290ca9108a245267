//! Small random histories of simulated systems. A correct system never fails the check, and a
//! faulty one sometimes does.

use checker::Options;
use checker::models::Model;
use checker::verdict::Verdict;

use super::by_definition::{Random, cases};
use super::support::{history, metric};

/// Asks for something: the client, the operation and its argument.
type Ask = fn(&mut Random, usize) -> (&'static str, String);

/// An operation on its way.
struct Request {
    client: usize,
    process: u64,
    f: &'static str,
    argument: String,
    /// What the server returned, or that it refused.
    response: Option<Result<String, ()>>,
}

/// Records what four clients see of a server, which decides when a request reaches it. It gets the
/// time in events, the client, the operation and the argument.
fn simulate(
    random: &mut Random,
    ask: Ask,
    mut serve: impl FnMut(&mut Random, u64, &Request) -> Result<String, ()>,
) -> String {
    let mut text = String::new();
    let mut now = 0;
    let mut processes = 0;
    let mut clients: [Option<Request>; 4] = Default::default();
    let mut idle = [None; 4];
    let mut lost: Vec<Request> = Vec::new();
    let mut record = |now: &mut u64, line: String| {
        text += &(line + ";");
        *now += 1;
    };
    for _ in 0..120 {
        // A request whose client gave up may still arrive.
        if !lost.is_empty() && random.below(4) == 0 {
            let late = lost.swap_remove(random.below(lost.len() as u64) as usize);
            let _ = serve(random, now, &late);
        }
        let client = random.below(4) as usize;
        match clients[client].take() {
            None => {
                let process = idle[client].take().unwrap_or(processes);
                processes = processes.max(process + 1);
                let (f, argument) = ask(random, client);
                record(&mut now, format!("{process} invoke {f} {argument}"));
                clients[client] = Some(Request { client, process, f, argument, response: None });
            }
            Some(request) if random.below(12) == 0 => {
                record(
                    &mut now,
                    format!("{} info {} {}", request.process, request.f, request.argument),
                );
                lost.extend(request.response.is_none().then_some(request));
            }
            Some(mut request) if request.response.is_none() => {
                request.response = Some(serve(random, now, &request));
                clients[client] = Some(request);
            }
            Some(Request { process, f, argument, response, .. }) => {
                idle[client] = Some(process);
                record(
                    &mut now,
                    match response {
                        Some(Ok(result)) => format!("{process} ok {f} {result}"),
                        _ => format!("{process} refused {f} {argument}"),
                    },
                );
            }
        }
    }
    text
}

/// Checks many histories, and counts the invalid ones.
fn detected(model: Model, options: &Options, mut record: impl FnMut(&mut Random) -> String) -> u64 {
    let mut random = Random(0x2545_f491_4f6c_dd1d);
    let is_invalid = |_: &u64| {
        let text = record(&mut random);
        let report = checker::check_with(&history(&text), model, options);
        report.verdict == Verdict::Invalid
    };
    (0..cases()).filter(is_invalid).count() as u64
}

/// A server whose leases last for some events.
fn leases(random: &mut Random, length: u64) -> String {
    let ask: Ask = |random, client| {
        let f = ["acquire", "acquire", "renew", "release"][random.below(4) as usize];
        (f, format!("\"c{client}\""))
    };
    let mut holder = None;
    let mut until = 0;
    let mut token = 0;
    simulate(random, ask, |_, now, request| {
        let held = holder.filter(|_| now < until);
        match request.f {
            "acquire" if held.is_none() => token += 1,
            "renew" | "release" if held == Some(request.client) => {}
            _ => return Err(()),
        }
        until = if request.f == "release" { 0 } else { now + length };
        holder = Some(request.client);
        Ok(if request.f == "acquire" { token.to_string() } else { request.argument.clone() })
    })
}

#[test]
fn leases_fail_only_a_server_that_ends_them_early() {
    let ttl = 24_000_000;
    let mut options = Options::default();
    options.ttl = Some(ttl);
    options.drift = Some(0);
    let detected = |length| detected(Model::Lease, &options, |random| leases(random, length));
    assert_eq!(detected(24), 0);
    assert!(detected(12) > cases() / 20);
}

/// A register whose replicas lag behind by some events.
fn replicas(random: &mut Random, lag: u64) -> String {
    let ask: Ask = |random, _| match random.below(3) {
        0 => ("write", random.below(5).to_string()),
        _ => ("read", "null".into()),
    };
    let mut versions = vec![(0, "null".to_string())];
    simulate(random, ask, |random, now, request| {
        if request.f == "write" {
            versions.push((now, request.argument.clone()));
            return Ok(request.argument.clone());
        }
        let then = now.saturating_sub(random.below(lag + 1));
        let seen = versions.iter().rfind(|(since, _)| *since <= then);
        seen.map(|(_, value)| value.clone()).ok_or(())
    })
}

#[test]
fn old_reads_fail_only_replicas_that_lag_too_much() {
    let mut options = Options::default();
    options.staleness_max = Some(20_000_000);
    let detected =
        |lag| detected(Model::BoundedStaleness, &options, |random| replicas(random, lag));
    assert_eq!(detected(20), 0);
    assert!(detected(60) > cases() / 20);
    let mut random = Random(7);
    let report = checker::check_with(
        &history(&replicas(&mut random, 0)),
        Model::BoundedStaleness,
        &Options::default(),
    );
    assert_eq!(metric(&report, "stale"), 0);
}

/// A generator that gives each client so many identifiers at a time.
fn sequence(random: &mut Random, cached: u64) -> String {
    let ask: Ask = |_, _| ("generate", "null".into());
    let mut next = 0;
    let mut caches = [0; 4];
    simulate(random, ask, |_, _, request| {
        let cache = &mut caches[request.client];
        if *cache % cached == 0 {
            *cache = next;
            next += cached;
        }
        *cache += 1;
        Ok(cache.to_string())
    })
}

#[test]
fn identifiers_fail_only_a_sequence_with_caches() {
    let options = Options::default();
    let detected =
        |cached| detected(Model::MonotonicIds, &options, |random| sequence(random, cached));
    assert_eq!(detected(1), 0);
    assert!(detected(8) > cases() / 2);
}
