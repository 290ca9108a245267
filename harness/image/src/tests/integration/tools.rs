//! Images that umoci, GNU tar and skopeo have written.

use test_support::installed;

use crate::tests::images::listing;
use crate::tests::user::{User, tool};

/// Builds `layout:2` in three layers, and unpacks it into `expected`.
const BUILD: &str = r#"
    umoci init --layout layout; umoci new --image layout:0
    umoci unpack --rootless --image layout:0 first; cd first/rootfs
    long=$(printf 'long%.0s' $(seq 40))
    mkdir -p usr/bin etc/gone/deep opt/$long; chmod 755 .
    cp "$(command -v busybox)" usr/bin; ln usr/bin/busybox usr/bin/sh; ln -s usr/bin bin
    touch etc/gone/deep/a etc/b etc/file opt/$long/é; ln -s $long/é opt/link; mkfifo etc/fifo
    cd ../..; umoci repack --image layout:1 first
    umoci unpack --rootless --image layout:1 second; cd second/rootfs
    rm -r etc/gone etc/b etc/file; mkdir etc/file; echo c >etc/file/c; echo d >etc/gone
    cd ../..; umoci repack --image layout:2 second
    mkdir -p third/bin third/etc/file; touch third/bin/new third/etc/file/.wh..wh..opq
    # Without -b1 tar adds padding, which skopeo 1.9 loses in zstd:chunked.
    tar -C third -b1 -cf third.tar bin/new etc/file
    umoci raw add-layer --image layout:2 third.tar
    umoci config --image layout:2 --config.entrypoint sh --config.user 999 --config.volume /data
    umoci unpack --rootless --image layout:2 expected
"#;

#[test]
fn every_format_of_skopeo_unpacks_as_umoci_does_it() {
    if !["skopeo", "umoci", "busybox"].into_iter().all(installed) {
        return;
    }
    let builder = User::new();
    tool(builder.home(), BUILD);
    let copy = "skopeo --insecure-policy copy";
    tool(
        builder.home(),
        &format!(
            "{copy} oci:layout:2 docker-archive:a.tar:db:2; gzip -1k a.tar
             {copy} oci:layout:2 oci-archive:b.tar:2
             {copy} --dest-compress-format zstd docker-archive:a.tar oci:zstd:2
             {copy} --dest-compress-format zstd:chunked docker-archive:a.tar oci:chunked:2
             {copy} --dest-oci-accept-uncompressed-layers docker-archive:a.tar oci:plain:2"
        ),
    );
    let expected = listing(&builder.path("expected/rootfs"));
    assert!(expected.iter().any(|line| line.starts_with("f usr/bin/new ")), "{expected:?}");
    for reference in [
        "oci:layout:2",
        "docker-archive:a.tar",
        "docker-archive:a.tar.gz:db:2",
        "oci-archive:b.tar",
        "oci:zstd",
        "oci:chunked",
        "oci:plain",
    ] {
        let user = User::new();
        let image = user.cache().get(reference, builder.home()).unwrap();
        assert_eq!(listing(&image.root), expected, "{reference}");
        assert_eq!(image.config.user.as_deref(), Some("999"));
        assert_eq!(image.config.volumes, ["/data"]);
    }
}
