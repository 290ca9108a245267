//! The program for Maelstrom in a bundle.

use std::io;
use std::path::Path;

use faultline_base::script_files::with_imports;
use faultline_spec::workload::MaelstromProgram;

use super::directory::Directory;

/// The directory of the program in a bundle.
const PROGRAM: &str = "program";

/// Copies a program and the files that its arguments name. Returns the program as the workload of
/// the bundle names it. A program on the PATH, such as an interpreter, is not copied.
pub(super) fn copy(
    dir: &mut Directory,
    program: &MaelstromProgram,
    is_trusted: bool,
) -> io::Result<MaelstromProgram> {
    let mut moved = program.clone();
    let own = Some(&mut moved.program).filter(|name| name.contains('/'));
    if !is_trusted {
        // A run from another user may name any file of this machine.
        let reason = "the files of a program are copied only with --trust";
        dir.leave_out(&program.program, reason)?;
        return Ok(moved);
    }
    if let Some(name) = own.as_ref().filter(|name| !program.directory.join(name).is_file()) {
        dir.leave_out(name, "it no longer exists")?;
    }
    let mut directories = Vec::new();
    for word in own.into_iter().chain(&mut moved.arguments) {
        let path = program.directory.join(&*word);
        if !path.is_file() {
            continue;
        }
        let Some(directory) = path.parent() else { continue };
        // Files of different directories may have the same name.
        if !directories.iter().any(|known| known == directory) {
            directories.push(directory.to_path_buf());
        }
        let to = match directories.iter().position(|known| known == directory) {
            Some(number @ 1..) => format!("{PROGRAM}-{}", number + 1),
            _ => PROGRAM.into(),
        };
        *word = copy_with_imports(dir, &path, &to)?;
    }
    Ok(moved)
}

/// Copies a file into the directory `to`. Returns the path of the copy.
fn copy_with_imports(dir: &mut Directory, file: &Path, to: &str) -> io::Result<String> {
    let directory = file.parent().unwrap_or(file);
    let copy =
        |file: &Path| format!("{to}/{}", file.strip_prefix(directory).unwrap_or(file).display());
    for part in with_imports(file) {
        dir.copy_program(&part, &copy(&part))?;
    }
    Ok(copy(file))
}
