//! Alerts about the settlement chain (L1), its contracts and batch posting.

mod l1;
mod posting;
mod validators;

use crate::Alert;

pub(super) const ALERTS: &[Alert] = &[
    l1::SETTLEMENT_DOWN,
    l1::SETTLEMENT_ENDPOINTS,
    l1::SETTLEMENT_NOT_FINAL,
    validators::WAITING_FOR_SET,
    posting::FORCED_LATE,
    posting::BATCH_LAG,
    posting::BATCHES_NOT_CUT,
    posting::POST_FAILURES,
    posting::SIGNER_BALANCE_LOW,
    validators::VALIDATOR_JAILED,
];
