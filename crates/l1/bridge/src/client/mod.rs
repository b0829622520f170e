//! The bridge for its users: reads its state, checks and sends deposits, withdrawals and claims,
//! and finds an account's funds for an exit.
//!
//! [`BridgeClient`] connects to both chains. [`L1Bridge`]
//! needs only L1.

mod claim;
mod connection;
mod debt;
mod deposit;
mod deposit_status;
mod end;
pub mod exit;
mod exit_recipient;
mod l1_bridge;
mod outlook;
mod pairs;
mod record;
mod status;
mod strike;
#[cfg(test)]
mod test_support;
mod token;
mod transfer;
mod trust;
mod withdraw;
mod withdrawal_status;

pub use self::{
    connection::BridgeClient,
    deposit_status::SentDeposit,
    l1_bridge::{Ending, L1Bridge},
    pairs::Listed,
    status::{Attesters, Status},
    strike::{Guardian, UnreadyRecord},
    token::Pair,
    transfer::{Outcome, Transfer},
    trust::TrustedBridge,
    withdraw::{WITHDRAWAL_GAS, check_ether_withdrawal},
};
