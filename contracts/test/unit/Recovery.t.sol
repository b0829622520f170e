// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {ForcedOverdue, NotEscapable} from "../../src/consensus/AndeErrors.sol";
import {IAndeForcedInclusion} from "../../src/interfaces/IAndeForcedInclusion.sol";
import {ForcedFixture} from "../utils/ForcedFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @title RecoveryTest
/// @notice Validators return when forced transactions are more than a day overdue.
contract RecoveryTest is ForcedFixture {
    /// @dev The time at which an entry of `START` is a day overdue.
    uint64 private constant LATE = START + DELAY + ESCAPE;

    /// R195.
    /// @notice The batches from before the outage consume nothing, and the later ones are not full.
    function testFuzz_recovery_worksOffAnyQueueAfterAnyOutage(uint256 outage, uint256 count) external {
        count = bound(count, 0, 100);
        submitTo(1);
        enqueueMany(count);
        uint256 time = START + bound(outage, 31 minutes, 200 hours);
        _post(time, 0);
        _post(time + 1 minutes, 0);
        _workOff(time + 2 minutes, uint64(count));
        assertEq(consensus.era(), 0, "no reorg");
    }

    /// R195.
    function test_recovery_startsWithTheFirstBatchThatNeedsIt() external {
        assertEq(coordinator.recoveryEnd(), 0, "nothing waits");
        enqueueMany(400);
        _post(LATE - 1, 0);
        VM.warp(LATE);
        assertEq(coordinator.recoveryEnd(), LATE + RECOVERY, "not started yet");
        Submission memory s = _batch(0);
        VM.expectEmit(true, true, true, true, address(coordinator));
        emit IAndeForcedInclusion.RecoveryStarted();
        submit(s);
        _post(LATE + 1 hours, 21);
        assertEq(coordinator.recoveryEnd(), LATE + RECOVERY, "not renewed");
        _workOff(LATE + 1 hours, 400);
    }

    /// R195.
    /// @notice One validator posts an old batch, and the quorum returns days later.
    function test_recovery_survivesASecondOutage() external {
        enqueueMany(40);
        _post(LATE, 0);
        _workOff(LATE + 100 hours, 40);
    }

    /// R195.
    /// @notice Neither progress in the queue nor a gap between batches gives an entry a second recovery.
    function test_recovery_endsAfterSevenDays() external {
        enqueueMany(70);
        _post(LATE, 0);
        _post(LATE + RECOVERY - 1, 1);
        _rejected(LATE + RECOVERY, 33, START + DELAY + 33 * 5);
        _rejected(LATE + RECOVERY + 2 days, 1, START + DELAY + 5);
        assertEq(coordinator.recoveryEnd(), LATE + RECOVERY, "over");
    }

    /// R195.
    function test_recovery_coversAnEntryThatIsDueAtItsStart() external {
        enqueue("starts it");
        VM.warp(LATE - DELAY);
        enqueue("due at the start");
        _post(LATE, 0);
        _post(LATE + 2 days, 1);
        _rejected(LATE + RECOVERY, 1, LATE);
    }

    /// R195.
    function test_recovery_laterEntriesGetTheirOwn() external {
        enqueue("starts the first");
        VM.warp(LATE - DELAY + 1);
        enqueue("due a second after the start");
        _post(LATE, 0);
        _post(LATE, 1);
        _post(LATE + 30 days, 1);
        assertEq(coordinator.recoveryEnd(), LATE + 30 days + RECOVERY, "a new recovery");
    }

    /// R195.
    /// @notice The first batch after a relaunch has one block, which need not hold the whole queue.
    function test_recovery_afterARelaunch() external {
        submitTo(1);
        enqueueMany(40);
        VM.warp(START + 8 days);
        consensus.declareHalt();
        for (uint32 id = 1; id <= 4; ++id) {
            VM.prank(account(id));
            consensus.confirmPresence(id);
        }
        consensus.relaunch();
        _workOff(START + 8 days, 40);
        assertEq(consensus.era(), 1, "no escape");
    }

    /// R196.
    function test_recovery_firstBatchCancelsAnEscape() external {
        enqueueMany(40);
        VM.warp(LATE);
        coordinator.escapeBatch();
        _post(LATE + 2 hours, 0);
        VM.expectRevert(abi.encodeWithSelector(NotEscapable.selector, LATE + 2 hours + ESCAPE));
        coordinator.escapeBatch();
    }

    /// R196.
    function test_recovery_laterBatchesNeitherDelayNorCancelAnEscape() external {
        enqueueMany(70);
        _post(LATE, 0);
        _post(LATE + ESCAPE - 1, 1);
        assertEq(coordinator.escapableAt(), LATE + ESCAPE, "a day after the first batch");
        VM.warp(LATE + ESCAPE);
        coordinator.escapeBatch();
        _post(LATE + ESCAPE + 1 hours, 2);
        coordinator.escapeBatch();
        assertEq(_forcedHead(), 34, "escaped");
        _post(LATE + ESCAPE + 2 hours, 34);
        coordinator.escapeBatch();
        coordinator.escapeBatch();
        assertEq(_forcedHead(), 70, "the rest needs no announcement");
    }

    /// R196.
    function test_recovery_onceItsEntriesAreConsumedEveryBatchDelaysAnEscape() external {
        enqueue("starts it");
        _post(LATE, 0);
        enqueue("later");
        VM.warp(LATE + ESCAPE);
        coordinator.escapeBatch();
        _post(LATE + ESCAPE + 1, 1);
        assertEq(coordinator.escapableAt(), LATE + 2 * ESCAPE + 1, "cancelled");
    }

    /// @dev From `time` on, a batch of 21 entries each minute.
    function _workOff(uint256 time, uint64 tail) private {
        for (uint64 upTo = _forcedHead(); upTo < tail; time += 1 minutes) {
            upTo = upTo + 21 < tail ? upTo + 21 : tail;
            _post(time, upTo);
        }
        assertEq(_forcedHead(), tail, "the queue is empty");
    }

    function _post(uint256 time, uint64 upTo) private {
        VM.warp(time);
        Submission memory s = _batch(upTo);
        coordinator.checkBatch(s.header, s.da, s.qc, s.skips);
        submit(s);
    }

    function _rejected(uint256 time, uint64 upTo, uint64 deadline) private {
        VM.warp(time);
        Submission memory s = _batch(upTo);
        bytes memory error_ = abi.encodeWithSelector(ForcedOverdue.selector, upTo, deadline);
        VM.expectRevert(error_);
        coordinator.checkBatch(s.header, s.da, s.qc, s.skips);
        VM.expectRevert(error_);
        submit(s);
    }

    function _batch(uint64 upTo) private view returns (Submission memory s) {
        s = nextBatch(coordinator.tip().endHeight + 1, "data");
        consume(s, upTo);
        certify(s, quorum(0));
    }
}
