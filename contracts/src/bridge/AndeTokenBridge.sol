// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {CrosschainLinked} from "@openzeppelin/contracts/crosschain/CrosschainLinked.sol";
import {BridgeERC20} from "@openzeppelin/contracts/crosschain/bridges/BridgeERC20.sol";
import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {InteroperableAddress} from "@openzeppelin/contracts/utils/draft-InteroperableAddress.sol";

import {TransferAmountMismatch} from "../consensus/AndeErrors.sol";
import {AndeBridge} from "./AndeBridge.sol";
import {DayLimit} from "./DayLimit.sol";
import {BadMessage, BridgePaused} from "./Message.sol";

/// @title AndeTokenBridge
/// @notice Holds those tokens of one contract that are on the rollup, where `AndeTokenGate` stands for them.
contract AndeTokenBridge is BridgeERC20, DayLimit {
    AndeBridge private immutable BRIDGE;

    /// @param floor What may leave on any day.
    constructor(AndeBridge bridge, IERC20 token_, address tokenGate, uint256 floor)
        BridgeERC20(token_)
        CrosschainLinked(new Link[](0))
        DayLimit(floor)
    {
        BRIDGE = bridge;
        _setLink(address(bridge), InteroperableAddress.formatEvmV1(bridge.otherChainId(), tokenGate), false);
    }

    /// @notice Locks approved tokens for an account of the rollup. The value is the bridge's `fee()`.
    function deposit(address to, uint256 amount) external payable returns (bytes32 id) {
        require(to != address(0) && amount != 0, BadMessage());
        return _crosschainTransfer(msg.sender, InteroperableAddress.formatEvmV1(BRIDGE.otherChainId(), to), amount);
    }

    /// @notice Anyone pays an account what earlier days left over.
    function collect(address to) external {
        uint64 until = BRIDGE.pausedUntil();
        require(block.timestamp >= until, BridgePaused(until));
        _onReceive(to, 0);
    }

    function _sendMessageToCounterpart(bytes memory chain, bytes memory payload, bytes[] memory attributes)
        internal
        override
        returns (bytes32)
    {
        (, bytes memory counterpart) = getLink(chain);
        return BRIDGE.sendMessage{value: msg.value}(counterpart, payload, attributes);
    }

    /// @dev Of a token that keeps a fee more would be minted than is locked.
    function _onSend(address from, uint256 amount) internal override {
        uint256 before = _held();
        super._onSend(from, amount);
        uint256 got = _held() - before;
        if (got != amount) revert TransferAmountMismatch(got, amount);
    }

    function _onReceive(address to, uint256 amount) internal override {
        uint256 paid = _grant(to, amount);
        if (paid != 0) super._onReceive(to, paid);
    }

    /// @dev A forgery may be among the debts. The successor says anew who gets what.
    function _isRenewed() internal view override returns (bool) {
        return BRIDGE.hasMoved();
    }

    function _held() internal view override returns (uint256) {
        return token().balanceOf(address(this));
    }
}
