// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

/// @title PasskeyAccount
/// @notice Code for a delegated account (EIP-7702): makes the calls that a P-256 key has signed (EIP-7951).
contract PasskeyAccount {
    struct Call {
        address to;
        bytes data;
    }

    error NotSigned();
    error Failed(uint256 call);

    bytes32 private immutable X;
    bytes32 private immutable Y;
    uint256 public used;

    constructor(bytes32 x, bytes32 y) {
        (X, Y) = (x, y);
    }

    function execute(Call[] calldata calls, bytes calldata signature) external {
        bytes32 hash = sha256(abi.encode(address(this), used++, calls));
        (, bytes memory verified) = address(0x100).staticcall(abi.encodePacked(hash, signature, X, Y));
        if (verified.length == 0) revert NotSigned();
        for (uint256 i = 0; i < calls.length; ++i) {
            (bool ok,) = calls[i].to.call(calls[i].data);
            if (!ok) revert Failed(i);
        }
    }
}
