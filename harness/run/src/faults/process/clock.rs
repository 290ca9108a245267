//! Changes the clocks that processes see.
//!
//! Evidence: what the clocks showed before, during and after the fault, and how often the processes
//! asked for the time meanwhile.

use async_trait::async_trait;
use checker::nemesis::NodeLine;
use faultline_base::console::counted;
use faultline_spec::plan::clock_change;
use faultline_spec::workload::{ClockChange, Strobe, duration_words};
use serde_json::{Value, json};
use vdso::{Clock, Measured};

use super::report::Report;
use crate::cluster::{ClockReport, Measurements};
use crate::faults::effect::Effect;
use crate::faults::injection::{Inject, Injected, Injection, InjectionContext};
use crate::faults::system::TestedSystem;

/// Nodes whose clocks were changed.
struct ChangedClocks {
    /// Whether the clocks of another fault were set right. Then there is nothing to undo.
    is_reset: bool,
    nodes: Vec<Node>,
}

struct Node {
    name: String,
    /// How far each clock was off before.
    before: Measurements,
    /// How far it was off after the change.
    during: Measurements,
    line: NodeLine,
}

#[async_trait]
impl Inject for ClockChange {
    async fn inject(&self, context: InjectionContext<'_>) -> anyhow::Result<Injection> {
        let seed = context.planned.seed;
        let recorder = context.system.recorder.clone();
        let (cluster, names, roles) = context.resolve(&self.node)?;
        cluster.ensure_running(&names)?;
        let is_reset = self.reset;
        let mut nodes = Vec::new();
        let mut actions = Vec::new();
        for name in &names {
            let change = clock_change(self, name, seed);
            let action = describe_change(&change, &roles.describe(name));
            let began = if is_reset {
                cluster.reset_clocks(name).await
            } else {
                cluster.change_clocks(name, change, recorder.clone()).await
            };
            match began {
                Ok(began) => {
                    let mut line = NodeLine::new(name).pid(began.pid);
                    line = add_offsets(line, "before_ns", &began.before);
                    line = add_offsets(line, "during_ns", &began.during);
                    let name = name.clone();
                    let before = began.before;
                    let during = began.during;
                    nodes.push(Node { name, before, during, line });
                    actions.push(action);
                }
                Err(error) => {
                    // Undo the changes made so far, because the fault counts as not injected.
                    if !is_reset {
                        for Node { name, .. } in &nodes {
                            cluster.restore_clocks(name).await;
                        }
                    }
                    return Err(error);
                }
            }
        }
        let lines = nodes.iter().map(|node| node.line.clone()).collect();
        Ok(Injection::on_nodes(actions.join(", "), lines, ChangedClocks { is_reset, nodes }))
    }
}

#[async_trait]
impl Injected for ChangedClocks {
    /// Sets the clocks right.
    async fn heal(self: Box<Self>, system: &mut TestedSystem) -> Effect {
        let cluster = &mut system.cluster;
        let mut report = Report::new();
        for node in self.nodes {
            let Node { name, before, during, mut line } = node;
            if self.is_reset {
                report.effective &= differ(&before, &during);
                let course = describe_offsets(&[&before, &during]);
                report.words.push(format!("{name} reset: {course}"));
                report.nodes.push(line);
                continue;
            }
            let Some(ClockReport { asked, processes, end }) = cluster.restore_clocks(&name).await
            else {
                continue;
            };
            line = line.detail("asked", asked);
            line = line.detail("processes", processes);
            let asked_words = format!("asked for the time {}", counted(asked, "time"));
            match end {
                Ok((end, after)) => {
                    let changed = differ(&before, &during) || differ(&before, &end);
                    report.effective &= changed && asked > 0;
                    line = add_offsets(line, "end_ns", &end);
                    line = add_offsets(line, "after_ns", &after);
                    let course = describe_offsets(&[&before, &during, &end, &after]);
                    report.words.push(format!("{name} {asked_words}, {course}"));
                }
                // The node's next process starts with the right time.
                Err(error) => {
                    report.effective &= differ(&before, &during) && asked > 0;
                    report.words.push(format!("{name} {asked_words}, then: {error}"));
                }
            }
            report.nodes.push(line);
        }
        report.effect()
    }
}

/// Whether any clock's offset differs between two moments by more than the measurement error.
fn differ(one: &Measurements, other: &Measurements) -> bool {
    one.iter().zip(other).any(|((_, one), (_, other))| {
        one.offset_ns.abs_diff(other.offset_ns) > (one.error_ns + other.error_ns).unsigned_abs()
    })
}

/// Adds to the evidence how far each clock was off, and how exactly that was measured.
fn add_offsets(mut line: NodeLine, key: &str, measured: &Measurements) -> NodeLine {
    for (clock, Measured { offset_ns, error_ns }) in measured {
        // Keep the offsets that the line already has for this clock, and the largest error.
        let mut offsets = Value::from(line.clone())[clock_name(*clock)].take();
        offsets[key] = json!(offset_ns);
        offsets["error_ns"] = offsets["error_ns"].as_i64().unwrap_or(0).max(*error_ns).into();
        line = line.detail(clock_name(*clock), offsets);
    }
    line
}

/// Describes how far each clock was off over time: `wall clock +0 ms, +86400000 ms, +0 ms`.
fn describe_offsets(moments: &[&Measurements]) -> String {
    let of = |place: usize, clock: Clock| {
        let offsets = moments.iter().filter_map(|measured| measured.get(place));
        let words =
            offsets.map(|(_, measured)| format!("{:+.1} ms", measured.offset_ns as f64 / 1e6));
        format!("{} clock {}", clock_name(clock), words.collect::<Vec<_>>().join(", "))
    };
    let clocks = moments[0].iter().enumerate();
    clocks.map(|(place, (clock, _))| of(place, *clock)).collect::<Vec<_>>().join("; ")
}

fn clock_name(clock: Clock) -> &'static str {
    match clock {
        Clock::Wall => "wall",
        Clock::Monotonic => "monotonic",
    }
}

/// Describes a change without ranges: `change the wall clock of n1: set by +1d`.
fn describe_change(change: &ClockChange, node: &str) -> String {
    if change.reset {
        return format!("set the clocks of {node} right");
    }
    let mut parts = Vec::new();
    parts.extend(change.jump.map(|jump| format!("set by {jump}")));
    parts.extend(change.rate.map(|rate| format!("at {rate} times the real speed")));
    parts.extend(change.strobe.map(|Strobe { by, every }| {
        format!("set by {by} and back in turn, every {}", duration_words(every))
    }));
    format!("change {} of {node}: {}", change.which.words(), parts.join(", "))
}
