//! Archives, directories and daemons with made-up images.

use std::fs;
use std::time::Duration;

use oci_spec::image::Arch;
use serde_json::json;

use super::assert_error;
use super::images::{Draft, gzip, layer, saved, version};
use super::user::{User, tool};
use crate::Config;
use crate::digest::Digest;

#[test]
fn configuration_is_read_as_docker_writes_it() {
    let user = User::new();
    let mut draft = Draft::new(&[]);
    draft.configuration["config"] = json!({
        "Entrypoint": null, "Cmd": ["a", "b c"], "Env": ["A=b=c", "B=", "C"], "User": "",
        "WorkingDir": "/w", "Volumes": {"/c": {}, "/a": {}, "/b": {}}, "StopSignal": "SIGINT",
    });
    user.layout().set(&draft);
    let image = user.get("oci:layout").unwrap();
    let expected = Config {
        entrypoint: vec![],
        command: vec!["a".into(), "b c".into()],
        environment: vec![("A".into(), "b=c".into()), ("B".into(), String::new())],
        working_directory: Some("/w".into()),
        user: None,
        volumes: vec!["/a".into(), "/b".into(), "/c".into()],
        stop_signal: Some("SIGINT".into()),
    };
    assert_eq!((image.digest, image.config), (draft.digest(), expected));
}

#[test]
fn one_of_several_images_is_chosen_by_name_and_never_guessed() {
    let user = User::new();
    let one = Draft::version("1");
    let two = Draft::version("2");
    let layout = user.layout();
    layout.tag(&[("db:1", layout.manifest(&one)), ("db:2", layout.manifest(&two))]);
    user.write("a.tar", saved(&[("db:1", &one), ("db:2", &two)]));
    for (source, name, expected) in
        [("docker-archive:a.tar", "docker.io/library/db:2", "2"), ("oci:layout", "db:1", "1")]
    {
        assert_eq!(version(&user.get(&format!("{source}:{name}")).unwrap().root), expected);
        assert_error(user.get(source), &["several images", "db:1, db:2"]);
        assert_error(user.get(&format!("{source}:db")), &["no image of that name", "db:1, db:2"]);
    }
}

#[test]
fn archive_of_docker_25_is_read_in_both_of_its_formats() {
    let builder = User::new();
    let draft = Draft::version("1");
    builder.layout().set(&draft);
    let path = |bytes: &[u8]| format!("blobs/sha256/{}", Digest::of(bytes).hex());
    let config = path(draft.configuration.to_string().as_bytes());
    let layers = Vec::from_iter(draft.layers.iter().map(|layer| path(&layer.1)));
    let manifest = json!([{"Config": config, "RepoTags": null, "Layers": layers}]);
    builder.write("layout/manifest.json", manifest.to_string());
    tool(builder.home(), "tar -C layout -cf a.tar .");
    for reference in ["docker-archive:a.tar", "oci-archive:a.tar"] {
        let user = User::new();
        assert_eq!(version(&user.cache().get(reference, builder.home()).unwrap().root), "1");
    }
}

#[test]
fn index_gives_the_baseline_image_for_this_host() {
    let user = User::new();
    let ours = Draft::version("ours");
    let other = Draft::version("other");
    let layout = user.layout();
    let host = Arch::default();
    let windows = format!("windows/{host}");
    let linux = format!("linux/{host}");
    let foreign = [("unknown/unknown", &other), ("linux/mips", &other), (&windows, &other)];
    let newer = format!("{linux}/v9");
    let all = [&foreign[..], &[(&newer, &other), (&linux, &ours)]].concat();
    layout.tag(&[("all", layout.index(&all)), ("foreign", layout.index(&foreign))]);
    assert_eq!(version(&user.get("oci:layout:all").unwrap().root), "ours");
    let message = format!("built for linux/mips, {windows}, but this host is {linux}");
    assert_error(user.get("oci:layout:foreign"), &[&message]);
}

