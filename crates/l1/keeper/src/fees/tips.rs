//! Directs a validator's tips to its owner, unless `consensus.fee_recipient` names an account.

use alloy::eips::BlockId;
use alloy_primitives::Address;
use ande_contracts::AndeConsensus;
use ande_l1::L1Error;
use ande_rpc::Finances;
use tokio::sync::watch;
use tracing::{debug, info, warn};

use crate::parts::ValidatorParts;

struct Tips {
    node: ValidatorParts,
    recipient: watch::Sender<Option<Address>>,
    finances: watch::Sender<Finances>,
    /// The validator's ID, or 0 until it is registered.
    id: u32,
    /// The owner for which the recipient was chosen.
    owner: Option<Address>,
}

/// Keeps `recipient` at the account that the validator's current owner controls on L2. Never returns.
pub async fn follow_tip_recipient(
    node: ValidatorParts,
    recipient: watch::Sender<Option<Address>>,
    finances: watch::Sender<Finances>,
) {
    Tips { node, recipient, finances, id: 0, owner: None }.run().await;
}

impl Tips {
    async fn run(mut self) {
        loop {
            if let Err(error) = self.update().await {
                debug!(%error, "cannot read the validator's owner, retrying");
            }
            if self.node.l1.changed().await.is_err() {
                // The failure of the L1 reader stops the node.
                return std::future::pending().await;
            }
        }
    }

    async fn update(&mut self) -> Result<(), L1Error> {
        let Some(owner) = self.read_owner().await?.filter(|it| Some(*it) != self.owner) else {
            return Ok(());
        };
        let chosen = if owner == self.node.signer {
            Some(owner)
        } else {
            self.node.transactions.client().tip_recipient(owner).await?
        };
        match chosen {
            Some(recipient) => info!(%recipient, "chose the recipient of this validator's tips"),
            None => warn!(
                %owner,
                "the owner is a contract that may not exist on the rollup, so the voting key gets \
                 the tips: set consensus.fee_recipient"
            ),
        }
        self.recipient.send_replace(chosen);
        self.finances.send_modify(|it| it.fee_recipient = chosen.or(Some(self.node.signer)));
        self.owner = Some(owner);
        Ok(())
    }

    async fn read_owner(&mut self) -> Result<Option<Address>, L1Error> {
        if self.id == 0 {
            let listed = self.node.l1.borrow().validator_of(self.node.signer).map(|it| it.id);
            // During a rotation the list has the new key, while the old key still proposes.
            let call = AndeConsensus::idOfSignerCall { signer: self.node.signer };
            self.id = match listed {
                Some(id) => id,
                None => {
                    self.node
                        .transactions
                        .client()
                        .call(self.node.config.consensus, &call, BlockId::latest())
                        .await?
                }
            };
        }
        Ok(self.node.l1.borrow().validators.iter().find(|it| it.id == self.id).map(|it| it.owner))
    }
}
