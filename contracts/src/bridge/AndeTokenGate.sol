// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {CrosschainLinked} from "@openzeppelin/contracts/crosschain/CrosschainLinked.sol";
import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ERC20Crosschain} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Crosschain.sol";
import {InteroperableAddress} from "@openzeppelin/contracts/utils/draft-InteroperableAddress.sol";

import {Unauthorized} from "../consensus/AndeErrors.sol";
import {Gateway} from "./Gateway.sol";
import {GATE} from "./Message.sol";
import {TokenTransfer} from "./TokenTransfer.sol";

/// @title AndeTokenGate
/// @notice Represents an L1 token on the rollup. It mints what its `AndeTokenBridge` locks, and burns what is withdrawn.
/// @dev Each token is a proxy of `AndeTokenBeacon`. `AndeExit` reads the balances from its storage slot 0.
contract AndeTokenGate is ERC20Crosschain {
    string private _tokenName;
    string private _tokenSymbol;
    uint8 private _decimals;

    constructor() ERC20("", "") CrosschainLinked(new Link[](0)) {}

    /// @notice Initializes a proxy's storage. Only the proxy's constructor can call.
    /// @param name_ The token's name.
    /// @param symbol_ The token's symbol.
    /// @param decimals_ The decimals of the L1 token. Amounts cross the bridge unscaled.
    /// @param tokenBridge The `AndeTokenBridge` on L1 that names the proxy.
    function initialize(string calldata name_, string calldata symbol_, uint8 decimals_, address tokenBridge) external {
        require(address(this).code.length == 0, Unauthorized(msg.sender));
        (_tokenName, _tokenSymbol, _decimals) = (name_, symbol_, decimals_);
        _setLink(GATE, _onSettlementChain(tokenBridge), false);
    }

    /// @notice Burns the caller's tokens and withdraws them to an account on L1.
    /// @param to The recipient. If the L1 token blocks it, the tokens stay locked.
    /// @param amount The amount in the token's smallest unit.
    /// @return id The message's number plus one.
    function withdraw(address to, uint256 amount) external returns (bytes32 id) {
        return _crosschainTransfer(msg.sender, _onSettlementChain(to), amount);
    }

    /// @inheritdoc ERC20
    function name() public view override returns (string memory) {
        return _tokenName;
    }

    /// @inheritdoc ERC20
    function symbol() public view override returns (string memory) {
        return _tokenSymbol;
    }

    /// @inheritdoc ERC20
    function decimals() public view override returns (uint8) {
        return _decimals;
    }

    /// @dev The inherited `crosschainTransfer` and `crosschainTransferFrom` also pass through here.
    function _crosschainTransfer(address from, bytes memory to, uint256 amount) internal override returns (bytes32) {
        TokenTransfer.check(to, Gateway(GATE).otherChainId(), amount);
        return super._crosschainTransfer(from, to, amount);
    }

    function _onSettlementChain(address account) private view returns (bytes memory) {
        return InteroperableAddress.formatEvmV1(Gateway(GATE).otherChainId(), account);
    }
}
