//! The capabilities of a bridge, which follow from its code.
//!
//! A bridge has no `version()`. Calling a function that it may lack is no safe test either, because
//! endpoints report a revert in ways that cannot be told from a failure, and a node that mistook an
//! outage for a missing exit would prune the exit state.

use alloy::{eips::BlockId, primitives::Address, sol_types::SolCall};
use ande_contracts::AndeBridge;

use crate::{L1Client, L1Error};

/// The opcode with which a contract's dispatcher loads each selector.
const PUSH4: u8 = 0x63;

alloy::sol! {
    /// The functions that only the bridges of v0.2.0 and v0.3.0 have. Their token bridges have those
    /// of the daily limit.
    #[sol(rpc)]
    #[allow(missing_docs, missing_debug_implementations, clippy::pedantic)]
    interface LimitedBridge {
        event Paid(address indexed to, uint256 paid, uint256 owed);

        function backlog() external view returns (uint256);
        function collect(address to) external;
        function collectable(address to) external view returns (uint256);
        function leftToday() external view returns (uint256);
        function owed(address to) external view returns (uint256);
        function totalOwed() external view returns (uint256);

        function successor() external view returns (address);
        function movesAt() external view returns (uint64);
        function hasMoved() external view returns (bool);
        function pendingVerifier() external view returns (address next, uint64 changesAt);
    }
}

/// What a bridge can do. The default has no capability.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BridgeCapabilities {
    is_after_v0_2: bool,
    is_after_v0_3: bool,
}

impl BridgeCapabilities {
    /// Derives the capabilities from the deployed code of a bridge, which may be a proxy's.
    #[must_use]
    pub fn from_code(code: &[u8]) -> Self {
        let is_after_v0_3 = !has_function::<LimitedBridge::successorCall>(code);
        let is_after_v0_2 = is_after_v0_3 || has_function::<AndeBridge::verifierCall>(code);
        Self { is_after_v0_2, is_after_v0_3 }
    }

    /// Reads the capabilities of the bridge at this address.
    ///
    /// # Errors
    /// L1 cannot be read, or has no contract at that address.
    pub async fn read(client: &L1Client, bridge: Address, at: BlockId) -> Result<Self, L1Error> {
        let code = client.code_at(bridge, at).await?;
        if code.is_empty() {
            return Err(L1Error::NoCode(bridge));
        }
        Ok(Self::from_code(&code))
    }

    /// Whether a verifier, such as the attester committee, must accept each root. Otherwise the
    /// bridge records the root of any accepted batch.
    #[must_use]
    pub const fn has_verifier(self) -> bool {
        self.is_after_v0_2
    }

    /// Whether the bridge can end, and then pays holders by its exit state.
    #[must_use]
    pub const fn has_exit(self) -> bool {
        self.is_after_v0_2
    }

    /// Age in seconds of the newest ready record at which anyone can end a bridge with an exit.
    #[must_use]
    pub const fn ends_after(self) -> u64 {
        let days = if self.is_after_v0_3 { 90 } else { 30 };
        days * 86_400
    }

    /// Whether the bridge has an admin with proposals, a strike that holds, caps for tokens, and exits
    /// for WETH and named recipients. Otherwise it is a [`LimitedBridge`], with a daily limit, a
    /// pause and a successor, and the third result of its `state()` is the end of the last pause.
    #[must_use]
    pub const fn has_admin(self) -> bool {
        self.is_after_v0_3
    }

    /// Whether the bridge has a daily limit whose debts it pays in order, and reports their sum.
    #[must_use]
    pub const fn queues_debts(self) -> bool {
        self.is_after_v0_2 && !self.is_after_v0_3
    }

    /// Whether the bridge marks a claimed withdrawal by its leaf, and not only by its number.
    #[must_use]
    pub const fn tracks_claimed_leaves(self) -> bool {
        self.is_after_v0_2
    }

    /// Whether the bridge names a token factory.
    #[must_use]
    pub const fn has_token_factory(self) -> bool {
        self.is_after_v0_2
    }
}

/// Returns whether the token bridge with this code has a daily limit whose debts it pays in order.
/// Anyone can deploy a token bridge, so its release may differ from the bridge's.
#[must_use]
pub fn token_bridge_queues_debts(code: &[u8]) -> bool {
    has_function::<LimitedBridge::backlogCall>(code)
}

fn has_function<C: SolCall>(code: &[u8]) -> bool {
    code.windows(5).any(|bytes| bytes[0] == PUSH4 && bytes[1..] == C::SELECTOR)
}

#[cfg(test)]
mod tests {
    use ande_contracts::AndeBridgeProxy;

    use super::*;

    #[test]
    fn the_current_contracts_have_all_capabilities() {
        let current = BridgeCapabilities::from_code(&AndeBridgeProxy::DEPLOYED_BYTECODE);
        assert!(current.has_exit() && current.has_admin() && !current.queues_debts());
    }

    #[test]
    fn a_selector_counts_only_as_the_operand_of_push4() {
        let selector = AndeBridge::verifierCall::SELECTOR;
        let successor = LimitedBridge::successorCall::SELECTOR;
        let code = |opcode: u8| [&[PUSH4][..], &successor, &[opcode], &selector].concat();
        assert!(BridgeCapabilities::from_code(&code(PUSH4)).has_verifier());
        assert!(!BridgeCapabilities::from_code(&code(0)).has_verifier());
    }
}
