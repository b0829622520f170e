// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Address} from "@openzeppelin/contracts/utils/Address.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {ParamOutOfBounds, Unauthorized} from "../consensus/AndeErrors.sol";
import {IBridgeSuccessor} from "../interfaces/IBridgeSuccessor.sol";
import {AndeBridge} from "./AndeBridge.sol";
import {AlreadyClaimed, BadProof, Message} from "./Message.sol";
import {StateProofs} from "./StateProofs.sol";

/// @title AndeLastState
/// @notice A successor that pays out the balances of a block that the owner chose, such as the last block before a theft.
/// @dev It also works with the bridge of v0.2.0, which has no `AndeExit`. If the bridge hands over less ether than is due,
///      every payment of ether is reduced by the same ratio. Tokens are paid as the messages state.
contract AndeLastState is IBridgeSuccessor, StateProofs {
    AndeBridge private immutable BRIDGE;
    /// @notice State root of the chosen block.
    bytes32 public immutable STATE_ROOT;
    /// @notice `AndeGate.root` after that block.
    bytes32 public immutable MESSAGE_ROOT;
    /// @notice Root of further messages, for funds that neither other root covers. Zero for none.
    bytes32 public immutable REFUND_ROOT;
    /// @notice The ether that the three roots promise, in wei.
    uint256 public immutable TOTAL_DUE;

    /// @notice The part of `TOTAL_DUE` that is covered. The first payment of ether fixes it.
    uint256 public covered;
    /// @dev By the hash of an account or the leaf of a message.
    mapping(bytes32 => bool) private _paid;

    /// @notice Ether was paid, after any reduction.
    event Paid(address indexed to, uint256 amount);

    /// @param bridge_ The bridge that this contract takes over from.
    /// @param stateRoot State root of the chosen block.
    /// @param messageRoot `AndeGate.root` after that block.
    /// @param refundRoot Root of a sorted-pair Merkle tree of further messages: for tokens, undelivered deposits and the
    ///        ether of contracts. Zero for none.
    /// @param totalDue The ether that the three roots promise. If it is too low after a loss, the last holders get
    ///        nothing. If it is too high, some ether stays locked.
    constructor(AndeBridge bridge_, bytes32 stateRoot, bytes32 messageRoot, bytes32 refundRoot, uint256 totalDue) {
        require(totalDue != 0, ParamOutOfBounds("totalDue", 1, type(uint256).max));
        (BRIDGE, STATE_ROOT, MESSAGE_ROOT, REFUND_ROOT) = (bridge_, stateRoot, messageRoot, refundRoot);
        TOTAL_DUE = totalDue;
    }

    /// @notice Accepts the bridge's ether, and donations. Only ether that arrives before the first payment raises `covered`.
    receive() external payable {}

    /// @notice Pays the caller its balance on the rollup. An account with code there must send the transaction itself.
    /// @param accountProof The caller's proof from `eth_getProof` at the chosen block.
    function claimBalance(bytes[] calldata accountProof) external {
        require(_isFirst(keccak256(abi.encodePacked(msg.sender))), Unauthorized(msg.sender));
        uint256 balance = _holder(STATE_ROOT, msg.sender, accountProof).balance;
        require(balance != 0, BadProof());
        _pay(msg.sender, balance);
    }

    /// @notice Lets a refund take effect, or a message that was not claimed at the bridge. Anyone may call.
    /// @param message The message or refund.
    /// @param proof Its proof against `MESSAGE_ROOT` or `REFUND_ROOT`.
    function claim(Message calldata message, bytes32[] calldata proof) external {
        if (message.isIn(MESSAGE_ROOT, proof)) {
            require(!_wasClaimed(message), AlreadyClaimed(message.number));
        } else {
            require(message.isIn(REFUND_ROOT, proof), BadProof());
        }
        require(_isFirst(message.leaf()), AlreadyClaimed(message.number));
        if (message.amount != 0) return _pay(message.to, message.amount);
        BRIDGE.move();
        BRIDGE.handOn(message);
    }

    /// @inheritdoc IBridgeSuccessor
    function bridge() external view returns (address) {
        return address(BRIDGE);
    }

    /// @inheritdoc IBridgeSuccessor
    function forwardsMessages() external pure returns (bool) {
        return false;
    }

    function _isFirst(bytes32 key) private returns (bool first) {
        first = !_paid[key];
        _paid[key] = true;
    }

    /// @dev The bridge of v0.2.0 knows only the numbers of claimed messages. That answer never allows a second payment.
    function _wasClaimed(Message calldata message) private view returns (bool) {
        try BRIDGE.claimedLeaf(message.leaf()) returns (bool isClaimed) {
            return isClaimed;
        } catch {
            return BRIDGE.claimed(message.number);
        }
    }

    function _pay(address to, uint256 amount) private {
        // Reverts before the notice has ended.
        BRIDGE.move();
        require(BRIDGE.successor() == address(this), Unauthorized(address(this)));
        if (covered == 0) covered = Math.min(address(this).balance, TOTAL_DUE);
        uint256 share = Math.mulDiv(amount, covered, TOTAL_DUE);
        emit Paid(to, share);
        Address.sendValue(payable(to), share);
    }
}
