//! The capabilities of a bridge, which follow from its code.
//!
//! A bridge has no `version()`. Calling a function that it may lack is no safe test either, because
//! endpoints report a revert in ways that cannot be told from a failure, and a node that mistook an
//! outage for a missing exit would prune the exit state.

use alloy::{eips::BlockId, primitives::Address, sol_types::SolCall};
use ande_contracts::{AndeBridge, AndeTokenBridge};

use crate::{L1Client, L1Error};

/// The opcode with which a contract's dispatcher loads each selector.
const PUSH4: u8 = 0x63;

/// What a bridge can do. A bridge of v0.2.0 has none of these capabilities, and every later bridge
/// has all of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BridgeCapabilities {
    is_after_v0_2: bool,
}

impl BridgeCapabilities {
    /// Derives the capabilities from the deployed code of a bridge.
    #[must_use]
    pub fn from_code(code: &[u8]) -> Self {
        Self { is_after_v0_2: has_function::<AndeBridge::verifierCall>(code) }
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

    /// Whether the bridge pays the debts of its daily limit in order, and reports their sum.
    #[must_use]
    pub const fn queues_debts(self) -> bool {
        self.is_after_v0_2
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

/// Returns whether the token bridge with this code pays its debts in order. A token bridge of v0.2.0
/// does not. Anyone can deploy a token bridge, so its release may differ from the bridge's.
#[must_use]
pub fn token_bridge_queues_debts(code: &[u8]) -> bool {
    has_function::<AndeTokenBridge::backlogCall>(code)
}

fn has_function<C: SolCall>(code: &[u8]) -> bool {
    code.windows(5).any(|bytes| bytes[0] == PUSH4 && bytes[1..] == C::SELECTOR)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_current_contracts_have_all_capabilities() {
        assert!(BridgeCapabilities::from_code(&AndeBridge::DEPLOYED_BYTECODE).has_exit());
        assert!(token_bridge_queues_debts(&AndeTokenBridge::DEPLOYED_BYTECODE));
    }

    #[test]
    fn a_selector_counts_only_as_the_operand_of_push4() {
        let selector = AndeBridge::verifierCall::SELECTOR;
        let code = |opcode: u8| [&[opcode][..], &selector].concat();
        assert!(BridgeCapabilities::from_code(&code(PUSH4)).has_verifier());
        assert!(!BridgeCapabilities::from_code(&code(0)).has_verifier());
    }
}
