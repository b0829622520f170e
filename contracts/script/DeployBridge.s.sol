// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {AndeBridge} from "../src/bridge/AndeBridge.sol";
import {IAndeConsensus} from "../src/interfaces/IAndeConsensus.sol";
import {AndeRewards} from "../src/rewards/AndeRewards.sol";
import {SCRIPT_VM} from "./ScriptVm.sol";

/// @title DeployBridge
/// @notice Deploys the bridge that the genesis names, and the contract of rewards.
/// @dev forge script contracts/script/DeployBridge.s.sol --sig 'run(address,address,uint64,uint256)' CONSENSUS BRIDGE
///      DELAY WEI_PER_TOKEN --broadcast --rpc-url URL --private-key KEY
///      If ANDE_L2_GENESIS_HASH is set, the consensus contract must be bound to that genesis.
contract DeployBridge {
    /// @notice Tells `forge build --sizes` that the size of this contract does not matter.
    bool public constant IS_SCRIPT = true;

    /// @notice The next contract of this key would be at `got`. Nothing was sent.
    error NotTheBridgeOfTheGenesis(address got);
    /// @notice The bridge could never work, and its address can be used only once. Nothing was sent.
    error Refused(string reason);

    function run(address consensus, address named, uint64 delay, uint256 weiPerToken)
        external
        returns (address bridge, address rewards)
    {
        require(consensus.code.length != 0, Refused("no contract at CONSENSUS: check it and --rpc-url"));
        require(IAndeConsensus(consensus).coordinator() != address(0), Refused("CONSENSUS has no coordinator yet"));
        bytes32 genesisHash = IAndeConsensus(consensus).config().l2GenesisHash;
        require(
            genesisHash != 0 && genesisHash == SCRIPT_VM.envOr("ANDE_L2_GENESIS_HASH", genesisHash),
            Refused("CONSENSUS was not deployed for this genesis")
        );
        SCRIPT_VM.startBroadcast();
        bridge = address(new AndeBridge(consensus, delay, weiPerToken));
        require(bridge == named, NotTheBridgeOfTheGenesis(bridge));
        rewards = address(new AndeRewards(consensus));
        SCRIPT_VM.stopBroadcast();
    }
}
