//! Quantiles of measured times by nearest rank, so each is one of the measured times.

use serde_json::{Map, Value};

/// The reported quantiles with their names.
const QUANTILES: [(&str, f64); 6] =
    [("p50", 0.5), ("p90", 0.9), ("p95", 0.95), ("p99", 0.99), ("p99.9", 0.999), ("max", 1.0)];

/// The quantiles of a list of times, in nanoseconds.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Quantiles {
    /// The number of times.
    pub count: usize,
    /// Name and value of each quantile, from the median to the largest; empty without any time.
    pub(super) values: Vec<(&'static str, u64)>,
}

impl Quantiles {
    /// Computes the quantiles of times in any order.
    pub fn of(mut times: Vec<u64>) -> Self {
        times.sort_unstable();
        let values =
            QUANTILES.iter().filter_map(|(name, it)| Some((*name, quantile(&times, *it)?)));
        Self { count: times.len(), values: values.collect() }
    }

    /// Returns a quantile by its name.
    pub fn named(&self, name: &str) -> Option<u64> {
        self.values.iter().find(|(known, _)| *known == name).map(|(_, value)| *value)
    }

    /// Writes the figures of the report.
    pub fn json(&self) -> Value {
        let each = self.values.iter().map(|(name, value)| (name.to_string(), Value::from(*value)));
        let mut all: Map<String, Value> = each.collect();
        all.insert("count".into(), self.count.into());
        Value::Object(all)
    }
}

/// Returns a quantile of sorted values, if there are any.
pub fn quantile<T: Copy>(sorted: &[T], fraction: f64) -> Option<T> {
    sorted.get(nearest_rank(fraction, sorted.len()) - 1).copied()
}

/// Returns the rank of a named quantile among so many values. The smallest value has rank 1.
pub fn rank(name: &str, count: usize) -> Option<usize> {
    let (_, fraction) = QUANTILES.iter().find(|(known, _)| *known == name)?;
    Some(nearest_rank(*fraction, count))
}

fn nearest_rank(fraction: f64, count: usize) -> usize {
    ((fraction * count as f64).ceil() as usize).max(1)
}

/// Whether there is a quantile of this name.
pub fn exists(name: &str) -> bool {
    QUANTILES.iter().any(|(known, _)| *known == name)
}

/// A time in the unit in which it is easy to read: `1.250 s`, `3.20 ms`, `45 µs`.
pub fn duration(nanoseconds: u64) -> String {
    let time = nanoseconds as f64;
    match nanoseconds {
        0..1_000_000 => format!("{:.0} µs", time / 1e3),
        1_000_000..1_000_000_000 => format!("{:.2} ms", time / 1e6),
        _ => format!("{:.3} s", time / 1e9),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quantile_is_a_time_that_was_measured() {
        let quantiles = Quantiles::of((1..=1000).rev().collect());
        let values: Vec<_> = quantiles.values.iter().map(|(_, value)| *value).collect();
        assert_eq!(values, [500, 900, 950, 990, 999, 1000]);
        assert_eq!(Quantiles::of(vec![7]).named("p50"), Some(7));
        assert_eq!(Quantiles::of(vec![]), Quantiles::default());
        let shown = [45_400, 3_200_000, 1_250_000_000].map(duration);
        assert_eq!(shown, ["45 µs", "3.20 ms", "1.250 s"]);
    }
}
