//! Redis with Sentinel, its primary isolated, recorded elsewhere: acknowledged adds are lost unless
//! the client waits for a replica. Not part of a public clone.

use checker::Options;
use checker::history::History;
use checker::models::Model;
use checker::verdict::Verdict;
use test_support::shared_data;

use super::support::metric;

#[test]
fn histories_of_redis_get_their_known_verdicts() {
    let Some(directory) = shared_data("systems") else { return };
    for (name, verdict, lost) in
        [("default.invalid", Verdict::Invalid, 544), ("wait.valid", Verdict::Valid, 0)]
    {
        let history = History::read(&directory.join(format!("redis-set-{name}.jsonl"))).unwrap();
        let report = checker::check_with(&history, Model::SetFull, &Options::default());
        assert_eq!((report.verdict, metric(&report, "lost")), (verdict, lost), "{name}");
    }
}
