//! TLS for HTTP requests and the built-in clients.

use std::collections::BTreeMap;
use std::error::Error;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock};

use faultline_base::bounded_file::read_bytes;
use faultline_spec::template::{NODE_ADDRESS, Scope, Template};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{
    AlertDescription, CertificateError, ClientConfig, DigitallySignedStruct, InconsistentKeys,
    RootCertStore, SignatureScheme,
};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::request::TlsSpec;

/// The largest file of certificates. Those of all public CAs take a quarter of a MiB.
const FILE_MIB_MAX: u64 = 4;

#[expect(deprecated, reason = "ring is the only provider in the build")]
static PROVIDER: LazyLock<Arc<CryptoProvider>> =
    LazyLock::new(|| Arc::new(rustls::crypto::ring::default_provider()));

/// The certificate authorities of the host.
static HOST_ROOTS: LazyLock<Arc<RootCertStore>> = LazyLock::new(|| {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    Arc::new(roots)
});

/// A [`TlsSpec`] with its values filled in.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Tls {
    /// The name or address that the server's certificate must have.
    server_name: String,
    trust: Trust,
    /// The files of the client's certificate and key.
    identity: Option<(PathBuf, PathBuf)>,
}

/// Whose certificates are accepted.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Trust {
    /// Those signed by a certificate authority that this machine trusts.
    Host,
    /// Those signed by a certificate authority in this file.
    File(PathBuf),
    Anybody,
}

/// Makes handshakes, and keeps what it has read from files.
#[derive(Debug, Default)]
pub struct Connector {
    configs: BTreeMap<Tls, Arc<ClientConfig>>,
}

impl Tls {
    /// Fills in the values for a request to `host`.
    pub(super) fn new(spec: &TlsSpec, host: &str, scope: &Scope) -> Result<Self, String> {
        let here = Path::new(scope.text("here").unwrap_or_default());
        let path = |file: &Option<Template>| {
            file.as_ref().map(|file| file.render(scope).map(|file| here.join(file))).transpose()
        };
        let server_name = match &spec.server_name {
            Some(name) => name.render(scope)?,
            None => host.trim_matches(['[', ']']).into(),
        };
        let trust = match path(&spec.ca)? {
            Some(file) => Trust::File(file),
            None if spec.verify == Some(false) => Trust::Anybody,
            None => Trust::Host,
        };
        let identity = path(&spec.certificate)?.zip(path(&spec.key)?);
        let tls = Self { server_name, trust, identity };
        // Report an invalid name now, not at the first handshake.
        tls.name()?;
        Ok(tls)
    }

    /// Fills in the values for a connection to the node of a scope, if it uses TLS.
    pub fn to_node(spec: Option<&TlsSpec>, scope: &Scope) -> Result<Option<Self>, String> {
        let Some(spec) = spec else { return Ok(None) };
        spec.validate()?;
        Self::new(spec, &NODE_ADDRESS.render(scope)?, scope).map(Some)
    }

    fn name(&self) -> Result<ServerName<'static>, String> {
        let name = &self.server_name;
        ServerName::try_from(name.clone())
            .map_err(|_| format!("`{name}` is not a host name or address for TLS"))
    }

    fn config(&self) -> Result<ClientConfig, String> {
        let builder = ClientConfig::builder_with_provider(PROVIDER.clone());
        let builder = builder.with_safe_default_protocol_versions().expect("ring supports them");
        let builder = match &self.trust {
            Trust::Host => builder.with_root_certificates(HOST_ROOTS.clone()),
            Trust::File(file) => builder.with_root_certificates(roots(file)?),
            Trust::Anybody => {
                builder.dangerous().with_custom_certificate_verifier(Arc::new(AcceptAll))
            }
        };
        let Some((certificate, key)) = &self.identity else {
            return Ok(builder.with_no_client_auth());
        };
        let identity = SingleCertAndKey::from(identity(certificate, key)?);
        Ok(builder.with_client_cert_resolver(Arc::new(identity)))
    }
}

impl Connector {
    pub async fn handshake(
        &mut self,
        stream: TcpStream,
        tls: &Tls,
    ) -> Result<TlsStream<TcpStream>, String> {
        if !self.configs.contains_key(tls) {
            self.configs.insert(tls.clone(), Arc::new(tls.config()?));
        }
        let connector = TlsConnector::from(self.configs[tls].clone());
        connector.connect(tls.name()?, stream).await.map_err(|error| {
            self.forget(tls);
            explained(&error)
        })
    }

