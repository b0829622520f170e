// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {
    NotEscapable,
    PausedFor,
    QuorumNotReached,
    Unauthorized,
    WrongEra,
    WrongParent
} from "../../src/consensus/AndeErrors.sol";
import {BatchHeader, BatchTip} from "../../src/consensus/AndeTypes.sol";
import {IAndeForcedInclusion} from "../../src/interfaces/IAndeForcedInclusion.sol";
import {ForcedFixture} from "../utils/ForcedFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @title EscapesTest
/// @notice The escape: forced transactions get in though nobody posts a batch.
contract EscapesTest is ForcedFixture {
    /// R60.
    function test_escape_acceptsOverdueEntries() external {
        submitTo(120);
        bytes32 parent = coordinator.batchHash(1);
        enqueueMany(3);
        VM.warp(START + 600);
        enqueue("not yet due when the others escape");
        uint64 ready = START + DELAY + ESCAPE;
        assertEq(coordinator.escapableAt(), ready, "from then on");
        // An entry that comes late is no part of it.
        VM.warp(ready - 1);
        VM.expectRevert(abi.encodeWithSelector(NotEscapable.selector, ready));
        coordinator.escapeBatch();
        VM.warp(ready);
        VM.expectEmit(true, true, true, true, address(coordinator));
        emit IAndeForcedInclusion.EscapeAnnounced(ready + 1 hours);
        coordinator.escapeBatch();
        assertEq(consensus.era(), 0, "announced only");
        assertEq(coordinator.escapableAt(), ready + 1 hours, "an hour later");
        VM.warp(ready + 1 hours - 1);
        VM.expectRevert(abi.encodeWithSelector(NotEscapable.selector, ready + 1 hours));
        coordinator.escapeBatch();
        enqueue("late");
        VM.warp(ready + 1 hours);

        BatchHeader memory header;
        header.version = 1;
        header.era = 1;
        header.batchIndex = 2;
        header.startHeight = 121;
        header.endHeight = 120;
        header.term = 1 << 16;
        header.forcedUpTo = 4;
        header.txCount = 4;
        header.parentBatchHash = parent;
        header.forcedAcc = coordinator.forcedEntry(3).acc;
        header.skipsHash = keccak256("");
        header.feeRecipient = RELAY;
        bytes32 hash = keccak256(abi.encode(header));
        uint256 fees = (address(coordinator).balance - coordinator.forcedEntry(4).fee) / 2;
        VM.expectEmit(true, true, true, true, address(coordinator));
        emit IAndeForcedInclusion.ForcedConsumed(0, 4, 2);
        VM.expectEmit(true, true, true, true, address(coordinator));
        emit IAndeForcedInclusion.EscapeBatch(2, hash, header);
        VM.prank(RELAY);
        coordinator.escapeBatch();

        assertEq(coordinator.batchHash(2), hash, "hash");
        assertEq(coordinator.feesOf(RELAY), fees, "the caller gets half");
        BatchTip memory tip = coordinator.tip();
        assertEq(tip.batchIndex, 2, "index");
        assertEq(tip.endHeight, 120, "no heights");
        assertEq(tip.term, 1 << 16, "term");
        assertEq(tip.acceptedAt, START, "time of the last certified batch");
        assertEq(consensus.era(), 1, "new era");
        (uint64 head, uint64 tail,,) = coordinator.forcedState();
        assertTrue(head == 4 && tail == 5, "the late one waits");
        assertTrue(!coordinator.verifyInclusion(header, keccak256("forced"), 0, new bytes32[](2)), "proves nothing");
    }

    /// R61.
    function test_escape_chainGoesOn() external {
        submitTo(120);
        Submission memory orphan = certifiedBatch(150);
        enqueue("x");
        escapeAt(START + DELAY + ESCAPE);
        // What was certified before is void.
        VM.expectRevert();
        submit(orphan);
        orphan.header.batchIndex = 3;
        orphan.header.forcedUpTo = 1;
        orphan.header.forcedAcc = coordinator.forcedEntry(0).acc;
        VM.expectRevert(
            abi.encodeWithSelector(WrongParent.selector, coordinator.batchHash(2), coordinator.batchHash(1))
        );
        submit(orphan);
        orphan.header.parentBatchHash = coordinator.batchHash(2);
        certify(orphan, 15);
        VM.expectRevert(abi.encodeWithSelector(WrongEra.selector, 1, 0));
        submit(orphan);
        // The new era continues at the same height.
        submitTo(130);
        assertEq(coordinator.tip().batchIndex, 3, "index");
        assertEq(coordinator.tip().endHeight, 130, "height");
    }

    /// R60.
    function test_escape_voidsOpenedTerm() external {
        submitTo(120);
        openTerm(0, (1 << 16) | 3);
        enqueue("x");
        escapeAt(START + DELAY + ESCAPE);
        assertEq(coordinator.lastTerm(), 1 << 16, "term of the last batch");
        submitTo(130);
    }

    /// R59.
    function test_escape_nothingWaits_reverts() external {
        VM.warp(START + 365 days);
        assertEq(coordinator.escapableAt(), 0, "never");
        VM.expectRevert(abi.encodeWithSelector(NotEscapable.selector, 0));
        coordinator.escapeBatch();
    }

    /// R59.
    /// @notice While certified batches come nobody can void what they have not reached yet, however long the queue is.
    function test_escape_livingChain_reverts() external {
        enqueueMany(70);
        VM.warp(START + DELAY + ESCAPE - 1);
        Submission memory s = nextBatch(10, "data");
        consume(s, 32);
        certify(s, quorum(0));
        submit(s);
        uint64 ready = START + DELAY + 2 * ESCAPE - 1;
        assertEq(coordinator.escapableAt(), ready, "a day after the batch");
        VM.warp(START + DELAY + ESCAPE + 100);
        VM.expectRevert(abi.encodeWithSelector(NotEscapable.selector, ready));
        coordinator.escapeBatch();
    }

    /// R59.
    /// @notice What falls due while an escape goes on needs its own day and notice.
    function test_escape_newEntriesDoNotKeepItGoing() external {
        enqueueMany(33);
        escapeAt(START + DELAY + ESCAPE);
        uint64 escaped = START + DELAY + ESCAPE + 1 hours;
        enqueueMany(40);
        VM.warp(escaped + 2 * DELAY);
        coordinator.escapeBatch();
        (uint64 head,, uint64 due,) = coordinator.forcedState();
        assertTrue(head == 64 && due < escaped + 2 * DELAY, "overdue ones are left");
        VM.expectRevert(abi.encodeWithSelector(NotEscapable.selector, due + ESCAPE));
        coordinator.escapeBatch();
    }

    /// R59.
    /// @notice Each escape takes at most a batch full, and what was due with it goes on at once.
    function test_escape_longQueue() external {
        enqueueMany(70);
        escapeAt(START + DELAY + ESCAPE);
        (uint64 head,,,) = coordinator.forcedState();
        assertEq(head, 32, "a batch full");
        enqueue("new");
        coordinator.escapeBatch();
        coordinator.escapeBatch();
        (head,,,) = coordinator.forcedState();
        assertEq(head, 70, "all");
        assertEq(consensus.era(), 3, "an era each");
        assertEq(coordinator.tip().batchIndex, 3, "a batch each");
        uint64 escaped = START + DELAY + ESCAPE + 1 hours;
        VM.expectRevert(abi.encodeWithSelector(NotEscapable.selector, escaped + DELAY + ESCAPE));
        coordinator.escapeBatch();
    }

    /// R59.
    /// @notice A batch between announcement and escape wins.
    function test_escape_lateBatchWins() external {
        submitTo(10);
        enqueue("x");
        uint64 ready = START + DELAY + ESCAPE;
        VM.warp(ready);
        coordinator.escapeBatch();
        VM.warp(ready + 1 hours - 1);
        Submission memory s = nextBatch(20, "data");
        consume(s, 1);
        certify(s, quorum(0));
        submit(s);
        enqueue("y");
        VM.warp(ready + 1 hours);
        VM.expectRevert(abi.encodeWithSelector(NotEscapable.selector, ready + 1 hours - 1 + DELAY + ESCAPE));
        coordinator.escapeBatch();
        // The old announcement counts for nothing.
        escapeAt(ready + 1 hours - 1 + DELAY + ESCAPE);
        assertEq(consensus.era(), 1, "announced anew");
    }

    /// R59.
    /// @notice Not a second after the deployment, whatever the clock of the first batch says.
    function test_escape_beforeFirstBatch() external {
        enqueue("x");
        VM.warp(START + DELAY);
        VM.expectRevert(abi.encodeWithSelector(NotEscapable.selector, START + DELAY + ESCAPE));
        coordinator.escapeBatch();
        escapeAt(START + DELAY + ESCAPE);
        assertEq(coordinator.batchHash(1) == bytes32(0) ? 0 : 1, 1, "batch 1");
        submitTo(10);
        assertEq(coordinator.tip().batchIndex, 2, "batch 2");
    }

    /// R61.
    function test_escape_atEndOfEpoch() external {
        submitTo(599);
        enqueue("x");
        escapeAt(START + DELAY + ESCAPE);
        submitTo(650);
        assertEq(consensus.currentEpoch(), 1, "next epoch");
    }

    /// R53, R59, R100.
    /// @notice The guardian stops batches, but not the queue. An escape has to wait as if the entries came at the end of the
    ///         pause, because nobody could post before.
    function test_escape_afterAPause() external {
        submitTo(10);
        enqueue("x");
        consensus.setGuardian(address(this));
        VM.warp(START + DELAY + ESCAPE - 60);
        consensus.pause(3);
        uint64 end = START + DELAY + ESCAPE - 60 + 3 days;
        Submission memory s = nextBatch(20, "data");
        consume(s, 1);
        certify(s, 15);
        VM.expectRevert(abi.encodeWithSelector(PausedFor.selector, 2, end));
        submit(s);
        enqueue("y");
        assertEq(coordinator.escapableAt(), end + DELAY + ESCAPE, "after the pause");
        VM.warp(end - 1);
        VM.expectRevert(abi.encodeWithSelector(NotEscapable.selector, end + DELAY + ESCAPE));
        coordinator.escapeBatch();
        (,, uint64 firstDueAt,) = coordinator.forcedState();
        assertEq(firstDueAt, end + DELAY, "due after the pause");
        escapeAt(end + DELAY + ESCAPE);
        assertEq(_forcedHead(), 2, "taken in");
        coordinator.claimFees(RELAY);
        assertEq(RELAY.balance, FEE + FEE / 128, "half of the fees");
    }

    /// R53, R60.
    /// @notice F3: without any set the queue and the escape go on; after the relaunch the chain continues behind them.
    function test_escape_whileHalted() external {
        submitTo(10);
        VM.warp(START + 2 days);
        consensus.declareHalt();
        enqueue("x");
        escapeAt(START + 2 days + DELAY + ESCAPE);
        assertEq(consensus.era(), 2, "halt and escape");
        for (uint32 id = 1; id <= 4; ++id) {
            VM.prank(account(id));
            consensus.confirmPresence(id);
        }
        consensus.relaunch();
        submitTo(20);
        assertEq(coordinator.tip().batchIndex, 3, "continues");
        // An escape does not put a halt off: only certified batches count.
        enqueue("y");
        escapeAt(START + 4 days + DELAY + ESCAPE);
        consensus.declareHalt();
    }

    /// R60.
    function test_escape_strangersCannotChangeTheEra() external {
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, address(this)));
        consensus.onEscape(0);
    }

    /// R61.
    /// @notice Without the quorum only the escape moves, with it only certified batches.
    function test_escape_isNoWayAroundTheQuorum() external {
        submitTo(10);
        enqueue("x");
        escapeAt(START + DELAY + ESCAPE);
        Submission memory s = nextBatch(20, "data");
        certify(s, 3);
        VM.expectRevert(abi.encodeWithSelector(QuorumNotReached.selector, 2000, 4000));
        submit(s);
    }

    /// R61.
    /// @notice A batch of before cannot be passed off as the escape, nor the escape be replaced.
    function test_escape_isFinal() external {
        enqueue("x");
        escapeAt(START + DELAY + ESCAPE);
        bytes32 hash = coordinator.batchHash(1);
        Submission memory s = nextBatch(10, "data");
        s.header.batchIndex = 1;
        s.header.parentBatchHash = coordinator.batchHash(0);
        certify(s, 15);
        VM.expectRevert();
        submit(s);
        submitTo(10);
        assertEq(coordinator.batchHash(1), hash, "as it was");
    }
}
