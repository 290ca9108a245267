//! Repairs of damaged directories.

use super::*;

/// The last acknowledged entry of the small log.
const ACKNOWLEDGED: Option<LogIndex> = Some(LogIndex(9));

/// Creates a directory with the small log, with space for others beside it.
fn place() -> (TempDir, PathBuf) {
    let place = tempfile::tempdir().unwrap();
    let dir = place.path().join("data");
    write_small_log(&dir);
    (place, dir)
}

fn repair(dir: &Path) -> (Storage, Recovered, Option<Repair>) {
    Storage::open_or_repair(dir, N1, SMALL).unwrap()
}

fn flip(path: &Path, at: usize) {
    let byte = std::fs::read(path).unwrap()[at];
    overwrite(path, at, byte ^ 1);
}

/// Damages the first byte of the first frame of the first segment.
fn flip_first_frame(dir: &Path) {
    flip(&segment_paths(dir)[0], segment::HEADER_BYTES);
}

fn without_lock(dir: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    let name = |path: PathBuf| PathBuf::from(path.file_name().unwrap());
    let files = contents(dir).into_iter().map(|(path, bytes)| (name(path), bytes));
    files.filter(|(name, _)| name != Path::new(LOCK)).collect()
}

#[test]
fn repair_keeps_the_log_before_the_damage_and_knows_the_missing_rest() {
    let (place, dir) = place();
    let files = contents(&dir);
    let mut kept = 0;
    for (path, bytes) in files.iter().filter(|(path, _)| is_segment(path)) {
        for at in (0..frames_end(bytes)).step_by(13) {
            restore(&dir, &files);
            flip(path, at);
            let damaged = without_lock(&dir);
            let (storage, recovered, repaired) = repair(&dir);
            let set_aside = repaired.expect("what was synced is damaged").set_aside;
            assert_eq!(without_lock(&set_aside), damaged, "nothing is changed in it");
            assert_eq!(recovered.repairing, ACKNOWLEDGED, "{} at {at}", path.display());
            // The node was in term 2. Its vote there may be lost, so no other node may get one.
            let HardState { term, vote } = recovered.hard_state;
            assert_eq!((term, vote.is_some()), (Term(2), true));
            assert!(recovered.first_index <= LogIndex(5), "the snapshot of 4 is whole");
            assert_eq!(recovered.snapshot.as_ref().map(|own| own.index), Some(LogIndex(4)));
            for (own, index) in recovered.entries.iter().zip(recovered.first_index.0..) {
                // Entries 6 and 7 were of term 1 before they were replaced.
                assert!(*own == entry(index, own.term.0) && own.term <= Term(2));
            }
            kept += recovered.entries.len();
            drop(storage);
            assert_eq!(open(&dir).1.repairing, ACKNOWLEDGED, "it is not forgotten over a restart");
            std::fs::remove_dir_all(set_aside).unwrap();
        }
    }
    assert!(kept > 0);
    let left = Directory::from(place.path()).list().unwrap();
    assert_eq!(left, [dir], "nothing else is left beside it");
}

#[test]
fn a_healthy_directory_is_not_repaired() {
    let (place, dir) = place();
    let (_storage, recovered, repaired) = repair(&dir);
    assert_eq!((repaired, recovered.repairing, recovered.entries), (None, None, small_log()));
    assert_eq!(Directory::from(place.path()).list().unwrap(), [dir]);
}

#[test]
fn completed_repair_stays_completed() {
    let (_place, dir) = place();
    flip_first_frame(&dir);
    let (mut storage, recovered, _) = repair(&dir);
    assert_eq!((storage.repairing(), recovered.entries.len()), (ACKNOWLEDGED, 0));
    let missing: Vec<_> = (5..=9).map(|index| append(index, 2)).collect();
    storage.persist(None, &missing).unwrap();
    storage.end_repair().unwrap();
    assert_eq!(storage.repairing(), None);
    drop(storage);
    let (_, recovered) = open(&dir);
    assert_eq!((recovered.repairing, recovered.entries.len()), (None, 5));
}

#[test]
fn second_damage_keeps_the_extent_of_the_first() {
    let (place, dir) = place();
    flip_first_frame(&dir);
    drop(repair(&dir));
    // The snapshot's own record is damaged, but the watermark knows the index.
    for (at, bytes, _) in frames(&std::fs::read(&segment_paths(&dir)[0]).unwrap()) {
        flip(&segment_paths(&dir)[0], at + bytes - 1);
    }
    let (_storage, recovered, repaired) = repair(&dir);
    assert_eq!(recovered.repairing, ACKNOWLEDGED);
    assert_eq!(repaired.unwrap().set_aside, place.path().join("data.damaged-2"));
}

#[test]
fn repair_survives_the_deletion_of_its_first_segments() {
    let (_place, dir) = place();
    flip_first_frame(&dir);
    let (mut storage, ..) = repair(&dir);
    let first = segment_paths(&dir);
    for index in 5..=8 {
        storage.persist(None, &[append(index, 2)]).unwrap();
    }
    let mut many = 8;
    while storage.segment.position().segment < 4 {
        storage.save_snapshot(LogIndex(many), Term(2), b"", b"").unwrap();
        storage.compact(LogIndex(many + 1)).unwrap();
        many += 1;
        storage.persist(None, &[append(many, 2)]).unwrap();
    }
    assert!(first.iter().all(|path| !path.exists()), "the first segment is gone");
    drop(storage);
    assert_eq!(open(&dir).1.repairing, ACKNOWLEDGED);
}

#[test]
fn crash_between_the_renames_does_not_create_a_new_node() {
    let (place, dir) = place();
    flip_first_frame(&dir);
    drop(repair(&dir));
    std::fs::rename(&dir, place.path().join("data.rebuilt")).unwrap();
    let (_, recovered) = open(&dir);
    assert_eq!((recovered.repairing, recovered.hard_state.term), (ACKNOWLEDGED, Term(2)));
}

#[test]
fn remains_of_an_interrupted_repair_are_not_used() {
    let (place, dir) = place();
    flip_first_frame(&dir);
    let rebuilt = place.path().join("data.rebuilt");
    let (mut storage, _) = open(&rebuilt);
    storage.persist(Some(hard_state(7)), &[append(1, 7)]).unwrap();
    drop(storage);
    let (_storage, recovered, _) = repair(&dir);
    assert_eq!((recovered.hard_state.term, recovered.repairing), (Term(2), ACKNOWLEDGED));
    assert!(!rebuilt.exists());
}

#[test]
fn without_a_watermark_nothing_is_repaired() {
    let (place, dir) = place();
    std::fs::remove_file(dir.join(watermark::FILE_NAME)).unwrap();
    let before = without_lock(&dir);
    let error = Storage::open_or_repair(&dir, N1, SMALL).unwrap_err();
    assert!(matches!(error, Error::Irreparable(_)), "{error}");
    assert_eq!(
        (without_lock(&dir), Directory::from(place.path()).list().unwrap()),
        (before, vec![dir])
    );
}
