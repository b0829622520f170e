// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Unauthorized} from "../consensus/AndeErrors.sol";
import {GATE} from "./Message.sol";

/// @title AndeArrivals
/// @notice The hash chain over all messages that have arrived on the rollup. Nodes compare it with L1 to detect forgeries.
/// @dev It cannot be upgraded and has storage of its own, so code that a forged message installs in the gate cannot erase
///      that message.
contract AndeArrivals {
    /// @notice The end of the hash chain.
    bytes32 public head;

    /// @notice Extends the chain. Only the gate may call.
    /// @param inputHash The hash of the input of `deliver`.
    function append(bytes32 inputHash) external {
        require(msg.sender == GATE, Unauthorized(msg.sender));
        head = keccak256(abi.encode(head, inputHash));
    }
}
