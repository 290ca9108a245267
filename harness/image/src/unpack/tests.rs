//! Tests with made-up layers.

use std::os::unix::fs::MetadataExt;

use tempfile::TempDir;

use super::*;
use crate::tests::assert_error;
use crate::tests::images::{gzip, header, layer, listing};

const BYTES_MAX: u64 = 4 << 20;

/// A root beside a directory `outside`, which must never change.
struct Site {
    directory: TempDir,
    unpacker: Unpacker,
}

impl Site {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let mut outside = Unpacker::new(&directory.path().join("outside")).unwrap();
        let secret = layer(&["f secret 600 s"]);
        outside.apply(&mut &secret[..], &Digest::of(&secret)).unwrap();
        let unpacker =
            Unpacker::with_limits(&directory.path().join("root"), BYTES_MAX, 50).unwrap();
        Self { directory, unpacker }
    }

    fn with(layers: &[&[&str]]) -> Self {
        let mut site = Self::new();
        layers.iter().for_each(|lines| site.apply(&layer(lines)).unwrap());
        site
    }

    fn apply(&mut self, tar: &[u8]) -> Result<()> {
        self.apply_as(tar, tar)
    }

    fn apply_as(&mut self, mut bytes: &[u8], tar: &[u8]) -> Result<()> {
        let result = self.unpacker.apply(&mut bytes, &Digest::of(tar));
        let mut others = listing(self.directory.path());
        others.retain(|line| !line[2..].starts_with("root"));
        assert_eq!(others, ["d outside 755", "f outside/secret 600 s"]);
        let secret = self.directory.path().join("outside/secret").metadata().unwrap();
        assert_eq!((secret.nlink(), secret.mtime()), (1, 1_000_000));
        result
    }

    fn root(&self) -> PathBuf {
        self.directory.path().join("root")
    }
}

fn tree(layers: &[&[&str]]) -> Vec<String> {
    listing(&Site::with(layers).root())
}

#[test]
fn owner_can_use_everything_and_privileged_things_are_left_out() {
    let lower = ["d ./ 555", "d a 500", "f a/su 6755 s", "f a/shadow 0 x", "d tmp 1777", "f null"];
    let upper = ["f /a/b/c 444 c", "c null", "h zero null", "p fifo 600"];
    let expected = [
        "d a 700",
        "d a/b 755",
        "f a/b/c 444 c",
        "f a/shadow 400 x",
        "f a/su 755 s",
        "p fifo 600",
        "d tmp 1777",
    ];
    assert_eq!(tree(&[&lower, &upper]), expected);
}

#[test]
fn files_keep_their_times() {
    assert_eq!(Site::with(&[&["f a"]]).root().join("a").metadata().unwrap().mtime(), 1_000_000);
}

#[test]
fn whiteout_removes_files_directories_and_links_but_not_their_targets() {
    let lower = ["f a", "f b/c/d", "f kept/e 644 e", "l link kept"];
    let upper = ["f .wh.a", "f .wh.b", "f .wh.link", "f .wh.absent", "f absent/.wh.a"];
    assert_eq!(tree(&[&lower, &upper]), ["d kept 755", "f kept/e 644 e"]);
}

#[test]
fn whiteout_spares_its_own_layer_in_any_order() {
    for hider in ["f a/.wh..wh..opq", "f .wh.a"] {
        for position in 0..3 {
            let mut upper = vec!["f a/b/new 644 n", "f a/c 644 c"];
            upper.insert(position, hider);
            let found = tree(&[&["f a/old", "f a/b/old", "f a/c", "f z 644 z"], &upper]);
            let expected = ["d a 755", "d a/b 755", "f a/b/new 644 n", "f a/c 644 c", "f z 644 z"];
            assert_eq!(found, expected, "{upper:?}");
        }
    }
}

#[test]
fn whiteout_in_a_directory_that_became_a_link_or_a_file_does_nothing() {
    let lower = ["f bin/sh", "f etc/a", "f usr/sh 644 s"];
    let upper = ["l bin usr", "f bin/.wh.sh", "f etc 644 e", "f etc/.wh.a"];
    assert_eq!(
        tree(&[&lower, &upper]),
        ["l bin usr", "f etc 644 e", "d usr 755", "f usr/sh 644 s"]
    );
}

