//! Made-up layers and images.

use std::fs;
use std::io::Write;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use oci_spec::image::Arch;
use serde_json::{Value, json};
use tar::{EntryType, Header};

use crate::digest::Digest;

/// Makes a tar archive from lines such as `d etc 755`, `f etc/a 644 text`, `l lib /usr/lib`,
/// `h b etc/a` (a hard link), `c null` (a device) and `p fifo`. It checks no name.
pub(crate) fn layer(lines: &[&str]) -> Vec<u8> {
    let mut archive = tar::Builder::new(Vec::new());
    for line in lines {
        let words: Vec<_> = line.split(' ').collect();
        let kind = match words[0] {
            "d" => EntryType::Directory,
            "f" => EntryType::Regular,
            "l" => EntryType::Symlink,
            "h" => EntryType::Link,
            "c" => EntryType::Char,
            _ => EntryType::Fifo,
        };
        let text = words.get(3).unwrap_or(&"");
        let mut header = header(kind, words[1], text.len() as u64);
        match words.get(2) {
            Some(target) if "lh".contains(words[0]) => {
                header.set_link_name_literal(target).unwrap()
            }
            Some(mode) => header.set_mode(u32::from_str_radix(mode, 8).unwrap()),
            None => {}
        }
        header.set_cksum();
        archive.append(&header, text.as_bytes()).unwrap();
    }
    archive.into_inner().unwrap()
}

pub(crate) fn header(kind: EntryType, name: &str, size: u64) -> Header {
    let mut header = Header::new_gnu();
    header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
    header.set_entry_type(kind);
    header.set_size(size);
    header.set_mode(if kind.is_dir() { 0o755 } else { 0o644 });
    header.set_uid(0);
    header.set_gid(0);
    header.set_mtime(1_000_000);
    header.set_cksum();
    header
}

pub(crate) fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

/// Describes a tree in the lines of [`layer`]. Long contents are replaced by their digest.
pub(crate) fn listing(root: &Path) -> Vec<String> {
    let mut lines = Vec::new();
    let mut pending = vec![root.to_owned()];
    while let Some(directory) = pending.pop() {
        for entry in fs::read_dir(directory).unwrap().map(Result::unwrap) {
            let path = entry.path();
            let metadata = entry.metadata().unwrap();
            let name = path.strip_prefix(root).unwrap().display();
            let mode = metadata.mode() & 0o7777;
            lines.push(match metadata.file_type() {
                kind if kind.is_dir() => format!("d {name} {mode:o}"),
                kind if kind.is_file() => format!("f {name} {mode:o} {}", contents(&path)),
                kind if kind.is_symlink() => {
                    format!("l {name} {}", path.read_link().unwrap().display())
                }
                _ => format!("p {name} {mode:o}"),
            });
            pending.extend(metadata.is_dir().then_some(path));
        }
    }
    lines.sort_by(|one, other| one[2..].cmp(&other[2..]));
    lines
}

fn contents(path: &Path) -> String {
    let bytes = fs::read(path).unwrap();
    if bytes.len() > 20 {
        Digest::of(&bytes).to_string()
    } else {
        String::from_utf8(bytes).unwrap()
    }
}

/// A directory in the OCI layout.
pub(super) struct Layout(pub(super) PathBuf);

/// An image before it is written, so that a test can change it.
pub(super) struct Draft {
    pub(super) configuration: Value,
    /// The media type and the bytes of each layer.
    pub(super) layers: Vec<(&'static str, Vec<u8>)>,
}

impl Draft {
    pub(super) fn new(layers: &[Vec<u8>]) -> Self {
        let diff_ids = Vec::from_iter(layers.iter().map(|layer| Digest::of(layer).to_string()));
        let rootfs = json!({"type": "layers", "diff_ids": diff_ids});
        let kind = "application/vnd.oci.image.layer.v1.tar+gzip";
        Self {
            configuration: json!({
                "os": "linux", "architecture": Arch::default(), "rootfs": rootfs
            }),
            layers: layers.iter().map(|layer| (kind, gzip(layer))).collect(),
        }
    }

    /// An image with a layer that all versions share, and one with the file `version`.
    pub(super) fn version(version: &str) -> Self {
        Self::new(&[layer(&["f base 644 b"]), layer(&[&format!("f version 644 {version}")])])
    }

