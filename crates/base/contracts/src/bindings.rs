//! What `sol!` makes of the committed ABI files. Written by `cargo xtask gen`, never by hand.
//!
//! One module per contract: every contract repeats the structs it uses.

macro_rules! binding {
    ($module:ident, $contract:ident, $path:literal) => {
        /// Bindings of one contract.
        #[allow(
            missing_docs,
            missing_debug_implementations,
            unreachable_pub,
            clippy::all,
            clippy::pedantic,
            clippy::expect_used,
            clippy::unwrap_used,
            clippy::panic
        )]
        pub mod $module {
            alloy::sol!(
                #[sol(rpc, all_derives)]
                $contract,
                $path
            );
        }
    };
}

binding!(token, AndeToken, "abi/AndeToken.json");
binding!(consensus, AndeConsensus, "abi/AndeConsensus.json");
binding!(coordinator, AndeSequencerCoordinator, "abi/AndeSequencerCoordinator.json");
binding!(running_chain, RunningChainCoordinator, "abi/RunningChainCoordinator.json");
binding!(verifier, EcdsaQuorumVerifier, "abi/EcdsaQuorumVerifier.json");
binding!(payloads, PayloadLog, "abi/PayloadLog.json");
binding!(forks, AndeForks, "abi/AndeForks.json");
binding!(bridge, AndeBridge, "abi/AndeBridge.json");
binding!(attesters, AndeAttesters, "abi/AndeAttesters.json");
binding!(exit, AndeExit, "abi/AndeExit.json");
binding!(token_factory, AndeTokenFactory, "abi/AndeTokenFactory.json");
binding!(gate, AndeGate, "abi/AndeGate.json");
binding!(admin, AndeAdmin, "abi/AndeAdmin.json");
binding!(bridge_proxy, AndeBridgeProxy, "abi/AndeBridgeProxy.json");
binding!(rewards, AndeRewards, "abi/AndeRewards.json");
binding!(pool, AndePool, "abi/AndePool.json");
binding!(pool_factory, AndePoolFactory, "abi/AndePoolFactory.json");
binding!(sponsor, AndeSponsor, "abi/AndeSponsor.json");
binding!(surplus, AndeSurplus, "abi/AndeSurplus.json");
binding!(token_bridge, AndeTokenBridge, "abi/AndeTokenBridge.json");
binding!(token_gate, AndeTokenGate, "abi/AndeTokenGate.json");

/// The contracts of which a deployment or a genesis needs only the code.
#[allow(missing_docs, unreachable_pub, clippy::all, clippy::pedantic)]
pub mod code {
    alloy::sol!(AndeTimelock, "code/AndeTimelock.json");
    alloy::sol!(AndeProxy, "code/AndeProxy.json");
    alloy::sol!(AndeStakeToken, "code/AndeStakeToken.json");
    alloy::sol!(AndeConsensusMainnet, "code/AndeConsensusMainnet.json");
    alloy::sol!(ConsensusImplementation, "code/ConsensusImplementation.json");
    alloy::sol!(ConsensusExtension, "code/ConsensusExtension.json");
    alloy::sol!(ConsensusDuties, "code/ConsensusDuties.json");
    alloy::sol!(AndeGateProxy, "code/AndeGateProxy.json");
    alloy::sol!(AndeArrivals, "code/AndeArrivals.json");
    alloy::sol!(AndeTokenBeacon, "code/AndeTokenBeacon.json");
    alloy::sol!(AndeFeesProxy, "code/AndeFeesProxy.json");
}

#[cfg(test)]
mod tests {
    use alloy::{primitives::Address, sol_types::SolConstructor as _};

    use crate::RunningChainCoordinator::{BYTECODE, constructorCall};

    /// The limit of EIP-3860 counts the arguments, and `forge build --sizes` does not.
    #[test]
    fn the_largest_contract_can_be_deployed() {
        let arguments =
            constructorCall { consensus_: Address::ZERO, firstHeight_: 0, firstEra_: 0 };
        let bytes = BYTECODE.len() + arguments.abi_encode().len();
        assert!(bytes <= 49_152, "{bytes}");
    }
}
