//! The events since the deployment, which name what the contracts cannot list and explain changes.

use alloy::{
    rpc::types::{Filter, Log},
    sol_types::SolEvent,
};
use ande_contracts::{
    AndeBridge::CapSet,
    AndeConsensus::{
        AllowedSet, GuardianSet, OwnershipTransferStarted, OwnershipTransferred, ParamUpdated,
        ParamsEffective, PermissionedDisabled, VerifierSet,
    },
    AndeForks::{Announced, LockedIn, ParametersAnnounced},
};
use ande_l1::LogSpan;
use eyre::Result;

use crate::{
    contracts::AndeTimelock::{CallScheduled, MinDelayChange, RoleGranted, RoleRevoked},
    l1::L1,
    network::launch::Launch,
};

/// The logs of a network's contracts, oldest first.
pub(super) struct Events(Vec<Log>);

impl Events {
    /// Reads the logs. The deployment started in `first_block`.
    pub(super) async fn read(l1: &L1, launch: &Launch, first_block: u64) -> Result<Self> {
        let mut contracts =
            vec![launch.at.core.timelock, launch.at.core.consensus, launch.at.forks];
        contracts.extend(launch.spec.bridge.as_ref().map(|_| launch.at.bridge));
        let filter = Filter::new().address(contracts).event_signature(vec![
            CapSet::SIGNATURE_HASH,
            RoleGranted::SIGNATURE_HASH,
            RoleRevoked::SIGNATURE_HASH,
            MinDelayChange::SIGNATURE_HASH,
            CallScheduled::SIGNATURE_HASH,
            AllowedSet::SIGNATURE_HASH,
            GuardianSet::SIGNATURE_HASH,
            VerifierSet::SIGNATURE_HASH,
            OwnershipTransferStarted::SIGNATURE_HASH,
            OwnershipTransferred::SIGNATURE_HASH,
            PermissionedDisabled::SIGNATURE_HASH,
            ParamUpdated::SIGNATURE_HASH,
            ParamsEffective::SIGNATURE_HASH,
            Announced::SIGNATURE_HASH,
            ParametersAnnounced::SIGNATURE_HASH,
            LockedIn::SIGNATURE_HASH,
        ]);
        let (mut span, mut logs) = (LogSpan::down_to(first_block), Vec::new());
        let mut end = Some(l1.client.latest_number().await?);
        while let Some(found) = span.back(&l1.client, &filter, &mut end).await? {
            logs.extend(found);
        }
        logs.sort_by_key(|log| (log.block_number, log.log_index));
        Ok(Self(logs))
    }

    /// Returns the events of one type.
    pub(super) fn all<E: SolEvent>(&self) -> Vec<E> {
        self.0.iter().filter_map(decode).collect()
    }

    /// Names the transaction of the newest matching event, as the end of a sentence. Returns an empty
    /// text if there is none.
    pub(super) fn cause<E: SolEvent>(&self, matches: impl Fn(&E) -> bool) -> String {
        let newest = self.0.iter().rfind(|log| decode(log).is_some_and(|event| matches(&event)));
        let hash = newest.and_then(|log| log.transaction_hash);
        hash.map(|hash| format!(", by transaction {hash}")).unwrap_or_default()
    }
}

fn decode<E: SolEvent>(log: &Log) -> Option<E> {
    Some(log.log_decode::<E>().ok()?.inner.data)
}
