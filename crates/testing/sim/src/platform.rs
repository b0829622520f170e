//! A simulated process as the consensus engine's platform.

use std::{io, marker::PhantomData, net::SocketAddr, path::Path, sync::Arc};

use alloy_primitives::{Address, B256};
use ande_consensus_api::PeerAddress;
use ande_consensus_bft::{
    BftConfig,
    platform::{Platform, Policy, WalStorage},
};
use ande_primitives::Signature;
use async_trait::async_trait;
use malachitebft_core_types::Context;
use malachitebft_engine::{
    node::NodeRef,
    wal::{WalCodec, WalRef},
};
use malachitebft_metrics::SharedRegistry;
use malachitebft_network::{BoxError, NetworkIdentity, handle::Handle};
use ractor::Actor;
use tokio::{sync::watch, task::JoinSet};

use crate::{process::Process, wal::WalActor};

pub(crate) struct Simulated(pub(crate) Arc<Process>);

impl Platform for Simulated {
    fn check_port(&self, _: SocketAddr) -> io::Result<()> {
        Ok(())
    }

    fn start_transport(
        &self,
        _: &BftConfig,
        _: &NetworkIdentity,
        _: watch::Receiver<Vec<PeerAddress>>,
        policy: Policy,
        _: &SharedRegistry,
    ) -> Result<Handle, BoxError> {
        self.0.check_running()?;
        Ok(self.0.world.network.listen(self.0.clone(), policy))
    }

    fn spawn_blocking(&self, tasks: &mut JoinSet<()>, work: Box<dyn FnOnce() + Send>) {
        tasks.spawn(async move { work() });
    }

    fn recover(&self, digest: B256, signature: &Signature) -> Option<Address> {
        let issuer = self.0.world.keys.iter().find(|key| key.has_issued(digest, signature));
        issuer.map(|key| key.address).or_else(|| signature.recover(digest).ok())
    }
}

#[async_trait]
impl WalStorage for Simulated {
    async fn start_wal<C: Context, K: WalCodec<C>>(
        &self,
        _: &C,
        codec: K,
        _: &Path,
        _: &SharedRegistry,
        _: NodeRef,
    ) -> Result<WalRef<C>, BoxError> {
        let actor = WalActor { process: self.0.clone(), codec, context: PhantomData };
        Ok(Actor::spawn(None, actor, ()).await?.0)
    }
}
