//! `faultline with SYSTEM -- COMMAND…`: runs a workload whose `test` is that command.

use std::path::Path;
use std::time::Duration;

use clap::Args;
use faultline_spec::workload::{Fault, SystemSection, duration_words};
use faultline_spec::yaml::{Setting, conceal_command};
use faultline_systems::load::{self, Draft};
use faultline_systems::system_file::file::SystemFile;
use serde_json::json;
use serde_yaml::Value;

use super::binaries::BinaryArguments;
use super::check::{LimitArguments, duration};
use super::command::{quoted, workload_flags};
use super::doctor::unavailable_faults;
use super::links::adapt_links;
use super::run::{Request, RunOptions, check_out};
use super::{Exit, diagnosed, usage};

const NODES: u32 = 3;
const TIMEOUT: Duration = Duration::from_secs(24 * 3_600);

/// Arguments of a test with faults on demand.
#[derive(Debug, Args)]
#[command(after_help = super::EXIT_CODES)]
pub(super) struct WithArguments {
    /// A system file, or a built-in system such as redis (`faultline list systems`)
    system: String,
    /// The command, which can call `faultline fault`, `heal`, `status` and `exec`
    #[arg(last = true, required = true)]
    command: Vec<String>,
    /// The number of nodes [default: 3, unless the system file decides it]
    #[arg(long, value_name = "N")]
    nodes: Option<u32>,
    /// The time limit of the command [default: 24h]
    #[arg(long, value_name = "TIME", value_parser = duration)]
    timeout: Option<Duration>,
    /// Prepare the nodes only for these of disk, power_loss, messages, members and replace, or for
    /// none, which makes them faster [default: all that this machine allows]
    #[arg(long, value_name = "FAULTS", value_delimiter = ',')]
    prepare_for: Option<Vec<String>>,
    /// Set a value as in a workload, such as system.with.fsync=no; repeatable
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = Setting::from_argument)]
    settings: Vec<Setting>,
    #[command(flatten)]
    options: RunOptions,
    /// Inject faults into an existing cluster without asking for confirmation
    #[arg(long)]
    trust: bool,
}

pub(super) fn with(arguments: &WithArguments) -> Exit {
    check_out(&arguments.options.out)?;
    if ["raft", "maelstrom"].contains(&arguments.system.as_str()) {
        return Err(usage("`with` needs a system file, or a built-in system such as `etcd`"));
    }
    let name = Path::new("test");
    let file = Draft::system_file(&arguments.system, name);
    let prepared = arguments.prepared_kinds(file.as_ref());
    let text = |command: &[Value]| arguments.workload(file.as_ref(), &prepared, command);
    // The system says which secrets the command may contain.
    let outline = load::from_text(name, &text(&["true".into()]), &arguments.settings);
    let command = arguments.command_without_secrets(&outline.map_err(diagnosed)?.system);
    let text = text(&command);
    let mut workload = load::from_text(name, &text, &arguments.settings).map_err(diagnosed)?;
    let load = |settings: &[Setting]| load::from_text(name, &text, settings);
    adapt_links(&mut workload, &arguments.settings, &arguments.options.assumed, load);
    arguments.options.run(&Request {
        programs: BinaryArguments::default().programs([&workload]).map_err(usage)?,
        workloads: vec![(name.into(), workload)],
        plant: None,
        sabotage: None,
        limits: LimitArguments::default().limits(),
        trust: arguments.trust,
        trial: None,
        command: &|_, _, seed| arguments.again(&command, seed),
    })
}

impl WithArguments {
    /// Returns the words of the command as they are stored, with references in place of secrets.
    fn command_without_secrets(&self, system: &SystemSection) -> Vec<Value> {
        let with_references = |(index, word): (usize, &String)| {
            // The password `test` is in `./run-test.sh` only by chance.
            let is_file = index == 0 || word.contains(['/', '.']) && Path::new(word).exists();
            match SystemFile::of(system) {
                Some(file) if !is_file => file.with_references(system, word),
                _ => word.clone(),
            }
        };
        let words = Vec::from_iter(self.command.iter().enumerate().map(with_references));
        conceal_command("test", &words)
    }

    /// Returns the text of the workload. Loading it reports a `file` that cannot be read.
    fn workload(&self, file: Option<&SystemFile>, prepared: &[&str], command: &[Value]) -> String {
        let is_existing = file.is_some_and(SystemFile::is_existing_cluster);
        let decides_nodes = is_existing || file.is_some_and(SystemFile::has_fixed_roles);
        let key = if load::is_file(&self.system) { "file" } else { "kind" };
        let mut system = json!({ key: self.system });
        if let Some(nodes) = self.nodes.or_else(|| (!decides_nodes).then_some(NODES)) {
            system["nodes"] = nodes.into();
        }
        format!(
            "system: {system}\nclients: {{ count: 1 }}\nworkload:\n  kind: commands\n  test: {}\n  \
             prepare_for: {}\nduration: {}\nfaults: none\n",
            json!(command),
            json!(prepared),
            duration_words(self.timeout.unwrap_or(TIMEOUT)),
        )
    }

    fn prepared_kinds(&self, file: Option<&SystemFile>) -> Vec<&str> {
        if let Some(kinds) = &self.prepare_for {
            return kinds.iter().map(String::as_str).filter(|kind| *kind != "none").collect();
        }
        let is_existing = file.is_some_and(SystemFile::is_existing_cluster);
        let unavailable = unavailable_faults(file, &self.options.out, &self.options.assumed);
        let kinds = Fault::kinds_to_prepare(is_existing).iter().copied();
        kinds.filter(|kind| is_existing || !unavailable.contains_key(*kind)).collect()
    }

    /// Returns the command that repeats the run of one seed.
    fn again(&self, command: &[Value], seed: u64) -> String {
        let word = |word: &str| quoted(Path::new(word));
        let stored = |value: &Value| match value["secret_env"].as_str() {
            Some(variable) => format!("\"${{{variable}:?}}\""),
            None => word(value.as_str().unwrap_or_default()),
        };
        let own = [
            self.nodes.map(|nodes| format!(" --nodes {nodes}")),
            self.timeout.map(|time| format!(" --timeout {}", word(&duration_words(time)))),
            self.prepare_for.as_ref().map(|kinds| format!(" --prepare-for {}", kinds.join(","))),
        ];
        format!(
            "faultline with {} --seed {seed}{}{}{} -- {}",
            word(&self.system),
            String::from_iter(own.into_iter().flatten()),
            workload_flags(&self.settings, None),
            self.options.flags(self.trust),
            Vec::from_iter(command.iter().map(stored)).join(" ")
        )
    }
}
