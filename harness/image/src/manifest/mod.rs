//! The JSON documents of an image: index, manifest and configuration. Docker's formats and those of
//! OCI agree in all that is read here.

pub(crate) mod signal;

use std::collections::BTreeSet;
use std::io::{self, Read, Write};

use anyhow::{Context, Result, anyhow, bail, ensure};
use faultline_base::sanitize;
use oci_spec::image::{self as oci, Arch, Descriptor, Os};
use serde_json::{Value, json};

use crate::digest::{Digest, Hashing};
use crate::limits::{self, DOCUMENT_BYTES_MAX, IMAGE_BYTES_MAX, INDEXES_MAX};

/// The types of indexes and manifests that are understood.
pub(crate) const DOCUMENT_TYPES: [&str; 4] = [
    "application/vnd.oci.image.index.v1+json",
    "application/vnd.oci.image.manifest.v1+json",
    "application/vnd.docker.distribution.manifest.list.v2+json",
    "application/vnd.docker.distribution.manifest.v2+json",
];

/// How the types of obsolete manifests begin, which get their own error.
const SCHEMA_1: &str = "application/vnd.docker.distribution.manifest.v1+";

/// How an image asks to be run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Config {
    pub entrypoint: Vec<String>,
    pub command: Vec<String>,
    pub environment: Vec<(String, String)>,
    pub working_directory: Option<String>,
    /// `USER` as written: `name`, `999` or `name:group`.
    pub user: Option<String>,
    pub volumes: Vec<String>,
    pub stop_signal: Option<String>,
}

/// The configuration of an image that can run on this host.
pub(crate) struct Configuration {
    pub(crate) config: Config,
    /// The digests of the uncompressed layers, the lowest first.
    pub(crate) diff_ids: Vec<Digest>,
}

impl Configuration {
    pub(crate) fn parse(bytes: &[u8]) -> Result<Self> {
        const MALFORMED: &str = "its configuration is malformed";
        let mut json: Value = serde_json::from_slice(bytes).context(MALFORMED)?;
        // These are sets, whose values mean nothing.
        for set in ["/config/Volumes", "/config/ExposedPorts"] {
            let entries = json.pointer_mut(set).and_then(Value::as_object_mut);
            entries.into_iter().flatten().for_each(|(_, value)| *value = json!({}));
        }
        let file: oci::ImageConfiguration = serde_json::from_value(json).context(MALFORMED)?;
        let kind = sanitize::line(file.rootfs().typ());
        ensure!(kind == "layers", "its `rootfs.type` is `{kind}`, but only `layers` is defined");
        if !is_host(file.os(), file.architecture()) {
            bail!(wrong_platform([(file.os(), file.architecture())]));
        }
        let diff_ids = file.rootfs().diff_ids().iter().map(|text| Digest::parse(text));
        Ok(Self {
            config: file.config().as_ref().map(config).unwrap_or_default(),
            diff_ids: diff_ids.collect::<Result<_, _>>().map_err(|reason| anyhow!(reason))?,
        })
    }
}

/// The parts of the image for one platform.
pub(crate) struct Manifest {
    pub(crate) config: Blob,
    pub(crate) layers: Vec<Blob>,
}

impl Manifest {
    fn new(manifest: &oci::ImageManifest) -> Result<Self> {
        let config = Blob::new(manifest.config())?;
        ensure!(
            is_configuration(&config.media_type),
            "it is no container image, but an artifact of type {}",
            sanitize::line(&config.media_type)
        );
        let layers = manifest.layers().iter().map(Blob::new).collect::<Result<Vec<_>>>()?;
        let bytes = layers.iter().fold(0, |sum, layer| layer.size.saturating_add(sum));
        limits::check_size(bytes, IMAGE_BYTES_MAX)?;
        Ok(Self { config, layers })
    }
}

/// What a tag can name.
pub(crate) enum Document {
    /// Only the entries that are images.
    Index(Vec<Descriptor>),
    Manifest(Manifest),
}

impl Document {
    pub(crate) fn parse(bytes: &[u8]) -> Result<Self> {
        const MALFORMED: &str = "its manifest is malformed";
        let mut json: Value = serde_json::from_slice(bytes).context(MALFORMED)?;
        ensure!(
            json["schemaVersion"] != 1,
            "its manifest has the obsolete schema 1; push it again with a current tool"
        );
        if let Some(manifests) = json.get_mut("manifests") {
            let entries: Option<Vec<Value>> =
                serde_json::from_value(manifests.take()).context(MALFORMED)?;
            let images = entries.into_iter().flatten().filter(is_image).map(serde_json::from_value);
            return images.collect::<Result<_, _>>().map(Self::Index).context(MALFORMED);
        }
        Manifest::new(&serde_json::from_value(json).context(MALFORMED)?).map(Self::Manifest)
    }

    /// Follows indexes to the manifest for this host.
    pub(crate) fn resolve(mut self, fetch: impl Fn(&Blob) -> Result<Vec<u8>>) -> Result<Manifest> {
        for _ in 0..=INDEXES_MAX {
            self = match self {
                Self::Index(entries) => {
                    let blob = Blob::new(for_host(&entries)?)?;
                    Self::parse(&fetch(&blob)?)?
                }
                Self::Manifest(manifest) => return Ok(manifest),
            };
        }
        bail!("more than {INDEXES_MAX} indexes are nested")
    }
}

/// A layer or a document that a manifest or an index refers to.
pub(crate) struct Blob {
    media_type: String,
    pub(crate) digest: Digest,
    pub(crate) size: u64,
}

