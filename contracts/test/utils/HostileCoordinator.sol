// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {BatchTip} from "../../src/consensus/AndeTypes.sol";

/// @title HostileCoordinator
/// @notice A coordinator that vouches for any batch, names any fee, and drops the bridge's messages.
contract HostileCoordinator {
    mapping(uint64 index => bytes32) public batchHash;
    BatchTip private _tip;
    uint256 private _fee = 0.0001 ether;

    function vouch(uint64 index, bytes32 hash) external {
        (batchHash[index], _tip.batchIndex) = (hash, index);
    }

    function setEndHeight(uint64 height) external {
        _tip.endHeight = height;
    }

    function setFee(uint256 fee) external {
        _fee = fee;
    }

    function enqueueForced(bytes calldata) external payable returns (uint64) {}

    function l2ChainId() external pure returns (uint64) {
        return 6174;
    }

    function tip() external view returns (BatchTip memory) {
        return _tip;
    }

    function forcedState() external view returns (uint64, uint64, uint64, uint256) {
        return (0, 0, 0, _fee);
    }
}
