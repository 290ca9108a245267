//! The samples of what each release has stored, in `harness/tests/samples/releases/`.

use std::fs::File;
use std::path::Path;

use flate2::read::GzDecoder;

use crate::place::{Place, repository};

/// The released commits, in order.
pub const RELEASES: [&str; 10] = [
    "aaf388e", "8c82c0e", "144655a", "a79d9cbd", "fe4d92ec", "d54aa7dd", "2852b448", "570dc957",
    "29748b8e", "8588e382",
];

/// Returns a place with the samples of a release, in a directory that has its name.
pub fn samples_of(release: &str) -> Place {
    let place = Place::new();
    unpack_release(release, place.path());
    place
}

/// Unpacks the samples of a release into `directory/release`.
pub fn unpack_release(release: &str, directory: &Path) {
    unpack(&format!("harness/tests/samples/releases/{release}.tar.gz"), directory);
}

/// Unpacks an archive of the repository into a directory.
pub fn unpack(archive: &str, directory: &Path) {
    let file = File::open(repository(archive)).expect(archive);
    tar::Archive::new(GzDecoder::new(file)).unpack(directory).expect(archive);
}
