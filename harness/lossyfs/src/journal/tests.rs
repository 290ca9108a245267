//! Compares the journal with a disk that copies everything whenever something becomes durable.
//! What depends on the blocks of ext4 is left to the comparison with the kernel (`tests/ext4/`).

use proptest::collection::vec;
use proptest::prelude::*;

use super::*;

/// A directory beside the outermost one, which is there from the beginning.
const SIDE: Inode = 2;

type Name = (Inode, u8);

#[derive(Clone, Debug)]
enum Step {
    Create(Name),
    Remove(Name),
    Rename(Name, Name),
    Write(Name, usize, usize, u8),
    Resize(Name, usize),
    Sync(Name, bool),
    SyncDirectory(Inode),
}

/// The simple disk: what programs see, and copies of what is durable.
#[derive(Debug)]
struct Reference {
    rule: DirectoryEntries,
    names: BTreeMap<Name, Inode>,
    contents: BTreeMap<Inode, Vec<u8>>,
    durable_names: BTreeMap<Name, Inode>,
    durable_contents: BTreeMap<Inode, Vec<u8>>,
    /// Files that are new or have another size since names were written.
    resized: BTreeSet<Inode>,
    /// Files that have changed in any way since then.
    touched: BTreeSet<Inode>,
    /// What is durable of each file when names are written next.
    next_contents: BTreeMap<Inode, Vec<u8>>,
    /// Whether a file was written out without a sync since names were written.
    has_flushed: bool,
}

impl Reference {
    fn new(rule: DirectoryEntries) -> Self {
        Self {
            rule,
            names: BTreeMap::new(),
            contents: BTreeMap::new(),
            durable_names: BTreeMap::new(),
            durable_contents: BTreeMap::new(),
            resized: BTreeSet::new(),
            touched: BTreeSet::new(),
            next_contents: BTreeMap::new(),
            has_flushed: false,
        }
    }

    fn sync_content(&mut self, inode: Inode) {
        self.durable_contents.insert(inode, self.contents[&inode].clone());
        self.next_contents.insert(inode, self.contents[&inode].clone());
    }

    fn write_names(&mut self) {
        self.durable_names = self.names.clone();
        self.resized.clear();
        self.touched.clear();
        self.durable_contents = self.next_contents.clone();
        self.has_flushed = false;
    }

    fn after_power_failure(&self) -> BTreeMap<Name, Vec<u8>> {
        let content = |inode: &Inode| self.durable_contents[inode].clone();
        self.durable_names.iter().map(|(name, inode)| (*name, content(inode))).collect()
    }
}

/// Both disks.
struct Disks {
    journal: Journal,
    reference: Reference,
    next: Inode,
}

impl Disks {
    fn new(rule: DirectoryEntries) -> Self {
        let mut journal = Journal::new(rule);
        journal.new_directory(SIDE);
        Self { journal, reference: Reference::new(rule), next: 10 }
    }

