// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {MerkleProof} from "@openzeppelin/contracts/utils/cryptography/MerkleProof.sol";

/// @dev Where the genesis of a rollup has `AndeGateProxy`.
address constant GATE = address(0xa4de);
/// @dev Where it has `AndeArrivals` and `AndeTokenBeacon`.
address constant ARRIVALS = address(0xa4df);
address constant TOKEN_BEACON = address(0xa4e0);
/// @dev Account whose key is keccak256("ANDE courier"). Blocks have its transactions only for entries of the bridge.
address constant COURIER = 0xC1C04F8fa6ce8AebAD98ec1091Df5548997b168A;
/// @dev Levels of the tree of the rollup's messages.
uint256 constant DEPTH = 32;

/// @notice What one chain tells the other: ether for an account, or data for a contract, never both.
struct Message {
    /// Place among the messages of its direction, from 0.
    uint64 number;
    address from;
    address to;
    uint256 amount;
    bytes payload;
}

using {leaf, isIn} for Message global;

/// @dev Of more than the 64 bytes of an inner node, so that neither can pass for the other.
function leaf(Message memory message) pure returns (bytes32) {
    return keccak256(abi.encode(message.number, message.from, message.to, message.amount, keccak256(message.payload)));
}

function isIn(Message memory message, bytes32 root, bytes32[] calldata proof) pure returns (bool) {
    return MerkleProof.verifyCalldata(proof, root, leaf(message));
}

/// @notice No recipient, another chain, nothing or too much to send.
error BadMessage();
/// @notice The recipient did not take the message, or it does not wait.
error NotDelivered();
error AlreadyClaimed(uint64 number);
error BadProof();
error UnknownRoot(uint64 batchIndex);
error CapReached(uint256 cap);
/// @notice The guardian has stopped records and deposits.
error BridgeStruck(uint64 since);
/// @notice The bridge has ended. Funds leave through `AndeExit`.
error BridgeEnded();
/// @notice The bridge has not ended.
error BridgeNotEnded();
/// @notice The verifier has no evidence for the roots of this batch.
error NotAttested(uint64 batchIndex);
/// @notice This balance or deposit has already been paid out.
error AlreadyExited();
