//! Reads the files that a run has stored with its system file, whichever release made it.
//!
//! Runs before 144655a have no directory of copies. Runs before fe4d92ec may have copies of files
//! that are omitted today, and have not recorded their omissions.

use std::io;
use std::path::{Path, PathBuf};

use faultline_base::bounded_file::read_text;
use faultline_spec::workload::Workload;

use super::omission::{Filter, Omission, Omissions};
use super::{COPIES, OMITTED, SystemFile, is_below, plain, text_of};

/// The companions of a stored run.
pub struct StoredCompanions {
    /// Where they are.
    pub(super) directory: PathBuf,
    /// What that directory lacks, as far as the originals show it.
    pub(super) lacking: Omissions,
    /// What the run has recorded as omitted.
    pub(super) recorded: Omissions,
    originals: PathBuf,
}

impl StoredCompanions {
    /// Reads those of a run. Only for a trusted run do the originals stand in for missing copies,
    /// because a run can name any directory.
    pub fn upgrade(
        system: &SystemFile,
        workload: &Workload,
        run: &Path,
        is_trusted: bool,
    ) -> io::Result<Self> {
        let originals = system.directory.clone();
        let copies = run.join(COPIES);
        let directory = if is_trusted && !copies.exists() { originals.clone() } else { copies };

        let filter = Filter::new(system, &workload.system);
        let mut lacking = Omissions::new();
        for name in system.companions(&workload.system, &workload.text, &originals) {
            if !directory.join(&name).exists() {
                let reason = filter.omission(&originals, &name).unwrap_or(Omission::Absent);
                lacking.insert(text_of(&name), reason);
            }
        }
        let recorded = match read_text(&run.join(OMITTED), 1) {
            Ok(text) => serde_json::from_str(&text)?,
            Err(_) => Omissions::new(),
        };
        Ok(Self { directory, lacking, recorded, originals })
    }

    /// Returns where a file is that copies omit.
    pub fn omitted_file(&self, name: &Path) -> PathBuf {
        let copy = self.directory.join(name);
        if is_below(&plain(name)) && copy.exists() { copy } else { self.originals.join(name) }
    }
}
