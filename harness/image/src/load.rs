//! Brings an image from its source into the cache, and decides when a cached one is current.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use anyhow::{Context, Result, ensure};
use faultline_base::{err, sanitize};

use crate::digest::Digest;
use crate::limits::LAYERS_MAX;
use crate::local::{self, Daemon, Files};
use crate::manifest::{Blob, Configuration};
use crate::reference::{Format, Name, Reference, Version};
use crate::registry::{self, Registry};
use crate::store::{Image, Store};
use crate::unpack::Unpacker;

/// Loads one image.
pub(crate) struct Loader<'a> {
    pub(crate) store: &'a Store,
    /// The reference as the user wrote it.
    pub(crate) name: &'a str,
    /// The digest that the image must have.
    pub(crate) wanted: Option<&'a Digest>,
}

impl Loader<'_> {
    pub(crate) fn load(&self, reference: &Reference, directory: &Path) -> Result<Image> {
        let image = match reference {
            Reference::Registry(name) => self.load_from_registry(name)?,
            Reference::Daemon(name) => self.load_from_daemon(name)?,
            Reference::Local(format, path, name) => {
                self.load_local(*format, &directory.join(path), name.as_deref())?
            }
        };
        self.check_wanted(&image.digest)?;
        Ok(image)
    }

    /// Reads the configuration each time, unless the whole archive must be decompressed for that.
    fn load_local(&self, format: Format, path: &Path, name: Option<&str>) -> Result<Image> {
        if format == Format::OciDirectory {
            return self.add_files(format, &Files::directory(path)?, name);
        }
        let mut file = local::open(path)?;
        if !local::is_compressed(&mut file)? {
            return self.add_files(format, &Files::archive(file)?, name);
        }
        let stamp = local::stamp(&file)?;
        let load = || {
            let workspace = self.store.workspace()?;
            let file = local::decompress_into(file, workspace.path())?;
            self.add_files(format, &Files::archive(file)?, name)
        };
        match stamp {
            Some(stamp) => self.recall_or_load(&format!("{format:?} {stamp} {name:?}"), load),
            None => load(),
        }
    }

    /// Exports an image from the daemon, unless its ID is cached. That ID is a digest, though not
    /// always that of the configuration.
    fn load_from_daemon(&self, name: &str) -> Result<Image> {
        let workspace = self.store.workspace()?;
        let daemon = Daemon::find(workspace.path())?;
        let id = daemon.image_id(name)?;
        self.recall_or_load(&format!("daemon {id}"), || {
            err!("faultline: exporting {}", self.name);
            self.add_files(Format::DockerArchive, &Files::archive(daemon.save(&id)?)?, None)
        })
    }

    /// Asks the registry about a tag each time, because a stale image can give a wrong verdict.
    fn load_from_registry(&self, name: &Name) -> Result<Image> {
        let key = name.to_string();
        if let Version::Digest(_) = name.version {
            return self.recall_or_load(&key, || self.pull(&Registry::new(name)?, name));
        }

        let registry = Registry::new(name)?;
        let known = self.store.recall(&key);
        let ask = || registry.current_digest();
        // With a cached image to fall back on, a busy registry is not worth waiting for.
        let current = if known.is_some() { ask() } else { registry::while_busy(ask) };
        let current = match (current, known) {
            (Err(error), Some(image)) if registry::is_unavailable(&error) => {
                err!(
                    "faultline: warning: using the cached image of {} ({}), which may be stale: \
                     {error:#}",
                    self.name,
                    image.digest
                );
                return Ok(image);
            }
            (current, _) => current?,
        };

        let cached = current.and_then(|digest| self.store.recall(&name.at(digest).to_string()));
        let image = cached.map_or_else(|| self.pull(&registry, name), Ok)?;
        self.store.remember(&key, &image)?;
        Ok(image)
    }

    /// Returns the image that is cached under a key, or loads and remembers it. The key must always
    /// stand for the same contents.
    fn recall_or_load(&self, key: &str, load: impl FnOnce() -> Result<Image>) -> Result<Image> {
        if let Some(image) = self.store.recall(key) {
            return Ok(image);
        }
        let image = load()?;
        self.store.remember(key, &image)?;
        Ok(image)
    }

    fn pull(&self, registry: &Registry<'_>, name: &Name) -> Result<Image> {
        let (digest, manifest) = registry.manifest()?;
        let count = manifest.layers.len();
        let layers = manifest.layers.iter().enumerate().map(|(index, layer)| {
            let label = format!("{}, layer {} of {count}", self.name, index + 1);
            self.download(registry, layer, &label)
        });
        let configuration = registry.configuration(&manifest.config)?;
        let image = self.add(&configuration, layers)?;
        self.store.remember(&name.at(digest).to_string(), &image)?;
        Ok(image)
    }

    fn download(&self, registry: &Registry<'_>, layer: &Blob, label: &str) -> Result<File> {
        layer.check_layer()?;
        let path = self.store.layer(&layer.digest);
        // Copying to a sink verifies the size and the digest.
        let is_cached = File::open(&path).is_ok_and(|file| layer.copy(file, io::sink()).is_ok());
        if !is_cached {
            self.store.write(&path, |file| registry.download(layer, file, label))?;
        }
        Ok(File::open(path)?)
    }

    fn add_files(&self, format: Format, files: &Files, name: Option<&str>) -> Result<Image> {
        if format == Format::DockerArchive {
            let (configuration, layers) = local::saved_image(files, name)?;
            return self.add(&configuration, layers.iter().map(|path| files.open(path)));
        }
        let manifest = local::layout_image(files, name)?;
        let configuration = manifest.config.read(files.blob(&manifest.config)?)?;
        let open = |layer: &Blob| {
            layer.check_layer()?;
            layer.copy(files.blob(layer)?, io::sink())?;
            files.blob(layer)
        };
        self.add(&configuration, manifest.layers.iter().map(open))
    }

    /// Returns the image of a configuration. Opens its layers only if it is not cached.
    fn add(
        &self,
        configuration: &[u8],
        layers: impl ExactSizeIterator<Item = Result<impl Read>>,
    ) -> Result<Image> {
        self.check_wanted(Digest::of(configuration).as_str())?;
        let diff_ids = Configuration::parse(configuration)?.diff_ids;
        let count = layers.len();
        let listed = diff_ids.len();
        ensure!(count == listed, "its manifest lists {count} layers, its configuration {listed}");
        ensure!(count <= LAYERS_MAX, "it has {count} layers, and the limit is {LAYERS_MAX}");
        self.store.image_or_add(configuration, |root| {
            err!("faultline: unpacking {}", sanitize::line(&self.name));
            let mut unpacker = Unpacker::new(root)?;
            for (index, (layer, diff_id)) in layers.zip(&diff_ids).enumerate() {
                layer
                    .and_then(|mut layer| unpacker.apply(&mut layer, diff_id))
                    .with_context(|| format!("layer {} of {count}", index + 1))?;
            }
            Ok(())
        })
    }

    fn check_wanted(&self, found: &str) -> Result<()> {
        ensure!(
            self.wanted.is_none_or(|wanted| wanted.as_str() == found),
            "it is not in the cache, and the reference now names the image {found}"
        );
        Ok(())
    }
}
