//! Uses the block that an external execution client builds as the basis of a proposal.

use alloy_rlp::Encodable as _;
use ande_execution::{Attributes, Payload, PayloadStatus};
use ande_primitives::{Transactions, with_causes};
use tracing::{info, warn};

use super::{
    Chain,
    ordering::{base_fee, reorder, validate_order},
};

/// The input from which a proposal is made.
#[derive(Debug)]
pub(crate) enum Material {
    /// A block from the execution client that passes validation.
    Block(Payload),
    /// Transactions, for the embedded EVM to build a block of.
    Transactions(Transactions),
}

/// The result of validating a block from the execution client.
enum ClientBlockVerdict {
    Good(Payload),
    /// The block breaks a rule of the chain. Holds its transactions in valid order, and the reason.
    Rebuild(Transactions, String),
}

impl Chain {
    /// Requests a block from the execution client, if the client is configured to build, and
    /// validates the block as the other validators will.
    ///
    /// A builder chooses the transactions of a block, but not their order. If the client's order or
    /// header breaks a rule of this chain, the block is rebuilt from the client's transactions.
    /// `chosen` goes into the block only if the client gives no usable selection.
    pub(crate) async fn ask_client(
        &self,
        attributes: &Attributes,
        chosen: Transactions,
        room: usize,
    ) -> Material {
        let metrics = &self.parts.metrics;
        let outcome = match self.parts.executor.client_block(attributes, &chosen).await {
            Ok(None) => return Material::Transactions(chosen),
            Ok(Some(payload)) => {
                self.validate_client_block(attributes, payload, &chosen, room).await
            }
            Err(error) => Err(with_causes(&error)),
        };
        let height = attributes.number;
        match outcome {
            Ok(ClientBlockVerdict::Good(payload)) => {
                metrics.client_blocks_taken.inc();
                Material::Block(payload)
            }
            Ok(ClientBlockVerdict::Rebuild(transactions, reason)) => {
                metrics.client_blocks_rebuilt.inc();
                info!(
                    height,
                    reason, "rebuilding the execution client's block with the embedded EVM"
                );
                Material::Transactions(transactions)
            }
            Err(reason) => {
                metrics.client_builds_failed.inc();
                warn!(
                    height,
                    reason,
                    "the execution client gave no usable block; building with the embedded EVM"
                );
                Material::Transactions(chosen)
            }
        }
    }

    /// # Errors
    /// The reason why the block is unusable.
    async fn validate_client_block(
        &self,
        attributes: &Attributes,
        payload: Payload,
        chosen: &Transactions,
        limit: usize,
    ) -> Result<ClientBlockVerdict, String> {
        if payload.transactions.is_empty() && !chosen.is_empty() {
            return Err("its block is empty although transactions are pending".into());
        }
        let omitted = self.omissions.lock().record(chosen.hashes(), payload.transactions.hashes());
        if omitted > 0 {
            return Err(format!(
                "it omitted {omitted} pending transactions twice in a row; compare the client's \
                 minimum tip (geth: --miner.gasprice) with pool.min_tip"
            ));
        }
        let bytes = payload.transactions.length();
        if bytes > limit {
            return Err(format!("{bytes} bytes of transactions exceed the limit of {limit}"));
        }
        let known = self.parts.pool.check_transactions(&payload.transactions).await?;
        let base_fee = base_fee(&payload).map_err(|error| error.to_string())?;
        if let Err(reason) = validate_order(&known, base_fee) {
            let ordered = reorder(&known, &payload.transactions, base_fee);
            return Ok(ClientBlockVerdict::Rebuild(ordered.cloned().collect(), reason));
        }
        match self.parts.executor.validate(attributes, &payload).await {
            Ok(PayloadStatus::Valid) => Ok(ClientBlockVerdict::Good(payload)),
            Ok(PayloadStatus::Invalid(reason)) => {
                Ok(ClientBlockVerdict::Rebuild(payload.transactions, reason))
            }
            Ok(PayloadStatus::Syncing(reason)) => Err(reason),
            Err(error) => Err(with_causes(&error)),
        }
    }
}
