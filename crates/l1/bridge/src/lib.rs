//! The bridge between L1 and the rollup: attesters, watchers, withdrawal roots, the exit, and a client.
//!
//! | Task | Runs on | Entry point |
//! |---|---|---|
//! | Sign the roots of settled batches | an attester | [`Attester`], [`AttesterHistory`] |
//! | Collect those signatures and record a root | a validator's keeper | [`RootRecorder`], [`collect_attestations`] |
//! | Release the debts of a bridge with a daily limit | a validator's keeper | [`DebtRelease`] |
//! | Monitor the attesters | a validator | [`AttesterWatch`] |
//! | Detect forged deposits and roots | every node | [`FraudWatch`], [`FraudAlarm`], [`FraudLog`] |
//! | Keep the data that an exit or a claim needs | every node | [`ExitRetention`], [`read_withdrawal`] |
//! | Audit all deposits | `ande verify-l1` | [`audit_deposits`] |
//! | Deposit, withdraw and claim | `ande bridge` | [`client`] |
//!
//! The block rules of the bridge are in `ande-execution`. `ande-l1` reads the contract's state, and
//! `ande-sync` rolls a data directory back to the exit state.

mod attester;
mod attester_client;
mod attester_data;
mod attester_history;
mod attester_watch;
pub mod client;
mod debt_release;
mod deposit_audit;
mod error;
mod exit_retention;
mod fraud_alarm;
mod fraud_log;
mod fraud_watch;
mod parts;
mod root_recorder;
mod withdrawals;

pub use attester::Attester;
pub use attester_client::{Attest, AttestError, NoSignature, collect_attestations};
pub use attester_history::{AttesterHistory, HistoryError};
pub use attester_watch::AttesterWatch;
pub use debt_release::DebtRelease;
pub use deposit_audit::{DepositCheck, Deposits, audit_deposits};
pub use error::BridgeError;
pub use exit_retention::{ExitRetention, exit_height_to_keep};
pub use fraud_alarm::FraudAlarm;
pub use fraud_log::{FraudLog, is_held};
pub use fraud_watch::FraudWatch;
pub use parts::BridgeParts;
pub use root_recorder::RootRecorder;
pub use withdrawals::read_withdrawal;
