//! Real servers on ports of 127.0.0.1, for tests that provoke their errors.

use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::unix::fs::chown;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use faultline_os::processes::User;
use rustix::process::{Pid, Signal, WaitOptions, kill_process, waitpid};
use test_support::{installed, skip_without};

use crate::system_file::nodes::program::find_program;

/// A running server. Killed when dropped.
pub(crate) struct RealServer {
    pub(crate) port: u16,
    child: Child,
    _directory: tempfile::TempDir,
}

impl RealServer {
    /// Starts a Redis server with further arguments, or returns None if it is not installed.
    pub(crate) fn redis(arguments: &[&str]) -> Option<Self> {
        if !installed("redis-server") {
            return None;
        }
        let port = free_port();
        let directory = tempfile::tempdir().unwrap();
        let mut command = Command::new("redis-server");
        command.args(["--port", &port.to_string(), "--dir"]).arg(directory.path());
        command.args(["--save", "", "--repl-diskless-sync-delay", "0"]).args(arguments);
        Some(Self::start(command, Ipv4Addr::LOCALHOST, port, directory))
    }

    /// Creates a database and starts a PostgreSQL server, or returns None if it is not installed.
    pub(crate) fn postgres() -> Option<Self> {
        let Some(programs) = postgres_programs() else {
            skip_without("postgres");
            return None;
        };
        let port = free_port();
        let directory = tempfile::tempdir().unwrap();
        let data = directory.path().join("data");
        // PostgreSQL refuses to run as root. Only Debian's package creates a user for it.
        let user = rustix::process::getuid().is_root().then(|| User::find("postgres").unwrap());
        let command = |program: &str| {
            let mut command = Command::new(programs.join(program));
            command.arg("-D").arg(&data).current_dir("/").env_remove("LC_ALL");
            if let Some(user) = user {
                command.uid(user.id).gid(user.group);
            }
            command
        };
        if let Some(user) = user {
            chown(directory.path(), Some(user.id), Some(user.group)).unwrap();
        }
        let initialized =
            command("initdb").args(["-U", "postgres", "--no-sync", "-A", "trust"]).output();
        let initialized = initialized.unwrap();
        assert!(initialized.status.success(), "{initialized:?}");
        let mut server = command("postgres");
        server.args(["-p", &port.to_string(), "-c", "listen_addresses=127.0.0.1", "-c"]);
        server.args(["unix_socket_directories=", "-c", "fsync=off"]);
        // The server is killed in the end, and would leave its segments in `/dev/shm`.
        server.args(["-c", "dynamic_shared_memory_type=mmap"]);
        Some(Self::start(server, Ipv4Addr::LOCALHOST, port, directory))
    }

    /// Creates a database and starts MariaDB with further arguments, or returns None if it is not
    /// installed. The user root has no password.
    pub(crate) fn mariadb(arguments: &[&str]) -> Option<Self> {
        if !installed("mariadb-install-db") {
            return None;
        }
        let program = find_program("mariadbd", None);
        let Some(program) = program.or_else(|| find_program("/usr/sbin/mariadbd", None)) else {
            skip_without("mariadbd");
            return None;
        };
        let port = free_port();
        let directory = tempfile::tempdir().unwrap();
        // As root, the rsync of Galera's state transfer cannot write to the directory.
        let user = rustix::process::getuid().is_root().then(|| User::find("mysql").unwrap());
        if let Some(user) = user {
            chown(directory.path(), Some(user.id), Some(user.group)).unwrap();
        }
        let command = |program: PathBuf| {
            let mut command = Command::new(program);
            let path = directory.path().display();
            command.args(["--no-defaults", "--skip-name-resolve", "--innodb-log-file-size=4M"]);
            command.args([format!("--datadir={path}/data"), format!("--tmpdir={path}")]);
            command.args(["--innodb-buffer-pool-size=16M", "--debug-no-sync"]).current_dir("/");
            if let Some(user) = user {
                command.uid(user.id).gid(user.group);
            }
            command
        };
        let mut install = command("mariadb-install-db".into());
        install.args(["--skip-test-db", "--auth-root-authentication-method=normal"]);
        let installed = install.output().unwrap();
        assert!(installed.status.success(), "{installed:?}");
        let mut server = command(program);
        server.args(["--socket=socket", "--bind-address=127.0.0.1"]);
        server.arg(format!("--port={port}")).args(arguments);
        Some(Self::start(server, Ipv4Addr::LOCALHOST, port, directory))
    }

    /// Starts a server and waits until it listens.
    pub(super) fn start(
        mut command: Command,
        address: Ipv4Addr,
        port: u16,
        directory: tempfile::TempDir,
    ) -> Self {
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        let mut server = Self { port, child: command.spawn().unwrap(), _directory: directory };
        while TcpStream::connect((address, port)).is_err() {
            assert!(server.child.try_wait().unwrap().is_none(), "{command:?} ended");
            std::thread::sleep(Duration::from_millis(20));
        }
        server
    }

    /// Stops the process, so that it responds to nothing while its connections stay open.
    pub(super) fn pause(&self) {
        let pid = Pid::from_child(&self.child);
        kill_process(pid, Signal::STOP).unwrap();
        // Its other threads go on until one of them has taken the signal.
        let (_, status) = waitpid(Some(pid), WaitOptions::UNTRACED).unwrap().unwrap();
        assert!(status.stopped(), "{status:?}");
    }

    /// Lets a stopped process go on.
    pub(super) fn resume(&self) {
        kill_process(Pid::from_child(&self.child), Signal::CONT).unwrap();
    }

    pub(crate) fn kill(&mut self) {
        // The processes of PostgreSQL end with the first one.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Drop for RealServer {
    fn drop(&mut self) {
        self.kill();
    }
}

/// A self-signed certificate for 127.0.0.1 and its key, in one file that any user can read.
pub(crate) struct Certificate {
    pub(crate) path: String,
    _directory: tempfile::TempDir,
}

impl Certificate {
    pub(crate) fn new() -> Option<Self> {
        let directory = installed("openssl").then(|| tempfile::tempdir().unwrap())?;
        let script = "openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 \
            -subj /CN=db -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:false \
            -config /dev/null -keyout key -out crt; cat key crt >db.pem; chmod -R a+rX .";
        let made = Command::new("sh").args(["-ec", script]).current_dir(&directory).output();
        assert!(made.as_ref().unwrap().status.success(), "{made:?}");
        Some(Self { path: format!("{}/db.pem", directory.path().display()), _directory: directory })
    }
}

/// Returns the directory of PostgreSQL's programs. Debian does not put it on the PATH.
fn postgres_programs() -> Option<PathBuf> {
    let has_it = |directory: &PathBuf| directory.join("postgres").exists();
    let versions = std::fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let own = versions.map(|version| version.path().join("bin")).find(has_it);
    own.or_else(|| Some(find_program("postgres", None)?.parent()?.to_path_buf()))
}

/// Returns a port on which nothing listens, and which no other test gets for a minute.
///
/// The port is left in TIME_WAIT. The kernel does not hand out such a port, but a server can still
/// bind it, with SO_REUSEADDR.
pub(crate) fn free_port() -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let _client = TcpStream::connect(address).unwrap();
    // The end that closes first is the one that waits.
    drop(listener.accept().unwrap());
    address.port()
}
