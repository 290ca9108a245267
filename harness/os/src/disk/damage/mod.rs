//! Damages the files of a node that is down, and keeps the originals aside.
//!
//! The node wrote these files, so nothing about them is trusted. Only regular files within its data
//! directory are touched, and no link is followed.

mod change;
mod files;

use std::io;
use std::path::{Path, PathBuf};

use anyhow::Context;
use faultline_base::random::Random;
use faultline_spec::workload::{FileChange, FileDamage};
use serde::Serialize;

use self::change::Place;
use self::files::DataFiles;

/// The most places of a file that are reported.
const PLACES_LISTED_MAX: usize = 20;

/// What was done to a file.
#[derive(Clone, Debug, Serialize)]
pub struct DamagedFile {
    /// Its path within the data directory.
    pub file: String,
    /// How many bytes are no longer what they were.
    pub bytes: u64,
    /// Where they are: the first [`PLACES_LISTED_MAX`] places.
    places: Vec<Place>,
}

/// The files of a node that matched, and those that were damaged.
#[derive(Clone, Debug, Default)]
pub struct Damaged {
    pub matched: usize,
    pub files: Vec<DamagedFile>,
}

/// Damages files in the data directory of a node that is down. Copies each one to `aside` before.
/// The same files, fault and random numbers give the same damage.
pub fn damage(
    data: &Path,
    aside: &Path,
    fault: &FileDamage,
    change: FileChange,
    random: &mut Random,
) -> anyhow::Result<Damaged> {
    let data = DataFiles::open(data)?;
    let matching = data.matching(&fault.files)?;
    let matched = matching.len();
    let mut files = Vec::new();
    for path in choose_files(matching, fault, random) {
        let file = data.file(&path).with_context(|| format!("cannot open {}", path.display()))?;
        files::keep(&file, &aside.join(&path))?;
        let places = change::apply(change, &file, random);
        let mut places = places.with_context(|| format!("cannot damage {}", path.display()))?;
        let bytes = places.iter().map(|place| place.bytes).sum();
        places.truncate(PLACES_LISTED_MAX);
        if bytes > 0 {
            files.push(DamagedFile { file: path.display().to_string(), bytes, places });
        }
    }
    Ok(Damaged { matched, files })
}

/// Copies the files that a fault will bring back.
pub fn copy(data: &Path, copies: &Path, fault: &FileDamage) -> anyhow::Result<usize> {
    let data = DataFiles::open(data)?;
    let matching = data.matching(&fault.files)?;
    for path in &matching {
        let file = data.file(path).with_context(|| format!("cannot open {}", path.display()))?;
        files::keep(&file, &copies.join(path))?;
    }
    Ok(matching.len())
}

/// Replaces files by their earlier copies, and skips those that no longer exist. Saves the current
/// content of each to `aside` first.
pub fn restore(
    data: &Path,
    aside: &Path,
    copies: &Path,
    fault: &FileDamage,
    random: &mut Random,
) -> anyhow::Result<Damaged> {
    let data = DataFiles::open(data)?;
    let copied = DataFiles::open(copies)?;
    let matching = copied.matching("**")?;
    let matched = matching.len();
    let mut files = Vec::new();
    for path in choose_files(matching, fault, random) {
        let file = match data.file(&path) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            Err(error) => {
                return Err(error).with_context(|| format!("cannot open {}", path.display()));
            }
        };
        files::keep(&file, &aside.join(&path))?;
        let place = change::replace(&file, &copied.file(&path)?);
        let place = place.with_context(|| format!("cannot restore {}", path.display()))?;
        if let Some(place) = place {
            files.push(DamagedFile {
                file: path.display().to_string(),
                bytes: place.bytes,
                places: vec![place],
            });
        }
    }
    Ok(Damaged { matched, files })
}

/// Chooses the files that are hit, in the order of their names.
fn choose_files(mut files: Vec<PathBuf>, fault: &FileDamage, random: &mut Random) -> Vec<PathBuf> {
    files.retain(|_| random.chance(fault.share));
    if let Some(count) = fault.count {
        random.shuffle(&mut files);
        files.truncate(count as usize);
        files.sort_by(|a, b| a.as_os_str().cmp(b.as_os_str()));
    }
    files
}

impl Damaged {
    /// Describes the damage in words.
    pub fn describe(&self) -> String {
        let files = |count| if count == 1 { "1 file".into() } else { format!("{count} files") };
        match (self.matched, self.files.as_slice()) {
            (0, _) => "no file matched".into(),
            (matched, []) => format!("{} matched, none was changed", files(matched)),
            (_, [only]) => format!("{} damaged ({} bytes)", only.file, only.bytes),
            (_, some) => {
                let bytes: u64 = some.iter().map(|file| file.bytes).sum();
                format!("{} damaged ({bytes} bytes)", files(some.len()))
            }
        }
    }
}