#[test]
fn any_type_replaces_any_other() {
    let kinds = ["f x 600 new", "d x 700", "l x y"];
    for lower in [&["f x 644 old"][..], &["f x/inner"], &["l x ."], &["p x"]] {
        for upper in kinds.iter().filter(|upper| (**upper, lower[0]) != ("d x 700", "f x/inner")) {
            assert_eq!(tree(&[lower, &[upper]]), [*upper], "over {lower:?}");
        }
    }
    assert_eq!(tree(&[&["f x/a 644 a"], &["d x 700"]]), ["d x 700", "f x/a 644 a"]);
}

#[test]
fn hard_links_share_a_file_until_one_is_replaced() {
    let site = Site::with(&[&["f a 644 old", "h b a", "h b b"], &["h c /b", "f a 644 new"]]);
    assert_eq!(listing(&site.root()), ["f a 644 new", "f b 644 old", "f c 644 old"]);
    assert_eq!(site.root().join("c").metadata().unwrap().nlink(), 2);
}

#[test]
fn links_are_resolved_inside_the_root() {
    let lower = ["d usr/lib", "l lib /usr/lib", "l usr/up ../../../lib", "f usr/lib/old", "l n /m"];
    let upper = ["f lib/a 644 a", "h usr/up/b lib/a", "f lib/.wh.old", "f n/c 644 c"];
    let mut files = tree(&[&lower, &upper]);
    files.retain(|line| line.starts_with('f'));
    assert_eq!(files, ["f m/c 644 c", "f usr/lib/a 644 a", "f usr/lib/b 644 a"]);
}

#[test]
fn no_link_lets_a_layer_change_anything_outside() {
    let attempts = [
        "f x/secret 666 changed",
        "f x/new",
        "f x 666 changed",
        "d x 777",
        "d x/new 777",
        "f x/.wh.secret",
        "f x/.wh..wh..opq",
        "f .wh.x",
        "l x/secret y",
        "c x/secret",
        "p x/secret",
        "h x/secret own",
        "h y x",
    ];
    for target in ["../outside", "../outside/secret", "a/../../outside", "HOST", "HOST/secret"] {
        for (attempt, is_one_layer) in attempts.iter().flat_map(|it| [(it, true), (it, false)]) {
            let mut site = Site::new();
            let host = site.directory.path().join("outside");
            let link = format!("l x {}", target.replace("HOST", host.to_str().unwrap()));
            if !is_one_layer {
                site.apply(&layer(&["f own", &link])).unwrap();
            }
            let lines = ["f own", &link, attempt];
            site.apply(&layer(&lines[if is_one_layer { 0 } else { 2 }..])).unwrap();
        }
    }
}

#[test]
fn hostile_and_malformed_entries_are_refused() {
    for (lines, reason) in [
        (&["f ../outside/secret"][..], "leads out of the image"),
        (&["d a/../../outside 777"], "leads out of the image"),
        (&["f ../outside/.wh.secret"], "leads out of the image"),
        (&["h a ../outside/secret"], "leads out of the image"),
        (&["l x ../outside", "h a x/secret"], "which is missing"),
        (&["f .wh..."], "names no file"),
        (&["f a/.wh."], "names no file"),
        (&["l . ../outside"], "the root must be a directory"),
        (&["l a b", "l b a", "f a/c"], "too many levels"),
        (&["f a", "f a/b"], "not a directory"),
    ] {
        assert_error(Site::new().apply(&layer(lines)), &[reason]);
    }
}

#[test]
fn compressed_layers_may_have_several_members_or_frames() {
    let tar = layer(&["f a 644 a"]);
    let zstd = |bytes: &[u8]| zstd::encode_all(bytes, 1).unwrap();
    let skippable = b"\x50\x2a\x4d\x18\x01\0\0\0x".to_vec();
    let (head, tail) = tar.split_at(700);
    for bytes in [[gzip(head), gzip(tail)].concat(), [zstd(head), skippable, zstd(tail)].concat()] {
        let mut site = Site::new();
        site.apply_as(&bytes, &tar).unwrap();
        assert_eq!(listing(&site.root()), ["f a 644 a"]);
        assert_error(Site::new().apply_as(&bytes[..bytes.len() - 9], &tar), &["truncated"]);
    }
    assert_error(Site::new().apply(b"\xfd7zXZ\0"), &["xz and bzip2 are not supported"]);
}

