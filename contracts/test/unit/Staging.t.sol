// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {BadDa} from "../../src/consensus/AndeErrors.sol";
import {IAndeBlobStaging} from "../../src/interfaces/IAndeBlobStaging.sol";
import {ConsensusFixture} from "../utils/ConsensusFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @title StagingTest
/// @notice Batches with more blobs than one transaction carries.
contract StagingTest is ConsensusFixture {
    function setUp() external {
        launchWith(4);
    }

    /// @dev Submits the next batch of `count` blobs in a transaction that carries those from `from` on.
    function _submit(uint256 count, uint256 from, bool accepted) private {
        (Submission memory s, bytes32[] memory hashes) = blobBatch(10, count);
        certify(s, quorum(0));
        VM.blobhashes(slice(hashes, from, count));
        if (!accepted) VM.expectRevert(abi.encodeWithSelector(BadDa.selector, 1));
        submitBlobs(s, hashes);
        assertEq(coordinator.tip().batchIndex, accepted ? 1 : 0, "tip");
    }

    function _group(uint256 first) private pure returns (bytes32[] memory) {
        return slice(blobHashes(first + 6), first, first + 6);
    }

    /// R126.
    function test_stageBlobs_storesAndAnnounces() external {
        bytes32 commitment = keccak256(abi.encode(_group(0)));
        assertEq(coordinator.stagedUntil(commitment), 0, "before");
        VM.blobhashes(_group(0));
        VM.expectEmit(true, true, true, true, address(coordinator));
        emit IAndeBlobStaging.BlobsStaged(commitment);
        coordinator.stageBlobs(_group(0));
        assertEq(coordinator.stagedUntil(commitment), block.timestamp + 1 days, "after");
    }

    /// R126.
    function test_stageBlobs_notAGroupOfTheTransaction_reverts() external {
        uint8[2][5] memory cases = [[0, 6], [5, 6], [7, 6], [5, 5], [7, 7]];
        for (uint256 i = 0; i < cases.length; ++i) {
            VM.blobhashes(blobHashes(cases[i][0]));
            VM.expectRevert(abi.encodeWithSelector(BadDa.selector, 1));
            coordinator.stageBlobs(blobHashes(cases[i][1]));
        }
        VM.blobhashes(_group(6));
        VM.expectRevert(abi.encodeWithSelector(BadDa.selector, 1));
        coordinator.stageBlobs(_group(0));
    }

    /// R126.
    function test_submitBatchWithBlobs_needsEveryGroup() external {
        _submit(16, 12, false);
        stage(_group(6));
        _submit(16, 12, false);
        stage(_group(0));
        _submit(16, 13, false);
        _submit(16, 12, true);
    }

    /// R44.
    /// @notice So who reads a batch of up to six blobs finds them all in its transaction.
    function test_submitBatchWithBlobs_onlyStagedOnes_reverts() external {
        stage(_group(0));
        _submit(6, 6, false);
    }

    /// R126.
    function test_submitBatchWithBlobs_groupLastsADay() external {
        stage(_group(0));
        VM.warp(block.timestamp + 1 days + 1);
        _submit(7, 6, false);
        stage(_group(0));
        VM.warp(block.timestamp + 1 days);
        _submit(7, 6, true);
    }
}
