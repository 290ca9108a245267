//! Selects one image of those in an archive or a directory.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use faultline_base::sanitize;
use oci_spec::image::Descriptor;
use serde::Deserialize;

use super::Files;
use crate::digest::Digest;
use crate::manifest::{Document, Manifest, annotation};
use crate::reference::Name;

/// The list of images that `docker save` writes. Since version 25 it also writes an [`INDEX`].
const SAVED: &str = "manifest.json";
/// The list of images in the OCI layout.
const INDEX: &str = "index.json";
/// The annotations that name an image in the OCI layout.
const NAMES: [&str; 2] = ["org.opencontainers.image.ref.name", "io.containerd.image.name"];

/// An entry of [`SAVED`].
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Saved {
    config: String,
    repo_tags: Option<Vec<String>>,
    layers: Option<Vec<String>>,
}

/// Returns the configuration and the paths of the layers of an image from `docker save`.
pub(crate) fn saved_image(files: &Files, name: Option<&str>) -> Result<(Vec<u8>, Vec<String>)> {
    if !files.has(SAVED) {
        ensure!(!files.has(INDEX), "it has the OCI layout; use `oci-archive:`");
        bail!("it has no {SAVED}, so it is truncated or was not written by `docker save`");
    }
    let images: Vec<Saved> = serde_json::from_slice(&files.document(SAVED)?)
        .with_context(|| format!("its {SAVED} is malformed"))?;
    let names = |image: &Saved| image.repo_tags.clone().unwrap_or_default();
    let chosen = named(&images, name, names)?;
    if chosen.iter().any(|image| image.config != chosen[0].config) {
        bail!(ambiguous(&images, names));
    }
    let configuration = files.document(&chosen[0].config)?;
    if let Some(digest) = digest_in(&chosen[0].config) {
        digest.verify(&Digest::of(&configuration)).context("its configuration")?;
    }
    Ok((configuration, chosen[0].layers.clone().unwrap_or_default()))
}

/// Returns the manifest of an image in the OCI layout.
pub(crate) fn layout_image(files: &Files, name: Option<&str>) -> Result<Manifest> {
    if !files.has(INDEX) {
        ensure!(!files.has(SAVED), "it does not have the OCI layout; try `docker-archive:`");
        bail!("it has no {INDEX}, so it is truncated or does not have the OCI layout");
    }
    let Document::Index(images) = Document::parse(&files.document(INDEX)?)? else {
        bail!("its {INDEX} is no index")
    };
    let names = |entry: &Descriptor| {
        Vec::from_iter(NAMES.iter().filter_map(|key| annotation(entry, key)).map(String::from))
    };
    let chosen = named(&images, name, names)?;
    // Entries with the same names are one image for several platforms.
    let first = chosen[0];
    if chosen.iter().any(|entry| entry.digest() != first.digest() && names(entry) != names(first)) {
        bail!(ambiguous(&images, names));
    }
    let index = Document::Index(chosen.into_iter().cloned().collect());
    index.resolve(|manifest| manifest.read(files.blob(manifest)?))
}

/// Returns the images with a name, or all images if no name is given. Fails if there are none.
fn named<'a, T>(
    images: &'a [T],
    name: Option<&str>,
    names: impl Fn(&T) -> Vec<String>,
) -> Result<Vec<&'a T>> {
    ensure!(!images.is_empty(), "it contains no image");
    let Some(name) = name else { return Ok(images.iter().collect()) };
    let fits = |image: &&T| names(image).iter().any(|other| Name::same(name, other));
    let chosen: Vec<_> = images.iter().filter(fits).collect();
    ensure!(!chosen.is_empty(), "it has no image of that name ({})", listed(images, &names));
    Ok(chosen)
}

fn ambiguous<T>(images: &[T], names: impl Fn(&T) -> Vec<String>) -> String {
    format!("it has several images; choose one with `:NAME` ({})", listed(images, names))
}

fn listed<T>(images: &[T], names: impl Fn(&T) -> Vec<String>) -> String {
    let names = Vec::from_iter(images.iter().flat_map(names).collect::<BTreeSet<_>>());
    if names.is_empty() {
        "none has a name".into()
    } else {
        format!("names: {}", sanitize::line(&names.join(", ")))
    }
}

/// Returns the digest in a name such as `HEX.json`, `blobs/sha256/HEX` or `sha256:HEX`.
fn digest_in(path: &str) -> Option<Digest> {
    Digest::from_hex(Path::new(path).file_stem()?.to_str()?.trim_start_matches("sha256:"))
}
