//! Registered validators.

use alloy::{
    eips::{BlockId, eip7702::constants::EIP7702_DELEGATION_DESIGNATOR},
    primitives::{Address, U256},
};
use ande_contracts::{AndeConsensus, AndePool};
use ande_primitives::NodeId;
use serde::{Deserialize, Serialize};

use crate::{L1Client, L1Error};

/// Validators asked for in one call.
const PAGE: u32 = 64;

/// Life cycle of a validator, as the contract names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ValidatorStatus {
    /// Not registered.
    None,
    /// In the next sets.
    Active,
    /// Out for downtime until it returns.
    Jailed,
    /// Leaving.
    Exiting,
    /// Out for ever after a contradiction.
    Tombstoned,
    /// Gone.
    Exited,
}

impl From<u8> for ValidatorStatus {
    fn from(status: u8) -> Self {
        match status {
            1 => Self::Active,
            2 => Self::Jailed,
            3 => Self::Exiting,
            4 => Self::Tombstoned,
            5 => Self::Exited,
            _ => Self::None,
        }
    }
}

/// A registered validator. Endpoint and ids were chosen by its owner: hostile until proven.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ValidatorInfo {
    /// Contract id.
    pub id: u32,
    /// Account that owns the stake.
    pub owner: Address,
    /// Consensus key.
    pub signer: Address,
    /// Node identity.
    pub node_id: NodeId,
    /// Public HTTP endpoint.
    pub rpc_endpoint: String,
    /// Stake in token wei.
    pub stake: U256,
    /// Weight that the next set would give it.
    pub weight: U256,
    /// Life cycle.
    pub status: ValidatorStatus,
}

impl From<AndeConsensus::ValidatorView> for ValidatorInfo {
    fn from(view: AndeConsensus::ValidatorView) -> Self {
        Self {
            id: view.id,
            owner: view.owner,
            signer: view.signer,
            node_id: NodeId(view.p2pPeerId),
            rpc_endpoint: view.rpcEndpoint,
            stake: view.stake,
            weight: view.weight,
            status: view.status.into(),
        }
    }
}

impl L1Client {
    /// Returns the default recipient of a validator's tips: its owner, or the operator of the pool
    /// that owns it. Returns `None` if that is a contract such as a Safe, because nobody may control
    /// the same address on the rollup.
    ///
    /// # Errors
    /// L1 cannot be read.
    pub async fn tip_recipient(&self, owner: Address) -> Result<Option<Address>, L1Error> {
        if self.has_private_key(owner).await? {
            return Ok(Some(owner));
        }
        let operator = match self.call(owner, &AndePool::operatorCall {}, BlockId::latest()).await {
            Err(L1Error::Reverted(_) | L1Error::NoCode(_) | L1Error::WrongAnswer { .. }) => {
                return Ok(None);
            }
            operator => operator?,
        };
        Ok((!operator.is_zero() && self.has_private_key(operator).await?).then_some(operator))
    }

    async fn has_private_key(&self, account: Address) -> Result<bool, L1Error> {
        let code = self.code(account).await?;
        Ok(code.is_empty() || code.starts_with(&EIP7702_DELEGATION_DESIGNATOR))
    }
}

/// All registered validators at a block, by id.
///
/// # Errors
/// When the chain cannot be asked.
pub(crate) async fn read_validators(
    client: &L1Client,
    consensus: Address,
    at: BlockId,
) -> Result<Vec<ValidatorInfo>, L1Error> {
    let mut validators: Vec<ValidatorInfo> = Vec::new();
    loop {
        // Ids start at 1 and are dense.
        let from = u32::try_from(validators.len()).unwrap_or(u32::MAX).saturating_add(1);
        let call = AndeConsensus::getValidatorsCall { from, count: PAGE };
        let page = client.call(consensus, &call, at).await?;
        let full = page.len() == PAGE as usize;
        validators.extend(page.into_iter().map(ValidatorInfo::from));
        if !full {
            return Ok(validators);
        }
    }
}
