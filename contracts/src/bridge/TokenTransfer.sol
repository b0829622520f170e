// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {InteroperableAddress} from "@openzeppelin/contracts/utils/draft-InteroperableAddress.sol";

import {BadMessage} from "./Message.sol";

/// @title TokenTransfer
/// @notice The messages between the two contracts of a token pair, in the format of OpenZeppelin's `BridgeFungible`.
library TokenTransfer {
    /// @notice Reverts unless a transfer can arrive.
    /// @param to The recipient as an ERC-7930 address, which must be a nonzero 20-byte account on `chainId`.
    /// @param chainId The other chain.
    /// @param amount The amount, which must not be zero.
    /// @return recipient The recipient's account.
    function check(bytes memory to, uint256 chainId, uint256 amount) internal pure returns (address recipient) {
        (bool isEvm, uint256 chain, address account) = InteroperableAddress.tryParseEvmV1(to);
        require(isEvm && chain == chainId && account != address(0) && amount != 0, BadMessage());
        return account;
    }

    /// @notice The payload of a transfer from an account on this chain.
    /// @param from The sender.
    /// @param to The recipient on the other chain.
    /// @param amount The amount in the token's smallest unit.
    function encode(address from, address to, uint256 amount) internal view returns (bytes memory) {
        return abi.encode(InteroperableAddress.formatEvmV1(block.chainid, from), abi.encodePacked(to), amount);
    }

    /// @notice Decodes the payload of a transfer.
    /// @param payload The payload.
    /// @return from The sender as an ERC-7930 address.
    /// @return to The recipient.
    /// @return amount The amount in the token's smallest unit.
    function decode(bytes calldata payload) internal pure returns (bytes memory from, address to, uint256 amount) {
        bytes memory account;
        (from, account, amount) = abi.decode(payload, (bytes, bytes, uint256));
        require(account.length == 20, BadMessage());
        to = address(bytes20(account));
    }
}
