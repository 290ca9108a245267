//! Builds images from programs of this machine, in the format of `docker save`.

use std::path::Path;
use std::process::Command;

use faultline_os::processes::sha256;
use serde_json::{Value, json};
use test_support::{Place, text};

/// Copies the programs in `$@` with their libraries, and adds the user `db`.
const BASE: &str = r#"
    mkdir -p bin etc var/lib/db
    for program; do
        path=$(command -v "$program")
        cp "$path" bin/
        for file in $(ldd "$path" 2>/dev/null | grep -o '/[^ ]*'); do cp --parents "$file" .; done
    done
    for name in $(bin/busybox --list); do [ -e "bin/$name" ] || ln -s busybox "bin/$name"; done
    printf 'root:x:0:0::/root:/bin/sh\ndb:x:999:998::/var/lib/db:/bin/sh\n' >etc/passwd
"#;

/// Writes an archive. Its first layer has BusyBox and the programs; `changes` is a script that
/// makes the second one. Returns the ID of the image.
pub(super) fn build(
    place: &Place,
    name: &str,
    programs: &[&str],
    changes: &str,
    config: Value,
) -> String {
    let parts = tempfile::tempdir_in(place.path()).unwrap();
    let layers = [("base", BASE), ("changes", changes)].map(|(layer, script)| {
        let script = format!("mkdir {layer}; cd {layer}\n{script}\ntar -cf ../{layer}.tar .");
        shell(parts.path(), &script, &[&["busybox"], programs].concat());
        let bytes = std::fs::read(parts.path().join(format!("{layer}.tar"))).unwrap();
        format!("sha256:{}", sha256(&bytes))
    });
    let architecture = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };
    let rootfs = json!({ "type": "layers", "diff_ids": layers });
    let config =
        json!({ "architecture": architecture, "os": "linux", "config": config, "rootfs": rootfs });
    let id = sha256(config.to_string().as_bytes());
    let manifest =
        json!([{ "Config": format!("{id}.json"), "Layers": ["base.tar", "changes.tar"] }]);
    std::fs::write(parts.path().join(format!("{id}.json")), config.to_string()).unwrap();
    std::fs::write(parts.path().join("manifest.json"), manifest.to_string()).unwrap();
    shell(parts.path(), r#"tar -cf "../$1" *.json *.tar"#, &[name]);
    format!("sha256:{id}")
}

fn shell(directory: &Path, script: &str, arguments: &[&str]) {
    let mut shell = Command::new("sh");
    let output = shell.args(["-euc", script, "sh"]).args(arguments).current_dir(directory).output();
    let output = output.unwrap();
    assert!(output.status.success(), "{}", text(&output));
}
