// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

/// @notice A recorded root, as `records` returns it.
/// @param root Root of the messages that the rollup sent before the batch's last block.
/// @param batchIndex Index of the batch.
/// @param previous Batch index of the previous record, or 0 for the first.
/// @param height Height of the batch's last block.
/// @param era Era of the batch.
/// @param readyAt Time from which the root pays.
struct Record {
    bytes32 root;
    uint48 batchIndex;
    uint48 previous;
    uint64 height;
    uint32 era;
    uint64 readyAt;
}

/// @title RootRecords
/// @notice The bridge's list of recorded roots, in ascending order of batch index and of the time at which they are ready.
/// @dev Removing any number of the newest records takes one binary search, so a flood of records cannot prevent it.
abstract contract RootRecords {
    /// @dev A record as it is stored. L1 accepted its batch no earlier than `acceptedAfter`.
    struct Entry {
        bytes32 root;
        bytes32 stateRoot;
        uint48 batchIndex;
        uint64 height;
        uint32 era;
        uint48 readyAt;
        uint48 acceptedAfter;
    }

    uint256 private constant PAGE = 256;

    /// @dev Positions start at 1. Position 0 stays empty and stands for "no record". Entries above `_count` are stale.
    mapping(uint256 position => Entry) private _entries;
    mapping(uint64 batchIndex => uint256) private _positions;
    uint256 private _count;
    /// @dev The coordinator does not store when it accepted each batch, and a block's timestamp is its signers' choice. So a
    ///      record notes the coordinator's newest batch and the time: all later batches were accepted after that time.
    uint64 private _notedBatch;
    uint48 private _notedAt;

    /// @notice The records from one batch backwards, up to and including the first that is ready, and at most 256.
    /// @param batchIndex Batch of the first record to return. The result is empty if that batch has no record.
    function records(uint64 batchIndex) external view returns (Record[] memory page) {
        (uint256 first, uint256 ready) = (_positionOf(batchIndex), _lastReadyPosition());
        uint256 count = first == 0 ? 0 : first <= ready ? 1 : first - ready + (ready == 0 ? 0 : 1);
        page = new Record[](count < PAGE ? count : PAGE);
        for (uint256 i = 0; i < page.length; ++i) {
            Entry storage entry = _entries[first - i];
            uint48 previous = _entries[first - i - 1].batchIndex;
            page[i] = Record(entry.root, entry.batchIndex, previous, entry.height, entry.era, entry.readyAt);
        }
    }

    /// @notice The block of the newest record that is ready. If the bridge ends now, exits are proven against its state.
    /// @return height Height of the block, or 0 without a ready record.
    /// @return stateRoot State root after the block, or zero without a ready record.
    function exitState() external view returns (uint64 height, bytes32 stateRoot) {
        Entry storage entry = _lastReady();
        return (entry.height, entry.stateRoot);
    }

    /// @dev `tipBatch` is the newest batch that the coordinator has accepted.
    function _append(Entry memory entry, uint64 tipBatch) internal {
        if (entry.batchIndex > _notedBatch) {
            entry.acceptedAfter = _notedAt;
            (_notedBatch, _notedAt) = (tipBatch, uint48(block.timestamp));
        } else {
            entry.acceptedAfter = _newest().acceptedAfter;
        }
        _entries[++_count] = entry;
        _positions[entry.batchIndex] = _count;
    }

    /// @dev Removes the records of this batch and all later ones, except those that are ready.
    function _removeUnreadyFrom(uint64 batchIndex) internal {
        _count = _lastPosition(batchIndex);
    }

    /// @dev The record of a batch, or the empty entry.
    function _recordOf(uint64 batchIndex) internal view returns (Entry storage) {
        return _entries[_positionOf(batchIndex)];
    }

    function _newest() internal view returns (Entry storage) {
        return _entries[_count];
    }

    function _lastReady() internal view returns (Entry storage) {
        return _entries[_lastReadyPosition()];
    }

    function _positionOf(uint64 batchIndex) private view returns (uint256 position) {
        position = _positions[batchIndex];
        if (position > _count || _entries[position].batchIndex != batchIndex) return 0;
    }

    function _lastReadyPosition() private view returns (uint256) {
        return _lastPosition(0);
    }

    /// @dev Position of the newest record that is ready, or whose batch is below `batchIndex`.
    function _lastPosition(uint64 batchIndex) private view returns (uint256 low) {
        uint256 high = _count;
        while (low < high) {
            uint256 middle = (low + high + 1) / 2;
            Entry storage entry = _entries[middle];
            if (entry.readyAt <= block.timestamp || entry.batchIndex < batchIndex) low = middle;
            else high = middle - 1;
        }
    }
}
