// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {CrosschainLinked} from "@openzeppelin/contracts/crosschain/CrosschainLinked.sol";
import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ERC20Crosschain} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Crosschain.sol";
import {InteroperableAddress} from "@openzeppelin/contracts/utils/draft-InteroperableAddress.sol";

import {Gateway} from "./Gateway.sol";
import {GATE} from "./Message.sol";
import {TokenTransfer} from "./TokenTransfer.sol";

/// @title AndeTokenGate
/// @notice Represents an L1 token on the rollup. It mints what its `AndeTokenBridge` locks, and burns what is withdrawn.
/// @dev `AndeExit` reads the balances from storage slot 0.
contract AndeTokenGate is ERC20Crosschain {
    uint8 private immutable DECIMALS;

    /// @param name_ The token's name.
    /// @param symbol_ The token's symbol.
    /// @param decimals_ The decimals of the L1 token. Amounts cross the bridge unscaled.
    /// @param tokenBridge The `AndeTokenBridge` on L1 that names this contract.
    constructor(string memory name_, string memory symbol_, uint8 decimals_, address tokenBridge)
        ERC20(name_, symbol_)
        CrosschainLinked(new Link[](0))
    {
        DECIMALS = decimals_;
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
    function decimals() public view override returns (uint8) {
        return DECIMALS;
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
