// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {ConsensusConfig} from "../consensus/AndeTypes.sol";
import {IAndeConsensus} from "../interfaces/IAndeConsensus.sol";

/// @title ParameterBounds
/// @notice The values that the owner may give each parameter of the rollup (R205).
library ParameterBounds {
    /// @dev A change of the validator set takes up to three epochs, and must not take more than 12 hours.
    uint256 private constant MAX_EPOCH_MS = 4 hours * 1000;
    /// @dev With slower blocks, forced transactions could miss their deadlines.
    uint256 private constant MAX_BLOCK_TIME_MS = 5 seconds * 1000;
    /// @dev More frequent batches would drain the validators' posting keys.
    uint256 private constant MIN_BATCH_INTERVAL_MS = 10 seconds * 1000;
    /// @dev With rarer batches, forced transactions would miss their deadlines.
    uint256 private constant MAX_BATCH_INTERVAL_MS = 20 minutes * 1000;
    /// @dev The capacity of 16 blobs.
    uint256 private constant MAX_BATCH_BYTES = 2_080_768;

    /// @dev A key that is not listed here has no bounds. Nodes signal only for keys that they know, so a later release
    ///      can add a parameter, with bounds of its own, to a deployed contract.
    function get(bytes32 key, IAndeConsensus consensus) internal view returns (uint256 min, uint256 max) {
        if (key == "minFee") return (1, 100 gwei);
        if (key == "batchGas") return (1e6, 1e9);
        if (key == "gasTarget") return (1e6, 1e12);
        if (key == "byteTarget") return (4000, 1e9);
        if (key == "doubling") return (10, 1 days);
        if (key == "idleIntervalMs") return (0, MAX_BATCH_INTERVAL_MS);
        if (key == "reserve") return (0, 1000 ether);
        if (key == "reportBlocks") return (1, 1024);
        if (key == "notice") return (0, 1 hours);
        if (key == "maxL1Tip") return (0, 10 gwei);
        if (key == "gasLimit") return (2e7, 1e9);
        if (key == "blockTimeMs") return (50, _maxBlockTime(consensus));
        if (key == "heartbeatMs") return (50, 1 minutes * 1000);
        if (key == "batchIntervalMs") return (MIN_BATCH_INTERVAL_MS, MAX_BATCH_INTERVAL_MS);
        if (key == "batchIdleIntervalMs") return (MIN_BATCH_INTERVAL_MS, 6 hours * 1000);
        if (key == "batchMaxBytes") return (80_000, MAX_BATCH_BYTES);
        if (key == "batchData") return (0, 3);
        return (0, type(uint128).max);
    }

    function _maxBlockTime(IAndeConsensus consensus) private view returns (uint256) {
        ConsensusConfig memory config = consensus.config();
        uint256 fitting = MAX_EPOCH_MS / (uint256(config.rotationInterval) * config.windowsPerEpoch);
        return fitting < MAX_BLOCK_TIME_MS ? fitting : MAX_BLOCK_TIME_MS;
    }
}
