//! The cluster of `faultline with` and `faultline up`, and the workload that both are short for.

use std::path::Path;
use std::time::Duration;

use checker::verdict::ExitCode;
use clap::Args;
use faultline_os::processes::Programs;
use faultline_spec::workload::{Fault, SystemSection, Workload, duration_words};
use faultline_spec::yaml::Setting;
use faultline_systems::load::{self, Draft};
use faultline_systems::system_file::file::SystemFile;
use serde_json::json;
use serde_yaml::Value;

use super::check::{LimitArguments, duration};
use super::command::{quoted, workload_flags};
use super::doctor::unavailable_faults;
use super::links::adapt_links;
use super::run::{Request, RunOptions, check_out};
use super::{diagnosed, usage};

/// The name of the workload, and so of its runs.
const NAME: &str = "test";
const TIMEOUT: Duration = Duration::from_secs(24 * 3_600);

/// Which cluster to start for a test.
#[derive(Debug, Args)]
pub(super) struct ClusterArguments {
    /// A system file, a Compose file, or a built-in system such as redis (`faultline list systems`)
    system: String,
    /// The number of nodes, unless the system file decides it [default: 3, but 1 for `up` if the
    /// file names no peers]
    #[arg(long, value_name = "N")]
    nodes: Option<u32>,
    /// The time limit of the test [default: 24h]
    #[arg(long, value_name = "TIME", value_parser = duration)]
    timeout: Option<Duration>,
    /// Prepare the nodes only for these of disk, power_loss, messages, members and replace, or for
    /// none, which makes them faster [default: all that this machine allows]
    #[arg(long, value_name = "FAULTS", value_delimiter = ',')]
    prepare_for: Option<Vec<String>>,
    /// Set a value as in a workload, such as system.with.fsync=no; repeatable
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = Setting::from_argument)]
    pub(super) settings: Vec<Setting>,
    /// Inject faults into an existing cluster without asking for confirmation
    #[arg(long)]
    trust: bool,
}

impl ClusterArguments {
    /// Returns the workload and the words of its test, which may depend on the system's secrets.
    /// `default_nodes` is called only if nothing else decides their number.
    pub(super) fn load(
        &self,
        options: &RunOptions,
        default_nodes: impl FnOnce(&SystemFile) -> u32,
        test: impl FnOnce(&SystemSection) -> Vec<Value>,
    ) -> Result<(Workload, Vec<Value>), ExitCode> {
        check_out(&options.out)?;
        if ["raft", "maelstrom"].contains(&self.system.as_str()) {
            return Err(usage("a test needs a system file, or a built-in system such as `etcd`"));
        }
        if !load::is_file(&self.system) && self.system.contains(':') {
            return Err(usage(format!(
                "to run the image `{}`, name it in a Compose file \
                 (docs/images.md#use-a-compose-file-directly)",
                self.system
            )));
        }
        // Loading the workload reports a file that cannot be read.
        let file = Draft::system_file(&self.system, NAME.as_ref());
        let scalable =
            file.as_ref().filter(|it| !it.is_existing_cluster() && !it.has_fixed_roles());
        let nodes = self.nodes.or_else(|| scalable.map(default_nodes));
        let prepared = self.prepared_kinds(file.as_ref(), options);
        let load = |test: &[Value], settings: &[Setting]| {
            load::from_text(NAME.as_ref(), &self.text(nodes, &prepared, test), settings)
        };

        // The test depends on the loaded system, so the workload is first loaded without it.
        let test = test(&load(&[], &self.settings).map_err(diagnosed)?.system);
        let mut workload = load(&test, &self.settings).map_err(diagnosed)?;
        adapt_links(&mut workload, &self.settings, &options.assumed, |it| load(&test, it));
        Ok((workload, test))
    }

    pub(super) fn request<'a>(
        &self,
        workload: Workload,
        command: &'a dyn Fn(&Path, &Workload, u64) -> String,
    ) -> Request<'a> {
        Request {
            programs: Programs::none(),
            workloads: vec![(NAME.into(), workload)],
            plant: None,
            mutant: None,
            limits: LimitArguments::default().limits(),
            trust: self.trust,
            campaign_hash: None,
            gates: None,
            command,
        }
    }

    /// Returns the arguments that start the same cluster again.
    pub(super) fn again(&self, options: &RunOptions, seed: u64) -> String {
        let word = |word: &str| quoted(Path::new(word));
        let own = [
            self.nodes.map(|nodes| format!(" --nodes {nodes}")),
            self.timeout.map(|time| format!(" --timeout {}", word(&duration_words(time)))),
            self.prepare_for.as_ref().map(|kinds| format!(" --prepare-for {}", kinds.join(","))),
        ];
        format!(
            "{} --seed {seed}{}{}{}{}",
            word(&self.system),
            String::from_iter(own.into_iter().flatten()),
            workload_flags(&self.settings, None),
            options.flags(self.trust),
            options.ports.flags(),
        )
    }

    /// Returns the text of the workload: a single test command, and no fault rules.
    fn text(&self, nodes: Option<u32>, prepared: &[&str], command: &[Value]) -> String {
        let key = if load::is_file(&self.system) { "file" } else { "kind" };
        let mut system = json!({ key: self.system });
        if let Some(nodes) = nodes {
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

    /// Returns the kinds of fault that the nodes are prepared for: those of `--prepare-for`, or
    /// else all that this machine allows.
    fn prepared_kinds(&self, file: Option<&SystemFile>, options: &RunOptions) -> Vec<&str> {
        if let Some(kinds) = &self.prepare_for {
            return kinds.iter().map(String::as_str).filter(|kind| *kind != "none").collect();
        }
        let is_existing = file.is_some_and(SystemFile::is_existing_cluster);
        let kinds = Fault::kinds_to_prepare(is_existing);
        let unavailable = unavailable_faults(kinds, file, &options.out, &options.assumed);
        kinds
            .iter()
            .copied()
            .filter(|kind| is_existing || !unavailable.contains_key(*kind))
            .collect()
    }
}