#[test]
fn unusable_images_are_refused_and_leave_nothing_in_the_cache() {
    type Change = fn(&mut Draft);
    let changes: [(Change, &str); 8] = [
        (|draft| draft.configuration["architecture"] = "mips".into(), "built for linux/mips"),
        (|draft| draft.configuration["os"] = "windows".into(), "built for windows/"),
        (|draft| draft.configuration["rootfs"] = 1.into(), "configuration is malformed"),
        (|draft| draft.layers[1].0 = "a/rootfs.foreign.diff.tar.gzip", "foreign layers"),
        (|draft| draft.layers[1].0 = "a/layer.v1.tar+encrypted", "encrypted layers"),
        (|draft| draft.layers[1].1 = layer(&["f other"]), "layer 2 of 2: damaged"),
        (|draft| draft.layers.truncate(1), "lists 1 layers, its configuration 2"),
        (|draft| *draft = Draft::new(&vec![vec![]; 257]), "the limit is 256"),
    ];
    let user = User::new();
    for (change, reason) in changes {
        let mut draft = Draft::version("1");
        change(&mut draft);
        user.layout().set(&draft);
        assert_error(user.get("oci:layout"), &["cannot load the image oci:layout", reason]);
        assert!(user.cached("unpacked").is_empty() && user.cached("work").is_empty());
    }
}

#[test]
fn every_blob_of_a_layout_is_verified() {
    let user = User::new();
    let draft = Draft::version("1");
    user.layout().set(&draft);
    for entry in fs::read_dir(user.path("layout/blobs/sha256")).unwrap() {
        let path = entry.unwrap().path();
        let bytes = fs::read(&path).unwrap();
        let mut flipped = bytes.clone();
        flipped[5] ^= 1; // in a layer, this is the time in the gzip header
        let longer = [&bytes[..], b" "].concat();
        for (bad, reason) in
            [(&flipped[..], "damaged"), (&longer, "damaged"), (&bytes[..9], "truncated")]
        {
            fs::write(&path, bad).unwrap();
            assert_error(user.get("oci:layout"), &[reason]);
        }
        fs::write(&path, bytes).unwrap();
    }
    assert_eq!(user.get("oci:layout").unwrap().digest, draft.digest());
}