    pub(super) fn digest(&self) -> String {
        Digest::of(self.configuration.to_string().as_bytes()).to_string()
    }
}

/// Reads the file of [`Draft::version`].
pub(super) fn version(root: &Path) -> String {
    fs::read_to_string(root.join("version")).unwrap()
}

impl Layout {
    pub(super) fn new(directory: PathBuf) -> Self {
        fs::create_dir_all(directory.join("blobs/sha256")).unwrap();
        fs::write(directory.join("oci-layout"), r#"{"imageLayoutVersion":"1.0.0"}"#).unwrap();
        Self(directory)
    }

    /// Makes an image the only one, with the tag `latest`.
    pub(super) fn set(&self, draft: &Draft) {
        self.tag(&[("latest", self.manifest(draft))]);
    }

    pub(super) fn tag(&self, entries: &[(&str, Value)]) {
        let tagged = entries.iter().cloned().map(|(tag, mut entry)| {
            entry["annotations"] = json!({"org.opencontainers.image.ref.name": tag});
            entry
        });
        let index = json!({"schemaVersion": 2, "manifests": Vec::from_iter(tagged)});
        fs::write(self.0.join("index.json"), index.to_string()).unwrap();
    }

    pub(super) fn manifest(&self, draft: &Draft) -> Value {
        let kind = "application/vnd.oci.image.config.v1+json";
        let config = self.blob(kind, draft.configuration.to_string().as_bytes());
        let layers =
            Vec::from_iter(draft.layers.iter().map(|(kind, bytes)| self.blob(kind, bytes)));
        self.document("manifest", json!({"config": config, "layers": layers}))
    }

    /// Writes an index of images, each for a platform such as `linux/amd64/v2`.
    pub(super) fn index(&self, images: &[(&str, &Draft)]) -> Value {
        let entries = images.iter().map(|(platform, draft)| {
            let mut entry = self.manifest(draft);
            let parts = Vec::from_iter(platform.split('/'));
            entry["platform"] =
                json!({"os": parts[0], "architecture": parts[1], "variant": parts.get(2)});
            if parts[0] == "unknown" {
                entry["annotations"] = json!({"vnd.docker.reference.type": "attestation-manifest"});
            }
            entry
        });
        self.document("index", json!({"manifests": Vec::from_iter(entries)}))
    }

    pub(super) fn document(&self, kind: &str, mut document: Value) -> Value {
        let kind = format!("application/vnd.oci.image.{kind}.v1+json");
        document["schemaVersion"] = 2.into();
        document["mediaType"] = kind.as_str().into();
        self.blob(&kind, document.to_string().as_bytes())
    }

    pub(super) fn blob(&self, kind: &str, bytes: &[u8]) -> Value {
        fs::write(self.path(bytes), bytes).unwrap();
        json!({"mediaType": kind, "digest": Digest::of(bytes).as_str(), "size": bytes.len()})
    }

    pub(super) fn path(&self, blob: &[u8]) -> PathBuf {
        self.0.join("blobs/sha256").join(Digest::of(blob).hex())
    }
}

/// Makes an archive as `docker save` did before version 25. A repeated layer is a link.
pub(super) fn saved(images: &[(&str, &Draft)]) -> Vec<u8> {
    let mut archive = tar::Builder::new(Vec::new());
    let mut add = |name: &str, bytes: &[u8], link: Option<String>| {
        let kind = if link.is_some() { EntryType::Symlink } else { EntryType::Regular };
        let bytes = if link.is_some() { &[] } else { bytes };
        let mut header = header(kind, name, bytes.len() as u64);
        link.into_iter().for_each(|target| header.set_link_name(target).unwrap());
        header.set_cksum();
        archive.append(&header, bytes).unwrap();
    };
    let mut written = Vec::new();
    let mut manifest = Vec::new();
    for (tag, draft) in images {
        let mut layers = Vec::new();
        for (_, bytes) in &draft.layers {
            let first = written.iter().position(|other| *other == bytes);
            let name = format!("{}/layer.tar", written.len());
            add(&name, bytes, first.map(|first| format!("../{first}/layer.tar")));
            layers.push(name);
            written.push(bytes);
        }
        let config = format!("{}.json", &draft.digest()["sha256:".len()..]);
        add(&config, draft.configuration.to_string().as_bytes(), None);
        manifest.push(json!({"Config": config, "RepoTags": [tag], "Layers": layers}));
    }
    add("manifest.json", Value::from(manifest).to_string().as_bytes(), None);
    archive.into_inner().unwrap()
}
