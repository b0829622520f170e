//! Connects the signing and collecting of acceptances to the node's mempool, key and peers.

use std::sync::Arc;

use alloy_primitives::{B256, U256};
use ande_execution::EvmReader;
use ande_primitives::{Acceptance, Era, Height};
use ande_rpc::delay::{Collector, HttpValidators, Issuer, Mempool};
use ande_sequencer::TransactionPool;

use super::{Node, chain::ChainServices};
use crate::error::NodeError;

/// Returns the service behind `ande_getAcceptances` and its peer route.
///
/// # Errors
/// The HTTP client cannot be set up.
pub(super) fn collector(node: &Node, chain: &ChainServices) -> Result<Arc<Collector>, NodeError> {
    let (pool, evm, domain) = (chain.pool.clone(), chain.execution.reader(), node.config.domain());
    let mempool = Arc::new(NodeMempool { pool, evm, era: node.era });
    let issuer = node.signer.as_ref().map(|key| {
        Issuer::new(key.statements.clone(), domain.clone(), mempool.clone(), node.metrics.clone())
    });
    let validators =
        HttpValidators::new(node.peer_client.clone(), node.directory.targets(), node.unseated())?;
    Ok(Arc::new(Collector::new(issuer, Box::new(validators), mempool, domain, node.era)))
}

#[derive(Debug)]
struct NodeMempool {
    pool: Arc<TransactionPool>,
    /// Without a state, the node cannot tell whether a transaction is executable.
    evm: Option<EvmReader>,
    era: Era,
}

impl Mempool for NodeMempool {
    fn accept(&self, tx_hash: B256) -> Option<Acceptance> {
        let (transaction, evm) = (self.pool.includable(tx_hash)?, self.evm.as_ref()?);
        // The mempool learns of a block a moment after the state does.
        let height = evm.head().number;
        let account = evm.account(height, transaction.sender()).ok()?;
        let is_executable =
            account.nonce == transaction.nonce() && account.balance >= transaction.cost();
        is_executable.then(|| Acceptance {
            era: self.era,
            height: Height(height),
            timestamp_ms: ande_util::clock::now_ms(),
            tx_hash,
            sender: transaction.sender(),
            nonce: transaction.nonce(),
            max_fee_per_gas: U256::from(transaction.max_fee_per_gas()),
            max_cost: transaction.cost(),
        })
    }
}
