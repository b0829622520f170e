//! Records the slash of a delegation pool's validator before anybody can claim its stake. Without
//! the record, the pool's operator would lose the rest of its bond (rule R178).

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use alloy::{eips::BlockId, sol_types::SolCall as _};
use ande_contracts::AndePool::{recordSlashCall, slashRecordedCall};
use ande_l1::{
    CallOutcome, L1View, MaintenanceError, MaintenanceSender, TxRequest, ValidatorInfo,
    ValidatorStatus,
};
use tracing::{debug, info};

use crate::evidence::accuser_rank;

const CHECK_INTERVAL: Duration = Duration::from_secs(30);
/// The gas limit of `recordSlash`. Any contract can own a validator and pose as a pool, so a node
/// does not estimate the gas, and sends the call only once.
const RECORD_GAS: u64 = 500_000;

#[derive(Default)]
pub(crate) struct PoolSlashes {
    /// When this node next checks the owner of each slashed validator, or `None` after its call.
    slashed: BTreeMap<u32, Option<Instant>>,
}

impl PoolSlashes {
    /// Calls `recordSlash` on a pool that has not recorded its validator's slash.
    pub(crate) async fn record_slash(
        &mut self,
        sender: &MaintenanceSender,
        view: &L1View,
    ) -> Result<bool, MaintenanceError> {
        for ValidatorInfo { id, owner, signer, stake, status, .. } in &view.validators {
            if *status != ValidatorStatus::Tombstoned || stake.is_zero() {
                continue;
            }
            if !self.slashed.contains_key(id) {
                let Some(set) = sender.store.last_set().await? else { return Ok(false) };
                let rank = accuser_rank(&set.committee, (*id).into(), sender.validator, *signer);
                let wait = sender.takeover_delay(view).saturating_mul(rank);
                self.slashed.insert(*id, Some(Instant::now() + wait));
            }
            if self.slashed[id].is_none_or(|at| Instant::now() < at) {
                continue;
            }
            self.slashed.insert(*id, Some(Instant::now() + CHECK_INTERVAL));
            // The call fails if the owner is not a pool.
            let client = sender.transactions.client();
            if !matches!(
                client.call(*owner, &slashRecordedCall, BlockId::latest()).await,
                Ok(false)
            ) {
                continue;
            }
            let call = TxRequest::call(*owner, recordSlashCall.abi_encode().into());
            let request = TxRequest { gas_limit: Some(RECORD_GAS), ..call };
            match CallOutcome::from_result(
                sender.transactions.send(&format!("slash:{owner}"), &request).await,
            )? {
                CallOutcome::Succeeded => {
                    info!(validator = id, pool = %owner, "recorded the slash in the pool")
                }
                CallOutcome::Rejected(reverted) => {
                    debug!(validator = id, pool = %owner, %reverted, "the slash was not recorded");
                }
            }
            self.slashed.insert(*id, None);
            return Ok(true);
        }
        Ok(false)
    }
}
