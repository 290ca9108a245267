//! Runs the clients of a workload against a toy server on a paused clock, and checks the history.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use checker::analysis::{Judgement, Settings, analyze};
use faultline_base::recorder::{Line, Recorder};
use faultline_spec::objects::ObjectFile;
use faultline_spec::workload::Workload;
use faultline_systems::load::check_text;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio_util::sync::CancellationToken;

use super::toy::{Quirk, Toy};
use crate::clients::{ClientPool, Connect};

const LIMIT: Duration = Duration::from_secs(10);

/// Returns a workload of few and slow clients. Paths begin at the toy of `workloads/systems/`.
pub(super) fn workload(system: &str, work: &str) -> Workload {
    let text = format!(
        "system: {{ {system}, nodes: 3 }}\nclients: {{ count: 3, rate: 30/s }}\n\
         workload: {{ {work} }}\nduration: 20s\n"
    );
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../workloads/systems/toy/w.yaml");
    check_text(&path, &text).unwrap_or_else(|error| panic!("{error}"))
}

/// Returns the lines of clients in the history of a run directory.
pub(super) fn lines_of_clients(run: &Path) -> Vec<Value> {
    let text = std::fs::read_to_string(run.join("history.jsonl")).unwrap();
    let lines = text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    lines.filter(|line| line["process"].is_u64()).collect()
}

/// A run that has ended.
pub(super) struct ToyRun<'a> {
    workload: &'a Workload,
    directory: TempDir,
}

impl<'a> ToyRun<'a> {
    pub(super) fn new(workload: &'a Workload, quirk: Quirk, seed: u64) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        runtime.enable_time().start_paused(true).build().unwrap().block_on(async {
            let history = directory.path().join("history.jsonl");
            let toy = Toy::new(quirk);
            let recorder = Arc::new(Recorder::buffered(&history, 1 << 16).unwrap());
            let connect: Connect = Box::new(move |_| Box::new(toy.clone()));
            let pool = ClientPool::new(recorder, connect, workload.system.node_names());
            run_phases(&pool, workload, seed).await;
            assert!(pool.recorder.finish().is_none());
        });
        Self { workload, directory }
    }

    pub(super) fn lines(&self) -> Vec<Value> {
        lines_of_clients(self.directory.path())
    }

    pub(super) fn check(&self) -> Judgement {
        let work = &self.workload.workload;
        let mut options = work.checker_options(false);
        options.redelivers_within = Some(self.workload.quiet_time().as_nanos() as u64);
        let model = work.model();
        let object = work.custom.as_ref().map(ObjectFile::for_checker);
        let mut settings = Settings::default();
        settings.model = Some(model);
        settings.object = object;
        settings.options = options;
        analyze(&self.directory.path().join("history.jsonl"), &settings).unwrap().judgement
    }
}

async fn run_phases(pool: &ClientPool, workload: &Workload, seed: u64) {
    let phase = |name| pool.recorder.record(Line::nemesis("phase", json!({ "phase": name })));
    let stop = CancellationToken::new();
    let never = CancellationToken::new();
    pool.prepare(workload, LIMIT).await.unwrap();
    let clients = pool.open(workload, seed).await;
    phase("drive");
    tokio::join!(pool.run(clients, workload, seed, &stop), async {
        tokio::time::sleep(workload.duration).await;
        phase("heal");
        tokio::time::sleep(Duration::from_secs(1)).await;
        stop.cancel();
    });
    phase("final-reads");
    if workload.workload.is_eventual() {
        pool.read_every_node(workload, &pool.names, LIMIT, &never).await
    } else {
        drop(pool.finish(workload, None, LIMIT, &never).await)
    }
    phase("end");
}
