//! Reads the timestamps that programs print, for runs that did not record the times of lines.

use std::sync::LazyLock;

use checker::history::History;
use chrono::{DateTime, FixedOffset, NaiveDate};
use faultline_base::run_directory::RunInfo;
use regex::Regex;

/// How long nodes may log after the last event of the history, in nanoseconds.
const SHUTDOWN_MAX: u64 = 60_000_000_000;

pub(super) struct Timestamps {
    started: Option<DateTime<FixedOffset>>,
    end: u64,
}

impl Timestamps {
    pub(super) fn of(info: &RunInfo, history: &History) -> Self {
        let last = history.nemesis().last().map_or(0, |event| event.time);
        Self { started: info.started.parse().ok(), end: last.saturating_add(SHUTDOWN_MAX) }
    }

    /// Returns the time of a line that has a timestamp near its start. One outside the run is from
    /// another time zone or a skewed clock, and does not count.
    pub(super) fn read(&self, line: &str) -> Option<u64> {
        static TIME: LazyLock<Regex> = LazyLock::new(|| {
            Regex::new(r"^.{0,40}?(\d{4}[-/]\d\d[-/]\d\d|\d\d \w{3} \d{4})[T ](\d\d:\d\d:\d\d(?:[.,]\d+)?) ?([+-]\d\d:?\d\d)?")
                .expect("valid")
        });
        let parts = TIME.captures(line)?;
        let zone = parts.get(3).map_or("Z", |zone| zone.as_str());
        let formats = ["%Y-%m-%d", "%Y/%m/%d", "%d %b %Y"];
        let date = formats.iter().find_map(|it| NaiveDate::parse_from_str(&parts[1], it).ok())?;
        let text = format!("{date}T{}{zone}", parts[2].replace(',', "."));
        let since = text.parse::<DateTime<FixedOffset>>().ok()? - self.started?;
        u64::try_from(since.num_nanoseconds()?).ok().filter(|time| *time <= self.end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_are_read_in_common_formats() {
        let timestamps =
            Timestamps { started: "2026-12-17T15:12:25.400Z".parse().ok(), end: SHUTDOWN_MAX };
        for (line, time) in [
            ("2026-12-17T15:12:25.439585Z DEBUG connected", Some(39_585_000)),
            (r#"{"level":"info","ts":"2026-12-17T16:12:26.4+0100"}"#, Some(1_000_000_000)),
            ("2026-12-17 15:12:27,400 [main] INFO x", Some(2_000_000_000)),
            ("[71] 2026/12/17 15:12:27.400000 [INF] x", Some(2_000_000_000)),
            ("71:M 17 Dec 2026 15:12:27.400 * x", Some(2_000_000_000)),
            ("2026-12-17 15:12:24 too early", None),
            ("2026-12-17 16:12:27 local time", None),
            ("2026-99-17 15:12:27 no date", None),
        ] {
            assert_eq!(timestamps.read(line), time, "{line}");
        }
    }
}
