//! PURE. Which part of a write reaches the disk when the power fails in the middle of it.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::VecDeque;
use std::ops::Range;

/// The sector size in bytes: the largest unit that a disk writes atomically.
const SECTOR: u64 = 512;
/// The unit in which Linux writes files back.
const PAGE: u64 = 4096;

/// The write of each file that is torn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TornWrite {
    /// The last one that was not synced.
    Last,
    /// Any that was not synced.
    Random,
    /// Any that was not synced, of which only the first pages survive.
    Pages,
}

/// Chooses a random number below a bound.
pub type Choose<'a> = &'a mut (dyn FnMut(u64) -> u64 + Send);

/// The size of a file on the device, and as programs see it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sizes {
    pub(crate) durable: u64,
    pub(crate) now: u64,
}

/// Chooses one of the writes to a file. Returns it, and the parts of the file that reach the disk.
/// `differs` says whether a sector has other bytes than on the disk.
pub(crate) fn tear(
    which: TornWrite,
    writes: &VecDeque<Range<u64>>,
    sizes: Sizes,
    differs: impl FnMut(&Range<u64>) -> bool,
    choose: Choose<'_>,
) -> Option<(Range<u64>, Vec<Range<u64>>)> {
    if writes.is_empty() {
        return None;
    }
    let write = match which {
        TornWrite::Last => writes.back(),
        TornWrite::Pages => {
            // The kernel splits writes at pages, so a boundary may be at the end of one.
            let has_boundary = |it: &&Range<u64>| it.start / PAGE < it.end.min(sizes.now) / PAGE;
            let count = writes.iter().filter(has_boundary).count().max(1);
            writes.iter().filter(has_boundary).nth(choose(count as u64) as usize)
        }
        TornWrite::Random => writes.get(choose(writes.len() as u64) as usize),
    }?;

    // What was truncated since cannot reach the disk any more.
    let write = write.start..write.end.min(sizes.now);
    if write.is_empty() {
        return None;
    }

    let parts = match which {
        TornWrite::Pages => first_pages(&write, sizes.durable, choose).into_iter().collect(),
        _ => surviving(&write, sizes.durable.min(sizes.now), differs, choose),
    };
    Some((write, parts))
}

/// Returns the pages up to a boundary within a write, if it has one. A file with `size` bytes on
/// the disk grows without a gap.
fn first_pages(write: &Range<u64>, size: u64, choose: Choose<'_>) -> Option<Range<u64>> {
    let first = write.start / PAGE;
    let last = write.end / PAGE;
    if first >= last {
        return None;
    }
    let boundary = first + 1 + choose(last - first);
    Some(size.min(first * PAGE)..boundary * PAGE)
}

/// Returns what reaches the disk of a write to a file with `size` bytes there: some of its sectors,
/// in any order, but never all. Each is written whole, with what other writes have put into it.
fn surviving(
    write: &Range<u64>,
    size: u64,
    mut differs: impl FnMut(&Range<u64>) -> bool,
    choose: Choose<'_>,
) -> Vec<Range<u64>> {
    let end = write.end.max(size);
    let sectors = write.start / SECTOR..write.end.div_ceil(SECTOR);
    let mut sectors: Vec<_> =
        sectors.map(|sector| sector * SECTOR..((sector + 1) * SECTOR).min(end)).collect();
    if let [only] = sectors.as_slice() {
        return surviving_sector(only.clone(), write, size, choose).into_iter().collect();
    }

    // A memory map writes whole pages, and losing a sector that has not changed tears nothing.
    let changed = Vec::from_iter(sectors.iter().filter(|it| differs(it)).cloned());
    if changed.len() > 1 {
        sectors = changed;
    }

    // One sector is lost, another one is kept, and each of the rest has an even chance.
    let lost = choose(sectors.len() as u64) as usize;
    sectors.remove(lost);
    let kept = choose(sectors.len() as u64) as usize;
    let mut place = 0;
    sectors.retain(|_| {
        let must_survive = place == kept;
        place += 1;
        must_survive || choose(2) == 0
    });
    sectors
}

/// Returns what reaches the disk of a write within one sector. An overwrite survives whole or not
/// at all. What extends the file is cut short, as by a file system that has written only a part of
/// the new size.
fn surviving_sector(
    sector: Range<u64>,
    write: &Range<u64>,
    size: u64,
    choose: Choose<'_>,
) -> Option<Range<u64>> {
    if write.end <= size {
        let survives = choose(2) == 1;
        return survives.then_some(sector);
    }
    let appended = write.start.max(size);
    let end = appended + choose(write.end - appended);
    if end > write.start { Some(sector.start..end) } else { None }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn only_an_overwrite_of_one_sector_survives_whole_and_no_old_sector_is_torn(
            start in 0_u64..2_000,
            length in prop_oneof![1_u64..100, 1_u64..5_000],
            size in 0_u64..3_000,
            numbers in proptest::collection::vec(any::<u64>(), 32),
        ) {
            let (write, mut numbers) = (start..start + length, numbers.into_iter().cycle());
            let mut choose = |bound| numbers.next().unwrap() % bound;
            let parts = surviving(&write, size, |_| true, &mut choose);
            let survives = |byte: u64| parts.iter().any(|part| part.contains(&byte));
            prop_assert!((0..size).all(|byte| survives(byte) == survives(byte - byte % SECTOR)));
            let is_atomic = write.end <= size && start / SECTOR == (write.end - 1) / SECTOR;
            prop_assert!(is_atomic || !write.clone().all(survives));
            prop_assert!(parts.iter().all(|part| part.end <= write.end.max(size)));
        }
    }

    #[test]
    fn write_is_torn_between_the_sectors_that_it_has_changed() {
        let differs = |sector: &Range<u64>| sector.start.is_multiple_of(PAGE);
        let parts = surviving(&(0..8192), 8192, differs, &mut |bound| bound - 1);
        assert_eq!((parts.len(), &parts[0]), (1, &(0..512)));
    }

    #[test]
    fn pages_survive_whole_and_without_a_gap() {
        assert_eq!(first_pages(&(100..4095), 100, &mut |_| 0), None);
        assert_eq!(first_pages(&(8000..13000), 20000, &mut |_| 0), Some(4096..8192));
        assert_eq!(first_pages(&(8000..13000), 10, &mut |bound| bound - 1), Some(10..12288));
    }

    #[test]
    fn the_last_write_or_any_other_is_torn() {
        let writes = VecDeque::from([0..9, 9..12]);
        let sizes = Sizes { durable: 0, now: 12 };
        let torn = |which, writes| {
            tear(which, writes, sizes, |_| true, &mut |_| 0).map(|(write, _)| write)
        };
        assert_eq!(torn(TornWrite::Last, &writes), Some(9..12));
        assert_eq!(torn(TornWrite::Random, &writes), Some(0..9));
        assert_eq!(torn(TornWrite::Last, &VecDeque::new()), None);
        let split = VecDeque::from([0..4000, 4000..4096, 4096..4100]);
        let sizes = Sizes { durable: 0, now: 4100 };
        assert_eq!(
            tear(TornWrite::Pages, &split, sizes, |_| true, &mut |_| 0).unwrap().1[0],
            0..4096
        );
    }
}
