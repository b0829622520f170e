// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {AndeAdmin} from "../../src/governance/AndeAdmin.sol";
import {IAndeSequencerCoordinator} from "../../src/interfaces/IAndeSequencerCoordinator.sol";
import {AndeToken} from "../../src/token/AndeToken.sol";
import {ExitFixture} from "./ExitFixture.sol";
import {ProxyFixture} from "./ProxyFixture.sol";
import {VM} from "./Vm.sol";

/// @title RepairFixture
/// @notice A production chain with four validators, all of whose proxies the bridge's `AndeAdmin` administers.
/// @dev This contract is the owner, and skips the timelock's delay.
abstract contract RepairFixture is ExitFixture, ProxyFixture {
    uint256 internal constant TIMELOCK = 2 days;

    /// @notice The production profile asks its owner for this.
    function getMinDelay() external pure returns (uint256) {
        return TIMELOCK;
    }

    function deployChain() internal {
        deployConsensus(nextBridgeAdmin());
        launch(newCoordinator());
        addBridge();
        assertEq(address(admin), proxyAdmin, "one admin");
    }

    /// @notice The address of the admin that the next bridge creates.
    function nextBridgeAdmin() internal view returns (address) {
        return VM.computeCreateAddress(VM.computeCreateAddress(BRIDGE_DEPLOYER, VM.getNonce(BRIDGE_DEPLOYER)), 1);
    }

    function deployConsensus(address admin_) internal {
        setTime(clock);
        (token, proxyAdmin) = (new AndeToken(address(this), 0), admin_);
        deployMainnet(address(this));
    }

    /// @notice Binds a coordinator, launches the chain and posts its first block.
    function launch(IAndeSequencerCoordinator proxy) internal {
        coordinator = proxy;
        consensus.setCoordinator(address(proxy));
        admitValidators(1);
        consensus.launch();
        submitTo(proxy.tip().endHeight + 1);
    }

    /// @notice Registers four validators, with ids from `first`.
    function admitValidators(uint256 first) internal {
        for (uint256 i = first; i < first + 4; ++i) {
            consensus.setAllowed(account(i), true);
            register(i, STAKE);
        }
    }

    /// @notice The admin's call that has the gate call a contract on the rollup.
    function onRollup(address to, bytes memory input) internal view returns (AndeAdmin.Call memory) {
        return AndeAdmin.Call(address(bridge), abi.encodeCall(bridge.callOnRollup, (to, input)));
    }

    /// @notice `RELAY` executes a proposal and sends all that it has, which is `value`.
    function executeWith(uint64 id, uint256 value) internal returns (bool ok) {
        VM.deal(RELAY, value);
        VM.prank(RELAY);
        (ok,) = address(admin).call{value: value}(abi.encodeCall(admin.execute, (id)));
    }

    /// @notice Hash of the stake, the validators, the batches and the forced queue with its fees.
    function stateOfChain() internal view returns (bytes32) {
        (uint64 head, uint64 tail,, uint256 fee) = coordinator.forcedState();
        bytes32 queue = keccak256(abi.encode(head, tail, fee, accBefore(tail), address(coordinator).balance));
        return keccak256(abi.encode(untouchable(), queue, coordinator.feesOf(VM.addr(key(1))), consensus.config()));
    }
}
