//! Connects the standard streams of a program to this process.
//!
//! On a terminal, the program gets a pseudo-terminal, as with `ssh -t`. It runs in another session
//! and PID namespace, so job control and Ctrl-C would not work on ours.

use std::io::{self, IsTerminal, Write, stderr, stdin, stdout};
use std::os::fd::{AsFd, OwnedFd};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::{Errno, ioctl_fionbio, read, write};
use rustix::process::getpgrp;
use rustix::pty::{OpenptFlags, ioctl_tiocgptpeer, openpt, unlockpt};
use rustix::termios::{
    OptionalActions, SpecialCodeIndex, Termios, tcgetattr, tcgetpgrp, tcgetwinsize, tcsetattr,
    tcsetwinsize,
};

const POLL: Timespec = Timespec { tv_sec: 0, tv_nsec: 5_000_000 };
/// The most reads of a stream in a row. They empty the largest pipe.
const READS_MAX: usize = 64;

/// Where a program has written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stream {
    Output,
    Errors,
}

/// Our ends of the streams of a program.
pub struct Streams {
    sources: Vec<(Stream, OwnedFd)>,
    terminal: Option<Terminal>,
}

/// Our terminal is in raw mode while this exists.
struct Terminal {
    master: OwnedFd,
    saved: Termios,
    /// What the user has typed, and the program has not taken yet.
    typed: Vec<u8>,
    /// The last key, apart from white space.
    last_key: Option<u8>,
}

impl Streams {
    /// Opens the streams, and returns our ends and the program's (input, output and errors). The
    /// program gets a terminal if it `may_interact` and we are in the foreground of one, to which
    /// our output and errors go.
    pub fn open(may_interact: bool) -> io::Result<(Self, [OwnedFd; 3])> {
        // `getpgrp` panics if the group is outside our PID namespace, as in some containers.
        let is_in_foreground = tcgetpgrp(stdin()).is_ok_and(|group| group == getpgrp());
        let is_interactive = is_in_foreground && stdout().is_terminal() && stderr().is_terminal();
        let (streams, theirs) =
            if may_interact && is_interactive { Self::terminal()? } else { Self::pipes()? };
        streams.sources.iter().try_for_each(|(_, source)| ioctl_fionbio(source, true))?;
        Ok((streams, theirs))
    }

    fn pipes() -> io::Result<(Self, [OwnedFd; 3])> {
        let (output_reader, output_writer) = io::pipe()?;
        let (errors_reader, errors_writer) = io::pipe()?;
        let sources =
            vec![(Stream::Output, output_reader.into()), (Stream::Errors, errors_reader.into())];
        let theirs =
            [stdin().as_fd().try_clone_to_owned()?, output_writer.into(), errors_writer.into()];
        Ok((Self { sources, terminal: None }, theirs))
    }

    fn terminal() -> io::Result<(Self, [OwnedFd; 3])> {
        let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC;
        let master = openpt(flags)?;
        let saved = tcgetattr(stdin())?;
        unlockpt(&master)?;
        let peer = ioctl_tiocgptpeer(&master, flags)?;
        tcsetattr(&peer, OptionalActions::Now, &saved)?;
        tcsetwinsize(&peer, tcgetwinsize(stdin())?)?;
        let theirs = [peer.try_clone()?, peer.try_clone()?, peer];
        let sources = vec![(Stream::Output, master.try_clone()?)];

        // In raw mode our terminal passes every key on, including Ctrl-C.
        let mut raw = saved.clone();
        raw.make_raw();
        tcsetattr(stdin(), OptionalActions::Now, &raw)?;
        let terminal = Terminal { master, saved, typed: Vec::new(), last_key: None };
        Ok((Self { sources, terminal: Some(terminal) }, theirs))
    }

    /// Whether Ctrl-C is the last thing that the user has typed.
    pub fn is_interrupted(&self) -> bool {
        let interrupt = |it: &Terminal| it.saved.special_codes[SpecialCodeIndex::VINTR];
        self.terminal.as_ref().is_some_and(|it| it.last_key == Some(interrupt(it)))
    }

    /// Waits briefly, passes on what the user has typed, and shows what the program has written.
    pub fn relay(&mut self, mut show: impl FnMut(Stream, &[u8])) {
        let sources = self.sources.iter().map(|(_, source)| PollFd::new(source, PollFlags::IN));
        let _ = poll(&mut Vec::from_iter(sources), Some(&POLL));
        self.terminal.iter_mut().for_each(Terminal::forward_input);

        // Read each stream, and forget it once it has ended or failed.
        let mut bytes = [0; 16 * 1024];
        self.sources.retain(|(stream, source)| {
            for _ in 0..READS_MAX {
                match read(source, &mut bytes) {
                    Ok(0) => return false,
                    Ok(count) => show(*stream, &bytes[..count]),
                    Err(error) => return matches!(error, Errno::AGAIN | Errno::INTR),
                }
            }
            true
        });
    }
}

impl Terminal {
    /// Passes the window size and the typed keys on to the program, without waiting.
    fn forward_input(&mut self) {
        let input = stdin();
        let mut bytes = [0; 4096];
        // The kernel signals the program only if the size has changed.
        let _ = tcgetwinsize(&input).and_then(|size| tcsetwinsize(&self.master, size));
        let is_readable =
            || poll(&mut [PollFd::new(&input, PollFlags::IN)], Some(&Timespec::default())) == Ok(1);
        if self.typed.is_empty() && is_readable() {
            let count = read(&input, &mut bytes).unwrap_or(0);
            self.typed.extend(&bytes[..count]);
            self.last_key = self.typed.trim_ascii_end().last().copied().or(self.last_key);
        }
        let written = write(&self.master, &self.typed).unwrap_or(0);
        self.typed.drain(..written);
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        let _ = tcsetattr(stdin(), OptionalActions::Now, &self.saved);
    }
}

impl Stream {
    /// Writes to the same stream of this process.
    pub fn write(self, bytes: &[u8]) -> io::Result<()> {
        match self {
            Self::Output => stdout().write_all(bytes).and_then(|()| stdout().flush()),
            Self::Errors => stderr().write_all(bytes),
        }
    }
}
