//! The observations of a node's bridge services, for the status document.

use std::{collections::BTreeMap, time::Instant};

use alloy_primitives::Address;

use crate::AttesterState;

/// The facts about the bridge that L1 does not show.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BridgeProgress {
    /// Set while the rollup has withdrawals that no record on L1 covers.
    pub unrecorded: Option<Unrecorded>,
    /// Each attester's last response, with the cause of a failure. Only validators ask the attesters.
    pub attesters: BTreeMap<Address, (AttesterState, Option<String>)>,
    /// The batch of this node's last record and the contract's error, if the contract rejected it.
    pub rejection: Option<(u64, String)>,
}

/// Withdrawals that wait for the next record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unrecorded {
    /// When this node first saw them wait.
    pub since: Instant,
    /// The latest block at that time. A record of any later block covers them.
    pub height: u64,
}
