// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {BadDa} from "../consensus/AndeErrors.sol";
import {IAndeBlobStaging} from "../interfaces/IAndeBlobStaging.sol";
import {BatchLib} from "./BatchLib.sol";

/// @title StagingLib
/// @notice Remembers blobs of earlier transactions, so that a batch can have more than one transaction carries.
library StagingLib {
    /// @dev Most blobs of one transaction (EIP-7594).
    uint256 private constant GROUP = 6;
    /// @dev Beacon nodes keep blobs for 18 days from their block on, so this is what readers of a batch can lose.
    uint64 private constant LIFETIME = 1 days;

    /// @notice Notes the blobs of the running transaction as a group.
    function stage(mapping(bytes32 => uint64) storage until, bytes32[] calldata versionedHashes) internal {
        bool matches = versionedHashes.length == GROUP && BatchLib.areTransactionBlobs(versionedHashes);
        require(matches, BadDa(BatchLib.DA_BLOBS));
        bytes32 commitment = BatchLib.blobCommitment(versionedHashes);
        until[commitment] = uint64(block.timestamp) + LIFETIME;
        emit IAndeBlobStaging.BlobsStaged(commitment);
    }

    /// @notice True for any number of staged groups, followed by all the blobs of the running transaction.
    function arePublished(mapping(bytes32 => uint64) storage until, bytes32[] calldata versionedHashes)
        internal
        view
        returns (bool)
    {
        while (!BatchLib.areTransactionBlobs(versionedHashes)) {
            if (versionedHashes.length <= GROUP) return false;
            if (until[BatchLib.blobCommitment(versionedHashes[:GROUP])] < block.timestamp) return false;
            versionedHashes = versionedHashes[GROUP:];
        }
        return true;
    }
}
