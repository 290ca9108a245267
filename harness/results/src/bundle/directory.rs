//! The directory that becomes a bundle. Every text in it is cleaned of what identifies the machine.

use std::collections::BTreeSet;
use std::fs::Permissions;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use faultline_base::bounded_file::{MIB, read_bytes, read_text};
use faultline_base::sanitize::secrets::{MASK, Pattern, for_output, has_private_key};
use faultline_systems::system_file::{Omission, is_private};
use walkdir::WalkDir;

use super::passwords::Passwords;
use super::redact::Redactor;
use super::written::is_named_like_a_secret;

/// The most that is copied of one file, in MiB.
const FILE_MIB_MAX: u64 = 128;
/// The most that a bundle holds, before it is packed.
const BYTES_MAX: u64 = 256 * MIB;

pub(super) struct Directory {
    path: PathBuf,
    pub(super) redactor: Redactor,
    pub(super) passwords: Passwords,
    /// How many bytes may follow.
    left: u64,
    /// Files of the run that the bundle lacks, with the reason.
    pub(super) left_out: Vec<String>,
    /// Executables that are no text, so that nothing was replaced in them.
    pub(super) binaries: Vec<String>,
    /// Where files that are executed seem to have a secret: `system/db.conf:3`.
    pub(super) suspicious: Vec<String>,
    /// The files that have a known password in a form that no placeholder can stand for.
    pub(super) revealing: BTreeSet<String>,
}

impl Directory {
    pub(super) fn new(path: PathBuf, redactor: Redactor) -> Self {
        Self {
            path,
            redactor,
            passwords: Passwords::default(),
            left: BYTES_MAX,
            left_out: Vec::new(),
            binaries: Vec::new(),
            suspicious: Vec::new(),
            revealing: BTreeSet::new(),
        }
    }

    pub(super) fn file(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }

    /// Writes the output of a run, cleaned.
    pub(super) fn write(&mut self, name: &str, text: &str) -> io::Result<()> {
        self.write_with(name, text, "")
    }

    /// Writes the output of a run, cleaned, followed by a text that is clean already.
    pub(super) fn write_with(&mut self, name: &str, text: &str, clean: &str) -> io::Result<()> {
        let mut text = self.redactor.without_secrets(&for_output(text), name.ends_with(".log"));
        // Logs and Markdown have no structure to break, so even a password that is a word of the
        // system file is removed from them.
        if name.ends_with(".log") || name.ends_with(".md") {
            text = self.passwords.remove(&text, "removed");
        }
        let text = self.redactor.clean(&text) + clean;
        self.write_clean(name, text.as_bytes())
    }

    /// Writes a file that is executed, cleaned.
    pub(super) fn write_configuration(&mut self, name: &str, text: &str) -> io::Result<()> {
        let text = self.withhold(name, text);
        let text = self.redactor.clean_configuration(&text);
        self.write_clean(name, text.as_bytes())
    }

    /// Notes the passwords in a directory, before any of its files is copied.
    pub(super) fn learn_passwords(&mut self, directory: &Path) {
        for entry in WalkDir::new(directory).sort_by_file_name().into_iter().flatten() {
            if let Ok(text) = read_text(entry.path(), FILE_MIB_MAX) {
                self.passwords.learn(&entry.file_name().to_string_lossy(), &text);
            }
        }
        self.redactor.know_passwords(self.passwords.distinctive());
    }

    /// Copies a system file and the files that it names. They stay programs if they are.
    pub(super) fn copy_system(&mut self, from: &Path, to: &str) -> io::Result<()> {
        std::fs::create_dir_all(self.file(to))?;
        let paths = std::fs::read_dir(from)?.map(|entry| Ok(entry?.path()));
        for path in paths.collect::<io::Result<BTreeSet<_>>>()? {
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            let to = format!("{to}/{name}");
            if path.is_dir() {
                self.copy_system(&path, &to)?
            } else {
                self.copy_program(&path, &to)?
            }
        }
        Ok(())
    }

    /// Copies a file that nodes or clients need, with its permissions. A text is cleaned.
    pub(super) fn copy_program(&mut self, path: &Path, to: &str) -> io::Result<()> {
        let permissions = path.metadata()?.permissions();
        let bytes = match read_bytes(path, FILE_MIB_MAX) {
            Ok(bytes) if bytes.len() as u64 <= self.left => bytes,
            Ok(_) => return self.leave_out(to, TOO_LARGE),
            Err(error) => return self.leave_out(to, &error.to_string()),
        };
        if let Some(omission) = is_private(path, &bytes) {
            return self.leave_out(to, omission.reason());
        }
        match String::from_utf8(bytes) {
            Ok(text) => self.write_configuration(to, &text)?,
            Err(binary) => {
                self.write_clean(to, binary.as_bytes())?;
                self.binaries.push(to.into());
            }
        }
        std::fs::set_permissions(self.file(to), permissions)
    }

