// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Message} from "../bridge/Message.sol";

/// @title IExitable
/// @notice A contract that holds funds which `AndeExit` pays out: `AndeBridge` or an `AndeTokenBridge`.
interface IExitable {
    /// @notice Pays funds without delay. Only the exit contract may call.
    /// @param to The recipient.
    /// @param amount The amount in wei or in the token's smallest unit. The call reverts if the contract holds less.
    function release(address to, uint256 amount) external;
}

/// @title IExitableBridge
/// @notice The functions of `AndeBridge` that `AndeExit` and `AndeAdmin` call.
interface IExitableBridge is IExitable {
    /// @notice Whether the bridge has not ended, and its newest record is of the chain's present era.
    function isCurrent() external view returns (bool);

    /// @notice The forced queue's current fee for a message. The queue keeps the whole value of `sendMessage`.
    /// @return price The fee, but at most 0.01 ether. While the queue demands more, it rejects messages.
    function fee() external view returns (uint256 price);

    /// @notice Has the gate make a call on the rollup, such as an upgrade. Only the admin may call, also during a strike.
    ///         The value pays the forced queue.
    /// @param to The contract on the rollup.
    /// @param input The call's input, at most 8,192 bytes.
    function callOnRollup(address to, bytes calldata input) external payable;

    /// @notice Lets a message take effect that the exit contract has found in the final state. Only that contract may call.
    /// @param message The message. The call reverts if it has been claimed.
    function releaseMessage(Message calldata message) external;

    /// @notice Hash chain over the first `count` messages to the rollup, or zero if fewer were sent.
    /// @param count The number of messages.
    function sentHash(uint64 count) external view returns (bytes32);
}

/// @title IExitableToken
/// @notice The functions of `AndeTokenBridge` that `AndeExit` calls.
interface IExitableToken is IExitable {
    /// @notice The `AndeTokenGate` that represents the locked tokens on the rollup.
    function tokenGate() external view returns (address);
}
