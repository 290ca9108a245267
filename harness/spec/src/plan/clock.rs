//! Samples how far the clocks of a node are set.

use faultline_base::random::{Random, stream};

use crate::workload::{Amount, ClockChange, Strobe};

/// Returns the change of the clocks of one node: without ranges.
pub fn clock_change(change: &ClockChange, node: &str, seed: u64) -> ClockChange {
    let mut random = stream(seed, &format!("clock of {node}"));
    let jump = change.jump.map(|amount| sample(amount, &mut random));
    let strobe =
        change.strobe.map(|strobe| Strobe { by: sample(strobe.by, &mut random), ..strobe });
    ClockChange { jump, strobe, ..change.clone() }
}

/// Samples an amount from a range. Each order of magnitude is equally likely, because some programs
/// fail at milliseconds and others at days.
fn sample(range: Amount, random: &mut Random) -> Amount {
    let Amount { least, most } = range;
    let past = least.min(0).abs();
    let future = most.max(0);
    // A range around zero has two sides.
    let has_two_sides = past > 0 && future > 0;
    let back = if has_two_sides { random.chance(0.5) } else { past > 0 };
    let (from, to) =
        if back { (most.min(0).abs().max(1), past) } else { (least.max(1), future.max(1)) };

    let fraction = random.below(1 << 32) as f64 / (1_u64 << 32) as f64;
    let size = (from as f64 * ((to + 1) as f64 / from as f64).powf(fraction)) as i64;
    let amount = size.clamp(from, to) * if back { -1 } else { 1 };
    Amount { least: amount, most: amount }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_of_every_magnitude_and_both_signs_are_sampled() {
        for (least, most) in [(4, 262_000), (-300_000, -1_000), (-262_000, 262_000), (-5, 0)] {
            let mut random = stream(1, "test");
            let amounts: Vec<_> =
                (0..500).map(|_| sample(Amount { least, most }, &mut random).least).collect();
            assert!(
                amounts.iter().all(|amount| (least..=most).contains(amount)),
                "{least}..{most}"
            );
            let few = amounts.iter().filter(|amount| amount.abs() < 2_000).count();
            assert!(few > 20, "{few} of 500 below two seconds: {least}..{most}");
            let back = amounts.iter().filter(|amount| **amount < 0).count();
            assert_eq!((back > 0, back < 500), (least < 0, most > 0));
        }
        let one = Amount { least: -1_000, most: -1_000 };
        assert_eq!(sample(one, &mut stream(1, "test")), one);
    }

    #[test]
    fn each_node_samples_its_own_amount() {
        let change: ClockChange =
            serde_json::from_str(r#"{"node":"all","jump":"-5m..5m"}"#).unwrap();
        let change_of = |node| clock_change(&change, node, 7);
        assert_ne!(change_of("n1"), change_of("n2"));
        assert_eq!(change_of("n1"), change_of("n1"));
    }
}
