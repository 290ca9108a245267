//! Time, bent where nothing happens: 1 ms can be seen among 2 s.

/// Maps a few moments to places, in percent of the width. A stretch between two moments grows with
/// the logarithm of its length, so a short one keeps its room.
#[derive(Clone, Debug)]
pub(super) struct BentTime {
    /// Moments with their places, in order.
    moments: Vec<(u64, f64)>,
}

/// Room before the first moment and after the last, in percent.
const MARGIN: f64 = 3.0;
/// Stretches of this length and below get about the least room, in nanoseconds.
const SHORT: f64 = 100_000.0;

impl BentTime {
    pub(super) fn new(moments: impl Iterator<Item = u64>) -> Self {
        let mut moments: Vec<_> = moments.collect();
        moments.sort_unstable();
        moments.dedup();
        let room = |pair: &[u64]| 1.0 + ((pair[1] - pair[0]) as f64 / SHORT).ln_1p();
        let all: f64 = moments.windows(2).map(room).sum();
        let mut place = MARGIN;
        let mut places = vec![place];
        for pair in moments.windows(2) {
            place += room(pair) / all * (100.0 - 2.0 * MARGIN);
            places.push(place);
        }
        Self { moments: moments.into_iter().zip(places).collect() }
    }

    /// Returns the place of a moment. Any other time has that of the moment before it.
    pub(super) fn x(&self, time: u64) -> f64 {
        let after = self.moments.partition_point(|(moment, _)| *moment <= time);
        after.checked_sub(1).map_or(0.0, |before| self.moments[before].1)
    }

    /// Lists the places of all moments.
    pub(super) fn places(&self) -> impl Iterator<Item = f64> {
        self.moments.iter().map(|(_, place)| *place)
    }

    /// Lists the stretches between moments: middle and width in percent, and length in nanoseconds.
    pub(super) fn stretches(&self) -> impl Iterator<Item = (f64, f64, u64)> {
        self.moments.windows(2).map(|pair| {
            let [(from, begin), (to, end)] = [pair[0], pair[1]];
            (f64::midpoint(begin, end), end - begin, to - from)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_millisecond_can_be_seen_among_two_seconds() {
        let ms = 1_000_000;
        let time = BentTime::new([0, 1_000 * ms, 1_001 * ms, 2_000 * ms].into_iter());
        let widths: Vec<_> = time.stretches().map(|(_, width, _)| width).collect();
        assert!(widths[1] > 10.0, "{widths:?}");
        assert!(widths[0] > widths[1], "{widths:?}");
        assert!((widths.iter().sum::<f64>() - 94.0).abs() < 1e-6, "{widths:?}");
        assert!(time.x(1_000 * ms) < time.x(1_001 * ms));
    }

    #[test]
    fn one_moment_has_a_place() {
        let time = BentTime::new([5, 5].into_iter());
        assert_eq!((time.x(5), time.stretches().count()), (MARGIN, 0));
    }
}
