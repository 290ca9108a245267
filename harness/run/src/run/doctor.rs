//! `faultline doctor SYSTEM`: starts a cluster without faults, and lets the doctor try its file.

use std::sync::Arc;

use anyhow::{Context, anyhow};
use faultline_base::recorder::Recorder;
use faultline_base::run_directory::RunDirectory;
use faultline_spec::plan::Schedule;
use faultline_spec::workload::Workload;
use faultline_systems::system_file::doctor::{Doctor, Kinds, Observation, Surprise};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::description::describe;
use super::inputs::keep_inputs;
use super::test_bed::TestBed;
use super::{Held, Options, Run, clean_up, secrets};
use crate::cluster::OptionalDisks;

const SEED: u64 = 0;

/// A trial of a system file.
pub struct Checkup<'a> {
    /// Says which cluster to start. It has no faults.
    pub workload: &'a Workload,
    pub kinds: Kinds,
    pub options: &'a Options,
    pub show: &'a (dyn Fn(Observation) + Sync),
}

/// The first surprise, with the directory that has the logs.
pub struct Diagnosis {
    pub surprise: Surprise,
    pub directory: RunDirectory,
    /// Whether the nodes had become a cluster.
    pub is_set_up: bool,
}

impl Checkup<'_> {
    /// Tries the file. Fails if the nodes do not start, or if the user interrupts it. With
    /// `--hold`, `held` gets the cluster. Otherwise a trial without a surprise removes its
    /// directory.
    pub async fn run(
        &self,
        interrupt: &CancellationToken,
        held: &mut Option<Held>,
    ) -> anyhow::Result<Option<Diagnosis>> {
        let Self { workload, options, .. } = *self;
        secrets::hide(workload)?;
        let info = describe(workload, SEED, options)?;
        let directory = RunDirectory::create(&options.out, "doctor", SEED)?;
        // A built-in system has its adapters there.
        keep_inputs(workload, &info, &directory)?;
        let result = self.on_cluster(&directory, interrupt, held).await;
        if held.is_none() {
            clean_up(workload, &directory).await;
        }

        let diagnosis = result.map_err(secrets::masked)?;
        if diagnosis.is_none() && held.is_none() {
            let removed = directory.remove(None);
            removed.with_context(|| format!("cannot remove {}", directory.path().display()))?;
        }
        Ok(diagnosis)
    }

    async fn on_cluster(
        &self,
        directory: &RunDirectory,
        interrupt: &CancellationToken,
        held: &mut Option<Held>,
    ) -> anyhow::Result<Option<Diagnosis>> {
        let Self { workload, options, .. } = *self;
        let recorder = Arc::new(Recorder::create(&directory.file("history.jsonl"))?);
        let disks = &OptionalDisks::Omit;
        let run = Run { workload, seed: SEED, options, directory, disks, defers_setup: true };
        let no_faults = Schedule::default();
        let mut bed = TestBed::start(&run, &no_faults, &recorder, interrupt).await?;
        // The doctor executes no test commands.
        bed.suite = None;

        let mut is_set_up = false;
        let result = interrupt.run_until_cancelled(self.examine(&mut bed, &mut is_set_up)).await;
        // A node that has exited explains more than the request that it did not respond to.
        let exit = bed.injector.cluster().exited_node();
        if options.hold && result.is_some() {
            let (bed, workload) = (Box::new(bed), workload.clone());
            *held = Some(Held { bed, workload, directory: directory.clone() });
        } else {
            bed.shut_down().await;
        }
        let surprise = result.ok_or_else(|| anyhow!("interrupted"))??.err();
        let exit = exit
            .map(|(node, log)| Surprise::new(&["node"], format!("{node} has exited")).advise(log));
        let directory = directory.clone();
        Ok(exit.or(surprise).map(|surprise| Diagnosis { surprise, directory, is_set_up }))
    }

    async fn examine(
        &self,
        bed: &mut TestBed,
        is_set_up: &mut bool,
    ) -> anyhow::Result<Result<(), Surprise>> {
        let system = bed.system.clone();
        let from_file = system.system_file().context("the system has no system file")?;
        let mut doctor = Doctor::new(from_file, self.workload, self.kinds, self.show);
        if let Err(surprise) = bed.injector.noting_deaths(doctor.try_setup()).await {
            return Ok(Err(surprise));
        }
        *is_set_up = true;
        if let Err(surprise) = bed.injector.noting_deaths(doctor.try_file()).await {
            return Ok(Err(surprise));
        }

        let Some(node) = doctor.node_to_restart() else { return Ok(Ok(())) };
        let stored = match doctor.store().await {
            Ok(stored) => stored,
            Err(surprise) => return Ok(Err(surprise)),
        };
        let incarnation = bed.injector.restart_gracefully(&node).await;
        let incarnation = incarnation.with_context(|| format!("cannot restart {node}"))?;
        doctor.show_restart(&node);

        let ready = timeout(system.ready_limit_of(&node), system.ready(&node, incarnation));
        if !matches!(bed.injector.until_death(ready).await, Some(Ok(Ok(())))) {
            let surprise =
                Surprise::new(&["ready"], format!("{node} is not ready after a restart"));
            return Ok(Err(surprise.advise(system.ready_hint())));
        }
        Ok(bed.injector.noting_deaths(doctor.try_after_restart(&node, stored)).await)
    }
}
