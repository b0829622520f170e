//! The fee fund contract: its address, its bindings, and the storage that nodes read directly.

use alloy_primitives::{Address, U256, address};
pub use bindings::AndeFees;

use crate::fees::FeeParams;

#[allow(missing_docs, missing_debug_implementations, clippy::all, clippy::pedantic)]
mod bindings {
    alloy_sol_types::sol!(
        #[sol(all_derives)]
        AndeFees,
        "../contracts/abi/AndeFees.json"
    );
}

/// The address of [`AndeFees`] on every chain: where the deterministic deployer creates it with a
/// salt of zero.
pub const FUND: Address = address!("0xE94105EA5F5228b1E94D1a8Fdf4a7B51490FBDE3");

/// The cost of posting according to one report, in wei.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Costs {
    /// The fixed cost of a batch.
    pub batch: u128,
    /// The cost of each byte of a batch.
    pub byte: u128,
    /// The Unix time from which these costs apply.
    pub from: u64,
}

/// The position of the reports.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cursor {
    /// The first L1 block of the next report, or zero before the first report.
    pub next_block: u64,
    /// The height of the block with the last report.
    pub height: u64,
    /// The L1 time of the last refunded `record` call.
    pub recorded_at: u64,
    /// The L1 time of the last refunded `attest` call.
    pub attested_at: u64,
}

/// The part of the fund's storage that block validation needs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FundState {
    /// The congestion after the last closing call, in milliseconds.
    pub excess_ms: u64,
    /// The Unix time of the last closing call.
    pub closed_at: u64,
    /// The costs that apply until the announced costs do.
    pub current: Costs,
    /// The newest costs.
    pub announced: Costs,
    /// The position of the reports.
    pub cursor: Cursor,
}

impl FundState {
    /// Decodes storage slots 0 to 3, which `read` returns by their number.
    ///
    /// # Errors
    /// The first error of `read`.
    pub fn read<E>(mut read: impl FnMut(U256) -> Result<U256, E>) -> Result<Self, E> {
        let mut slot = |number: u8| read(U256::from(number));
        let [excess_ms, closed_at, ..] = slot(0)?.into_limbs();
        let (current, announced) = (costs(slot(1)?), costs(slot(2)?));
        let [next_block, height, recorded_at, attested_at] = slot(3)?.into_limbs();
        let cursor = Cursor { next_block, height, recorded_at, attested_at };
        Ok(Self { excess_ms, closed_at, current, announced, cursor })
    }

    /// Forgets the cursor if no report has brought prices since fees were switched on again, so that
    /// the next report may begin anywhere (rule F6). The time of the announced costs decides, because
    /// no report can forge it.
    #[must_use]
    pub fn under(self, params: &FeeParams) -> Self {
        let starts_afresh = params.version >= 2 && self.announced.from < params.resumed_at;
        Self { cursor: if starts_afresh { Cursor::default() } else { self.cursor }, ..self }
    }
}

fn costs(word: U256) -> Costs {
    let field = |shift: usize| (word >> shift).wrapping_to::<u128>() & (u128::MAX >> 32);
    Costs { batch: field(0), byte: field(96), from: word.as_limbs()[3] }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::B256;

    use super::*;

    /// Chains depend on the address, so the contract's bytecode must never change.
    #[test]
    fn the_deterministic_deployer_creates_the_fund_at_its_address() {
        let deployer = address!("0x4e59b44847b379578588920cA78FbF26c0B4956C");
        assert_eq!(deployer.create2_from_code(B256::ZERO, &AndeFees::BYTECODE), FUND);
    }
}
