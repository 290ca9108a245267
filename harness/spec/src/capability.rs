//! The capabilities that runs and faults may need, with remedies.

use serde::Serialize;

/// A capability of the machine that a run may need.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Capability {
    /// Datagrams pass on the loopback interface.
    Udp,
    /// The sockets of all links can be open at once.
    Descriptors,
    /// Signals end a process, and its wait status names them.
    Signals,
    /// A process ends when its parent does.
    ParentDeath,
    /// `/proc` shows the state of a process.
    Proc,
    /// Writes to the directory of runs reach the disk.
    Sync,
    /// Datagrams keep their ECN marks.
    Ecn,
    /// The kernel can be made to refuse datagrams to a port, and to accept them again.
    Refusal,
    /// A process can be stopped and continued, and the kernel shows it.
    Stop,
    /// Resource limits of a process can be changed and restored.
    Limits,
    /// The clocks that a process sees can be changed.
    Clocks,
    /// The kernel takes and gives several datagrams at once.
    UdpBatches,
    /// A sleeping thread is woken in time.
    Wake,
    /// Nodes run in a PID namespace, so that nothing they start outlives the run.
    PidNamespace,
    /// The switch joins network namespaces.
    Switch,
    /// A file system can be mounted that loses what was not synced.
    LossyDisk,
    /// System calls of a program can be held and answered.
    FileCalls,
}

impl Capability {
    /// All capabilities, in the order of the report.
    pub const ALL: [Self; 17] = [
        Self::Udp,
        Self::Descriptors,
        Self::Signals,
        Self::ParentDeath,
        Self::Proc,
        Self::Sync,
        Self::Ecn,
        Self::Refusal,
        Self::Stop,
        Self::Limits,
        Self::Clocks,
        Self::UdpBatches,
        Self::Wake,
        Self::PidNamespace,
        Self::Switch,
        Self::LossyDisk,
        Self::FileCalls,
    ];

    /// Returns the name as on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Udp => "udp",
            Self::Descriptors => "descriptors",
            Self::Signals => "signals",
            Self::ParentDeath => "parent-death",
            Self::Proc => "proc",
            Self::Sync => "sync",
            Self::Ecn => "ecn",
            Self::Refusal => "refusal",
            Self::Stop => "stop",
            Self::Limits => "limits",
            Self::Clocks => "clocks",
            Self::UdpBatches => "udp-batches",
            Self::Wake => "wake",
            Self::PidNamespace => "pid-namespace",
            Self::Switch => "switch",
            Self::LossyDisk => "lossy-disk",
            Self::FileCalls => "file-calls",
        }
    }

    /// Returns what to do if it is missing.
    pub fn remedy(self) -> &'static str {
        match self {
            Self::Udp => {
                "bring the loopback interface up (ip link set lo up), and let UDP pass on it"
            }
            Self::Descriptors => "raise the limit of open files: ulimit -n 4096",
            Self::Signals | Self::Stop => {
                "allow kill(2) of own processes (seccomp profile of the container)"
            }
            Self::ParentDeath => "allow prctl(PR_SET_PDEATHSIG) (seccomp profile of the container)",
            Self::Proc => "mount /proc, so that own processes are seen: mount -t proc proc /proc",
            Self::Sync => "put --out on a writable file system with free space",
            Self::Ecn => "use a kernel that passes ECN marks on loopback (sandboxes may not)",
            Self::Refusal => "let ICMP pass on loopback (sandboxes and packet filters may not)",
            Self::Limits => "allow prlimit(2) of own processes (seccomp profile of the container)",
            Self::Clocks if !cfg!(target_arch = "x86_64") => "leave out `clock`, or use x86-64",
            Self::Clocks => {
                "allow ptrace(2) of own children: sysctl -w kernel.yama.ptrace_scope=1 or 0, in Docker \
                 --cap-add SYS_PTRACE; if /proc is read-only, mount -o remount,bind,rw /proc"
            }
            Self::UdpBatches => "optional: without it, relays make one system call per datagram",
            Self::Wake => "use a less loaded machine, or one with more CPUs",
            Self::PidNamespace => {
                "optional; to enable it, allow user namespaces (sysctl user.max_user_namespaces)"
            }
            Self::FileCalls => {
                "use Linux 5.8 or newer, and allow seccomp(2) and pidfd_getfd(2) (seccomp profile of \
                 the container)"
            }
            Self::Switch => {
                "in Docker, add --security-opt seccomp=unconfined, and on a host with AppArmor also \
                 --security-opt apparmor=unconfined; on Ubuntu, run sudo sysctl -w \
                 kernel.apparmor_restrict_unprivileged_userns=0; elsewhere, allow user namespaces"
            }
            Self::LossyDisk => {
                "let this user open /dev/fuse (chmod 666 /dev/fuse), and allow user namespaces or run \
                 as root; in Docker, also add --device /dev/fuse --security-opt seccomp=unconfined, \
                 and on a host with AppArmor --security-opt apparmor=unconfined; or use \
                 `faultline simulate`, for the reference system only"
            }
        }
    }
}
