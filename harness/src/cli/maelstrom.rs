//! `faultline maelstrom -w WORKLOAD --bin PROGRAM`: runs a program that was written for Maelstrom,
//! with the options of `maelstrom test`. It writes a workload and runs that.

use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use checker::analysis::Limits;
use clap::{Args, ValueEnum};
use faultline_base::bounded_file;
use faultline_base::console::{err, out};
use faultline_base::output_file;
use faultline_os::processes::Programs;
use faultline_spec::workload::{LatencyDistribution, Topology};
use faultline_systems::load::{self, MaelstromDraft, MaelstromWorkload, Nemesis};

use super::run::{Request, RunOptions};
use super::{Exit, diagnosed, run_failed, usage};

/// The number of nodes, unless the command line says.
const DEFAULT_NODES: u32 = 5;
/// The most steps of a transaction, unless the command line says.
const DEFAULT_TXN_LENGTH: u32 = 4;

/// Arguments of a run of a program for Maelstrom.
#[derive(Debug, Args)]
#[command(after_help = super::EXIT_CODES)]
#[command(mut_arg("repeat", |repeat| repeat.visible_alias("test-count")))]
pub(super) struct MaelstromArguments {
    /// `test`, as in `maelstrom test` (optional), and arguments for the program
    #[arg(hide = true)]
    words: Vec<String>,
    /// Maelstrom's workload
    #[arg(long, short, value_name = "NAME", default_value = "lin-kv")]
    workload: MaelstromWorkload,
    /// The program to run on every node
    #[arg(long, value_name = "PROGRAM")]
    bin: PathBuf,
    /// The number of nodes, named n0, n1, …; overrides their names [default: 5]
    #[arg(long, value_name = "N")]
    node_count: Option<u32>,
    /// The names of the nodes, separated by commas
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    nodes: Vec<String>,
    /// The name of a node; repeatable
    #[arg(long, short, value_name = "NAME")]
    node: Vec<String>,
    /// A file with the name of a node on each line
    #[arg(long, value_name = "FILE")]
    nodes_file: Option<PathBuf>,
    /// How many seconds clients and faults run
    #[arg(long, value_name = "SECONDS", default_value_t = 60)]
    time_limit: u32,
    /// Operations per second, across all clients
    #[arg(long, value_name = "RATE", default_value_t = 5.0)]
    rate: f64,
    /// The number of clients; 4n is four for each node
    #[arg(long, value_name = "N", default_value = "1n", value_parser = Concurrency::parse)]
    concurrency: Concurrency,
    /// Mean network latency between nodes, in milliseconds
    #[arg(long, value_name = "MS", default_value_t = 0)]
    latency: u32,
    /// Distribution of the latency [default: constant]
    #[arg(long, value_name = "KIND")]
    latency_dist: Option<LatencyDistribution>,
    /// Faults to inject, separated by commas
    #[arg(long, value_name = "FAULTS", value_delimiter = ',')]
    nemesis: Vec<Nemesis>,
    /// Duration of each fault and of the pause before the next, in seconds [default: 10, or less in
    /// a short run]
    #[arg(long, value_name = "SECONDS", requires = "nemesis")]
    nemesis_interval: Option<f64>,
    /// The neighbours that `broadcast` names to each node [default: grid]
    #[arg(long, value_name = "SHAPE")]
    topology: Option<Topology>,
    /// The fraction of operations that must succeed: `total`, or a number from 0 to 1
    #[arg(long, value_name = "FRACTION", value_parser = fraction)]
    availability: Option<f64>,
    /// The consistency model of transactions [default: strict-serializable]
    #[arg(long, value_name = "NAME")]
    consistency_models: Option<String>,
    /// The number of keys, where a workload has several; with --max-writes-per-key, those in use at
    /// a time
    #[arg(long, value_name = "N")]
    key_count: Option<u32>,
    /// Maximum writes per key, for transactions and `kafka`; a new key then replaces it
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    max_writes_per_key: Option<u32>,
    /// The maximum number of steps in a transaction [default: 4]
    #[arg(long, value_name = "N")]
    max_txn_length: Option<u32>,
    /// Ignored: every node's stderr is in `logs/` of the run directory
    #[arg(long, hide = true)]
    log_stderr: bool,
    /// Ignored: messages are in `messages.jsonl` of the run directory
    #[arg(long, hide = true)]
    log_net_send: bool,
    /// Ignored, like --log-net-send
    #[arg(long, hide = true)]
    log_net_recv: bool,
    /// Write the workload to this file, too; `faultline run FILE` runs it again
    #[arg(long, value_name = "FILE")]
    save: Option<PathBuf>,
    #[command(flatten)]
    options: RunOptions,
    /// Arguments for the program; `--` is optional before arguments that are not options
    #[arg(last = true)]
    arguments: Vec<String>,
}

