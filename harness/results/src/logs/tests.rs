use faultline_base::run_directory::logs::LogWriter;
use tempfile::TempDir;

use super::*;

const MS: u64 = 1_000_000;
/// n1 is paused from 1 to 2 s, and n2 exits at 5 s.
const HISTORY: &str = r#"{"index":0,"time":1000000000,"process":"nemesis","type":"info","f":"pause","value":{},"fault":"f1","stage":"plan"}
{"index":1,"time":1000000000,"process":"nemesis","type":"info","f":"pause","value":{"action":"pause n1"},"fault":"f1","stage":"done"}
{"index":2,"time":2000000000,"process":"nemesis","type":"info","f":"resume","value":{"effect":"stopped","effective":true,"healed":true},"fault":"f1","stage":"end"}
{"index":3,"time":5000000000,"process":"nemesis","type":"info","f":"node-died","value":{"incarnation":1,"status":"signal 11"},"node":"n2"}
"#;

/// Writes a run of the campaign in `directory`, with lines at so many milliseconds.
fn run(directory: &TempDir, name: &str, lines: &[(&str, u64, String)]) -> std::path::PathBuf {
    let run = directory.path().join("trials").join(name).join("run");
    std::fs::create_dir_all(run.join("logs")).unwrap();
    std::fs::write(run.join("history.jsonl"), HISTORY).unwrap();
    for (log, time, text) in lines {
        let mut log = LogWriter::append(&run.join(format!("logs/{log}.log")), 0, u64::MAX).unwrap();
        log.write_at(time * MS, format!("{text}\n").as_bytes());
    }
    run
}

fn read(run: &Path) -> MergedLog {
    MergedLog::read(run, &RunInfo::sample("sample"), None).unwrap()
}

fn all(log: &MergedLog) -> String {
    Vec::from_iter(log.excerpt(&Selection::between(0, u64::MAX)).lines()).join("\n")
}

#[test]
fn lines_are_merged_marked_and_folded() {
    let directory = TempDir::new().unwrap();
    let mut lines =
        Vec::from_iter((9..17).map(|it| ("n2.1", 100 * it + 1, format!("heartbeat {it}"))));
    lines.push(("status-n2", 1_250, "body.role: \"leader\"".into()));
    kinds::add_passing_run(directory.path(), &run(&directory, "passed", &lines)).unwrap();
    lines.push(("n1.1.agent", 2_010, "\x1b[31mstill active\x1b[0m\x1b[2J".into()));
    insta::assert_snapshot!(all(&read(&run(&directory, "failed", &lines))));
}

#[test]
fn short_excerpt_keeps_events_and_new_lines_among_noise() {
    let directory = TempDir::new().unwrap();
    let noise =
        |from: u64| (0..300).map(move |it| ("n2.1", from + it, "x".repeat(1 + it as usize)));
    let cause = [("n1.1", 2_010, "the cause".into())];
    let log =
        read(&run(&directory, "a", &Vec::from_iter(noise(0).chain(noise(3_700)).chain(cause))));
    let excerpt = log.excerpt(&Selection::around(4_000 * MS)).within(10);
    assert_eq!((excerpt.rows.len(), excerpt.omitted), (10, 293));
    let text = String::from_iter(excerpt.lines());
    assert!(
        text.contains("the cause") && text.contains("f1 ends") && text.contains("3.999"),
        "{text}"
    );
}

#[test]
fn older_run_has_estimated_times_and_says_so() {
    let directory = TempDir::new().unwrap();
    let run = run(&directory, "a", &[]);
    std::fs::write(run.join("logs/n1.1.log"), "2026-11-24T10:15:02.5Z error\r\n  at main\r\n")
        .unwrap();
    std::fs::write(run.join("logs/n2.1.log"), b"no time \xff").unwrap();
    let log = read(&run);
    insta::assert_snapshot!(all(&log) + "\n" + &log.caveats.join("\n"));
}
