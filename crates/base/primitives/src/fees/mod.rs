//! The fee rules of `docs/spec/fees.md`, as pure functions.
//!
//! A chain with fees has a floor under the tip, which follows L1 prices and congestion. The tips go
//! to the [`AndeFees`] contract at [`FUND`], which refunds what validators spend on L1.
//!
//! * [`FeeSchedule`] holds `config.fees` and `config.gasLimits` of the genesis file, and gives the
//!   [`FeeParams`] and the gas limit of a block.
//! * [`FundState`] is the part of the fund's storage that decides the floor. [`Pricing`] is the
//!   result for one block.
//! * [`Tally`] adds up a block's transactions. The block ends with a [`ClosingCall`] that passes the
//!   sums to the fund, sometimes with a [`Report`] of L1 prices and refunds.
//!
//! Every value here is part of consensus, so all arithmetic uses integers and saturates.

mod closing;
mod fund;
mod params;
mod pricing;
mod schedule;

pub use closing::{ClosingCall, ClosingSpace, MAX_REFUNDS, report_hash};
pub use fund::{
    AndeFees,
    AndeFees::{Closing, Refund, Report, Settlement},
    Costs, Cursor, FUND, FundState,
};
pub(crate) use params::number;
pub use params::{FEE_RULES_VERSION, FeeParams};
pub use pricing::{Pricing, Tally};
pub use schedule::{FeeSchedule, MIN_SCHEDULED_GAS_LIMIT, step_gas_limit};
