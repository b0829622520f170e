//! Opens the executor, the mempool and the chain of a node.

use std::sync::Arc;

use alloy_primitives::Address;
use ande_config::Genesis;
use ande_consensus_api::{BatchRoom, View};
use ande_execution::{EvmReader, MIN_CLIENT_BLOCK_TIME};
use ande_primitives::{
    MAX_COMMITTEE,
    forks::{Fork, ForkOutlook},
};
use ande_sequencer::{
    Chain, ChainParts, Gossip, GossipPace, Ingress, Membership, NextReports, Ordering, SenderCache,
    SequencerConfig, TransactionPool,
};
use ande_sync::execution::{self, Execution};
use ande_txpool::{Pool, PoolLimits};
use tokio::sync::watch;

use super::Node;
use crate::error::NodeError;

pub(super) struct ChainServices {
    pub(super) chain: Arc<Chain>,
    pub(super) ingress: Arc<Ingress>,
    pub(super) pool: Arc<TransactionPool>,
    pub(super) execution: Execution,
    /// The readiness of the validators for upcoming forks.
    pub(super) outlook: watch::Sender<ForkOutlook>,
    /// The number of forced queue entries that the other validators know.
    pub(super) shared_forced: watch::Sender<u64>,
    /// The fee reports that may come next.
    pub(super) reports: watch::Sender<NextReports>,
    /// The account that gets the tips of this node's blocks, in place of the voting key.
    pub(super) fee_recipient: watch::Sender<Option<Address>>,
    /// The capacity that is left in the next batch.
    pub(super) batch_room: watch::Sender<Option<BatchRoom>>,
}

impl ChainServices {
    /// Returns the EVM if the genesis file schedules fees.
    pub(super) fn evm_with_fees(&self) -> Option<EvmReader> {
        self.execution.reader().filter(|evm| evm.fee_schedule().enabled().next().is_some())
    }
}

/// Opens the executor, the mempool and the chain.
///
/// # Errors
/// The stored data is damaged or belongs to another chain, or the execution client cannot be used.
pub(super) async fn open(
    node: &Node,
    genesis: Genesis,
    view: watch::Receiver<View>,
) -> Result<ChainServices, NodeError> {
    let Node { config, keys, store, metrics, .. } = node;
    let fee_recipient = watch::Sender::new(config.fee_recipient);
    let sequencer = SequencerConfig {
        fee_recipient: fee_recipient.subscribe(),
        ..sequencer_config(node, &genesis)
    };
    let senders = Arc::new(SenderCache::new());
    let client = execution::client(config, keys.client.clone()).map_err(NodeError::Client)?;
    let for_blocks = store.clone().for_consensus();
    let execution = execution::open(genesis, client, config, &for_blocks, senders.clone()).await?;
    execution.check_state(store).await?;
    node.forks.send_replace(execution.forks.clone());
    let limits = PoolLimits { block_gas_limit: execution.gas_limit, ..config.pool.clone() };
    let pool = Arc::new(
        TransactionPool::open(
            Pool::new(limits, execution.accounts.clone()),
            store.clone(),
            &sequencer,
            senders,
            metrics.clone(),
        )
        .await?,
    );
    let gossip = Gossip::spawn(
        node.peer_client.clone(),
        node.directory.targets(),
        GossipPace { block_time: sequencer.block_time.clone(), view },
        metrics,
        node.stop.clone(),
    );
    let mut ingress = Ingress::new(pool.clone(), gossip);
    if config.settles() {
        ingress = ingress.refusing(keys.node.id(), config.max_unposted_time, node.l1.clone());
    }
    if config.fee_recipient.is_some() && execution.forks.schedule().at(u64::MAX) < Fork::Prague {
        tracing::warn!(
            "consensus.fee_recipient takes effect with Prague; until then tips go to the signer"
        );
    }
    let outlook = watch::Sender::new(execution.forks.outlook(u64::MAX, None, &[]));
    let shared_forced = watch::Sender::new(0);
    let (batch_room, reports) = (watch::Sender::default(), watch::Sender::default());
    let chain = Chain::open(ChainParts {
        config: sequencer,
        signer: keys.signer().unwrap_or_default(),
        domain: config.domain(),
        store: store.clone(),
        era: node.era,
        until: config.until(),
        executor: execution.executor.clone(),
        forks: outlook.subscribe(),
        pool: pool.clone(),
        l1: node.l1.clone(),
        shared_forced: shared_forced.subscribe(),
        reports: reports.subscribe(),
        batch_room: batch_room.subscribe(),
        membership: node.members.clone().map(|members| members as Arc<dyn Membership>),
        metrics: metrics.clone(),
    });
    Ok(ChainServices {
        chain: Arc::new(chain.await?),
        ingress: Arc::new(ingress),
        pool,
        execution,
        outlook,
        shared_forced,
        reports,
        fee_recipient,
        batch_room,
    })
}

fn sequencer_config(node: &Node, genesis: &Genesis) -> SequencerConfig {
    let config = &node.config;
    SequencerConfig {
        block_time: node.scheduled(|it| it.block_time),
        heartbeat: node.scheduled(|it| it.heartbeat),
        max_block_bytes: node.scheduled(|it| it.batcher.max_block_transaction_bytes(MAX_COMMITTEE)),
        fill_from_bytes: config.fill_from_bytes,
        max_unposted_bytes: config.max_unposted_bytes,
        // Validators can check the order inside a block only where tips have a meaning.
        ordering: match genesis {
            Genesis::Evm(..) => Ordering::TipDescending,
            Genesis::None(_) => Ordering::Arrival,
        },
        takes_unprotected: genesis.takes_unprotected(),
        bridge: genesis.bridge(),
        // Some node of the cluster may have an external execution client.
        own_second: node.scheduled(|it| it.block_time >= MIN_CLIENT_BLOCK_TIME),
        enforces_lists: node.scheduled(|it| it.enforces_lists),
        audits_forced: config.attester.is_some(),
        forced_settling: config.l1.propagation_time(),
        ..SequencerConfig::new(config.chain.l2_chain_id)
    }
}