    fn step(&mut self, step: &Step) {
        let Self { journal, reference, next } = self;
        let is_ext4 = reference.rule == DirectoryEntries::Ext4;
        let (Step::Create(name)
        | Step::Remove(name)
        | Step::Rename(name, _)
        | Step::Write(name, ..)
        | Step::Resize(name, _)
        | Step::Sync(name, _)) = step
        else {
            let Step::SyncDirectory(directory) = step else { unreachable!() };
            journal.sync_directory(*directory);
            if is_ext4 {
                return reference.write_names();
            }
            reference.durable_names.retain(|(place, _), _| place != directory);
            let here = reference.names.iter().filter(|((place, _), _)| place == directory);
            reference.durable_names.extend(here.map(|(name, inode)| (*name, *inode)));
            return;
        };
        let Some(inode) = reference.names.get(name).copied() else {
            if let Step::Create(_) = step {
                *next += 1;
                journal.resized(*next);
                set(journal, *name, Some(*next));
                reference.resized.insert(*next);
                reference.names.insert(*name, *next);
                reference.contents.insert(*next, Vec::new());
                reference.sync_content(*next);
            }
            return;
        };
        let content = reference.contents.get_mut(&inode).unwrap();
        let size = content.len();
        let needs_blocks = journal.dirty.needs_blocks(inode);
        let zeros_from = match step {
            Step::Write(_, offset, ..) if *offset > size => size,
            Step::Resize(_, to) => size.min(*to),
            _ => 0,
        };
        match step {
            // ext4 writes a block that it has zeroed in part.
            _ if is_ext4 && !zeros_from.is_multiple_of(4096) => {}
            Step::Remove(_) => {
                set(journal, *name, None);
                reference.names.remove(name);
            }
            // Without a common journal, a rename between directories has a test of its own.
            Step::Rename(_, to) if name != to && (is_ext4 || name.0 == to.0) => {
                set(journal, *name, None);
                let replaced = set(journal, *to, Some(inode));
                reference.names.remove(name);
                reference.names.insert(*to, inode);
                reference.touched.insert(inode);
                if replaced.is_some() {
                    journal.replaced(inode, size as u64);
                }
                if replaced.is_some() && is_ext4 && needs_blocks {
                    reference.next_contents.insert(inode, content.clone());
                    reference.resized.insert(inode);
                    reference.has_flushed = true;
                }
            }
            Step::Write(_, offset, length, byte) => {
                let end = offset + length;
                let range = *offset as u64..(offset + length) as u64;
                let old = journal.keep(inode, size as u64, &range, reader(content)).unwrap();
                old.wrote(size as u64, range);
                if end > size {
                    content.resize(end, 0);
                    journal.resized(inode);
                    reference.resized.insert(inode);
                }
                content[*offset..end].fill(*byte);
                reference.touched.insert(inode);
            }
            Step::Resize(_, to) => {
                let range = *to as u64..u64::MAX;
                let old = journal.keep(inode, size as u64, &range, reader(content)).unwrap();
                old.resized(size as u64, *to as u64);
                content.resize(*to, 0);
                journal.resized(inode);
                reference.resized.insert(inode);
                reference.next_contents.get_mut(&inode).unwrap().resize(*to, 0);
            }
            Step::Sync(_, data_only) => {
                journal.sync(inode, *data_only);
                reference.sync_content(inode);
                let is_resized = needs_blocks || reference.resized.contains(&inode);
                if is_ext4 && (is_resized || (!data_only && reference.touched.contains(&inode))) {
                    reference.write_names();
                }
            }
            _ => {}
        }
    }

    /// Returns what the journal has after a power failure.
    fn after_power_failure(&mut self) -> BTreeMap<Name, Vec<u8>> {
        let undone = self.journal.lose_power();
        for (inode, old) in &undone.contents {
            let content = self.reference.contents.get_mut(inode).unwrap();
            content.truncate(old.data_end as usize);
            content.resize(old.size as usize, 0);
            for (offset, bytes) in old.old_bytes() {
                content[offset as usize..][..bytes.len()].copy_from_slice(bytes);
            }
        }
        let directories = [ROOT, SIDE].into_iter();
        let names = directories.flat_map(|directory| {
            let names = self.journal.names(directory).unwrap().iter();
            names.map(move |(name, inode)| ((directory, name.to_str().unwrap()), inode))
        });
        let content = |inode| self.reference.contents[inode].clone();
        let number = |name: &str| name.parse().unwrap();
        names
            .map(|((directory, name), inode)| ((directory, number(name)), content(inode)))
            .collect()
    }
}

fn set(journal: &mut Journal, (directory, name): Name, to: Option<Inode>) -> Option<Inode> {
    journal.set(directory, OsStr::new(&name.to_string()), to)
}

fn reader(content: &[u8]) -> impl FnMut(u64, &mut [u8]) -> io::Result<()> {
    |offset, bytes| {
        let there = content.iter().skip(offset as usize).chain(std::iter::repeat(&0));
        bytes.iter_mut().zip(there).for_each(|(byte, there)| *byte = *there);
        Ok(())
    }
}

