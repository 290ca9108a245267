//! Decides which files a run does not copy.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use faultline_base::bounded_file::MIB;
use faultline_base::sanitize::secrets::{Pattern, has_private_key, is_distinctive};
use faultline_spec::workload::SystemSection;
use serde::{Deserialize, Serialize};

use super::plain;
use crate::system_file::file::SystemFile;

/// Larger files are programs that belong on the PATH.
const BYTES_MAX: u64 = MIB;

/// The paths that a system needs and that were not copied, relative to the system file.
pub type Omissions = BTreeMap<String, Omission>;

/// Why a path was not copied.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Omission {
    Secret,
    PrivateKey,
    Binary,
    Absent,
    Mount,
    Image,
    Unnamed,
}

impl Omission {
    pub fn reason(self) -> &'static str {
        match self {
            Self::Secret => "it contains a secret",
            Self::PrivateKey => "it contains a private key",
            Self::Binary => "not a text file, so it may be a key",
            Self::Absent => "the run has no copy; it keeps up to 100 files of up to 1 MiB",
            Self::Mount => "nodes mount it, and the run has no complete copy",
            Self::Unnamed => "no command names it, but the suite may need it",
            Self::Image => "an image",
        }
    }
}

/// Says why a file may hold a secret, whatever the system file declares.
pub fn is_private(path: &Path, content: &[u8]) -> Option<Omission> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_program = content.starts_with(b"\x7fELF") || content.starts_with(b"#!");
    let Some(text) = std::str::from_utf8(content).ok().filter(|text| !text.contains('\0')) else {
        return if is_program { None } else { Some(Omission::Binary) };
    };
    if has_private_key(text) || name.ends_with(".key") {
        return Some(Omission::PrivateKey);
    }
    let holds_credentials = [".env", ".netrc", ".pgpass"].contains(&&*name);
    holds_credentials.then_some(Omission::Secret)
}

/// Decides which files must not be copied, given the secrets of a system.
pub(super) struct Filter {
    /// Every run has the system file, whatever is in it.
    system_file: String,
    /// The files from which secrets are read.
    files: Vec<PathBuf>,
    /// The values of the secrets. Empty unless [`Self::with_values`] has read them.
    values: Vec<Pattern>,
}

impl Filter {
    pub(super) fn new(file: &SystemFile, system: &SystemSection) -> Self {
        let files = file.secret_files(system).iter().map(|path| plain(path)).collect();
        Self { system_file: file.text.clone(), files, values: Vec::new() }
    }

    /// Reads the secrets, to find them in other files too.
    pub(super) fn with_values(self, file: &SystemFile, system: &SystemSection) -> Self {
        let values = file
            .secrets(system)
            .into_iter()
            .filter_map(|secret| secret.read(&file.directory).ok()?);
        let values = values.filter(|value| is_distinctive(value));
        Self { values: values.filter_map(|value| Pattern::whole(&value)).collect(), ..self }
    }

    /// Returns why a file must not be copied, if so.
    pub(super) fn omission(&self, directory: &Path, name: &Path) -> Option<Omission> {
        let path = directory.join(name);
        if self.files.iter().any(|file| directory.join(file) == path) {
            return Some(Omission::Secret);
        }
        let is_small = path.metadata().is_ok_and(|file| file.is_file() && file.len() <= BYTES_MAX);
        if !is_small {
            return Some(Omission::Absent);
        }

        let Ok(bytes) = std::fs::read(&path) else { return Some(Omission::Absent) };
        if bytes == self.system_file.as_bytes() {
            return None;
        }
        if self.values.iter().any(|value| value.is_in(&bytes)) {
            return Some(Omission::Secret);
        }
        is_private(name, &bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_private_in_any_format() {
        for (name, content, expected) in [
            (
                "a.json",
                &br#"{"k": "-----BEGIN PRIVATE KEY-----\nM"}"#[..],
                Some(Omission::PrivateKey),
            ),
            (
                "config",
                b"data: LS0tLS1CRUdJTiBQUklWQVRFIEtFWS0tLS0tCg==",
                Some(Omission::PrivateKey),
            ),
            ("client.p12", b"\x30\x82\x09", Some(Omission::Binary)),
            ("conf/.env", b"A=1", Some(Omission::Secret)),
            ("ca.pem", b"-----BEGIN CERTIFICATE-----", None),
            ("server", b"\x7fELF\0", None),
        ] {
            assert_eq!(is_private(Path::new(name), content), expected, "{name}");
        }
    }
}
