// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {AndeTimelock} from "../../src/governance/AndeTimelock.sol";
import {AndeToken} from "../../src/token/AndeToken.sol";
import {ProxyFixture} from "./ProxyFixture.sol";
import {VM} from "./Vm.sol";

/// @title TimelockFixture
/// @notice The production profile behind a timelock whose set-up phase has ended, so every owner's call has the delay.
abstract contract TimelockFixture is ProxyFixture {
    address internal constant DEPLOYER = address(0xD0);
    address internal constant PROPOSER = address(0xA11CE);
    /// @dev As an executor, the zero address stands for anyone.
    address internal constant ANYONE = address(0);

    AndeTimelock internal timelock;

    /// @notice Calls to the consensus contract that the timelock makes together.
    struct Operation {
        bytes32 id;
        bytes execute;
    }

    function deployBehindTimelock(uint256 delay, address executor) internal {
        setTime(clock);
        token = new AndeToken(address(this), 0);
        (address[] memory proposers, address[] memory executors) = (new address[](1), new address[](1));
        (proposers[0], executors[0]) = (PROPOSER, executor);
        VM.startPrank(DEPLOYER);
        timelock = new AndeTimelock(delay, proposers, executors);
        deployMainnet(address(timelock));
        timelock.runSetUp(address(consensus), new bytes[](0), true);
        VM.stopPrank();
    }

    function scheduleCall(bytes memory input) internal returns (Operation memory) {
        bytes[] memory calls = new bytes[](1);
        calls[0] = input;
        return scheduleCalls(calls);
    }

    function scheduleCalls(bytes[] memory calls) internal returns (Operation memory operation) {
        (address[] memory targets, uint256[] memory values) = (new address[](calls.length), new uint256[](calls.length));
        for (uint256 i = 0; i < calls.length; ++i) {
            targets[i] = address(consensus);
        }
        operation.id = timelock.hashOperationBatch(targets, values, calls, 0, 0);
        operation.execute = abi.encodeCall(timelock.executeBatch, (targets, values, calls, 0, 0));
        uint256 delay = timelock.getMinDelay();
        VM.prank(PROPOSER);
        timelock.scheduleBatch(targets, values, calls, 0, 0, delay);
    }

    /// @notice Executes an operation that was just scheduled, and checks that it waits for the whole 48 hours.
    function executeAfterDelay(Operation memory operation) internal {
        expectExecution(operation, RELAY, false);
        pass(48 hours - 1);
        expectExecution(operation, RELAY, false);
        pass(1);
        expectExecution(operation, RELAY, true);
    }

    function expectExecution(Operation memory operation, address sender, bool succeeds) internal {
        VM.prank(sender);
        (bool ok,) = address(timelock).call(operation.execute);
        assertTrue(ok == succeeds, "execution");
        assertTrue(timelock.isOperationDone(operation.id) == succeeds, "done");
    }
}
