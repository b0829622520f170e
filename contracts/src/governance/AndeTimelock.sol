// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {TimelockController} from "@openzeppelin/contracts/governance/TimelockController.sol";
import {Address} from "@openzeppelin/contracts/utils/Address.sol";

import {Unauthorized} from "../consensus/AndeErrors.sol";

/// @title AndeTimelock
/// @notice OpenZeppelin's `TimelockController` with a set-up phase, in which the deployer configures a new chain without
///         the delay. Nobody can restart the phase, and afterwards the contract is an ordinary timelock without an admin.
/// @dev The deployer has the owner's powers until `deployer()` is zero, so trust the chain only from then on.
contract AndeTimelock is TimelockController {
    /// @notice The only account that can act during the set-up phase, or zero once the phase has ended.
    address public deployer;

    /// @notice The deployer made a call without the delay.
    event SetUpCall(address indexed target, bytes data);
    /// @notice The set-up phase ended permanently.
    event SetUpEnded();

    /// @notice No role can be used before the set-up phase has ended.
    error SetUpNotEnded(address deployer);

    /// @param minDelay Seconds between the scheduling and the execution of an operation.
    /// @param proposers Accounts that schedule and cancel operations.
    /// @param executors Accounts that execute operations. The zero address stands for anyone.
    constructor(uint256 minDelay, address[] memory proposers, address[] memory executors)
        TimelockController(minDelay, proposers, executors, address(0))
    {
        deployer = msg.sender;
    }

    /// @notice Calls a contract as the timelock, without the delay. Only the deployer may call, during the set-up phase.
    /// @param target A contract other than the timelock, so that the deployer cannot change roles or the delay.
    /// @param calls The calldata of each call. If one call reverts, all do.
    /// @param isLast Whether the set-up phase ends with these calls.
    function runSetUp(address target, bytes[] calldata calls, bool isLast) external {
        require(msg.sender == deployer, Unauthorized(msg.sender));
        require(target != address(this), Unauthorized(target));
        for (uint256 i = 0; i < calls.length; ++i) {
            emit SetUpCall(target, calls[i]);
            // slither-disable-next-line unused-return
            Address.functionCall(target, calls[i]);
        }
        if (isLast) {
            deployer = address(0);
            emit SetUpEnded();
        }
    }

    /// @dev Scheduling needs a role, so the set-up phase ends without any operation.
    function _checkRole(bytes32 role, address account) internal view override {
        require(deployer == address(0), SetUpNotEnded(deployer));
        super._checkRole(role, account);
    }
}