    /// Writes a cleaned text as a program.
    pub(super) fn write_script(&mut self, name: &str, text: &str) -> io::Result<()> {
        let text = self.redactor.clean_configuration(text);
        self.write_clean(name, text.as_bytes())?;
        std::fs::set_permissions(self.file(name), Permissions::from_mode(0o755))
    }

    /// Copies a file of a run, cleaned, if there is one and enough space for it.
    pub(super) fn copy(&mut self, run: &Path, name: &str, to: &str) -> io::Result<()> {
        let bytes = match read_bytes(&run.join(name), FILE_MIB_MAX) {
            Ok(bytes) if bytes.len() as u64 <= self.left => bytes,
            Ok(_) => return self.leave_out(name, TOO_LARGE),
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            Err(error) => return self.leave_out(name, &error.to_string()),
        };
        let text = String::from_utf8_lossy(&bytes);
        if has_private_key(&text) {
            return self.leave_out(name, Omission::PrivateKey.reason());
        }
        if name.ends_with(".yaml") {
            if name == "system.yaml" && self.redactor.has_images {
                return self.write_configuration(to, &text); // Its paths are those of the images.
            }
            let text = self.withhold(to, &text);
            let text = self.redactor.clean(&text);
            return self.write_clean(to, text.as_bytes());
        }
        self.write(to, &text)
    }

    /// Copies all files of a directory of a run. Files that are packed get their plain names.
    pub(super) fn copy_all(&mut self, run: &Path, directory: &str, to: &str) -> io::Result<()> {
        let Ok(entries) = std::fs::read_dir(run.join(directory)) else { return Ok(()) };
        let names = entries.flatten().map(|entry| entry.file_name().to_string_lossy().into_owned());
        let mut names: Vec<_> = names.collect();
        names.sort();
        for name in names {
            let name = name.strip_suffix(".gz").unwrap_or(&name);
            if run.join(directory).join(name).is_dir() {
                self.copy_all(run, &format!("{directory}/{name}"), &format!("{to}/{name}"))?
            } else {
                self.copy(run, &format!("{directory}/{name}"), &format!("{to}/{name}"))?
            }
        }
        Ok(())
    }

    /// Notes that a file is left out. Never fails: the result lets callers return it directly.
    pub(super) fn leave_out(&mut self, name: &str, reason: &str) -> io::Result<()> {
        self.left_out.push(format!("{name}: {reason}"));
        Ok(())
    }

    /// Returns the text of a file without its passwords, and notes what may remain of them.
    fn withhold(&mut self, name: &str, text: &str) -> String {
        let text = self.passwords.withhold(name, text);
        let rest = Passwords::masked(&text);
        let has_encoded =
            |password| Pattern::whole(password).is_some_and(|it| it.is_in(rest.as_bytes()));
        if !self.passwords.are_kept && self.passwords.distinctive().any(has_encoded) {
            self.revealing.insert(name.into());
        }
        let lines =
            Vec::from_iter(self.redactor.suspicious_lines(&rest).iter().map(usize::to_string));
        if !lines.is_empty() {
            self.suspicious.push(format!("{name}:{}", lines.join(",")));
        } else if is_named_like_a_secret(name, &rest) && rest.trim() != MASK {
            self.suspicious.push(name.into());
        }
        self.suspicious.sort();
        text
    }

    fn write_clean(&mut self, name: &str, bytes: &[u8]) -> io::Result<()> {
        let path = self.file(name);
        std::fs::create_dir_all(path.parent().unwrap_or(&self.path))?;
        self.left = self.left.saturating_sub(bytes.len() as u64);
        std::fs::write(path, bytes)
    }
}

/// Why a file is left out.
const TOO_LARGE: &str = "the bundle would be too large";

#[cfg(test)]
mod tests {
    use super::super::machine::Machine;
    use super::*;

    #[test]
    fn files_that_seem_to_be_secrets_are_listed() {
        let place = tempfile::tempdir().unwrap();
        let mut bundle = Directory::new(place.path().into(), Redactor::new(Machine::this(), ""));
        for name in ["a/.erlang.cookie", "a/db.conf", "a/mongo-keyfile", "a/password.txt"] {
            bundle.write_configuration(name, "X7\nY8\n").unwrap();
        }
        assert_eq!(bundle.suspicious, ["a/.erlang.cookie", "a/mongo-keyfile", "a/password.txt"]);
    }

    #[test]
    fn system_file_of_a_run_keeps_the_paths_in_its_images() {
        let run = tempfile::tempdir().unwrap();
        let text = "data: [/data]";
        std::fs::write(run.path().join("system.yaml"), text).unwrap();
        let machine = Machine { directories: ["data".into()].into(), ..Machine::this() };
        let mut bundle = Directory::new(run.path().join("bundle"), Redactor::new(machine, text));
        bundle.redactor.has_images = true;
        bundle.copy(run.path(), "system.yaml", "copy").unwrap();
        assert_eq!(std::fs::read_to_string(bundle.file("copy")).unwrap(), text);
    }
}
