//! Records the slash of a delegation pool's validator before anybody can claim its stake. Without
//! the record, the pool's operator would lose the rest of its bond (rule R178).

use std::{collections::BTreeMap, time::Instant};

use alloy::{eips::BlockId, sol_types::SolCall as _};
use ande_contracts::AndePool::{recordSlashCall, slashRecordedCall};
use ande_l1::{L1View, TxRequest, ValidatorInfo, ValidatorStatus};
use tracing::{debug, info};

use super::{CHECK_INTERVAL, Keeper, Sent};
use crate::{
    BatcherError,
    turn::{accuser_rank, step},
};

/// The gas limit of `recordSlash`. Any contract can own a validator and pose as a pool, so a node
/// does not estimate the gas, and sends the call only once.
const RECORD_GAS: u64 = 500_000;

/// When this node next looks at the owner of each slashed validator, or `None` after its call.
pub(super) type SlashTurns = BTreeMap<u32, Option<Instant>>;

impl Keeper {
    /// Calls `recordSlash` on a pool that has not recorded its validator's slash.
    pub(super) async fn record_slash(&mut self, view: &L1View) -> Result<bool, BatcherError> {
        for ValidatorInfo { id, owner, signer, stake, status, .. } in &view.validators {
            if *status != ValidatorStatus::Tombstoned || stake.is_zero() {
                continue;
            }
            if !self.turns.slashed.contains_key(id) {
                let Some(set) = self.store.last_set().await? else { return Ok(false) };
                let rank = accuser_rank(&set.committee, (*id).into(), self.own, *signer);
                let wait = step(self.takeover, view).saturating_mul(rank);
                self.turns.slashed.insert(*id, Some(Instant::now() + wait));
            }
            if self.turns.slashed[id].is_none_or(|at| Instant::now() < at) {
                continue;
            }
            self.turns.slashed.insert(*id, Some(Instant::now() + CHECK_INTERVAL));
            // The call fails if the owner is not a pool.
            let client = self.transactions.client();
            if !matches!(
                client.call(*owner, &slashRecordedCall, BlockId::latest()).await,
                Ok(false)
            ) {
                continue;
            }
            let call = TxRequest::call(*owner, recordSlashCall.abi_encode().into());
            let request = TxRequest { gas_limit: Some(RECORD_GAS), ..call };
            match Sent::from_result(
                self.transactions.send(&format!("slash:{owner}"), &request).await,
            )? {
                Sent::Done => {
                    info!(validator = id, pool = %owner, "recorded the slash in the pool")
                }
                Sent::Refused(reverted) => {
                    debug!(validator = id, pool = %owner, %reverted, "the slash was not recorded");
                }
            }
            self.turns.slashed.insert(*id, None);
            return Ok(true);
        }
        Ok(false)
    }
}
