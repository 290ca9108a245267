//! Runs programs from an unpacked image, without root or a container runtime.
//!
//! ```text
//! harness ── mounts the root of a node once, in the namespace of the thread that starts processes
//!    └── starts ──> faultline enter ── moves into that root, and becomes ──> the program
//! ```
//!
//! The program keeps the pid that the harness started, and stays in the PID and network namespaces
//! of the run. So faults treat it like any other process. This is no sandbox.

mod accounts;
mod enter;
mod leftovers;
mod paths;
mod root;

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

pub use self::accounts::Account;
pub use self::enter::{ENTER_FAILED, enter};
pub use self::paths::{copy_from_image, resolve};
pub use self::root::{Root, runs_image};
use crate::processes::User;

/// The environment variable that passes a [`Container`] to `faultline enter`.
const VARIABLE: &str = "FAULTLINE_CONTAINER";

/// How a process sees the machine.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Container {
    /// The digest of the image.
    pub image: String,
    /// Where its [`Root`] is mounted.
    pub root: PathBuf,
    /// The binds of the data directory, on which disk faults act.
    pub volumes: Vec<Bind>,
    pub binds: Vec<Bind>,
    pub hostname: String,
    /// Who the user of the harness is inside. No other user exists there.
    pub user: User,
    pub directory: PathBuf,
    pub environment: Vec<(String, String)>,
}

/// A file or directory of the host that is visible in a container.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bind {
    pub source: PathBuf,
    /// The absolute path in the container.
    pub target: PathBuf,
    pub is_writable: bool,
}

impl Container {
    /// Returns one of its paths as seen from outside.
    pub fn on_host(&self, path: &str) -> PathBuf {
        paths::on_host(&self.root, path).unwrap_or_else(|_| self.root.join(&path[1..]))
    }

    /// Returns the environment variable for `faultline enter`. The environment of the program is
    /// part of its value, so that an `LD_PRELOAD` of the image does not affect `faultline` itself.
    pub fn variable(&self, more_environment: &[(String, String)]) -> (&'static str, String) {
        let environment = [&self.environment, more_environment].concat();
        let container = Self { environment, ..self.clone() };
        // A path that is not Unicode leaves it empty, and `faultline enter` says so.
        (VARIABLE, serde_json::to_string(&container).unwrap_or_default())
    }
}
