//! Mutual authentication by TLS 1.3 with raw ed25519 public keys (RFC 7250). Each side has a list
//! of the keys that it accepts, so there are no certificates that could expire.

use std::{io, sync::Arc, time::Duration};

use ande_primitives::{NodeId, NodeKey};
use ed25519_dalek::{
    SigningKey, VerifyingKey,
    pkcs8::{DecodePublicKey as _, EncodePrivateKey as _, EncodePublicKey as _},
};
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, DistinguishedName, Error, OtherError,
    ServerConfig, SignatureScheme,
    client::{
        AlwaysResolvesClientRawPublicKeys, Resumption,
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
    },
    crypto::{WebPkiSupportedAlgorithms, ring, verify_tls13_signature_with_raw_key},
    pki_types::{CertificateDer, PrivatePkcs8KeyDer, ServerName, UnixTime},
    server::{
        AlwaysResolvesServerRawPublicKeys, NoServerSessionStorage,
        danger::{ClientCertVerified, ClientCertVerifier},
    },
    sign::CertifiedKey,
    version::TLS13,
};
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};

use crate::remote_signer::{Channel, LinkError};

/// The protocol's name and version, which both sides must offer.
const ALPN: &[u8] = b"ande-signer/1";
/// Timeout for connecting and for the TLS handshake together.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(2);

/// One side's key, with the identities that it accepts on the other side.
#[derive(Clone, Debug)]
pub struct Identity {
    client: Arc<ClientConfig>,
    server: Arc<ServerConfig>,
}

impl Identity {
    /// Prepares connections with `key` to any of `peers`.
    ///
    /// # Errors
    /// TLS cannot be set up.
    pub fn new(key: &NodeKey, peers: Vec<NodeId>) -> Result<Self, LinkError> {
        Self::build(key, peers).map_err(|error| LinkError::Io(io::Error::other(error)))
    }

    fn build(
        key: &NodeKey,
        peers: Vec<NodeId>,
    ) -> Result<Self, Box<dyn std::error::Error + Send + Sync>> {
        #[expect(deprecated, reason = "every program has ring as its one provider")]
        let provider = Arc::new(ring::default_provider());
        let key = SigningKey::from_bytes(&key.seed());
        let public = key.verifying_key().to_public_key_der()?.into_vec();
        let private = key.to_pkcs8_der()?;
        let private = ring::sign::any_eddsa_type(&PrivatePkcs8KeyDer::from(private.as_bytes()))?;
        let own = Arc::new(CertifiedKey::new(vec![public.into()], private));
        let peers =
            Arc::new(KnownPeers { peers, algorithms: provider.signature_verification_algorithms });

        let mut client = ClientConfig::builder_with_provider(provider.clone())
            .with_protocol_versions(&[&TLS13])?
            .dangerous()
            .with_custom_certificate_verifier(peers.clone())
            .with_client_cert_resolver(Arc::new(AlwaysResolvesClientRawPublicKeys::new(
                own.clone(),
            )));
        client.alpn_protocols = vec![ALPN.to_vec()];
        client.resumption = Resumption::disabled();

        let mut server = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&TLS13])?
            .with_client_cert_verifier(peers)
            .with_cert_resolver(Arc::new(AlwaysResolvesServerRawPublicKeys::new(own)));
        server.alpn_protocols = vec![ALPN.to_vec()];
        server.session_storage = Arc::new(NoServerSessionStorage {});
        server.send_tls13_tickets = 0;
        Ok(Self { client: Arc::new(client), server: Arc::new(server) })
    }

    /// Connects to `HOST:PORT`. If the listener rejects this side's key, the first message fails.
    ///
    /// # Errors
    /// The connection fails, or the other side has an unknown key.
    pub async fn dial(&self, address: &str) -> Result<Channel, LinkError> {
        handshake(async {
            let socket = TcpStream::connect(address).await?;
            socket.set_nodelay(true)?;
            let name = ServerName::from(socket.peer_addr()?.ip());
            Ok(TlsConnector::from(self.client.clone()).connect(name, socket).await?.into())
        })
        .await
    }

    pub(crate) async fn accept(&self, socket: TcpStream) -> Result<Channel, LinkError> {
        handshake(async {
            socket.set_nodelay(true)?;
            Ok(TlsAcceptor::from(self.server.clone()).accept(socket).await?.into())
        })
        .await
    }
}

async fn handshake(
    connect: impl Future<Output = io::Result<TlsStream<TcpStream>>>,
) -> Result<Channel, LinkError> {
    let stream = tokio::time::timeout(HANDSHAKE_TIMEOUT, connect).await;
    let stream = stream.map_err(|_| LinkError::Timeout)??;
    let key = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
    let peer = key.and_then(id_of).ok_or(LinkError::Closed)?;
    Ok(Channel { stream, peer })
}

fn id_of(public_key: &CertificateDer<'_>) -> Option<NodeId> {
    VerifyingKey::from_public_key_der(public_key).ok().map(|key| NodeId(key.to_bytes().into()))
}

/// Accepts the listed keys. rustls asks for the key first, and for the proof of possession next.
#[derive(Debug)]
struct KnownPeers {
    peers: Vec<NodeId>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl KnownPeers {
    fn check_key(&self, key: &CertificateDer<'_>) -> Result<(), Error> {
        let id = id_of(key).ok_or(CertificateError::BadEncoding)?;
        if self.peers.contains(&id) {
            return Ok(());
        }
        Err(CertificateError::Other(OtherError(Arc::new(LinkError::UnknownPeer(id)))).into())
    }
}

/// The methods that rustls's two verifier traits have in common.
macro_rules! verify_raw_key_signatures {
    () => {
        fn requires_raw_public_keys(&self) -> bool {
            true
        }

        fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
            vec![SignatureScheme::ED25519]
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            key: &CertificateDer<'_>,
            signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            let key = key.as_ref().into();
            verify_tls13_signature_with_raw_key(message, &key, signature, &self.algorithms)
        }

        fn verify_tls12_signature(
            &self,
            _: &[u8],
            _: &CertificateDer<'_>,
            _: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            Err(rustls::PeerIncompatible::Tls12NotOffered.into())
        }
    };
}

impl ServerCertVerifier for KnownPeers {
    verify_raw_key_signatures!();

    fn verify_server_cert(
        &self,
        key: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.check_key(key).map(|()| ServerCertVerified::assertion())
    }
}

impl ClientCertVerifier for KnownPeers {
    verify_raw_key_signatures!();

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        key: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.check_key(key).map(|()| ClientCertVerified::assertion())
    }
}