    /// Makes the next handshake read the files again. A node that was wiped may have new ones.
    pub(super) fn forget(&mut self, tls: &Tls) {
        self.configs.remove(tls);
    }
}

/// Describes an error if it means that the server refused the client's certificate, and so read no
/// request. In TLS 1.3 the client learns that only after its part of the handshake.
pub(super) fn rejection(error: &(dyn Error + 'static)) -> Option<String> {
    let mut causes = std::iter::successors(Some(error), |&error| error.source());
    let error = causes.find_map(|cause| cause.downcast_ref::<io::Error>())?;
    let is_rejected = cause(error).is_some_and(is_rejection);
    is_rejected.then(|| explained(error))
}

fn cause(error: &io::Error) -> Option<&rustls::Error> {
    error.get_ref()?.downcast_ref()
}

fn is_rejection(error: &rustls::Error) -> bool {
    matches!(
        error,
        rustls::Error::AlertReceived(
            AlertDescription::BadCertificate
                | AlertDescription::CertificateExpired
                | AlertDescription::CertificateRequired
                | AlertDescription::CertificateRevoked
                | AlertDescription::CertificateUnknown
                | AlertDescription::UnknownCA
                | AlertDescription::UnsupportedCertificate
        )
    )
}

/// Describes a failed handshake. The advice comes first, because histories shorten errors.
fn explained(error: &io::Error) -> String {
    use CertificateError::{NotValidForName, NotValidForNameContext, UnknownIssuer};
    use rustls::Error::{InvalidCertificate, InvalidMessage};
    let advice = match cause(error) {
        Some(InvalidCertificate(UnknownIssuer)) => " (set `tls.ca` to the server's CA)",
        Some(InvalidCertificate(NotValidForNameContext { presented, .. }))
            if presented.is_empty() =>
        {
            " (the certificate has no alternative name, so it needs `tls: { verify: false }`)"
        }
        Some(InvalidCertificate(NotValidForName | NotValidForNameContext { .. })) => {
            " (set `tls.server_name` to an alternative name of the certificate)"
        }
        Some(InvalidCertificate(_)) => " (`tls: { verify: false }` accepts any certificate)",
        Some(InvalidMessage(_)) => " (does the server speak TLS on this port?)",
        Some(error) if is_rejection(error) => " (the server wants another `tls.certificate`)",
        _ => "",
    };
    format!("the TLS handshake failed{advice}: {error}")
}

fn read(file: &Path) -> Result<Vec<u8>, String> {
    read_bytes(file, FILE_MIB_MAX)
        .map_err(|error| format!("cannot read {}: {error}", file.display()))
}

/// Reads a PEM file of certificates. The errors of the parser quote the file, which may hold a key,
/// so they are not shown.
fn certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&read(file)?).collect();
    let all = all.ok().filter(|all| !all.is_empty());
    all.ok_or_else(|| format!("{}: expected certificates in PEM format", file.display()))
}

fn roots(file: &Path) -> Result<RootCertStore, String> {
    let mut roots = RootCertStore::empty();
    for certificate in certificates(file)? {
        roots.add(certificate).map_err(|error| format!("{}: {error}", file.display()))?;
    }
    Ok(roots)
}

/// Reads the client's certificate and key, and checks that they belong together.
fn identity(certificate: &Path, key: &Path) -> Result<CertifiedKey, String> {
    let wrong = |what: &str| format!("{}: {what}", key.display());
    let parsed = PrivateKeyDer::from_pem_slice(&read(key)?)
        .map_err(|_| wrong("expected an unencrypted private key in PEM format"))?;
    let signer = PROVIDER.key_provider.load_private_key(parsed);
    let signer = signer.map_err(|error| wrong(&error.to_string()))?;
    let identity = CertifiedKey::new(certificates(certificate)?, signer);
    // The server decides on other flaws. Rustls cannot parse certificates of version 1, which
    // `openssl x509 -req` writes and servers accept.
    match identity.keys_match() {
        Err(rustls::Error::InconsistentKeys(InconsistentKeys::KeyMismatch)) => {
            Err(wrong(&format!("not the key of {}", certificate.display())))
        }
        _ => Ok(identity),
    }
}

/// Verifies nothing, for nodes that generate their own certificates.
#[derive(Debug)]
struct AcceptAll;

impl ServerCertVerifier for AcceptAll {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        PROVIDER.signature_verification_algorithms.supported_schemes()
    }
}
