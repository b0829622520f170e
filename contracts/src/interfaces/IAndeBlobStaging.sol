// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity >=0.8.28;

/// @title IAndeBlobStaging
/// @notice A batch of more than six blobs sends the first ones ahead, in groups of six.
interface IAndeBlobStaging {
    /// @notice The transaction of this event carries a group.
    /// @param commitment keccak256(abi.encode(versionedHashes)) of the group.
    event BlobsStaged(bytes32 indexed commitment);

    /// @notice Notes that this transaction carries a group. Batches may name it for a day. Anybody may call.
    /// @param versionedHashes All blobs of the transaction in order: six.
    /// @custom:reverts BadDa
    function stageBlobs(bytes32[] calldata versionedHashes) external;

    /// @notice Last time at which a batch may name a group; zero when it was never staged.
    function stagedUntil(bytes32 commitment) external view returns (uint64);
}
