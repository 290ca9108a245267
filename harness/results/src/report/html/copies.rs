//! The chart of copies: on how many disks each write was when it was acknowledged.

use std::collections::BTreeSet;
use std::fmt::Write;

use checker::analysis::Judgement;
use checker::run_checks::durable_copies::{self, CopiesOverTime, WriteCopies};

use super::run_data::RunData;
use super::svg::{self, TOP};

const ROW_HEIGHT: f64 = 20.0;

/// Returns on how many disks a write had to be.
pub(super) fn expected(run_verdict: &Judgement) -> u64 {
    let check = run_verdict.check(durable_copies::NAME);
    check.and_then(|check| check.figures.get("copies_expected")?.as_u64()).unwrap_or(0)
}

/// Whether a write was on too few disks: 0 no, 1 perhaps, because some disks never show it, 2 yes.
pub(super) fn shortage(write: &WriteCopies, expected: u64) -> u32 {
    if write.durable as u64 >= expected { 0 } else { 1 + u32::from(write.are_too_few(expected)) }
}

/// Draws a row for each number of disks, with a stroke for each write. Empty if no disk shows one.
pub(super) fn chart(run_data: &RunData, run_verdict: &Judgement) -> String {
    let CopiesOverTime { disks, writes } = &run_data.copies;
    if writes.is_empty() {
        return String::new();
    }
    let expected = expected(run_verdict);
    let title = "Disks on which each write was durable when it was acknowledged; red: too few, \
                 yellow: perhaps too few";
    let height = ROW_HEIGHT * (disks + 1) as f64;
    let top = |copies: usize| TOP + ROW_HEIGHT * (disks - copies) as f64;
    svg::chart(title, run_data, run_verdict, height, |scale| {
        // Strokes of one pixel are drawn once.
        let mut strokes = [(); 3].map(|()| BTreeSet::new());
        for write in writes {
            let acknowledged = run_data.operations[write.operation].ended.unwrap_or(run_data.end);
            let place = (write.durable, scale.path_x(acknowledged) as i64);
            strokes[shortage(write, expected) as usize].insert(place);
        }
        let mut drawn = String::new();
        for (class, places) in ["ok", "fails", "too-few"].iter().zip(strokes) {
            let _ = write!(drawn, "<path class=\"copies {class}\" d=\"");
            for (copies, x) in places {
                let _ = write!(drawn, "M{x} {}v{}", top(copies) + 3.0, ROW_HEIGHT - 6.0);
            }
            drawn += "\"/>";
        }
        let names = (0..=*disks).map(|copies| {
            let count = writes.iter().filter(|write| write.durable == copies).count();
            let y = top(copies) + 14.0;
            format!("<text class=\"name small\" x=\"4\" y=\"{y}\">on {copies}: {count}</text>")
        });
        svg::paths(TOP + height, &drawn) + &names.collect::<String>()
    })
}
