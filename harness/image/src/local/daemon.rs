//! Exports images from Docker or Podman. Their own client knows the socket, context and protocol.

use std::fs::File;
use std::io::Seek;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use faultline_base::child::wait_within;
use faultline_base::sanitize;

use crate::digest::Digest;
use crate::limits::{self, IMAGE_BYTES_MAX};

const INSPECT_TIMEOUT: Duration = Duration::from_secs(60);
const SAVE_TIMEOUT: Duration = Duration::from_secs(30 * 60);
const SIZE_CHECK_INTERVAL: Duration = Duration::from_millis(100);

pub(crate) struct Daemon<'a> {
    client: &'static str,
    /// Where the output of the client is kept.
    scratch: &'a Path,
}

impl<'a> Daemon<'a> {
    pub(crate) fn find(scratch: &'a Path) -> Result<Self> {
        let client = ["docker", "podman"].into_iter().find(|name| which::which(name).is_ok());
        Ok(Self { client: client.context("neither docker nor podman is on the PATH")?, scratch })
    }

    pub(crate) fn image_id(&self, name: &str) -> Result<Digest> {
        let output =
            self.run(&["image", "inspect", "--format", "{{.Id}}", name], INSPECT_TIMEOUT)?;
        let id = text(output)?;
        // Podman omits the prefix.
        Digest::from_hex(id.trim_start_matches("sha256:"))
            .with_context(|| format!("{} printed `{id}`, which is not an image ID", self.client))
    }

    /// Exports an image as an archive. Takes the ID, because a build may give the name to another
    /// image meanwhile.
    pub(crate) fn save(&self, id: &Digest) -> Result<File> {
        self.run(&["image", "save", id.as_str()], SAVE_TIMEOUT)
    }

    /// Runs the client, and returns its output.
    fn run(&self, arguments: &[&str], timeout: Duration) -> Result<File> {
        let output = tempfile::tempfile_in(self.scratch)?;
        let errors = tempfile::tempfile_in(self.scratch)?;
        let failed = || format!("`{} {}` failed", self.client, arguments[..2].join(" "));
        let mut command = Command::new(self.client);
        command.args(arguments).stdin(Stdio::null());
        command.stdout(output.try_clone()?).stderr(errors.try_clone()?);
        let mut child = command.spawn().with_context(failed)?;
        let status = wait(&mut child, &output, timeout).inspect_err(|_| {
            // The client exceeded a limit, and may still run. The error of `wait` is reported.
            let _ = child.kill();
            let _ = child.wait();
        });
        let status = status.with_context(failed)?;
        ensure!(status.success(), "{}: {}", failed(), text(errors)?);
        Ok(output)
    }
}

/// Waits for the client to exit. Fails if it takes too long, or if its output grows too large.
fn wait(child: &mut Child, output: &File, timeout: Duration) -> Result<ExitStatus> {
    let started = Instant::now();
    while started.elapsed() < timeout {
        if let Some(status) = wait_within(child, SIZE_CHECK_INTERVAL)? {
            return Ok(status);
        }
        limits::check_size(output.metadata()?.len(), IMAGE_BYTES_MAX)?;
    }
    bail!("it did not end within {} s", timeout.as_secs())
}

fn text(mut file: File) -> Result<String> {
    file.rewind()?;
    Ok(sanitize::line(&String::from_utf8_lossy(&limits::read_document(file)?).trim()))
}
