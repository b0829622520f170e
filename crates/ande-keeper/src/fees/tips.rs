//! Directs a validator's tips to its owner, unless `consensus.fee_recipient` names an account.

use alloy::eips::BlockId;
use alloy_primitives::Address;
use ande_contracts::AndeConsensus;
use ande_l1::{L1Client, L1Error, L1View};
use ande_rpc::Finances;
use futures::FutureExt as _;
use tokio::sync::watch;
use tracing::{debug, info, warn};

use super::{Node, chain::ChainServices, services::Services};

struct Tips {
    client: L1Client,
    consensus: Address,
    signer: Address,
    l1: watch::Receiver<L1View>,
    recipient: watch::Sender<Option<Address>>,
    finances: watch::Sender<Finances>,
    /// The validator's ID, or 0 until it is registered.
    id: u32,
    /// The owner for which the recipient was chosen.
    owner: Option<Address>,
}

/// Starts to follow the owner of the validator that votes with `signer`.
pub(super) fn start(
    node: &Node,
    chain: &ChainServices,
    (client, signer): (L1Client, Address),
    services: &mut Services,
) {
    if node.config.fee_recipient.is_some() {
        return;
    }
    let tips = Tips {
        client,
        consensus: node.config.l1.consensus,
        signer,
        l1: node.l1.clone(),
        recipient: chain.fee_recipient.clone(),
        finances: node.finances.clone(),
        id: 0,
        owner: None,
    };
    let following = node.stop.clone().run_until_cancelled_owned(tips.run());
    services.spawn_steady("tip recipient", following.map(drop));
}

impl Tips {
    async fn run(mut self) {
        loop {
            if let Err(error) = self.update().await {
                debug!(%error, "cannot read the validator's owner, retrying");
            }
            if self.l1.changed().await.is_err() {
                // The failure of the L1 reader stops the node.
                return std::future::pending().await;
            }
        }
    }

    async fn update(&mut self) -> Result<(), L1Error> {
        let Some(owner) = self.read_owner().await?.filter(|it| Some(*it) != self.owner) else {
            return Ok(());
        };
        let chosen = if owner == self.signer {
            Some(owner)
        } else {
            self.client.tip_recipient(owner).await?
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
        self.finances.send_modify(|it| it.fee_recipient = chosen.or(Some(self.signer)));
        self.owner = Some(owner);
        Ok(())
    }

    async fn read_owner(&mut self) -> Result<Option<Address>, L1Error> {
        if self.id == 0 {
            let listed = self.l1.borrow().validator_of(self.signer).map(|it| it.id);
            // During a rotation the list has the new key, while the old key still proposes.
            let call = AndeConsensus::idOfSignerCall { signer: self.signer };
            self.id = match listed {
                Some(id) => id,
                None => self.client.call(self.consensus, &call, BlockId::latest()).await?,
            };
        }
        Ok(self.l1.borrow().validators.iter().find(|it| it.id == self.id).map(|it| it.owner))
    }
}
