//! Verifies a pool and reads its state.

use alloy::{
    primitives::{Address, B256, U256},
    providers::{DynProvider, Provider as _},
};
use ande_contracts::{AndePool::AndePoolInstance, AndePoolFactory, CREATE2_FACTORY};
use ande_primitives::forks::date;
use eyre::{ContextCompat as _, Result, ensure};
use serde::Serialize;

use crate::{amount::format_tokens, deployment::Deployment, validators::RegisteredValidator};

/// The CREATE2 salt of the factory.
pub(super) const FACTORY_SALT: B256 = B256::ZERO;

/// Returns the address of `AndePoolFactory`, which follows from its code and is the same on every L1.
pub(super) fn factory_address() -> Address {
    CREATE2_FACTORY.create2_from_code(FACTORY_SALT, &AndePoolFactory::BYTECODE)
}

/// `AndePool.Stage`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Stage {
    /// The pool takes deposits.
    Open,
    /// The pool's validator is registered.
    Staked,
    /// The validator has left, and its stake is still locked.
    Unbonding,
    /// The pool has ended and pays out.
    Redeemable,
}

/// A genuine pool, and its state when it was read. Amounts are in token wei.
#[derive(Debug)]
pub struct Pool {
    /// The pool's contract.
    pub contract: AndePoolInstance<DynProvider>,
    /// The stake token.
    pub token: Address,
    /// The account that created the pool.
    pub operator: Address,
    /// The stage of the pool's life.
    pub stage: Stage,
    pub(super) capacity: U256,
    /// The time from which anyone may end the pool.
    pub exit_time: u64,
    /// `None` before the launch.
    pub validator: Option<RegisteredValidator>,
    /// The validator was slashed, and `recordSlash` can still protect the rest of the bond.
    pub(super) has_unrecorded_slash: bool,
    unlock_time: u64,
}

impl Pool {
    /// Reads the pool at `address`.
    ///
    /// # Errors
    /// The factory did not create the pool, or created it for another chain.
    pub async fn read(deployment: &Deployment, address: Address) -> Result<Self> {
        verify(deployment, address).await?;
        let consensus = &deployment.consensus;
        let contract = AndePoolInstance::new(address, consensus.provider().clone());
        let stages = [Stage::Open, Stage::Staked, Stage::Unbonding, Stage::Redeemable];
        let stage = stages.get(usize::from(contract.stage().call().await?));
        let view = match contract.validatorId().call().await? {
            0 => None,
            id => Some(consensus.getValidator(id).call().await?),
        };
        let validator = view.as_ref().map(RegisteredValidator::from);
        Ok(Self {
            token: contract.token().call().await?,
            operator: contract.operator().call().await?,
            stage: *stage.wrap_err("the L1 endpoint returned an unknown stage")?,
            capacity: contract.capacity().call().await?,
            exit_time: contract.exitTime().call().await?.saturating_to(),
            has_unrecorded_slash: validator.as_ref().is_some_and(|it| it.status == "tombstoned")
                && consensus.idOfOwner(address).call().await? != 0
                && !contract.slashRecorded().call().await?,
            unlock_time: view.map_or(0, |it| it.unlockTime.saturating_to()),
            validator,
            contract,
        })
    }

    /// Returns the pool's address.
    pub fn address(&self) -> Address {
        *self.contract.address()
    }

    /// Fails unless the pool is in `stage`.
    pub(super) fn require(&self, stage: Stage) -> Result<()> {
        ensure!(self.stage == stage, "nothing was sent, because {}", self.outlook());
        Ok(())
    }

    /// Describes the stage, and the command that leads to the next stage.
    pub fn outlook(&self) -> String {
        let stage = match self.stage {
            Stage::Open => format!(
                "the pool is open for {} more tokens; unless the operator runs `ande pool launch` \
                 before {}, `ande pool redeem` returns all deposits",
                format_tokens(self.capacity),
                date(self.exit_time)
            ),
            Stage::Staked if self.exit_time == 0 => {
                "the pool is staked; anyone can end it now with `ande pool exit`".to_owned()
            }
            Stage::Staked => format!(
                "the pool is staked; anyone can end it with `ande pool exit` from {}",
                date(self.exit_time)
            ),
            Stage::Unbonding if self.unlock_time == 0 => {
                "the pool is unbonding; run `ande pool redeem` once the validator's duty and the \
                 unbonding delay are over"
                    .to_owned()
            }
            Stage::Unbonding => {
                format!(
                    "the pool is unbonding; run `ande pool redeem` from {}",
                    date(self.unlock_time)
                )
            }
            Stage::Redeemable => "the pool has ended; `ande pool redeem` pays out".to_owned(),
        };
        if !self.has_unrecorded_slash {
            return stage;
        }
        format!(
            "{stage}\nthe validator was slashed, and no node has recorded that yet; to keep the rest \
             of its bond, the operator can run `ande pool exit` before the stake unlocks"
        )
    }
}

/// Asks the factory, because an imitation can have the code of a pool and forged storage.
async fn verify(deployment: &Deployment, pool: Address) -> Result<()> {
    let (consensus, factory) = (&deployment.consensus, factory_address());
    let chain = match consensus.provider().get_code_at(factory).await?.is_empty() {
        true => Address::ZERO,
        false => {
            AndePoolFactory::new(factory, consensus.provider()).consensusOf(pool).call().await?
        }
    };
    ensure!(
        !chain.is_zero(),
        "{pool} is not a genuine pool, because the factory {factory} did not create it; send it no \
         tokens, and check the address with the operator"
    );
    ensure!(
        chain == *consensus.address(),
        "{pool} stakes in the consensus contract {chain}, not in {}; send it no tokens unless you \
         trust that contract",
        consensus.address()
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// With other bytecode, `ande` would reject all existing pools as imitations.
    #[test]
    fn the_factory_has_its_documented_address() {
        let page = include_str!("../../../../../docs/validators/pools.md");
        assert!(page.contains(&factory_address().to_string()), "{}", factory_address());
    }
}
