// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IRunningChainCoordinator} from "../interfaces/IRunningChainCoordinator.sol";
import {BatchLib} from "../libraries/BatchLib.sol";
import {ParamOutOfBounds} from "./AndeErrors.sol";
import {AndeSequencerCoordinator} from "./AndeSequencerCoordinator.sol";
import {BatchTip} from "./AndeTypes.sol";

/// @title RunningChainCoordinator
/// @notice The chain of certified batches of a chain that others made up to some height: batch 1 starts with the next.
/// @dev `setCoordinator` takes first epoch and era from here, so the chain cannot be launched with others. An upgrade must
///      have the same two numbers, because nodes read them.
contract RunningChainCoordinator is AndeSequencerCoordinator, IRunningChainCoordinator {
    /// @dev Ids of sets have 24 bits for the epoch, and so has the era: half of them are left for what comes.
    uint256 private constant MAX_FIRST = 1 << 23;

    uint64 private immutable FIRST_HEIGHT;
    uint32 private immutable FIRST_ERA;

    /// @param consensus_ Consensus contract, configured.
    /// @param firstHeight_ First height whose validators it names: the first one of an epoch.
    /// @param firstEra_ An era above all that the chain has had: a vote of one must never count in another.
    /// @custom:reverts ParamOutOfBounds, with the nearest value that can be
    constructor(address consensus_, uint64 firstHeight_, uint32 firstEra_) AndeSequencerCoordinator(consensus_) {
        // The height is at least 1 and has fewer than 128 bits.
        unchecked {
            uint256 height = _within(firstHeight_ / EPOCH_LENGTH, 1, MAX_FIRST) * EPOCH_LENGTH;
            _checkEqual("firstHeight", firstHeight_, height);
            _checkEqual("firstEra", firstEra_, _within(firstEra_, 1, MAX_FIRST));
        }
        FIRST_HEIGHT = firstHeight_;
        FIRST_ERA = firstEra_;
        _startAtFirstHeight();
    }

    /// @inheritdoc AndeSequencerCoordinator
    function initialize() public override {
        super.initialize();
        _startAtFirstHeight();
    }

    /// @inheritdoc IRunningChainCoordinator
    function firstHeight() external view returns (uint64) {
        return FIRST_HEIGHT;
    }

    /// @inheritdoc IRunningChainCoordinator
    function firstEra() external view returns (uint32) {
        return FIRST_ERA;
    }

    function _startAtFirstHeight() private {
        uint64 last = FIRST_HEIGHT - 1;
        uint64 term = uint64(uint256(last / ROTATION_INTERVAL) << BatchLib.TERM_SKIP_BITS);
        _tip = BatchTip({batchIndex: 0, endHeight: last, term: term, acceptedAt: 0});
    }

    function _within(uint256 value, uint256 min, uint256 max) private pure returns (uint256) {
        return value < min ? min : value > max ? max : value;
    }

    function _checkEqual(bytes32 key, uint256 value, uint256 nearest) private pure {
        require(value == nearest, ParamOutOfBounds(key, nearest, nearest));
    }
}