/// A number of clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Concurrency {
    Clients(u32),
    ForEachNode(u32),
}

impl Concurrency {
    fn parse(text: &str) -> Result<Self, String> {
        let (number, unit): (&str, fn(u32) -> Self) = match text.strip_suffix('n') {
            Some(number) => (number, Self::ForEachNode),
            None => (text, Self::Clients),
        };
        number.parse().map(unit).map_err(|_| "write 10, or 4n for four on each node".into())
    }

    fn clients(self, nodes: u32) -> u32 {
        match self {
            Self::Clients(clients) => clients,
            Self::ForEachNode(clients) => clients.saturating_mul(nodes),
        }
    }
}

/// Parses the fraction of operations that must succeed.
fn fraction(text: &str) -> Result<f64, String> {
    let fraction = if text == "total" { Some(1.0) } else { text.parse().ok() };
    let fraction = fraction.filter(|fraction| (0.0..=1.0).contains(fraction));
    fraction.ok_or_else(|| "write `total`, or a number from 0 to 1".into())
}

pub(super) fn maelstrom(arguments: &MaelstromArguments) -> Exit {
    let name = arguments.workload.to_possible_value().expect("every workload has a name");
    let default = PathBuf::from(format!("{}.yaml", name.get_name()));
    let file = arguments.save.clone().unwrap_or(default);
    let text = arguments.draft().map_err(usage)?.text();
    let workload = load::check_text(&file, &text).map_err(diagnosed)?;
    if arguments.save.is_some() {
        output_file::write_text(&file, &text)
            .map_err(|error| run_failed(format!("cannot write {}: {error}", file.display())))?;
        out!("faultline: the workload is in {}", file.display());
    }
    arguments.options.run(&Request {
        workloads: vec![(file, workload)],
        programs: Programs::none(),
        plant: None,
        mutant: None,
        limits: Limits::default(),
        trust: false,
        campaign_hash: None,
        gates: None,
        command: &|_, _, seed| {
            again(std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()), seed)
        },
    })
}

impl MaelstromArguments {
    fn draft(&self) -> anyhow::Result<MaelstromDraft> {
        self.refuse_unused_flags()?;
        let names = self.names()?;
        let named = u32::try_from(names.len()).ok().filter(|count| *count > 0);
        let nodes = self.node_count.or(named).unwrap_or(DEFAULT_NODES);
        let words = self.words.strip_prefix(&["test".to_string()]).unwrap_or(&self.words);
        Ok(MaelstromDraft {
            workload: self.workload,
            program: program(&self.bin)?,
            arguments: [words, &self.arguments].concat(),
            nodes,
            names,
            seconds: self.time_limit,
            rate: self.rate,
            clients: self.concurrency.clients(nodes),
            latency_ms: self.latency,
            latency_distribution: self.latency_dist.unwrap_or_default(),
            nemesis: self.nemesis(nodes),
            nemesis_seconds: self.nemesis_interval,
            topology: self.topology.unwrap_or_default(),
            availability: self.availability,
            consistency: self.consistency_models.clone(),
            keys: self.key_count,
            writes_per_key: self.max_writes_per_key,
            txn_length: self.max_txn_length.unwrap_or(DEFAULT_TXN_LENGTH),
        })
    }

