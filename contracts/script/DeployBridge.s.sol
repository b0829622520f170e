// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {AndeBridge} from "../src/bridge/AndeBridge.sol";
import {AndeRewards} from "../src/rewards/AndeRewards.sol";
import {SCRIPT_VM} from "./ScriptVm.sol";

/// @title DeployBridge
/// @notice Deploys the bridge that the genesis names, and the contract of rewards.
/// @dev forge script contracts/script/DeployBridge.s.sol --sig 'run(address,address,uint64,uint256)' CONSENSUS BRIDGE
///      DELAY WEI_PER_TOKEN --broadcast --rpc-url URL --private-key KEY
contract DeployBridge {
    /// @notice Tells `forge build --sizes` that the size of this contract does not matter.
    bool public constant IS_SCRIPT = true;

    /// @notice The next contract of this key would be at `got`. Nothing was sent.
    error NotTheBridgeOfTheGenesis(address got);

    function run(address consensus, address named, uint64 delay, uint256 weiPerToken)
        external
        returns (address bridge, address rewards)
    {
        SCRIPT_VM.startBroadcast();
        bridge = address(new AndeBridge(consensus, delay, weiPerToken));
        require(bridge == named, NotTheBridgeOfTheGenesis(bridge));
        rewards = address(new AndeRewards(consensus));
        SCRIPT_VM.stopBroadcast();
    }
}