#[test]
fn documents_are_limited_and_must_describe_an_image() {
    let user = User::new();
    let layout = user.layout();
    let manifest = layout.manifest(&Draft::version("1"));
    let nest = |entry, _| layout.document("index", json!({"manifests": [entry]}));
    let with = |config: &str, size: u64| {
        let mut layer = layout.blob("layer", b"");
        layer["size"] = size.into();
        layout
            .document("manifest", json!({"config": layout.blob(config, b"{}"), "layers": [layer]}))
    };
    let old = "application/vnd.docker.distribution.manifest.v1+json";
    let mut huge = manifest.clone();
    huge["size"] = (1 << 30).into();
    for (entry, reason) in [
        ((0..5).fold(manifest, nest), "indexes are nested"),
        (huge, "larger than the limit of 8 MiB"),
        (with("image.config.v1+json", u64::MAX), "larger than the limit of 16384 MiB"),
        (with("application/vnd.cncf.helm.config.v1+json", 0), "no container image"),
        (layout.blob(old, br#"{"schemaVersion": 1}"#), "obsolete schema 1"),
    ] {
        layout.tag(&[("latest", entry)]);
        assert_error(user.get("oci:layout"), &[reason]);
    }
}

#[test]
fn archive_that_is_cut_anywhere_is_called_truncated() {
    let user = User::new();
    let archive = saved(&[("db:1", &Draft::version("1"))]);
    let end = archive.iter().rposition(|byte| *byte != 0).unwrap();
    for bytes in [&archive[..end], &gzip(&archive)] {
        for length in (0..bytes.len()).step_by(64) {
            user.write("a.tar", &bytes[..length]);
            assert_error(user.get("docker-archive:a.tar"), &["truncated"]);
        }
    }
    assert!(user.cached("unpacked").is_empty() && user.cached("work").is_empty());
}

#[test]
fn wrong_kind_of_source_is_explained() {
    let user = User::new();
    let draft = Draft::version("1");
    let archive = saved(&[("db:1", &draft)]);
    user.write("a.tar", &archive);
    user.write("b.tar", layer(&["f index.json"]));
    let at = archive.windows(5).position(|bytes| bytes == b"linux").unwrap();
    user.write("c.tar", [&archive[..at], b"L", &archive[at + 1..]].concat());
    for (reference, reason) in [
        ("docker-archive:absent.tar", "No such file"),
        ("docker-archive:/dev/zero", "not a regular file"),
        ("docker-archive:b.tar", "use `oci-archive:`"),
        ("docker-archive:c.tar", "its configuration: damaged"),
        ("oci-archive:a.tar", "try `docker-archive:`"),
        ("oci:a.tar", "no directory"),
        ("oci:.", "has no index.json"),
    ] {
        assert_error(user.get(reference), &[reason]);
    }
}

#[test]
fn rebuilt_archive_gives_the_new_image_even_with_the_old_size_and_time() {
    let user = User::new();
    let stored = |version| {
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::none());
        std::io::copy(&mut &saved(&[("db", &Draft::version(version))])[..], &mut encoder).unwrap();
        encoder.finish().unwrap()
    };
    let rebuild = |bytes| {
        user.write("a.tgz", bytes);
        let file = fs::File::open(user.path("a.tgz")).unwrap();
        file.set_modified(std::time::UNIX_EPOCH).unwrap();
    };
    let current = || version(&user.get("docker-archive:a.tgz").unwrap().root);
    rebuild(stored("1"));
    std::thread::sleep(Duration::from_millis(2100)); // only an older file is remembered
    assert_eq!(current(), "1");
    fs::remove_dir(user.path(".cache/faultline/images/work")).unwrap();
    assert_eq!(current(), "1");
    assert!(!user.path(".cache/faultline/images/work").exists(), "it was decompressed again");
    for version in ["2", "3"] {
        rebuild(stored(version));
        assert_eq!(current(), version);
    }
}

#[test]
fn daemon_exports_an_image_again_only_when_its_id_has_changed() {
    let user = User::new();
    assert_error(user.pull("docker-daemon:db"), &["neither docker nor podman"]);
    user.install("podman", "echo $2 >>calls; case $2 in inspect) cat id;; save) cat a.tar;; esac");
    assert_error(user.pull("docker-daemon:db"), &["`podman image inspect` failed: cat: id"]);
    for (id, expected) in [("a", "1"), ("a", "1"), ("b", "2")] {
        user.write("id", id.repeat(64));
        user.write("a.tar", saved(&[("db", &Draft::version(expected))]));
        assert_eq!(version(&user.pull("docker-daemon:db").unwrap().root), expected);
    }
    assert_eq!(fs::read_to_string(user.path("calls")).unwrap().matches("save").count(), 2);
}

#[test]
fn entries_of_an_index_that_are_no_images_are_skipped() {
    let user = User::new();
    let layout = user.layout();
    let mut sbom = layout.manifest(&Draft::version("2"));
    sbom["artifactType"] = "application/spdx+json".into();
    let unknown = json!({"mediaType": "application/xml", "digest": "?"});
    layout.tag(&[("a", sbom), ("b", unknown), ("c", layout.manifest(&Draft::version("1")))]);
    assert_eq!(version(&user.get("oci:layout").unwrap().root), "1");
}

#[test]
fn configuration_may_have_nulls_and_the_kernels_architecture_but_needs_layers() {
    let user = User::new();
    let mut draft = Draft::new(&[]);
    draft.configuration["architecture"] = std::env::consts::ARCH.into();
    draft.configuration["config"] = json!({"Volumes": {"/a": null}, "ExposedPorts": {"1": null}});
    user.layout().set(&draft);
    assert_eq!(user.get("oci:layout").unwrap().config.volumes, ["/a"]);
    draft.configuration["config"]["Entrypoint"] = json!([""]);
    user.layout().set(&draft);
    assert!(user.get("oci:layout").unwrap().config.entrypoint.is_empty());
    draft.configuration["rootfs"]["type"] = "other".into();
    user.layout().set(&draft);
    assert_error(user.get("oci:layout"), &["`rootfs.type` is `other`"]);
}
