//! Stores the times of events as differences, in two or three bytes each.

/// Times of events in nanoseconds, never decreasing. Every [`STRIDE`] events, a *mark* stores the
/// whole time, so that a time is found without reading all differences.
#[derive(Clone, Debug, Default)]
pub(super) struct Times {
    /// The difference to the previous time, for each event without a mark. They are encoded as
    /// LEB128: seven bits in a byte, the lowest first, and the top bit set if more follow.
    differences: Vec<u8>,
    marks: Vec<Mark>,
    /// The time of the last event.
    last: u64,
    events: usize,
}

#[derive(Clone, Copy, Debug)]
struct Mark {
    /// The time of its event.
    time: u64,
    /// The offset of the differences after its event.
    place: usize,
}

/// The number of events between two marks.
const STRIDE: usize = 128;

impl Times {
    /// Adds the time of the next event.
    pub(super) fn push(&mut self, time: u64) {
        if self.events.is_multiple_of(STRIDE) {
            self.marks.push(Mark { time, place: self.differences.len() });
        } else {
            let mut difference = time - self.last;
            while difference >= 0x80 {
                self.differences.push(difference as u8 | 0x80);
                difference >>= 7;
            }
            self.differences.push(difference as u8);
        }
        self.last = time;
        self.events += 1;
    }

    /// Returns the number of events.
    pub(super) fn len(&self) -> usize {
        self.events
    }

    /// Returns the time of an event.
    pub(super) fn get(&self, event: usize) -> u64 {
        let Mark { mut time, mut place } = self.marks[event / STRIDE];
        for _ in 0..event % STRIDE {
            time += decode(&self.differences, &mut place);
        }
        time
    }

    /// Returns the times of all events.
    pub(super) fn all(&self) -> Vec<u64> {
        let mut place = 0;
        let mut time = 0;
        let next = |event: usize| {
            time = match event % STRIDE {
                0 => self.marks[event / STRIDE].time,
                _ => time + decode(&self.differences, &mut place),
            };
            time
        };
        (0..self.events).map(next).collect()
    }
}

/// Decodes the difference at `place`, and moves past it. Iterators would make this a third of an
/// unoptimised run.
fn decode(bytes: &[u8], place: &mut usize) -> u64 {
    let mut difference = 0;
    let mut shift = 0;
    loop {
        let byte = bytes[*place];
        *place += 1;
        difference |= ((byte & 0x7f) as u64) << shift;
        if byte < 0x80 {
            return difference;
        }
        shift += 7;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_times_and_long_gaps_are_stored() {
        let mut all = vec![0, 0, 5, 127, 255, 16_383 + 255, 1 << 32, 1 << 40, 1 << 40];
        all.extend((0..3 * STRIDE as u64).map(|number| (1 << 41) + number * number));
        all.push(u64::MAX);
        let mut times = Times::default();
        all.iter().for_each(|time| times.push(*time));
        let back: Vec<_> = (0..all.len()).map(|event| times.get(event)).collect();
        assert_eq!(back, all);
    }
}
