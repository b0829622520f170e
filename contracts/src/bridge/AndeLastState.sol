// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Address} from "@openzeppelin/contracts/utils/Address.sol";
import {Memory} from "@openzeppelin/contracts/utils/Memory.sol";
import {RLP} from "@openzeppelin/contracts/utils/RLP.sol";
import {TrieProof} from "@openzeppelin/contracts/utils/cryptography/TrieProof.sol";

import {Unauthorized} from "../consensus/AndeErrors.sol";
import {AndeBridge} from "./AndeBridge.sol";
import {AlreadyClaimed, BadProof, COURIER, Message} from "./Message.sol";

/// @title AndeLastState
/// @notice A successor of the bridge for a rollup that was forged or is dead: pays what its last honest block says.
contract AndeLastState {
    AndeBridge private immutable BRIDGE;
    /// @notice State root of that block.
    bytes32 public immutable STATE_ROOT;
    /// @notice `AndeGate.root` after it.
    bytes32 public immutable MESSAGE_ROOT;
    /// @notice Root of further messages for what neither proves: deposits that were not delivered, tokens, what contracts
    ///         hold, what the day limit left owed. Zero for none.
    bytes32 public immutable REFUND_ROOT;

    /// @dev By the hash of an account or the leaf of a message.
    mapping(bytes32 => bool) private _paid;

    event Paid(address indexed to, uint256 amount);

    constructor(AndeBridge bridge, bytes32 stateRoot, bytes32 messageRoot, bytes32 refundRoot) {
        (BRIDGE, STATE_ROOT, MESSAGE_ROOT, REFUND_ROOT) = (bridge, stateRoot, messageRoot, refundRoot);
    }

    receive() external payable {}

    /// @notice Pays the caller its balance on the rollup, unless it was a contract there.
    /// @param accountProof As `eth_getProof` gives it for that block.
    function claimBalance(bytes[] calldata accountProof) external {
        bytes32 key = keccak256(abi.encodePacked(msg.sender));
        // Everybody has the courier's key, and nothing covers its ether.
        require(msg.sender != COURIER && _isFirst(key), Unauthorized(msg.sender));
        bytes memory account = TrieProof.traverse(STATE_ROOT, bytes.concat(key), accountProof);
        Memory.Slice[] memory fields = RLP.decodeList(account);
        // A deployer can put other code at a contract's address here. An account with a key may have delegated there.
        // slither-disable-next-line tx-origin
        require(RLP.readBytes32(fields[3]) == keccak256("") || msg.sender == tx.origin, Unauthorized(msg.sender));
        _pay(msg.sender, RLP.readUint256(fields[1]));
    }

    /// @notice Anyone lets a message act that the bridge has not, or a refund.
    function claim(Message calldata message, bytes32[] calldata proof) external {
        if (message.isIn(MESSAGE_ROOT, proof)) {
            require(!BRIDGE.claimed(message.number), AlreadyClaimed(message.number));
        } else {
            require(message.isIn(REFUND_ROOT, proof), BadProof());
        }
        require(_isFirst(message.leaf()), AlreadyClaimed(message.number));
        if (message.amount == 0) BRIDGE.handOn(message);
        else _pay(message.to, message.amount);
    }

    function _isFirst(bytes32 key) private returns (bool first) {
        first = !_paid[key];
        _paid[key] = true;
    }

    function _pay(address to, uint256 amount) private {
        emit Paid(to, amount);
        // Reverts before the notice is over.
        BRIDGE.move();
        Address.sendValue(payable(to), amount);
    }
}
