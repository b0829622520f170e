// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IAndeConsensusExtension} from "../interfaces/IAndeConsensusExtension.sol";
import {ParamOutOfBounds, TooEarly, Unauthorized} from "./AndeErrors.sol";
import {ConsensusStorage} from "./ConsensusStorage.sol";
import {OwnerSlots} from "./OwnerSlots.sol";

/// @title Guardian
/// @notice The pause: one account may stop registrations and batches for a few days, and nothing else.
abstract contract Guardian is OwnerSlots, ConsensusStorage, IAndeConsensusExtension {
    uint256 internal constant PAUSE_REST = 7 days;

    /// @inheritdoc IAndeConsensusExtension
    function setGuardian(address guardian_) external onlyOwner {
        _guardian = guardian_;
        emit GuardianSet(guardian_);
    }

    /// @inheritdoc IAndeConsensusExtension
    function pause(uint8 mask) external {
        require(msg.sender == _guardian, Unauthorized(msg.sender));
        uint256 all = PAUSE_REGISTER | PAUSE_SUBMIT;
        require(mask != 0 && mask <= all, ParamOutOfBounds("mask", 1, all));
        uint256 last = _pausedUntil;
        require(last == 0 || block.timestamp >= last + PAUSE_REST, TooEarly(last + PAUSE_REST));
        uint64 until = uint64(block.timestamp + PAUSE_LENGTH);
        _pausedUntil = until;
        if (mask & PAUSE_SUBMIT != 0) _batchPauseEnd = until;
        _live.flags = (_live.flags & LAUNCHED) | (mask << PAUSE_SHIFT);
        emit Paused(mask, until);
    }

    /// @inheritdoc IAndeConsensusExtension
    function unpause(uint8 mask) external {
        require(msg.sender == _guardian || msg.sender == _owner, Unauthorized(msg.sender));
        uint8 flags = _live.flags & ~uint8((mask & (PAUSE_REGISTER | PAUSE_SUBMIT)) << PAUSE_SHIFT);
        _live.flags = flags;
        if (flags >> PAUSE_SHIFT == 0 && block.timestamp < _pausedUntil) _pausedUntil = uint64(block.timestamp);
        if (mask & PAUSE_SUBMIT != 0 && block.timestamp < _batchPauseEnd) _batchPauseEnd = uint64(block.timestamp);
        emit Unpaused(mask);
    }

    /// @inheritdoc IAndeConsensusExtension
    function guardian() external view returns (address) {
        return _guardian;
    }

    /// @inheritdoc IAndeConsensusExtension
    function paused() external view returns (uint8 mask, uint64 until) {
        until = _pausedUntil;
        if (block.timestamp < until) mask = _live.flags >> PAUSE_SHIFT;
    }

    /// @inheritdoc IAndeConsensusExtension
    function batchPauseEnd() external view returns (uint64) {
        return _batchPauseEnd;
    }
}
