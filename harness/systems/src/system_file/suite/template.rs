//! Finds the commands of Antithesis test templates, on the host or in an image.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use crate::system_file::nodes::files::Files;

/// When a command runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Prefix {
    First,
    Parallel,
    Serial,
    Singleton,
    Anytime,
    Eventually,
    Finally,
    /// The `test` of a workload. No template has one.
    Test,
}

const PREFIXES: [(&str, Prefix); 7] = [
    ("first_", Prefix::First),
    ("parallel_driver_", Prefix::Parallel),
    ("serial_driver_", Prefix::Serial),
    ("singleton_driver_", Prefix::Singleton),
    ("anytime_", Prefix::Anytime),
    ("eventually_", Prefix::Eventually),
    ("finally_", Prefix::Finally),
];

impl Prefix {
    /// Returns the name of its operations in the history.
    pub fn f(self) -> &'static str {
        match self {
            Self::First => "first",
            Self::Parallel | Self::Serial | Self::Singleton => "driver",
            Self::Anytime => "anytime",
            Self::Eventually => "eventually",
            Self::Finally => "finally",
            Self::Test => "test",
        }
    }

    /// Whether it runs under the scheduled faults.
    pub fn meets_faults(self) -> bool {
        !matches!(self, Self::First | Self::Eventually | Self::Finally | Self::Test)
    }

    fn of(name: &str) -> Option<Self> {
        PREFIXES.iter().find(|(prefix, _)| name.starts_with(prefix)).map(|(_, prefix)| *prefix)
    }
}

/// The names of the commands of each template, by its directory.
pub(super) type Templates = BTreeMap<PathBuf, Vec<(Prefix, String)>>;

impl Files {
    /// Returns the template that a directory is, or else those that it contains.
    pub(super) fn templates(&self, directory: &Path) -> Result<Templates, String> {
        let is_template = |path: &PathBuf| {
            let is_command =
                |name: &String| Prefix::of(name).is_some() && !self.is_dir(&path.join(name));
            self.names(path).iter().any(is_command)
        };
        let candidates = if is_template(&directory.into()) {
            vec![directory.into()]
        } else {
            Vec::from_iter(self.names(directory).iter().map(|name| directory.join(name)))
        };
        let found = candidates.into_iter().filter(is_template);
        found.map(|path| Ok((path.clone(), self.commands(&path)?))).collect()
    }

    /// Lists the commands of a template. Fails if a file looks like a command but would never run.
    fn commands(&self, template: &Path) -> Result<Vec<(Prefix, String)>, String> {
        let mut commands = Vec::new();
        for name in
            self.names(template).into_iter().filter(|name| !self.is_dir(&template.join(name)))
        {
            let path = template.join(&name);
            let found = self.on_host(&path).metadata();
            // A link in a mount may lead somewhere only within the image.
            let is_executable =
                found.ok().is_none_or(|file| file.permissions().mode() & 0o111 != 0);
            match (Prefix::of(&name), is_executable) {
                (Some(prefix), true) => commands.push((prefix, name)),
                (Some(_), false) => return Err(format!("{} is not executable", path.display())),
                (None, false) => {}
                (None, true) => {
                    let path = path.display();
                    let known = PREFIXES.map(|(name, _)| name).join(", ");
                    return Err(format!(
                        "{path} would never run: begin its name with {known} or helper_"
                    ));
                }
            }
        }
        Ok(commands)
    }

    fn is_dir(&self, path: &Path) -> bool {
        self.on_host(path).is_dir()
    }

    /// Lists a directory, without what templates ignore.
    fn names(&self, directory: &Path) -> BTreeSet<String> {
        let entries = self.on_host(directory).read_dir().into_iter().flatten().flatten();
        let mounted = self
            .binds
            .iter()
            .filter_map(|bind| bind.target.strip_prefix(directory).ok()?.iter().next());
        let names = entries.map(|entry| entry.file_name()).chain(mounted.map(Into::into));
        let names = names.map(|name| name.to_string_lossy().into_owned());
        names.filter(|name| !name.starts_with("helper_") && !name.starts_with('.')).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use faultline_os::container::Bind;

    use super::*;

    fn tree(files: &[(&str, u32)]) -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        for (name, mode) in files {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(&path, "").unwrap();
            fs::set_permissions(path, fs::Permissions::from_mode(*mode)).unwrap();
        }
        root
    }

    #[test]
    fn templates_are_found_in_an_image_through_its_links_and_mounts() {
        let image = tree(&[("bin/x", 0o755), ("v1/a/helper_x", 0o755), ("v1/a/README", 0o644)]);
        std::os::unix::fs::symlink("/bin/x", image.path().join("v1/a/anytime_x")).unwrap();
        let source = image.path().join("bin/x");
        let target = "/v1/b/finally_y".into();
        let binds = vec![Bind { source, target, is_writable: false }];
        let files = Files { image: Some(image.path().into()), binds };
        let a = ("/v1/a".into(), vec![(Prefix::Anytime, "anytime_x".into())]);
        let b = ("/v1/b".into(), vec![(Prefix::Finally, "finally_y".into())]);
        assert_eq!(files.templates(Path::new("/v1")), Ok([a.clone(), b].into()));
        assert_eq!(files.templates(Path::new("/v1/a")), Ok([a].into()));
    }

    #[test]
    fn command_that_would_never_run_is_refused() {
        for (file, why) in
            [(("eventualy_x", 0o755), "never run"), (("finally_x", 0o644), "not executable")]
        {
            let root = tree(&[("anytime_x", 0o755), file]);
            assert!(Files::default().templates(root.path()).unwrap_err().contains(why));
        }
    }
}
