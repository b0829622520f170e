// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {MessageTree} from "./MessageTree.sol";

/// @title GateStorage
/// @notice The storage that `AndeGateProxy` and `AndeGate` share. Nodes and `AndeExit` read slots 0, 1, 3, 4 and 7 directly.
abstract contract GateStorage {
    /// @notice `AndeBridge` on L1. The genesis sets it.
    // slither-disable-next-line constable-states,uninitialized-state
    address public bridge;
    // slither-disable-next-line constable-states,uninitialized-state
    uint64 internal _settlementChainId;
    /// @notice The root of all messages sent. The next block has it as `mixHash`.
    bytes32 public root;
    /// @dev Keeps the later slots where the gates of all releases have them.
    // slither-disable-next-line constable-states,unused-state
    bytes32 private _unused;
    /// @notice Number of the next message from L1.
    uint64 public arrived;
    /// @notice Number of messages that have arrived, and that their recipients have not accepted.
    uint64 public undelivered;
    /// @notice The leaf of such a message by its number, or zero.
    mapping(uint64 number => bytes32) public waiting;
    /// @notice The block of each message sent.
    uint64[] public sentIn;
    MessageTree.Tree internal _tree;
    /// @notice The L1 account that receives an account's funds if the bridge ends.
    mapping(address account => address) public exitRecipient;

    /// @notice A message from L1 was passed to its recipient, which accepted it if `delivered` is true.
    event Received(uint64 indexed number, address indexed from, address indexed to, uint256 amount, bool delivered);
}
