// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {CrosschainLinked} from "@openzeppelin/contracts/crosschain/CrosschainLinked.sol";
import {BridgeFungible} from "@openzeppelin/contracts/crosschain/bridges/abstract/BridgeFungible.sol";
import {Initializable} from "@openzeppelin/contracts/proxy/utils/Initializable.sol";
import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {ReentrancyGuardTransient} from "@openzeppelin/contracts/utils/ReentrancyGuardTransient.sol";
import {InteroperableAddress} from "@openzeppelin/contracts/utils/draft-InteroperableAddress.sol";

import {TransferAmountMismatch, Unauthorized} from "../consensus/AndeErrors.sol";
import {IExitable, IExitableToken} from "../interfaces/IExitable.sol";
import {AndeBridge} from "./AndeBridge.sol";
import {CapReached} from "./Message.sol";
import {TokenTransfer} from "./TokenTransfer.sol";

/// @title AndeTokenBridge
/// @notice Locks one token on L1 while an `AndeTokenGate` represents it on the rollup. Each pair is a beacon proxy of
///         this code, which `AndeTokenFactory` creates.
/// @dev It has the interface of OpenZeppelin's `BridgeERC20`, but cannot inherit it: `crosschainTransfer` must be payable
///      for the queue's fee. Tokens that charge a fee on transfers are rejected, and rebasing tokens are not supported.
contract AndeTokenBridge is IExitableToken, CrosschainLinked, Initializable, ReentrancyGuardTransient {
    using SafeERC20 for IERC20;

    AndeBridge private _bridge;
    /// @notice The locked token.
    IERC20 public token;
    /// @inheritdoc IExitableToken
    address public tokenGate;

    constructor() CrosschainLinked(new Link[](0)) {
        _disableInitializers();
    }

    /// @notice Initializes the proxy's storage. The factory calls it.
    /// @param bridge The bridge.
    /// @param token_ The token to lock.
    /// @param tokenGate_ The `AndeTokenGate` that names this contract. Deposits to any other address are lost.
    function initialize(AndeBridge bridge, IERC20 token_, address tokenGate_) external initializer {
        (_bridge, token, tokenGate) = (bridge, token_, tokenGate_);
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
        address recipient = TokenTransfer.check(to, _bridge.otherChainId(), amount);

        uint256 before = _held();
        token.safeTransferFrom(msg.sender, address(this), amount);
        uint256 got = _held() - before;
        if (got != amount) revert TransferAmountMismatch(got, amount);
        uint256 cap = _bridge.tokenCap(address(token));
        require(before + got <= cap, CapReached(cap));

        bytes memory payload = TokenTransfer.encode(msg.sender, recipient, amount);
        id = _bridge.sendMessage{value: msg.value}(_onRollup(tokenGate), payload, new bytes[](0));
        emit BridgeFungible.CrosschainFungibleTransferSent(id, msg.sender, to, amount);
    }

    /// @inheritdoc IExitable
    function release(address to, uint256 amount) external {
        require(msg.sender == address(_bridge.exit()), Unauthorized(msg.sender));
        token.safeTransfer(to, amount);
    }

    function _processMessage(address, bytes32 id, bytes calldata, bytes calldata payload) internal override {
        (bytes memory from, address to, uint256 amount) = TokenTransfer.decode(payload);
        emit BridgeFungible.CrosschainFungibleTransferReceived(id, from, to, amount);
        token.safeTransfer(to, amount);
    }

    function _held() private view returns (uint256) {
        return token.balanceOf(address(this));
    }

    function _onRollup(address account) private view returns (bytes memory) {
        return InteroperableAddress.formatEvmV1(_bridge.otherChainId(), account);
    }
}
