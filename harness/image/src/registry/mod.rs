//! Pulls from a registry, by the OCI distribution protocol.

mod auth;
mod credentials;
mod http;
mod progress;
mod proxy;
mod retry;
mod tls;

use std::cell::RefCell;
use std::collections::HashMap;
use std::fs::File;
use std::io::Seek;

use anyhow::{Context, Result, anyhow};
use faultline_base::sanitize;
use ureq::http::Method;

use self::auth::Login;
use self::http::{Client, Reply};
use self::progress::Progress;
pub(crate) use self::retry::{is_unavailable, while_busy};
use crate::digest::Digest;
use crate::manifest::{Blob, DOCUMENT_TYPES, Document, Manifest};
use crate::reference::{DOCKER_HUB, Name, Version};

/// The repository of one image.
pub(crate) struct Registry<'a> {
    name: &'a Name,
    client: Client,
    login: Login<'a>,
    /// The `Authorization` header for each origin that has asked for one.
    authorizations: RefCell<HashMap<String, String>>,
}

impl<'a> Registry<'a> {
    pub(crate) fn new(name: &'a Name) -> Result<Self> {
        let host =
            if name.registry == DOCKER_HUB { "registry-1.docker.io" } else { &name.registry };
        let client = Client::new(host, tls::config(&name.registry)?)?;
        Ok(Self { name, client, login: Login::new(name), authorizations: RefCell::default() })
    }

    /// Asks which manifest the tag names, by a request that rate limits do not count. None if the
    /// registry does not report it that way.
    pub(crate) fn current_digest(&self) -> Result<Option<Digest>> {
        let reply = self.request(&Method::HEAD, "manifests", self.name.version.as_str())?;
        match reply.status() {
            200 => Ok(announced_digest(&reply)),
            _ if reply.is_unavailable() => Err(reply.into_error()),
            // Only the response to GET has the reason.
            _ => Ok(None),
        }
    }

    /// Returns the digest of the document that the name stands for, and the manifest for this host.
    pub(crate) fn manifest(&self) -> Result<(Digest, Manifest)> {
        let reply = while_busy(|| self.get("manifests", self.name.version.as_str()))?;
        let expected = match &self.name.version {
            Version::Digest(digest) => Some(digest.clone()),
            Version::Tag(_) => announced_digest(&reply),
        };
        let bytes = reply.into_document().context("its manifest")?;
        let document = Document::parse(&bytes)?;
        let digest = Digest::of(&bytes);
        if let Some(expected) = expected {
            expected.verify(&digest).context("its manifest")?;
        }
        Ok((digest, document.resolve(|manifest| self.document("manifests", manifest))?))
    }

    pub(crate) fn configuration(&self, configuration: &Blob) -> Result<Vec<u8>> {
        self.document("blobs", configuration)
    }

    /// Downloads and verifies a layer. Begins again if the connection fails.
    pub(crate) fn download(&self, layer: &Blob, file: &mut File, label: &str) -> Result<()> {
        retry::download(|| {
            file.rewind()?;
            let body = self.get("blobs", layer.digest.as_str())?.into_reader();
            layer.copy(Progress::new(body, label, layer.size), &mut *file)
        })
    }

    fn document(&self, kind: &str, document: &Blob) -> Result<Vec<u8>> {
        retry::download(|| document.read(self.get(kind, document.digest.as_str())?.into_reader()))
    }

    fn get(&self, kind: &str, key: &str) -> Result<Reply> {
        let reply = self.request(&Method::GET, kind, key)?;
        match reply.status() {
            200 => Ok(reply),
            401 | 403 => Err(self.login.denied(&reply.into_error())),
            404 => Err(anyhow!(
                "{} has no {} in the repository {}: {}",
                self.name.registry,
                sanitize::line(&key),
                self.name.repository,
                reply.into_error()
            )),
            _ => Err(reply.into_error()),
        }
    }

    /// Sends a request, and once more with an authorization if that is missing or has expired.
    fn request(&self, method: &Method, kind: &str, key: &str) -> Result<Reply> {
        let url = format!("{}/v2/{}/{kind}/{key}", self.client.origin(), self.name.repository);
        let accepted = if kind == "manifests" { &DOCUMENT_TYPES.join(", ") } else { "*/*" };
        let send =
            || self.client.follow(method, url.parse()?, accepted, &self.authorizations.borrow());
        let reply = send()?;
        if reply.status() != 401 {
            return Ok(reply);
        }
        let Some(authorization) = self.login.response(&self.client, &reply)? else {
            return Ok(reply);
        };
        self.authorizations.borrow_mut().insert(reply.origin, authorization);
        send()
    }
}

fn announced_digest(reply: &Reply) -> Option<Digest> {
    Digest::parse(reply.headers("docker-content-digest").next()?).ok()
}
