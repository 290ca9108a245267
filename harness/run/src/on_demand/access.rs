//! Gives commands `faultline` on their PATH, the socket of their run, and `ANTITHESIS_STOP_FAULTS`.

use std::collections::BTreeSet;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use faultline_base::proc;
use faultline_os::container::{Bind, Container, resolve};
use faultline_os::spawner::Spawner;
use faultline_systems::Program;
use procfs::process::MMPermissions;

use super::socket::{SOCKET, SOCKET_VARIABLE};

/// Where an image sees the directory of the socket.
const IN_IMAGE: &str = "/faultline/live";
/// Where an image sees this program and its shared libraries.
const PROGRAM_IN_IMAGE: &str = "/faultline/program";

/// Whether this process was started by a command that runs in an image.
pub fn is_in_image() -> bool {
    std::env::var_os(SOCKET_VARIABLE).is_some_and(|socket| Path::new(&socket).starts_with(IN_IMAGE))
}

/// Gives commands access to their run.
#[derive(Clone)]
pub(crate) struct Access {
    /// The directory of the socket and the scripts.
    directory: PathBuf,
    /// This program and its shared libraries.
    files: Vec<PathBuf>,
    spawner: Spawner,
}

impl Access {
    /// Writes the scripts beside the socket: in `bin` for the host, and in `image-bin` for images.
    pub(super) fn install(directory: &Path, spawner: Spawner) -> io::Result<Self> {
        let program = std::env::current_exe()?;
        let libraries = libraries()?;
        write_scripts(&directory.join("bin"), &quoted(&program))?;
        write_scripts(&directory.join("image-bin"), &command_in_image(&program, &libraries))?;
        let files = libraries.into_iter().chain([program]).collect();
        Ok(Self { directory: directory.into(), files, spawner })
    }

    /// Sets the variables only if they work, because suites call `ANTITHESIS_STOP_FAULTS` if it is
    /// set. They do not for another user, or in an image without a shell.
    pub(crate) fn grant(&self, program: &mut Program) {
        if program.user.is_some() {
            return;
        }
        let (directory, bin, path) = match &mut program.container {
            None => (self.directory.as_path(), "bin", std::env::var("PATH").ok()),
            Some(container) if self.can_run_in(container) => {
                Arc::make_mut(container).binds.extend(self.binds());
                (Path::new(IN_IMAGE), "image-bin", search_path(&container.environment))
            }
            Some(_) => return,
        };
        let directory = directory.display();
        let path = search_path(&program.environment).or(path);
        let path = path.as_deref().unwrap_or("/usr/local/bin:/usr/bin:/bin");
        program.environment.extend([
            ("PATH".into(), format!("{directory}/{bin}:{path}")),
            (SOCKET_VARIABLE.into(), format!("{directory}/{SOCKET}")),
            ("ANTITHESIS_STOP_FAULTS".into(), format!("{directory}/{bin}/stop-faults")),
        ]);
    }

    fn can_run_in(&self, container: &Container) -> bool {
        let root = container.root.clone();
        // Only the spawner's thread sees the root of an image.
        let has_shell = self.spawner.call(move || {
            let shell = resolve(&root, Path::new("/bin/sh"));
            shell.is_ok_and(|it| root.join(it.strip_prefix("/").unwrap_or(&it)).exists())
        });
        has_shell && self.files.iter().all(|file| file.exists())
    }

    fn binds(&self) -> impl Iterator<Item = Bind> {
        let files = self.files.iter().map(|file| (file, in_image(file)));
        let all = files.chain([(&self.directory, IN_IMAGE.into())]);
        all.map(|(source, target)| Bind { source: source.clone(), target, is_writable: false })
    }
}

fn write_scripts(bin: &Path, faultline: &str) -> io::Result<()> {
    fs::create_dir(bin)?;
    for (name, arguments) in [
        ("faultline", r#""$@""#),
        ("stop-faults", r#"heal --quiet-for "${1:?needs the seconds}s" >/dev/null"#),
    ] {
        fs::write(bin.join(name), format!("#!/bin/sh\nexec {faultline} {arguments}\n"))?;
        fs::set_permissions(bin.join(name), Permissions::from_mode(0o700))?;
    }
    Ok(())
}

/// An image may have another C library or none, so the host's loader starts the program.
fn command_in_image(program: &Path, libraries: &BTreeSet<PathBuf>) -> String {
    let is_loader = |file: &&PathBuf| file_name(file).starts_with("ld-");
    let (loaders, libraries): (Vec<_>, Vec<_>) = libraries.iter().partition(is_loader);
    let word = |file: &Path| quoted(&in_image(file));
    let Some(loader) = loaders.first() else { return word(program) };
    let libraries = Vec::from_iter(libraries.into_iter().map(|it| word(it))).join(":");
    format!("{} --preload {libraries} {}", word(loader), word(program))
}

/// Lists the shared libraries of this process.
fn libraries() -> io::Result<BTreeSet<PathBuf>> {
    let own = std::process::id();
    let code =
        proc::maps(own)?.into_iter().filter(|map| map.perms.contains(MMPermissions::EXECUTE));
    let files = code.filter_map(|map| proc::mapped_file(own, &map));
    Ok(files.filter(|file| file_name(file).contains(".so")).collect())
}

fn in_image(file: &Path) -> PathBuf {
    Path::new(PROGRAM_IN_IMAGE).join(file_name(file))
}

fn file_name(file: &Path) -> String {
    file.file_name().unwrap_or_default().to_string_lossy().into()
}

fn quoted(path: &Path) -> String {
    shlex::try_quote(&path.to_string_lossy()).expect("a path has no zero byte").into_owned()
}

/// Returns the value of PATH. The last assignment wins.
fn search_path(environment: &[(String, String)]) -> Option<String> {
    environment.iter().rfind(|(name, _)| name == "PATH").map(|(_, value)| value.clone())
}
