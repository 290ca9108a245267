//! Calls of real threads, held by the kernel and handled here.

use std::fs::File;
use std::io::{self, Write};
use std::sync::mpsc::channel;
use std::thread::{JoinHandle, spawn};

use seccomp::{Call, Group, Listener, Reply, install};

/// Starts a thread whose calls are held, and returns it with the listener.
fn held<T: Send + 'static>(
    groups: &'static [Group],
    body: impl FnOnce() -> T + Send + 'static,
) -> (Listener, JoinHandle<T>) {
    let (sender, receiver) = channel();
    let thread = spawn(move || {
        sender.send(install(groups).unwrap()).unwrap();
        body()
    });
    (Listener::new(receiver.recv().unwrap()).unwrap(), thread)
}

#[test]
fn held_calls_follow_their_responses() {
    let mut file = tempfile::tempfile().unwrap();
    let (listener, thread) = held(&[Group::Write, Group::Fsync], move || {
        let synced = file.sync_data().map_err(|error| error.raw_os_error());
        let written = [file.write(b"one").unwrap(), file.write(b"three").unwrap()];
        (synced, written, file.metadata().unwrap().len())
    });
    for (number, group, reply) in [
        (libc::SYS_fdatasync, Group::Fsync, Reply::Fail(libc::EIO)),
        (libc::SYS_write, Group::Write, Reply::Return(2)),
        (libc::SYS_write, Group::Write, Reply::Continue),
    ] {
        let held = listener.receive().unwrap().unwrap();
        assert_eq!((held.number, Call::all(held.number).next().unwrap().group), (number, group));
        assert!(listener.reply(held.id, reply).unwrap());
        assert!(!listener.reply(held.id, reply).unwrap(), "nobody waits for a second answer");
    }
    assert_eq!(thread.join().unwrap(), (Err(Some(libc::EIO)), [2, 5], 5));
}

#[test]
fn calls_of_other_groups_and_threads_pass() {
    let place = tempfile::tempdir().unwrap();
    let from = place.path().join("a");
    let to = place.path().join("b");
    let renamed = (from.clone(), to.clone());
    let (listener, thread) = held(&[Group::Rename], move || {
        File::create(&renamed.0).and_then(|mut file| file.write_all(b"x")).unwrap();
        std::fs::rename(renamed.0, renamed.1)
    });
    let held = listener.receive().unwrap().unwrap();
    assert_eq!(Call::all(held.number).next().unwrap().group, Group::Rename);
    assert!(from.exists(), "it waits");
    std::fs::rename(&from, place.path().join("c")).unwrap();
    listener.reply(held.id, Reply::Fail(libc::ENOSPC)).unwrap();
    let error = thread.join().unwrap().unwrap_err();
    assert_eq!((error.kind(), to.exists()), (io::ErrorKind::StorageFull, false));
}

#[test]
fn without_a_listener_held_calls_fail() {
    let file = tempfile::tempfile().unwrap();
    let (listener, thread) =
        held(&[Group::Fsync], move || file.sync_all().map_err(|error| error.raw_os_error()));
    drop(listener);
    assert_eq!(thread.join().unwrap(), Err(Some(libc::ENOSYS)));
}
