//! The boundary between the engine and the machine: network, WAL and CPU-bound work.
//!
//! A node uses libp2p, a file and tokio's blocking threads. The simulator replaces those with
//! [`BftEngine::with_platform`](crate::BftEngine::with_platform). This is the only module whose
//! interface has Malachite's types.

use std::{io, net::SocketAddr, path::Path};

use alloy_primitives::{Address, B256};
use ande_consensus_api::PeerAddress;
use ande_primitives::Signature;
use async_trait::async_trait;
use malachitebft_app::spawn::spawn_wal_actor;
use malachitebft_core_types::Context;
use malachitebft_engine::{
    node::NodeRef,
    wal::{WalCodec, WalRef},
};
use malachitebft_metrics::SharedRegistry;
use malachitebft_network::{BoxError, NetworkIdentity, handle::Handle};
use tokio::{sync::watch, task::JoinSet};

use crate::{BftConfig, codec::Codec, context::Ctx, network::start_libp2p};
pub use crate::{
    log_file::usable as usable_wal,
    network::{Bans, Decision, Envelope, Policy, Progress, Rejection, Roster},
};

/// The network and the CPU of the machine that runs an engine.
pub trait Platform: Send + Sync + 'static {
    /// Checks that the engine can listen on an address.
    ///
    /// # Errors
    /// The address is in use, or does not belong to this machine.
    fn check_port(&self, listen: SocketAddr) -> io::Result<()>;

    /// Starts the transport, which exchanges encoded messages with Malachite's network actor. It
    /// must deliver only the gossip messages that `policy` accepts.
    ///
    /// # Errors
    /// The transport cannot listen.
    fn start_transport(
        &self,
        config: &BftConfig,
        identity: &NetworkIdentity,
        peers: watch::Receiver<Vec<PeerAddress>>,
        policy: Policy,
        registry: &SharedRegistry,
    ) -> Result<Handle, BoxError>;

    /// Runs CPU-bound work as one of `tasks`.
    fn spawn_blocking(&self, tasks: &mut JoinSet<()>, work: Box<dyn FnOnce() + Send>);

    /// Returns the key that signed a digest, as [`Signature::recover`] does.
    fn recover(&self, digest: B256, signature: &Signature) -> Option<Address>;
}

/// The storage of the consensus WAL. It is generic so that the engine's message types stay private.
#[async_trait]
pub trait WalStorage: Send + Sync + 'static {
    /// Starts the actor that serves Malachite's WAL requests.
    ///
    /// # Errors
    /// The WAL cannot be opened.
    async fn start_wal<C: Context, K: WalCodec<C>>(
        &self,
        context: &C,
        codec: K,
        path: &Path,
        registry: &SharedRegistry,
        supervisor: NodeRef,
    ) -> Result<WalRef<C>, BoxError>;
}

/// A platform with its WAL storage, in a form that can be a trait object.
#[async_trait]
pub(crate) trait Machine: Platform {
    async fn start_engine_wal(
        &self,
        path: &Path,
        registry: &SharedRegistry,
        supervisor: NodeRef,
    ) -> Result<WalRef<Ctx>, BoxError>;
}

#[async_trait]
impl<P: Platform + WalStorage> Machine for P {
    async fn start_engine_wal(
        &self,
        path: &Path,
        registry: &SharedRegistry,
        supervisor: NodeRef,
    ) -> Result<WalRef<Ctx>, BoxError> {
        self.start_wal(&Ctx, Codec, path, registry, supervisor).await
    }
}

/// The platform of a real node.
pub(crate) struct System;

impl Platform for System {
    fn check_port(&self, listen: SocketAddr) -> io::Result<()> {
        // libp2p would silently share the port with another process.
        std::net::TcpListener::bind(listen).map(drop)
    }

    fn start_transport(
        &self,
        config: &BftConfig,
        identity: &NetworkIdentity,
        peers: watch::Receiver<Vec<PeerAddress>>,
        policy: Policy,
        registry: &SharedRegistry,
    ) -> Result<Handle, BoxError> {
        start_libp2p(config, identity, peers, policy, registry)
    }

    fn spawn_blocking(&self, tasks: &mut JoinSet<()>, work: Box<dyn FnOnce() + Send>) {
        tasks.spawn_blocking(work);
    }

    fn recover(&self, digest: B256, signature: &Signature) -> Option<Address> {
        signature.recover(digest).ok()
    }
}

#[async_trait]
impl WalStorage for System {
    async fn start_wal<C: Context, K: WalCodec<C>>(
        &self,
        context: &C,
        codec: K,
        path: &Path,
        registry: &SharedRegistry,
        supervisor: NodeRef,
    ) -> Result<WalRef<C>, BoxError> {
        Ok(spawn_wal_actor(context, codec, path, registry, supervisor).await?)
    }
}
