// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

/// @title IBridgeSuccessor
/// @notice A contract that can take over from `AndeBridge`. It must also accept a plain transfer of ether.
interface IBridgeSuccessor {
    /// @notice The bridge that this contract takes over from.
    function bridge() external view returns (address);

    /// @notice Whether the old bridge may go on sending data to the rollup after the takeover, which token deposits need.
    /// @dev Return true only if this contract also passes the rollup's messages back with `handOn`.
    function forwardsMessages() external view returns (bool);
}