impl Blob {
    fn new(descriptor: &Descriptor) -> Result<Self> {
        let digest =
            Digest::parse(descriptor.digest().as_ref()).map_err(|reason| anyhow!(reason))?;
        Ok(Self {
            media_type: descriptor.media_type().to_string(),
            digest,
            size: descriptor.size(),
        })
    }

    /// Fails for a layer that the source does not have in a readable form.
    pub(crate) fn check_layer(&self) -> Result<()> {
        let is = |word| self.media_type.contains(word);
        ensure!(!is("encrypted"), "encrypted layers are not supported");
        ensure!(
            !is("foreign") && !is("nondistributable"),
            "foreign layers, which are stored elsewhere, are not supported"
        );
        Ok(())
    }

    /// Reads and verifies a document.
    pub(crate) fn read(&self, source: impl Read) -> Result<Vec<u8>> {
        let mut bytes = Vec::new();
        limits::check_size(self.size, DOCUMENT_BYTES_MAX)
            .and_then(|()| self.copy(source, &mut bytes))
            .with_context(|| format!("the blob {}", self.digest))?;
        Ok(bytes)
    }

    /// Copies a blob, and verifies its size and digest.
    pub(crate) fn copy(&self, source: impl Read, mut target: impl Write) -> Result<()> {
        let size = self.size;
        // One more byte than expected is enough to notice a blob that is too long.
        let mut source = Hashing::new(source.take(size.saturating_add(1)));
        let copied = io::copy(&mut source, &mut target)?;
        ensure!(copied >= size, "truncated: it has {copied} of {size} bytes");
        ensure!(copied == size, "damaged: it has more than the {size} bytes that it should have");
        self.digest.verify(&source.finish())
    }
}

pub(crate) fn annotation<'a>(entry: &'a Descriptor, key: &str) -> Option<&'a str> {
    entry.annotations().as_ref()?.get(key).map(String::as_str)
}

/// Whether an entry of an index is an image: no attestation, other artifact or unknown type.
fn is_image(entry: &Value) -> bool {
    let is_attached = ["vnd.docker.reference.type", "io.containerd.manifest.subject"]
        .iter()
        .any(|key| entry["annotations"].get(key).is_some());
    let is_known_type = entry["mediaType"]
        .as_str()
        .is_none_or(|kind| DOCUMENT_TYPES.contains(&kind) || kind.starts_with(SCHEMA_1));
    let is_container =
        entry["artifactType"].as_str().is_none_or(|kind| kind.is_empty() || is_configuration(kind));
    is_known_type && is_container && !is_attached
}

fn is_configuration(media_type: &str) -> bool {
    let ends = ["image.config.v1+json", "container.image.v1+json", "octet-stream"];
    ends.iter().any(|end| media_type.ends_with(end))
}

/// Chooses the entry of an index that fits this host's platform.
fn for_host(entries: &[Descriptor]) -> Result<&Descriptor> {
    let platforms = || entries.iter().filter_map(|entry| Some((entry, entry.platform().as_ref()?)));
    let fitting = platforms().filter(|(_, it)| is_host(it.os(), it.architecture()));
    // The lowest variant, such as amd64/v1, runs on every CPU of the architecture.
    if let Some((entry, _)) = fitting.min_by_key(|(_, platform)| platform.variant()) {
        return Ok(entry);
    }

    // An entry without a platform is accepted if it is the only such image.
    let mut unspecified = entries.iter().filter(|entry| entry.platform().is_none());
    match unspecified.next() {
        Some(first) if unspecified.all(|other| other.digest() == first.digest()) => Ok(first),
        Some(_) => bail!("its index lists several images, but not their platforms"),
        None if entries.is_empty() => bail!("its index lists no image"),
        None => bail!(wrong_platform(platforms().map(|(_, it)| (it.os(), it.architecture())))),
    }
}

fn is_host(os: &Os, architecture: &Arch) -> bool {
    // Some tools write the kernel's name for it, such as `x86_64`.
    let name = architecture.to_string().to_lowercase().replace('-', "_");
    let is_same_architecture =
        name == Arch::default().to_string() || name == std::env::consts::ARCH;
    *os == Os::Linux && is_same_architecture
}

fn wrong_platform<'a>(platforms: impl IntoIterator<Item = (&'a Os, &'a Arch)>) -> String {
    let names = platforms.into_iter().map(|(os, architecture)| format!("{os}/{architecture}"));
    let names = sanitize::line(&Vec::from_iter(names.collect::<BTreeSet<_>>()).join(", "));
    format!("it is built for {names}, but this host is linux/{}", Arch::default())
}

/// Converts the configuration. Go writes `null` or an empty text for what is not set.
fn config(config: &oci::Config) -> Config {
    let given = |text: &Option<String>| text.clone().filter(|text| !text.is_empty());
    // A name without a value leaves the variable unset.
    let variables = config.env().iter().flatten().filter_map(|text| text.split_once('='));
    // `oci-spec` returns them in a random order.
    let volumes: BTreeSet<_> = config.volumes().iter().flatten().cloned().collect();
    Config {
        entrypoint: config.entrypoint().clone().filter(|words| words != &[""]).unwrap_or_default(),
        command: config.cmd().clone().unwrap_or_default(),
        environment: variables.map(|(name, value)| (name.into(), value.into())).collect(),
        working_directory: given(config.working_dir()),
        user: given(config.user()),
        volumes: volumes.into_iter().collect(),
        stop_signal: given(config.stop_signal()),
    }
}
