// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {CrosschainLinked} from "@openzeppelin/contracts/crosschain/CrosschainLinked.sol";
import {BridgeFungible} from "@openzeppelin/contracts/crosschain/bridges/abstract/BridgeFungible.sol";
import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {ReentrancyGuardTransient} from "@openzeppelin/contracts/utils/ReentrancyGuardTransient.sol";
import {InteroperableAddress} from "@openzeppelin/contracts/utils/draft-InteroperableAddress.sol";

import {TransferAmountMismatch, Unauthorized} from "../consensus/AndeErrors.sol";
import {IExitable, IExitableToken} from "../interfaces/IExitable.sol";
import {AndeBridge} from "./AndeBridge.sol";
import {DayLimit} from "./DayLimit.sol";
import {BridgePaused} from "./Message.sol";
import {TokenTransfer} from "./TokenTransfer.sol";

/// @title AndeTokenBridge
/// @notice Locks one token on L1 while an `AndeTokenGate` represents it on the rollup.
/// @dev It has the interface of OpenZeppelin's `BridgeERC20`, but cannot inherit it: `crosschainTransfer` must be payable
///      for the queue's fee. Tokens that charge a fee on transfers are rejected, and rebasing tokens are not supported.
contract AndeTokenBridge is IExitableToken, CrosschainLinked, DayLimit, ReentrancyGuardTransient {
    using SafeERC20 for IERC20;

    AndeBridge private immutable BRIDGE;
    IERC20 private immutable TOKEN;
    address private immutable TOKEN_GATE;
    address private immutable EXIT;

    /// @param bridge The bridge. The constructor reverts for one of v0.2.0.
    /// @param token_ The token to lock.
    /// @param tokenGate_ The `AndeTokenGate` that names this contract. Deposits to any other address are lost.
    /// @param floor Amount that may be released on any day, in the token's smallest unit.
    constructor(AndeBridge bridge, IERC20 token_, address tokenGate_, uint256 floor)
        CrosschainLinked(new Link[](0))
        DayLimit(floor)
    {
        (BRIDGE, TOKEN, TOKEN_GATE, EXIT) = (bridge, token_, tokenGate_, address(bridge.exit()));
        _setLink(address(bridge), _onRollup(tokenGate_), false);
    }

    /// @notice Locks approved tokens for an account on the rollup. The value must cover the bridge's `fee()`, and is not
    ///         refunded.
    /// @param to The recipient.
    /// @param amount The amount in the token's smallest unit.
    /// @return id The message's number plus one.
    function deposit(address to, uint256 amount) external payable returns (bytes32 id) {
        return crosschainTransfer(_onRollup(to), amount);
    }

    /// @notice Equals `deposit`, with the recipient as an ERC-7930 address.
    /// @param to The recipient, which must be a nonzero 20-byte account on the rollup.
    /// @param amount The amount in the token's smallest unit.
    /// @return id The message's number plus one.
    function crosschainTransfer(bytes memory to, uint256 amount) public payable nonReentrant returns (bytes32 id) {
        // slither-disable-next-line unused-return
        (,, bytes memory account) = InteroperableAddress.parseV1(to);
        require(account.length != 0, BridgeFungible.CrosschainFungibleEmptyAddress());
        address recipient = TokenTransfer.check(to, BRIDGE.otherChainId(), amount);

        uint256 before = _held();
        TOKEN.safeTransferFrom(msg.sender, address(this), amount);
        uint256 got = _held() - before;
        if (got != amount) revert TransferAmountMismatch(got, amount);

        bytes memory payload = TokenTransfer.encode(msg.sender, recipient, amount);
        id = BRIDGE.sendMessage{value: msg.value}(_onRollup(TOKEN_GATE), payload, new bytes[](0));
        emit BridgeFungible.CrosschainFungibleTransferSent(id, msg.sender, to, amount);
    }

    /// @notice Applies today's limit to the debts, and pays an account its `collectable` amount. Anyone may call.
    /// @param to The creditor.
    function collect(address to) external {
        uint64 until = BRIDGE.pausedUntil();
        require(block.timestamp >= until, BridgePaused(until));
        _pay(to, 0);
    }

    /// @inheritdoc IExitable
    function release(address to, uint256 amount) external {
        require(msg.sender == EXIT, Unauthorized(msg.sender));
        TOKEN.safeTransfer(to, amount);
    }

    /// @notice The locked token.
    function token() external view returns (IERC20) {
        return TOKEN;
    }

    /// @inheritdoc IExitableToken
    function tokenGate() external view returns (address) {
        return TOKEN_GATE;
    }

    function _processMessage(address, bytes32 id, bytes calldata, bytes calldata payload) internal override {
        (bytes memory from, address to, uint256 amount) = TokenTransfer.decode(payload);
        emit BridgeFungible.CrosschainFungibleTransferReceived(id, from, to, amount);
        _pay(to, amount);
    }

    function _isUnlimited() internal view override returns (bool) {
        return BRIDGE.hasEnded();
    }

    function _held() internal view override returns (uint256) {
        return TOKEN.balanceOf(address(this));
    }

    function _pay(address to, uint256 amount) private {
        uint256 paid = _grant(to, amount);
        if (paid != 0) TOKEN.safeTransfer(to, paid);
    }

    function _onRollup(address account) private view returns (bytes memory) {
        return InteroperableAddress.formatEvmV1(BRIDGE.otherChainId(), account);
    }
}
