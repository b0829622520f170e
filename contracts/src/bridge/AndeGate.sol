// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Address} from "@openzeppelin/contracts/utils/Address.sol";

import {Unauthorized} from "../consensus/AndeErrors.sol";
import {GateStorage} from "./GateStorage.sol";
import {Gateway} from "./Gateway.sol";
import {BadMessage, DEPTH, Message, NotDelivered} from "./Message.sol";
import {MessageTree} from "./MessageTree.sol";

/// @title AndeGate
/// @notice The rollup's end of the bridge, behind `AndeGateProxy`. It pays deposits from a reserve in the genesis.
contract AndeGate is GateStorage, Gateway {
    using MessageTree for MessageTree.Tree;

    event Sent(uint64 indexed number, address indexed from, address indexed to, uint256 amount, bytes payload);
    /// @notice The deposit `number` goes back to its sender as the withdrawal `withdrawal`.
    event SentBack(uint64 indexed number, uint64 indexed withdrawal);
    /// @notice An account named its exit recipient, or removed it.
    event ExitRecipientSet(address indexed account, address indexed recipient);

    /// @notice Tries a message again that its recipient refused. Anyone, with any gas.
    function retry(Message calldata message) external {
        _stopWaiting(message);
        this.hand(message);
    }

    /// @notice Turns a waiting deposit of ether into a withdrawal to its sender. Anyone may call.
    /// @param message The deposit.
    /// @return number The withdrawal's number.
    function sendBack(Message calldata message) external returns (uint64 number) {
        require(message.amount != 0, BadMessage());
        _stopWaiting(message);
        number = _send(address(this), message.from, message.amount, "");
        emit SentBack(message.number, number);
    }

    /// @notice Names the L1 account that receives the caller's ether, WETH and tokens if the bridge ends. A contract has no
    ///         other exit. An account with a key can still be paid at its own address, until `proveRecipient` is called.
    /// @param recipient An account on L1 that can receive ether, or zero to name none.
    function setExitRecipient(address recipient) external {
        require(recipient != bridge, BadMessage());
        exitRecipient[msg.sender] = recipient;
        emit ExitRecipientSet(msg.sender, recipient);
    }

    /// @dev A call of its own: nothing stays of what a recipient did before a wrong answer.
    function hand(Message calldata message) external {
        require(msg.sender == address(this), Unauthorized(msg.sender));
        emit Received(message.number, message.from, message.to, message.amount, true);
        if (message.amount == 0) _handData(message);
        else Address.sendValue(payable(message.to), message.amount);
    }

    /// @notice Sends ether to an account of the settlement chain.
    function withdraw(address to) external payable returns (uint64 number) {
        require(msg.value != 0 && to != address(0) && to != bridge, BadMessage());
        return _send(msg.sender, to, msg.value, "");
    }

    /// @notice Number of the next message to the settlement chain.
    function sent() public view returns (uint64) {
        return uint64(sentIn.length);
    }

    /// @notice `mixHash` of the block at `height`: the root of the messages sent before it.
    function rootIn(uint64 height) external view returns (bytes32) {
        uint256 count = _sentBefore(height);
        return count == 0 ? bytes32(0) : _tree.edge(count, DEPTH);
    }

    /// @notice Proof of a message against `rootIn(height)`.
    function prove(uint64 number, uint64 height) external view returns (bytes32[] memory) {
        uint256 count = _sentBefore(height);
        require(number < count, BadMessage());
        return _tree.prove(number, count);
    }

    /// @inheritdoc Gateway
    function otherChainId() public view override returns (uint64) {
        return _settlementChainId;
    }

    function _sendData(address to, bytes calldata payload) internal override returns (uint64) {
        require(msg.value == 0, BadMessage());
        return _send(msg.sender, to, 0, payload);
    }

    function _stopWaiting(Message calldata message) private {
        require(waiting[message.number] == message.leaf(), NotDelivered());
        delete waiting[message.number];
        --undelivered;
    }

    function _send(address from, address to, uint256 amount, bytes memory payload) private returns (uint64 number) {
        number = sent();
        require(number < 2 ** DEPTH - 1, BadMessage());
        sentIn.push(uint64(block.number));
        root = _tree.push(number, Message(number, from, to, amount, payload).leaf());
        emit Sent(number, from, to, amount, payload);
    }

    function _sentBefore(uint64 height) private view returns (uint256 low) {
        uint256 high = sentIn.length;
        while (low < high) {
            uint256 middle = (low + high) / 2;
            if (sentIn[middle] < height) low = middle + 1;
            else high = middle;
        }
    }
}
