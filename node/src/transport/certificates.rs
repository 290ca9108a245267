//! Certificates: an authority that signs them, and the identity that a node loads.
//!
//! A certificate directory holds `ca.pem`, and `<name>.pem` and `<name>.key` for each name. A
//! node's certificate contains its name as a DNS name, so a connection to `n2` that reaches another
//! node fails in the handshake. Nodes identify their peers by comparing the whole certificate. An
//! authority that will sign again keeps its key in `ca.key`; that of a run is discarded.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, SystemTime};

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use super::error::Error;
use crate::id::NodeId;

/// An authority that signs certificates of nodes and clients.
pub struct Authority {
    issuer: Issuer<'static, KeyPair>,
    ca_pem: String,
    /// The end of validity of new certificates. By default they outlive any clock fault.
    until: Option<SystemTime>,
}

impl Authority {
    /// Creates an authority with a new key. Its certificates do not expire.
    pub fn new() -> Result<Self, Error> {
        let params = Self::params()?;
        let key = KeyPair::generate()?;
        let ca_pem = params.self_signed(&key)?.pem();
        Ok(Self { issuer: Issuer::new(params, key), ca_pem, until: None })
    }

    /// The parameters that all authorities share.
    fn params() -> Result<CertificateParams, Error> {
        let mut params = CertificateParams::new(Vec::new())?;
        params.distinguished_name.push(DnType::CommonName, "faultline");
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        Ok(params)
    }

    /// Loads the authority of a directory, or creates one.
    ///
    /// # Errors
    ///
    /// If the directory has a certificate without its key, or the reverse.
    pub fn load_or_create(dir: &Path) -> Result<Self, Error> {
        let certificate = dir.join("ca.pem");
        let key = dir.join("ca.key");
        if !certificate.exists() && !key.exists() {
            let authority = Self::new()?;
            write_secret(&key, &authority.issuer.key().serialize_pem())?;
            write(&certificate, &authority.ca_pem)?;
            return Ok(authority);
        }
        let ca_pem = read(&certificate)?;
        let key_pem = read(&key)?;
        let issuer = Issuer::new(Self::params()?, KeyPair::from_pem(&key_pem)?);
        Ok(Self { issuer, ca_pem, until: None })
    }

    /// Lets new certificates expire after a duration.
    pub fn expiring(self, after: Duration) -> Self {
        Self { until: Some(SystemTime::now() + after), ..self }
    }

    /// Writes `ca.pem` and a certificate with key for each name into `dir`, which must exist.
    pub fn write(&self, dir: &Path, names: &[String]) -> Result<(), Error> {
        write(&dir.join("ca.pem"), &self.ca_pem)?;
        for name in names {
            let mut params = CertificateParams::new(vec![name.clone()])?;
            params.distinguished_name.push(DnType::CommonName, name.as_str());
            params.extended_key_usages =
                vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
            if let Some(until) = self.until {
                params.not_after = until.into();
            }
            let key = KeyPair::generate()?;
            let certificate = params.signed_by(&key, &self.issuer)?;
            write(&dir.join(format!("{name}.pem")), &certificate.pem())?;
            write_secret(&dir.join(format!("{name}.key")), &key.serialize_pem())?;
        }
        Ok(())
    }
}

/// No certificate or key is longer.
const FILE_BYTES_MAX: u64 = 1024 * 1024;

fn read(path: &Path) -> Result<String, Error> {
    use std::io::Read;
    let mut text = String::new();
    std::fs::File::open(path)
        .and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_string(&mut text))
        .map_err(|error| unusable(path, &error))?;
    if text.len() as u64 > FILE_BYTES_MAX {
        return Err(unusable(path, &"longer than 1 MiB: not a certificate"));
    }
    Ok(text)
}

fn write(path: &Path, text: &str) -> Result<(), Error> {
    std::fs::write(path, text).map_err(|error| unusable(path, &error))
}

/// Writes a file that only its owner can read.
fn write_secret(path: &Path, text: &str) -> Result<(), Error> {
    use std::io::Write;
    use std::os::unix::fs::OpenOptionsExt;
    let mut options = std::fs::OpenOptions::new();
    options.write(true).create(true).truncate(true).mode(0o600);
    let written = options.open(path).and_then(|mut file| file.write_all(text.as_bytes()));
    written.map_err(|error| unusable(path, &error))
}

fn unusable(path: &Path, error: &dyn std::fmt::Display) -> Error {
    Error::Certificate { path: path.into(), reason: error.to_string() }
}

/// A certificate with its key, the authority, and the certificates of all peers.
#[derive(Debug)]
pub struct Identity {
    pub(super) authority: CertificateDer<'static>,
    pub(super) certificate: CertificateDer<'static>,
    pub(super) key: PrivateKeyDer<'static>,
    /// The certificate of each peer.
    pub(super) peer_certificates: BTreeMap<NodeId, CertificateDer<'static>>,
}

impl Identity {
    /// Reads the identity `name` and the certificates of the peers from a directory.
    pub fn load(
        dir: &Path,
        name: &str,
        peers: impl IntoIterator<Item = NodeId>,
    ) -> Result<Self, Error> {
        let certificate = |name: &str| {
            let path = dir.join(format!("{name}.pem"));
            CertificateDer::from_pem_file(&path).map_err(|error| unusable(&path, &error))
        };
        let key_path = dir.join(format!("{name}.key"));
        let key =
            PrivateKeyDer::from_pem_file(&key_path).map_err(|error| unusable(&key_path, &error))?;
        let peer_certificates = peers
            .into_iter()
            .map(|peer| Ok((peer, certificate(&peer.to_string())?)))
            .collect::<Result<_, Error>>()?;
        Ok(Self {
            authority: certificate("ca")?,
            certificate: certificate(name)?,
            key,
            peer_certificates,
        })
    }

    /// The peer to which a certificate belongs, if any.
    pub(super) fn peer(&self, certificate: &CertificateDer<'_>) -> Option<NodeId> {
        self.peer_certificates
            .iter()
            .find(|(_, known)| *known == certificate)
            .map(|(peer, _)| *peer)
    }
}
