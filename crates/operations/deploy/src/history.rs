//! Finds the deployer's transactions on L1, and compares them with the steps.
//!
//! Equal code does not prove an honest deployment, because another constructor can leave the same
//! code with other storage. Equal transactions do. Only the deployer can act during the set-up
//! phase, and its nonces leave no gap for another transaction before the step that ends the phase.

use std::time::{Duration, Instant};

use alloy::primitives::{Address, B256};
use ande_l1::{L1Error, MinedTransaction, unless_refused};
use eyre::{Context as _, Result, ensure};

use crate::{
    journal::{JOURNAL_FILE, Journal, Signed},
    l1::L1,
    step::Step,
};

/// Interval at which L1 is polled for the blocks that confirm a deployment.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const CONFIRMATION_TIMEOUT: Duration = Duration::from_mins(10);

/// The transaction with which the deployer used the nonce of a step.
#[derive(Debug)]
pub(crate) struct Included {
    pub(crate) signed: Signed,
    pub(crate) block: u64,
    block_hash: Option<B256>,
    pub(crate) gas: u64,
    /// A sentence that says why the transaction did not complete the step.
    pub(crate) fault: Option<String>,
}

/// Returns the transactions of all steps whose nonce is used. The first step has the nonce `first`.
pub(crate) async fn read(
    l1: &L1,
    journal: &Journal,
    deployer: Address,
    (first, steps): (u64, &[Step]),
) -> Result<Vec<Included>> {
    let used = l1.client.mined_nonce(deployer).await?;
    let mut included = Vec::new();
    for (nonce, step) in (first..used).zip(steps) {
        match inspect(l1, journal, deployer, nonce, step).await {
            Ok(found) => included.push(found),
            // A reorg has removed the transaction meanwhile.
            Err(_) if l1.client.mined_nonce(deployer).await? <= nonce => break,
            Err(error) => return Err(error),
        }
    }
    Ok(included)
}

/// Like [`read`], but if all nonces are used, waits until their transactions are confirmed.
pub(crate) async fn read_confirmed(
    l1: &L1,
    journal: &Journal,
    deployer: Address,
    steps: (u64, &[Step]),
) -> Result<Vec<Included>> {
    let deadline = Instant::now() + CONFIRMATION_TIMEOUT;
    loop {
        let included = read(l1, journal, deployer, steps).await?;
        let (Some(first), Some(last)) = (included.first(), included.last()) else {
            return Ok(included);
        };
        if included.len() < steps.1.len() {
            return Ok(included);
        }
        let is_confirmed = async |it: &Included| {
            l1.client.is_confirmed(it.block, it.block_hash, l1.confirmations).await
        };
        loop {
            let is_deep = l1.client.latest_number().await? >= last.block + l1.confirmations - 1;
            // `network.json` names the block of the first transaction.
            if is_confirmed(last).await? && is_confirmed(first).await? {
                return Ok(included);
            }
            ensure!(
                Instant::now() < deadline,
                "the endpoint does not confirm {}; running the command again is safe",
                last.signed.hash
            );
            tokio::time::sleep(POLL_INTERVAL).await;
            if is_deep {
                break;
            }
        }
    }
}

/// Finds the transaction with a used nonce, and compares it with its step.
pub(crate) async fn inspect(
    l1: &L1,
    journal: &Journal,
    deployer: Address,
    nonce: u64,
    step: &Step,
) -> Result<Included> {
    let sent = find(l1, journal, deployer, nonce).await.wrap_err_with(|| {
        format!(
            "cannot find the transaction of the deployer {deployer} with nonce {nonce}; try again, \
             use the network's {JOURNAL_FILE} or an archive node, or for a new network use an \
             unused deployer"
        )
    })?;
    let (hash, block) = (sent.hash, sent.block());
    let result = l1.client.result_of(&sent).await;
    let result = result.wrap_err_with(|| format!("L1 has no receipt of {hash} yet; try again"))?;
    let is_step = (sent.to, &sent.input) == (step.to, &step.input);
    let is_filler = sent.to == Some(deployer) && sent.input.is_empty();
    let fault = match step.shared() {
        Some(_) if is_step && result.is_success => None,
        // Somebody else may have deployed the contract first.
        Some(address) if is_step || is_filler => {
            (!l1.has_code(address).await?).then_some("did not create its contract")
        }
        _ if !is_step => Some("differs from what the file and this version of ande describe"),
        _ => (!result.is_success).then_some("reverted"),
    };
    Ok(Included {
        signed: Signed { nonce, hash, block: Some(block) },
        block,
        block_hash: sent.block_hash,
        gas: result.gas_used,
        fault: fault.map(|it| format!("transaction {} ({}, {hash}) {it}", nonce + 1, step.title)),
    })
}

/// Returns the transaction with which the deployer used a nonce. A block number finds it for as long
/// as the endpoint keeps the block, a hash for about a year, and a search only in recent state.
async fn find(
    l1: &L1,
    journal: &Journal,
    deployer: Address,
    nonce: u64,
) -> Result<MinedTransaction, L1Error> {
    let (client, signed) = (&l1.client, journal.signed_for(nonce));
    for block in signed.iter().filter_map(|it| it.block) {
        if let Some(sent) = client.transaction_in(block, deployer, nonce).await? {
            return Ok(sent);
        }
    }
    for Signed { hash, .. } in signed {
        let receipt = unless_refused(client.receipt(hash).await)?.flatten();
        if let Some(block) = receipt.and_then(|it| it.block_number)
            && let Some(sent) = client.transaction_in(block, deployer, nonce).await?
        {
            return Ok(sent);
        }
    }
    client.transaction_with_nonce(deployer, nonce).await
}
