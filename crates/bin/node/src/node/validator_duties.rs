//! Starts a validator's services for the forced queue, hard forks, tips and fees.

use ande_batcher::{Ledger, ReportReader};
use ande_keeper::{
    ForkSignaller, ValidatorParts, claim_payouts, follow_tip_recipient, watch_fee_reports,
    watch_forced_queue,
};
use ande_l1::{L1Reader, TxManager};
use tokio::sync::watch;

use super::{Node, chain::ChainServices, services::Services};
use crate::error::NodeError;

/// Starts nothing on a node without a validator key. `is_voter` is false if the validator has
/// departed, or if `rewind` has pinned the node.
///
/// # Errors
/// An L1 endpoint is invalid.
pub(super) fn start(
    node: &Node,
    chain: &ChainServices,
    transactions: &TxManager,
    ledger: &Ledger,
    is_voter: bool,
    services: &mut Services,
) -> Result<(), NodeError> {
    let Some(signer) = node.keys.signer() else { return Ok(()) };
    let config = &node.config;
    let parts = ValidatorParts {
        signer,
        key: node.signer(),
        store: node.store.clone(),
        l1: node.l1.clone(),
        config: config.l1.clone(),
        transactions: transactions.clone(),
        peers: node.peer_client.clone(),
    };
    services.spawn_until_stop(
        "forced queue",
        watch_forced_queue(parts.clone(), chain.shared_forced.clone()),
    );
    let Some(key) = node.signer.as_ref().filter(|_| is_voter) else { return Ok(()) };
    if let (Some(contract), Some(evm)) = (chain.execution.forks.contract, chain.execution.reader())
    {
        let signaller = ForkSignaller {
            node: parts.clone(),
            contract,
            statements: key.statements.clone(),
            config: config.clone(),
            evm,
            reader: L1Reader::connect(config.l1.clone())?,
        };
        services.spawn_until_stop("fork signal", signaller.run(node.forks.subscribe()));
    }
    if config.fee_recipient.is_none() {
        let tips =
            follow_tip_recipient(parts.clone(), chain.fee_recipient.clone(), node.finances.clone());
        services.spawn_until_stop("tip recipient", tips);
    }
    let Some(evm) = chain.evm_with_fees() else { return Ok(()) };
    let reader = ReportReader::new(transactions.client(), ledger.clone(), config.l1.consensus);
    let (pay_to, payee) = watch::channel(None);
    let reports =
        watch_fee_reports(parts.clone(), evm.clone(), reader, payee, chain.reports.clone());
    services.spawn_until_stop("fee reports", reports);
    if config.batcher.enabled {
        services.spawn_until_stop("fee payouts", claim_payouts(parts, evm, pay_to));
    }
    Ok(())
}