fn step() -> impl Strategy<Value = Step> {
    let name = || (ROOT..=SIDE, 0_u8..3);
    // Around the ends of pages, and in the middle of them.
    let place = || prop_oneof![0_usize..10, 4_090_usize..4_100, 0_usize..13_000];
    prop_oneof![
        3 => name().prop_map(Step::Create),
        1 => name().prop_map(Step::Remove),
        2 => (name(), name()).prop_map(|(from, to)| Step::Rename(from, to)),
        6 => (name(), place(), 1_usize..9_000, 1_u8..).prop_map(|(name, offset, length, byte)| {
            Step::Write(name, offset, length, byte)
        }),
        2 => (name(), place()).prop_map(|(name, size)| Step::Resize(name, size)),
        3 => (name(), any::<bool>()).prop_map(|(name, data_only)| Step::Sync(name, data_only)),
        1 => (ROOT..=SIDE).prop_map(Step::SyncDirectory),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2_000, ..ProptestConfig::default() })]

    #[test]
    fn power_failure_leaves_exactly_what_was_durable(
        is_ext4: bool,
        steps in vec(step(), 0..40),
    ) {
        let rule = if is_ext4 { DirectoryEntries::Ext4 } else { DirectoryEntries::Posix };
        let mut disks = Disks::new(rule);
        steps.iter().for_each(|step| disks.step(step));
        if disks.reference.has_flushed {
            disks.step(&Step::SyncDirectory(ROOT));
        }
        let expected = disks.reference.after_power_failure();
        prop_assert_eq!(disks.after_power_failure(), expected);
        prop_assert_eq!(disks.journal.lose_power(), Undone::default());
    }
}

#[test]
fn a_rename_between_directories_is_never_half_durable() {
    for synced in [ROOT, SIDE] {
        let mut journal = Disks::new(DirectoryEntries::Posix).journal;
        set(&mut journal, (ROOT, 1), Some(10));
        journal.sync_directory(ROOT);
        set(&mut journal, (ROOT, 1), None);
        set(&mut journal, (SIDE, 1), Some(10));
        journal.sync_directory(synced);
        assert_eq!(journal.lose_power().names, 0, "after a sync of folder {synced}");
        assert_eq!(journal.find(SIDE, OsStr::new("1")), Some(10));
    }
}

/// Appends a byte to a durable file every 100 ms. Returns its size after a power failure.
fn size_after_appends(rule: DirectoryEntries, appends: u64, age: Duration) -> u64 {
    let mut journal = Journal::new(rule);
    for size in 0..appends {
        journal.write_back(Duration::from_millis(100 * size), age);
        let old = journal.keep(10, size, &(size..size + 1), |_, _| Ok(())).unwrap();
        old.wrote(size, size..size + 1);
    }
    journal.lose_power().contents[&10].size
}

#[test]
fn file_that_keeps_changing_is_written_back_when_its_first_change_is_old() {
    for rule in [DirectoryEntries::Ext4, DirectoryEntries::Posix] {
        let kept = |appends| size_after_appends(rule, appends, Duration::from_secs(1));
        assert_eq!([10, 11, 20, 99].map(kept), [0, 10, 10, 90], "{rule:?}");
    }
}

#[test]
fn directory_that_keeps_changing_is_written_back_and_on_ext4_within_five_seconds() {
    for (rule, lost) in [(DirectoryEntries::Ext4, 2), (DirectoryEntries::Posix, 7)] {
        let mut journal = Journal::new(rule);
        for second in 0..37 {
            journal.write_back(Duration::from_secs(second.into()), Duration::from_secs(30));
            set(&mut journal, (ROOT, second), Some(10 + Inode::from(second)));
        }
        assert_eq!(journal.lose_power().names, lost, "{rule:?}");
    }
}
