//! Waits for a child process with a time limit.

use std::io;
use std::process::{Child, ExitStatus};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::retry_on_intr;
use rustix::process::{Pid, PidfdFlags, pidfd_open};

/// Waits until a child has ended, and reaps it. Returns `None` if it still runs after `limit`.
pub fn wait_within(child: &mut Child, limit: Duration) -> io::Result<Option<ExitStatus>> {
    // The pid of a child that has been reaped may be another's.
    if let Some(status) = child.try_wait()? {
        return Ok(Some(status));
    }
    let process = pidfd_open(Pid::from_child(child), PidfdFlags::empty())?;
    let began = Instant::now();
    let ended = retry_on_intr(|| {
        // A limit that is too long for the kernel is none.
        let left = Timespec::try_from(limit.saturating_sub(began.elapsed())).ok();
        poll(&mut [PollFd::new(&process, PollFlags::IN)], left.as_ref())
    })?;
    if ended == 0 { Ok(None) } else { child.wait().map(Some) }
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Stdio};

    use super::*;

    #[test]
    fn child_outlasts_the_limit_and_is_reaped_when_it_ends() {
        let mut command = Command::new("sh");
        let mut child = command.args(["-c", "cat; exit 3"]).stdin(Stdio::piped()).spawn().unwrap();
        assert_eq!(wait_within(&mut child, Duration::from_millis(10)).unwrap(), None);
        drop(child.stdin.take());
        let status = wait_within(&mut child, Duration::MAX).unwrap();
        assert_eq!(status.and_then(|status| status.code()), Some(3));
        assert_eq!(wait_within(&mut child, Duration::ZERO).unwrap(), status);
        assert_eq!(child.wait().ok(), status);
    }
}
