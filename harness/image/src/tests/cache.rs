//! Hits, replays, parallel processes and killed ones.

use std::fs;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, mpsc};
use std::time::Duration;

use super::assert_error;
use super::images::{Draft, Layout, listing, version};
use super::server::{Server, from_layout};
use super::user::{User, loaded};

#[test]
fn hit_reads_no_layer_and_a_partly_removed_image_is_unpacked_again() {
    let user = User::new();
    let draft = Draft::version("1");
    user.layout().set(&draft);
    fs::remove_dir_all(user.get("oci:layout").unwrap().root).unwrap();
    assert_eq!(version(&user.get("oci:layout").unwrap().root), "1");
    draft.layers.iter().for_each(|layer| fs::remove_file(user.layout().path(&layer.1)).unwrap());
    assert_eq!(version(&user.get("oci:layout").unwrap().root), "1");
}

#[test]
fn replay_gets_its_image_from_the_cache_or_the_reference_and_never_another() {
    let user = User::new();
    let old = Draft::version("1");
    let new = Draft::version("2");
    let exactly = |digest: &str| user.cache().get_exactly("oci:layout", user.home(), digest);
    user.layout().set(&new);
    assert_error(exactly(&old.digest()), &[&old.digest(), &new.digest()]);
    assert!(user.cached("unpacked").is_empty());
    user.layout().set(&old);
    assert_eq!(version(&exactly(&old.digest()).unwrap().root), "1");
    fs::remove_dir_all(user.path("layout")).unwrap();
    assert_eq!(version(&exactly(&old.digest()).unwrap().root), "1");
    assert_error(exactly("sha256:../.."), &["is not a digest"]);
}

#[test]
fn parallel_processes_unpack_an_image_once() {
    let user = User::new();
    user.layout().set(&Draft::version("1"));
    let children = Vec::from_iter((0..6).map(|_| user.command("oci:layout").spawn().unwrap()));
    let outputs = children.into_iter().map(|child| child.wait_with_output().unwrap());
    let images = Vec::from_iter(outputs.map(|output| loaded(&output).unwrap()));
    assert!(images.iter().all(|image| version(&image.root) == "1"));
    assert_eq!(images.iter().filter(|image| image.messages.contains("unpacking")).count(), 1);
}

#[test]
fn work_of_a_killed_process_is_removed_but_not_that_of_a_living_one() {
    let user = User::new();
    let draft = Draft::version("1");
    let layout = user.layout();
    layout.set(&draft);
    let last_layer = layout.path(&draft.layers[1].1).file_name().unwrap().display().to_string();
    let (stall, stalled) = mpsc::channel();
    let (resume, resumed) = mpsc::channel::<()>();
    let is_first = AtomicBool::new(true);
    let resumed = Mutex::new(resumed);
    let registry = Server::start(move |request| {
        if request.line.contains(&last_layer) && is_first.swap(false, Ordering::SeqCst) {
            stall.send(()).unwrap();
            let _ = resumed.lock().unwrap().recv();
        }
        from_layout(&layout, request)
    });
    let reference = format!("{}/db", registry.host);
    let mut child = user.command(&reference).spawn().unwrap();
    stalled.recv_timeout(Duration::from_secs(60)).unwrap();

    let unfinished = user.cached("work");
    let other = Layout::new(user.path("other"));
    other.set(&Draft::version("2"));
    user.pull("oci:other").unwrap();
    assert!(!unfinished.is_empty() && unfinished.iter().all(|path| path.exists()));

    child.kill().unwrap();
    child.wait().unwrap();
    drop(resume);
    assert_eq!(user.cached("unpacked").len(), 1);
    let image = user.pull(&reference).unwrap();
    assert_eq!(listing(&image.root), ["f base 644 b", "f version 644 1"]);
    assert!(user.cached("work").is_empty());
}