#[test]
fn layer_must_have_its_digest_but_needs_no_padding() {
    let tar = layer(&["f a 644 text"]);
    for length in [0, 100, 512, 514, 1024, tar.len() - 1] {
        assert_error(Site::new().apply_as(&tar[..length], &tar), &["damaged"]);
    }
    let mut site = Site::new();
    site.apply(&tar[..516]).unwrap();
    assert_eq!(listing(&site.root()), ["f a 644 text"]);
}

#[test]
fn size_is_limited_over_all_layers_and_behind_their_ends() {
    let zeros = vec![0; BYTES_MAX as usize / 2];
    let file = [header(EntryType::Regular, "a", BYTES_MAX / 2).as_bytes(), &zeros[..]].concat();
    for tar in [file, [&zeros[..], &[0]].concat()] {
        let mut site = Site::new();
        site.apply_as(&gzip(&tar), &tar).unwrap();
        assert_error(site.apply_as(&gzip(&tar), &tar), &["larger than the limit of 4 MiB"]);
    }
}

#[test]
fn holes_of_sparse_files_count_as_bytes() {
    let sparse = |size| {
        let mut header = header(EntryType::GNUSparse, "a", 0);
        let gnu = header.as_gnu_mut().unwrap();
        gnu.set_real_size(size);
        gnu.sparse[0].set_offset(size);
        gnu.sparse[0].set_length(0);
        header.set_cksum();
        header.as_bytes().to_vec()
    };
    let mut site = Site::new();
    site.apply(&sparse(3)).unwrap();
    assert_eq!(listing(&site.root()), ["f a 644 \0\0\0"]);
    assert_error(site.apply(&sparse(1 << 50)), &["larger than the limit"]);

    let mut pax = tar::Builder::new(Vec::new());
    pax.append_pax_extensions([("GNU.sparse.major", &b"1"[..])]).unwrap();
    pax.append(&header(EntryType::Regular, "a", 0), io::empty()).unwrap();
    assert_error(
        Site::new().apply(&pax.into_inner().unwrap()),
        &["sparse files in the PAX format"],
    );
}

#[test]
fn files_paths_and_headers_are_limited() {
    assert_error(Site::new().apply(&layer(&["f a"; 51])), &["more than 50 files"]);
    let deep = |top| format!("f {top}/{}a", "d/".repeat(30));
    assert_error(Site::new().apply(&layer(&[&deep(1), &deep(2)])), &["more than 50 files"]);
    for (length, reason) in [(2000, "longer than 1024 bytes"), (2 << 20, "a header is larger")] {
        let mut archive = tar::Builder::new(Vec::new());
        let mut header = header(EntryType::Regular, "a", 0);
        archive.append_data(&mut header, "a".repeat(length), io::empty()).unwrap();
        assert_error(Site::new().apply(&archive.into_inner().unwrap()), &[reason]);
    }
}

#[test]
fn hard_links_of_aufs_keep_their_content() {
    let site = Site::with(&[&["f .wh..wh.plnk/1.2 644 x", "h g .wh..wh.plnk/1.2"]]);
    assert_eq!(listing(&site.directory.path().join("root")), ["f g 644 x"]);
}

#[test]
fn zstd_window_may_have_512_mib() {
    let tar = layer(&["f a 644 x"]);
    let apply = |window_log: u8| {
        let header = [0x28, 0xb5, 0x2f, 0xfd, 0, (window_log - 10) << 3];
        let last_raw_block = (tar.len() << 3 | 1).to_le_bytes();
        Site::new().apply_as(&[&header[..], &last_raw_block[..3], &tar].concat(), &tar)
    };
    apply(29).unwrap();
    assert_error(apply(30), &["window exceeds 512 MiB"]);
}
