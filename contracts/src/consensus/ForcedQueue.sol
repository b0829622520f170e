// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Address} from "@openzeppelin/contracts/utils/Address.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {IAndeSequencerCoordinator} from "../interfaces/IAndeSequencerCoordinator.sol";
import {IAndeForcedInclusion} from "../interfaces/IAndeForcedInclusion.sol";
import {
    CoordinatorMismatch,
    FeeTooLow,
    ForcedAccMismatch,
    ForcedOverdue,
    ForcedRange,
    ForcedSize,
    NotEscapable
} from "./AndeErrors.sol";
import {BatchHeader, BatchTip, ForcedEntry, QueuedTransaction, QueueState} from "./AndeTypes.sol";

/// @title ForcedQueue
/// @notice Storage and rules of the forced queue. What a batch costs does not depend on how many entries it consumes.
abstract contract ForcedQueue is IAndeForcedInclusion {
    /// @dev Longer than finality of the settlement chain, a batch interval and the posting of a batch together.
    uint64 internal constant FORCED_DELAY = 1 hours;
    uint64 internal constant ESCAPE_DELAY = 24 hours;
    uint64 internal constant MAX_FORCED_PER_BATCH = 32;
    uint256 internal constant MAX_FORCED_BYTES = 32_768;
    /// @dev A longer pause between two batches is a standstill. The batches made in it come when it is over, and cannot
    ///      have in them what was queued after they were made.
    uint64 internal constant STANDSTILL = 30 minutes;
    /// @dev Time to catch up, in times of the standstill. The queue cannot know what was made when, so this holds for
    ///      whoever pauses on purpose as well: what ends it for each entry is the escape delay.
    uint256 internal constant CATCH_UP_FACTOR = 2;
    /// @dev How long batches may omit entries that are overdue by the escape delay. Validators cannot rebuild certified
    ///      blocks, so this is their only way to post again after a long outage. It leaves time for a second outage.
    uint64 internal constant RECOVERY = 7 days;
    /// @dev Most seconds between the deadlines of entries that came together: however many somebody queues before others, those
    ///      wait only as long as it takes to get all of them in.
    uint64 internal constant ENTRY_PACE = 5;
    /// @dev A full batch may leave out entries that are overdue for less than this: others follow it.
    uint64 internal constant FULL_BATCH_GRACE = 1 hours;
    /// @dev Between the announcement of an escape and the escape: batches that were only late win.
    uint64 internal constant ESCAPE_NOTICE = 1 hours;
    /// @dev Part (1 / n) of each fee that nobody gets: a quorum that fills the queue itself pays for it. It stays in the
    ///      contract for ever.
    uint256 internal constant BURNT_PART = 2;
    /// @dev Fee of an entry of an empty queue, wei.
    uint256 internal constant FORCED_BASE_FEE = 0.0001 ether;
    /// @dev The fee grows by the base fee with every so many waiting entries.
    uint256 internal constant FEE_STEP = 64;

    QueueState private _queue;
    mapping(uint64 index => QueuedTransaction) private _queued;
    mapping(address account => uint256) private _fees;
    /// @dev End of the time to catch up after the standstills so far.
    uint64 private _catchUpUntil;
    /// @dev When the next escape was announced.
    uint64 private _escapeAnnouncedAt;
    /// @dev Era in which `QueueState.openedTerm` was opened.
    uint32 internal _openedEra;
    /// @dev Start of the last recovery. It covers the entries that were overdue at that time.
    uint64 private _recoveryStart;

    /// @inheritdoc IAndeForcedInclusion
    function enqueueForced(bytes calldata rawTx) external payable returns (uint64 index) {
        require(rawTx.length != 0 && rawTx.length <= MAX_FORCED_BYTES, ForcedSize(rawTx.length));
        QueueState memory queue = _loadQueue();
        index = queue.forcedTail;
        // No batch would consume the entries of a proxy's implementation.
        if (index == 0 && _isAnotherBound()) revert CoordinatorMismatch(address(this));
        uint256 fee = _feeOf(queue);
        require(msg.value >= fee, FeeTooLow(fee));

        bytes32 acc = keccak256(
            abi.encode(_accBefore(index), msg.sender, index, block.number, block.timestamp, keccak256(rawTx))
        );
        uint64 dueAt = uint64(_nextDeadline(queue));
        _queued[index] = QueuedTransaction({
            acc: acc,
            enqueuedAt: uint48(block.timestamp),
            l1Block: uint48(block.number),
            dueAt: uint48(dueAt),
            feesUpTo: SafeCast.toUint112(_feesBefore(index) + msg.value)
        });
        _queue.forcedTail = index + 1;
        emit ForcedEnqueued(index, msg.sender, acc, dueAt, rawTx);
    }

    /// @inheritdoc IAndeForcedInclusion
    function claimFees(address to) external {
        uint256 amount = _fees[msg.sender];
        _fees[msg.sender] = 0;
        emit FeesClaimed(to, amount);
        Address.sendValue(payable(to), amount);
    }

    /// @inheritdoc IAndeForcedInclusion
    function feesOf(address account) external view returns (uint256) {
        return _fees[account];
    }

    /// @inheritdoc IAndeForcedInclusion
    function forcedState() external view returns (uint64 head, uint64 tail, uint64 firstDueAt, uint256 fee) {
        QueueState memory queue = _loadQueue();
        (head, tail) = (queue.forcedHead, queue.forcedTail);
        if (head != tail) firstDueAt = _deadline(head, _pauseEnd());
        fee = _feeOf(queue);
    }

    /// @inheritdoc IAndeForcedInclusion
    function forcedEntry(uint64 index) external view returns (ForcedEntry memory entry) {
        QueuedTransaction memory queued = _queued[index];
        if (queued.enqueuedAt == 0) return entry;
        entry.acc = queued.acc;
        entry.enqueuedAt = queued.enqueuedAt;
        entry.l1Block = queued.l1Block;
        entry.fee = uint128(queued.feesUpTo - _feesBefore(index));
    }

    /// @inheritdoc IAndeForcedInclusion
    function mustIncludeUpTo(uint256 timestamp) external view returns (uint64) {
        return _overdueUpTo(_loadQueue(), timestamp);
    }

    /// @inheritdoc IAndeForcedInclusion
    function isTimeoutReached() external view returns (bool) {
        QueueState memory queue = _loadQueue();
        return queue.forcedHead != queue.forcedTail && _deadline(queue.forcedHead, _pauseEnd()) <= block.timestamp;
    }

    /// @inheritdoc IAndeForcedInclusion
    function recoveryEnd() external view returns (uint64) {
        uint64 head = _queue.forcedHead;
        return head == _queue.forcedTail ? 0 : _recoveryEnd(_deadline(head, _pauseEnd()));
    }

    /// @inheritdoc IAndeForcedInclusion
    function standstill() external pure returns (uint64) {
        return STANDSTILL;
    }

    /// @inheritdoc IAndeForcedInclusion
    function forcedDelay() external pure returns (uint64) {
        return FORCED_DELAY;
    }

    /// @inheritdoc IAndeForcedInclusion
    function escapeDelay() external pure returns (uint64) {
        return ESCAPE_DELAY;
    }

    /// @inheritdoc IAndeForcedInclusion
    function maxForcedPerBatch() external pure returns (uint64) {
        return MAX_FORCED_PER_BATCH;
    }

    function _startQueue() internal {
        // From here on the slot is never zero, which makes each first use of it cheaper.
        _queue.lastEscapeAt = uint64(block.timestamp);
    }

    /// @dev Whether the consensus contract names another coordinator.
    function _isAnotherBound() internal view virtual returns (bool);

    // Batches -------------------------------------------------------------------------------------

    /// @dev End of the last pause of batches.
    function _pauseEnd() internal view virtual returns (uint64);

    /// @dev The batch consumes a prefix of the queue, proves which by the accumulator, and leaves no overdue entry
    ///      unless it consumes as many as a batch can, posting catches up after a standstill, or the chain recovers.
    function _checkForced(BatchTip memory last, QueueState memory queue, BatchHeader memory header)
        internal
        view
        returns (bool startsRecovery)
    {
        uint64 upTo = header.forcedUpTo;
        uint256 taken;
        uint256 waiting;
        unchecked {
            // Below the head it wraps, and is more than there are.
            taken = uint256(upTo) - queue.forcedHead;
            waiting = uint256(queue.forcedTail) - queue.forcedHead;
        }
        bool inRange = taken <= waiting && taken <= MAX_FORCED_PER_BATCH;
        require(inRange, ForcedRange(queue.forcedHead, queue.forcedTail, upTo));
        require(header.forcedAcc == _accBefore(upTo), ForcedAccMismatch());
        if (taken != waiting && _queued[upTo].dueAt <= block.timestamp) {
            // Only who is late asks for a pause.
            uint64 deadline = _deadline(upTo, _pauseEnd());
            uint64 limit;
            if (deadline + ESCAPE_DELAY <= block.timestamp) {
                startsRecovery = deadline > _recoveryStart;
                limit = _recoveryEnd(deadline);
            } else {
                limit = deadline + (taken == MAX_FORCED_PER_BATCH ? FULL_BATCH_GRACE : 0);
                if (limit <= block.timestamp) limit = _catchUpEnd(last, queue);
            }
            require(limit > block.timestamp, ForcedOverdue(upTo, deadline));
        }
    }

    /// @dev End of the only recovery of an entry with this deadline. If the entry has had none, it would start now.
    function _recoveryEnd(uint64 deadline) private view returns (uint64) {
        return (deadline > _recoveryStart ? uint64(block.timestamp) : _recoveryStart) + RECOVERY;
    }

    function _startRecovery() internal {
        _recoveryStart = uint64(block.timestamp);
        emit RecoveryStarted();
    }

    /// @dev If a batch was accepted now.
    function _catchUpEnd(BatchTip memory last, QueueState memory queue) internal view returns (uint64 end) {
        end = _catchUpUntil;
        uint64 opened = _endAfterPause(last, queue);
        if (opened > end) end = opened;
    }

    /// @dev Zero unless the pause before a batch of now is a standstill. Every batch asks, so it is 256-bit arithmetic;
    ///      both times are of earlier blocks or of this one.
    function _endAfterPause(BatchTip memory last, QueueState memory queue) private view returns (uint64) {
        uint256 since = last.acceptedAt;
        if (queue.lastEscapeAt > since) since = queue.lastEscapeAt;
        unchecked {
            uint256 pause = block.timestamp - since;
            if (pause <= STANDSTILL) return 0;
            if (pause > ESCAPE_DELAY) pause = ESCAPE_DELAY;
            return uint64(block.timestamp + CATCH_UP_FACTOR * pause);
        }
    }

    /// @dev A batch comes: remembers the end of a standstill, and consumes.
    function _take(BatchTip memory last, QueueState memory queue, BatchHeader memory header) internal {
        uint64 end = _endAfterPause(last, queue);
        if (end != 0 && end > _catchUpUntil) {
            _catchUpUntil = end;
            emit CatchUpOpened(end);
        }
        _consume(queue, header);
    }

    /// @dev Takes the entries of the batch out of the queue; their fees go to its fee recipient. An opened term ends
    ///      with the batch: after an escape it would be one about void blocks.
    function _consume(QueueState memory queue, BatchHeader memory header) internal {
        uint64 head = queue.forcedHead;
        uint64 upTo = header.forcedUpTo;
        if (upTo != head) {
            _queue.forcedHead = upTo;
            _fees[header.feeRecipient] += (_feesBefore(upTo) - _feesBefore(head)) / BURNT_PART;
            emit ForcedConsumed(head, upTo, header.batchIndex);
        }
        if (queue.openedTerm != 0) {
            _queue.openedTerm = 0;
            emit IAndeSequencerCoordinator.TermCleared(queue.openedTerm);
        }
    }

    /// @dev Announces an escape that is possible and was not announced.
    /// @return upTo End of the entries that an escape batch takes in now; the head of the queue after an announcement.
    function _escape(BatchTip memory last, QueueState memory queue) internal returns (uint64 upTo) {
        (uint64 earliest, uint64 noticedAt) = _escapeTimes(last, queue);
        require(earliest != 0 && earliest <= block.timestamp, NotEscapable(earliest));
        if (noticedAt == 0) {
            _escapeAnnouncedAt = uint64(block.timestamp);
            emit EscapeAnnounced(uint64(block.timestamp) + ESCAPE_NOTICE);
            return queue.forcedHead;
        }
        require(noticedAt <= block.timestamp, NotEscapable(noticedAt));
        // One that goes on keeps the time of the first: otherwise ever new entries could keep it going, without notice.
        if (noticedAt != queue.lastEscapeAt) _queue.lastEscapeAt = uint64(block.timestamp);
        return _overdueUpTo(queue, block.timestamp);
    }

    function _openTerm(uint64 term, uint32 era) internal {
        _queue.openedTerm = term;
        _openedEra = era;
    }

    /// @dev When an escape can be announced, and since when the announced one can happen; 0 while none is.
    function _escapeTimes(BatchTip memory last, QueueState memory queue)
        private
        view
        returns (uint64 earliest, uint64 noticedAt)
    {
        if (queue.forcedHead == queue.forcedTail) return (0, 0);
        uint64 deadline = _deadline(queue.forcedHead, _pauseEnd());
        // What the last escape left for lack of room goes on at once. Otherwise deadline or batch are later than it.
        bool goesOn = deadline <= queue.lastEscapeAt && last.acceptedAt <= queue.lastEscapeAt;
        if (goesOn) return (queue.lastEscapeAt, queue.lastEscapeAt);
        // Only the first batch of a recovery delays the escape. Otherwise a quorum could censor for its whole length.
        earliest = deadline > _recoveryStart ? last.acceptedAt : _recoveryStart;
        if (deadline > earliest) earliest = deadline;
        earliest += ESCAPE_DELAY;
        // Whatever delays the escape also cancels its announcement.
        if (_escapeAnnouncedAt >= earliest) noticedAt = _escapeAnnouncedAt + ESCAPE_NOTICE;
    }

    function _escapableAt(BatchTip memory last, QueueState memory queue) internal view returns (uint64) {
        (uint64 earliest, uint64 noticedAt) = _escapeTimes(last, queue);
        return noticedAt == 0 ? earliest : noticedAt;
    }

    /// @dev Every batch reads this slot: one load and shifts, where solc would load it once per field.
    function _loadQueue() internal view returns (QueueState memory queue) {
        QueueState storage stored = _queue;
        uint256 word;
        assembly ("memory-safe") {
            word := sload(stored.slot)
        }
        queue.forcedHead = uint64(word);
        queue.forcedTail = uint64(word >> 64);
        queue.lastEscapeAt = uint64(word >> 128);
        queue.openedTerm = uint64(word >> 192);
    }

    // Entries -------------------------------------------------------------------------------------

    /// @dev End of the overdue entries, at most a batch full of them.
    function _overdueUpTo(QueueState memory queue, uint256 timestamp) private view returns (uint64 upTo) {
        upTo = queue.forcedHead;
        uint64 limit = upTo + MAX_FORCED_PER_BATCH;
        if (limit > queue.forcedTail) limit = queue.forcedTail;
        uint64 pauseEnd = _pauseEnd();
        while (upTo < limit && _deadline(upTo, pauseEnd) <= timestamp) ++upTo;
    }

    function _feeOf(QueueState memory queue) private pure returns (uint256) {
        uint256 waiting = queue.forcedTail - queue.forcedHead;
        return FORCED_BASE_FEE + FORCED_BASE_FEE * waiting / FEE_STEP;
    }

    /// @dev Deadlines of waiting entries never fall, and only entries that still wait push one back: otherwise a quorum
    ///      could put all deadlines off for ever, with cheap entries that it takes in at once.
    function _nextDeadline(QueueState memory queue) private view returns (uint256 deadline) {
        unchecked {
            deadline = block.timestamp + FORCED_DELAY;
            uint256 waiting = queue.forcedTail - queue.forcedHead;
            if (waiting == 0) return deadline;
            uint256 paced = _queued[queue.forcedTail - 1].dueAt;
            if (paced < deadline + ENTRY_PACE * waiting) paced += ENTRY_PACE;
            if (paced > deadline) deadline = paced;
        }
    }

    /// @dev Nobody could post in a pause: what waited then is due a whole delay after it.
    function _deadline(uint64 index, uint64 pauseEnd) private view returns (uint64 deadline) {
        QueuedTransaction storage entry = _queued[index];
        deadline = entry.dueAt;
        if (entry.enqueuedAt < pauseEnd && pauseEnd + FORCED_DELAY > deadline) deadline = pauseEnd + FORCED_DELAY;
    }

    /// @dev Accumulator of the entries before `index`.
    function _accBefore(uint64 index) internal view returns (bytes32) {
        return index == 0 ? bytes32(0) : _queued[index - 1].acc;
    }

    /// @dev Fees of the entries before `index`.
    function _feesBefore(uint64 index) private view returns (uint256) {
        return index == 0 ? 0 : _queued[index - 1].feesUpTo;
    }
}
