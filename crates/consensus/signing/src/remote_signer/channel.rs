//! Length-prefixed JSON messages over an authenticated connection.

use std::io;

use ande_primitives::NodeId;
use serde::{Serialize, de::DeserializeOwned};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};
use tokio_rustls::TlsStream;
use zeroize::Zeroizing;

use crate::remote_signer::{Request, Response};

/// Maximum size of a message. An export of a full slashing protection file takes about 2 MB.
const MAX_MESSAGE_BYTES: u32 = 4 << 20;

/// A connection to the other side cannot be made or used.
#[derive(Debug, thiserror::Error)]
pub enum LinkError {
    /// The other side proved a key that is not configured here.
    #[error(
        "the other side has the unknown ID {0}: check signer.id in node.toml and nodes in signer.toml"
    )]
    UnknownPeer(NodeId),
    /// The other side does not accept this side's key.
    #[error(
        "the other side rejects this side's ID: check signer.id in node.toml and nodes in signer.toml"
    )]
    NotAccepted,
    /// The other side sent no response in time.
    #[error("no response in time")]
    Timeout,
    /// The node listens, and the signer has not dialled it.
    #[error("the signer has not connected")]
    NotDialled,
    /// The other side closed the connection.
    #[error("the connection was closed")]
    Closed,
    /// A message exceeds the size limit.
    #[error("a message of {0} bytes exceeds the limit of {MAX_MESSAGE_BYTES}")]
    TooLarge(usize),
    /// A message is not one of the protocol. The connection remains usable.
    #[error("the message is not part of the protocol (line {}, column {})", .0.line(), .0.column())]
    Malformed(serde_json::Error),
    /// The network or TLS failed.
    #[error("{0}")]
    Io(io::Error),
}

impl From<io::Error> for LinkError {
    fn from(error: io::Error) -> Self {
        use rustls::{CertificateError::Other, Error as Tls};
        match error.get_ref().and_then(|inner| inner.downcast_ref()) {
            Some(Tls::InvalidCertificate(Other(other)))
                if let Some(Self::UnknownPeer(id)) = other.0.downcast_ref() =>
            {
                Self::UnknownPeer(*id)
            }
            Some(Tls::AlertReceived(rustls::AlertDescription::CertificateUnknown)) => {
                Self::NotAccepted
            }
            _ if error.kind() == io::ErrorKind::UnexpectedEof => Self::Closed,
            _ => Self::Io(error),
        }
    }
}

/// An encrypted connection whose other side has proved a known key.
///
/// A cancelled operation leaves the connection in the middle of a message, so drop it afterwards.
#[derive(Debug)]
pub struct Channel {
    pub(crate) stream: TlsStream<TcpStream>,
    pub(crate) peer: NodeId,
}

impl Channel {
    /// Returns the identity of the other side.
    #[must_use]
    pub const fn peer(&self) -> NodeId {
        self.peer
    }

    /// Sends a message.
    ///
    /// # Errors
    /// The message is too large, or the connection fails.
    pub async fn send(&mut self, message: &(impl Serialize + Sync)) -> Result<(), LinkError> {
        let json = Zeroizing::new(serde_json::to_vec(message).map_err(LinkError::Malformed)?);
        let length = u32::try_from(json.len()).ok().filter(|length| *length <= MAX_MESSAGE_BYTES);
        let length = length.ok_or(LinkError::TooLarge(json.len()))?;
        let frame = Zeroizing::new([&length.to_be_bytes(), json.as_slice()].concat());
        self.stream.write_all(&frame).await?;
        Ok(self.stream.flush().await?)
    }

    /// Receives a message.
    ///
    /// # Errors
    /// The message is too large or malformed, or the connection fails.
    pub async fn receive<T: DeserializeOwned>(&mut self) -> Result<T, LinkError> {
        let length = self.stream.read_u32().await?;
        if length > MAX_MESSAGE_BYTES {
            return Err(LinkError::TooLarge(length as usize));
        }
        let mut json = Zeroizing::new(vec![0; length as usize]);
        self.stream.read_exact(&mut json).await?;
        serde_json::from_slice(&json).map_err(LinkError::Malformed)
    }

    /// Sends a request and waits for its response.
    ///
    /// # Errors
    /// See [`send`](Self::send) and [`receive`](Self::receive).
    pub async fn request(&mut self, request: &Request) -> Result<Response, LinkError> {
        self.send(request).await?;
        self.receive().await
    }
}