    fn refuse_unused_flags(&self) -> anyhow::Result<()> {
        use MaelstromWorkload::{Broadcast, Kafka, LinKv, TxnListAppend, TxnRwRegister};
        let is_txn = matches!(self.workload, TxnListAppend | TxnRwRegister);
        let rotates_keys = is_txn || self.workload == Kafka;
        let has_keys = rotates_keys || self.workload == LinKv;
        for (flag, is_given, applies) in [
            ("--topology", self.topology.is_some(), self.workload == Broadcast),
            ("--consistency-models", self.consistency_models.is_some(), is_txn),
            ("--max-txn-length", self.max_txn_length.is_some(), is_txn),
            ("--max-writes-per-key", self.max_writes_per_key.is_some(), rotates_keys),
            ("--key-count", self.key_count.is_some(), has_keys),
        ] {
            ensure!(applies || !is_given, "{flag} has no effect on this --workload: leave it out");
        }
        let has_latency = self.latency > 0;
        ensure!(
            has_latency || self.latency_dist.is_none(),
            "--latency-dist has no effect without --latency"
        );
        Ok(())
    }

    /// Returns the names that the options give the nodes, in Jepsen's order.
    fn names(&self) -> anyhow::Result<Vec<String>> {
        if self.node_count.is_some() {
            return Ok(Vec::new());
        }
        let read = |file: &PathBuf| {
            let text = bounded_file::read_text(file, 1);
            text.with_context(|| format!("cannot read {}", file.display()))
        };
        let listed = self.nodes_file.as_ref().map(read).transpose()?.unwrap_or_default();
        let given = self.nodes.iter().chain(&self.node).map(|name| name.trim());
        let names: Vec<_> = listed.split_whitespace().chain(given).map(String::from).collect();
        ensure!(self.nodes_file.is_none() || !names.is_empty(), "--nodes-file is empty");
        Ok(names)
    }

    /// Returns the faults that so many nodes can have, and says which are left out.
    fn nemesis(&self, nodes: u32) -> Vec<Nemesis> {
        let is_possible = |nemesis: &Nemesis| nodes != 1 || !nemesis.splits();
        if !self.nemesis.iter().all(is_possible) {
            err!("faultline: a single node cannot be partitioned, so the run has no partitions");
        }
        self.nemesis.iter().copied().filter(is_possible).collect()
    }
}

/// Returns the program as a workload in any directory names it: a file here, or a name on the PATH.
fn program(bin: &Path) -> anyhow::Result<String> {
    let is_name = bin.components().count() == 1 && !bin.exists();
    let path = if is_name { bin.to_path_buf() } else { std::path::absolute(bin)? };
    let text = path.to_str().with_context(|| format!("{} is not UTF-8", path.display()))?;
    Ok(text.into())
}

/// Returns the command with another seed.
fn again(arguments: impl Iterator<Item = String>, seed: u64) -> String {
    let mut words = vec!["faultline".to_string()];
    let mut arguments = arguments.peekable();
    // The words after `--` belong to the program, and stay as they are.
    while let Some(word) = arguments.next_if(|word| word != "--") {
        let omitted_flag = ["--seed", "--repeat", "--test-count", "--save"]
            .into_iter()
            .find(|flag| word.starts_with(flag));
        match omitted_flag {
            // Skip its value too, which is the next word.
            Some(flag) if word == flag => drop(arguments.next()),
            Some(_) => {}
            None => words.push(word),
        }
    }
    words.extend(["--seed".into(), seed.to_string()]);
    words.extend(arguments);
    shlex::try_join(words.iter().map(String::as_str)).unwrap_or_else(|_| words.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_of_clients_and_fractions_are_as_maelstrom_writes_them() {
        let clients = |text| Concurrency::parse(text).map(|concurrency| concurrency.clients(5));
        assert_eq!((clients("4n"), clients("7")), (Ok(20), Ok(7)));
        assert!(clients("n4").is_err());
        assert_eq!((fraction("total"), fraction("0.9")), (Ok(1.0), Ok(0.9)));
        assert!(fraction("2").is_err() && fraction("most").is_err());
    }

    #[test]
    fn command_is_repeated_with_its_seed() {
        let words = ["maelstrom", "--seed", "5", "--bin", "my echo", "--repeat=2", "--", "--seed"];
        assert_eq!(
            again(words.map(String::from).into_iter(), 8),
            "faultline maelstrom --bin 'my echo' --seed 8 -- --seed"
        );
    }
}
