// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {CrosschainLinked} from "@openzeppelin/contracts/crosschain/CrosschainLinked.sol";
import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ERC20Crosschain} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Crosschain.sol";
import {InteroperableAddress} from "@openzeppelin/contracts/utils/draft-InteroperableAddress.sol";

import {Gateway} from "./Gateway.sol";
import {BadMessage, GATE} from "./Message.sol";

/// @title AndeTokenGate
/// @notice A token of the settlement chain on the rollup: minted for what its `AndeTokenBridge` locks, burnt to get it back.
contract AndeTokenGate is ERC20Crosschain {
    uint8 private immutable DECIMALS;

    constructor(string memory name_, string memory symbol_, uint8 decimals_, address tokenBridge)
        ERC20(name_, symbol_)
        CrosschainLinked(new Link[](0))
    {
        DECIMALS = decimals_;
        _setLink(GATE, _onSettlementChain(tokenBridge), false);
    }

    /// @notice Burns tokens for an account of the settlement chain.
    function withdraw(address to, uint256 amount) external returns (bytes32 id) {
        require(to != address(0) && amount != 0, BadMessage());
        return _crosschainTransfer(msg.sender, _onSettlementChain(to), amount);
    }

    /// @inheritdoc ERC20
    function decimals() public view override returns (uint8) {
        return DECIMALS;
    }

    function _onSettlementChain(address account) private view returns (bytes memory) {
        return InteroperableAddress.formatEvmV1(Gateway(GATE).otherChainId(), account);
    }
}
