// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Deploy} from "../../script/Deploy.s.sol";
import {Parts} from "../../script/Parts.sol";
import {
    CoordinatorMismatch,
    EpochNotFrozen,
    EpochNotOpen,
    NotContiguous,
    ParamOutOfBounds,
    StaleTerm,
    WrongEra
} from "../../src/consensus/AndeErrors.sol";
import {BatchTip, QuorumCert} from "../../src/consensus/AndeTypes.sol";
import {RunningChainCoordinator} from "../../src/consensus/RunningChainCoordinator.sol";
import {IAndeConsensus} from "../../src/interfaces/IAndeConsensus.sol";
import {IAndeConsensusEvents} from "../../src/interfaces/IAndeConsensusEvents.sol";
import {IAndeSequencerCoordinator} from "../../src/interfaces/IAndeSequencerCoordinator.sol";
import {RunningChainFixture} from "../utils/RunningChainFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @title RunningChainTest
/// @notice Contracts for a chain that others made before, here for a year with a block in 200 ms.
contract RunningChainTest is RunningChainFixture {
    uint64 private constant EPOCH = 262_800;
    uint64 private constant FIRST = EPOCH * 600;
    uint32 private constant ERA = 7;

    function setUp() external {
        setTime(clock);
        configure(4);
        bindFrom(FIRST, ERA);
    }

    function _launch() private {
        for (uint256 i = 1; i <= 4; ++i) {
            register(i, STAKE);
        }
    }

    // Beginning -----------------------------------------------------------------------------------

    function _refused(uint64 height, uint32 era, bytes32 key, uint256 nearest) private {
        VM.expectRevert(abi.encodeWithSelector(ParamOutOfBounds.selector, key, nearest, nearest));
        new RunningChainCoordinator(address(consensus), height, era);
    }

    /// R106, R107.
    /// @notice What is refused names the nearest value that would do.
    function test_beginning_bounds() external {
        _refused(0, ERA, "firstHeight", 600);
        _refused(1, ERA, "firstHeight", 600);
        _refused(FIRST - 1, ERA, "firstHeight", FIRST - 600);
        _refused(FIRST + 1, ERA, "firstHeight", FIRST);
        _refused((1 << 23) * 600 + 600, ERA, "firstHeight", (1 << 23) * 600);
        _refused(type(uint64).max, ERA, "firstHeight", (1 << 23) * 600);
        _refused(FIRST, 0, "firstEra", 1);
        _refused(FIRST, (1 << 23) + 1, "firstEra", 1 << 23);
        _refused(FIRST, type(uint32).max, "firstEra", 1 << 23);
        new RunningChainCoordinator(address(consensus), (1 << 23) * 600, 1 << 23);
    }

    /// R106.
    function test_setCoordinator_rejectsAnEpochThatCouldWrap() external {
        RunningChainCoordinator hostile = new RunningChainCoordinator(address(consensus), FIRST, ERA);
        VM.mockCall(address(hostile), abi.encodeCall(hostile.firstHeight, ()), abi.encode(600 << 24));
        VM.expectRevert(abi.encodeWithSelector(CoordinatorMismatch.selector, hostile));
        consensus.setCoordinator(address(hostile));
    }

    /// R14, R106, R107.
    function test_launch_freezesTheFirstEpochs() external {
        assertEq(consensus.era(), ERA, "bound");
        assertEq(consensus.currentEpoch(), EPOCH, "bound");
        for (uint256 i = 1; i <= 3; ++i) {
            register(i, STAKE);
        }
        address owner = account(4);
        fund(owner, STAKE);
        VM.expectEmit(true, true, true, true, address(consensus));
        emit IAndeConsensusEvents.Launched(ERA, EPOCH, uint32(EPOCH + 1));
        VM.prank(owner);
        consensus.registerValidator("peer", ENDPOINT, STAKE);

        assertEq(consensus.lastFrozenEpoch(), EPOCH + 1, "two epochs");
        assertEq(consensus.setIdOf(EPOCH - 1), 0, "none before");
        assertEq(consensus.setIdOf(0), 0, "none before");
        assertEq(consensus.getValidatorSet(EPOCH).length, 4, "its set");
        assertEq(consensus.currentProposer(), consensus.proposerAt(FIRST), "who begins");
        VM.expectRevert(abi.encodeWithSelector(EpochNotOpen.selector, EPOCH));
        consensus.freezeEpoch(EPOCH + 2);
    }

    /// R34, R106.
    function test_firstBatch_startsWithTheFirstHeight() external {
        _launch();
        BatchTip memory tip = coordinator.tip();
        assertTrue(tip.batchIndex == 0 && tip.endHeight == FIRST - 1 && tip.acceptedAt == 0, "before batch 1");
        assertEq(tip.term, consensus.windowOf(FIRST - 1) << 16, "its term");
        assertEq(coordinator.batchHash(0), consensus.genesisBatchHash(), "the genesis is batch 0");
        uint64[3] memory wrong = [1, FIRST - 600, FIRST + 1];
        for (uint256 i = 0; i < wrong.length; ++i) {
            Submission memory s = nextBatch(FIRST + 10, "data");
            s.header.startHeight = wrong[i];
            certify(s, quorum(EPOCH));
            VM.expectRevert(abi.encodeWithSelector(NotContiguous.selector, 1, FIRST));
            submit(s);
        }
        VM.expectEmit(true, true, true, true, address(coordinator));
        emit IAndeSequencerCoordinator.LeaderRotated(
            consensus.windowOf(FIRST), consensus.idOfSigner(consensus.proposerAt(FIRST)), consensus.proposerAt(FIRST), 0
        );
        submitTo(FIRST + 10);
        assertEq(consensus.lastFrozenEpoch(), EPOCH + 2, "and freezes the next set");
    }

    /// R40, R107.
    function test_batch_ofAnEraBefore_reverts() external {
        _launch();
        Submission memory s = nextBatch(FIRST + 10, "data");
        s.header.era = ERA - 1;
        certify(s, quorum(EPOCH));
        VM.expectRevert(abi.encodeWithSelector(WrongEra.selector, ERA, ERA - 1));
        submit(s);
    }

    /// R36, R37, R106.
    function test_openTerm_beforeTheFirstBatch() external {
        _launch();
        uint64 window = consensus.windowOf(FIRST);
        QuorumCert memory qc;
        VM.expectRevert(abi.encodeWithSelector(EpochNotOpen.selector, EPOCH - 1));
        coordinator.openTerm(EPOCH - 1, (window - 1) << 16 | 1, qc);
        openTerm(EPOCH, window << 16 | 1);
        Submission memory s = certifiedBatch(FIRST + 10);
        VM.expectRevert(abi.encodeWithSelector(StaleTerm.selector, window << 16 | 1, window << 16));
        submit(s);
        submitSkipped(FIRST + 10, 1);
    }

    /// R51, R79.
    function test_downtime_ofTheFirstEpoch() external {
        _launch();
        submitSkipped(FIRST, 1);
        (, uint32 id) = consensus.proposerIndexAt(FIRST, 0);
        assertEq(consensus.missedWindows(EPOCH, id), 1, "missed");
        finishEpoch();
        consensus.settleDowntime(EPOCH);
        VM.expectRevert(abi.encodeWithSelector(EpochNotFrozen.selector, EPOCH - 1));
        consensus.settleDowntime(EPOCH - 1);
    }

    // Life ----------------------------------------------------------------------------------------

    function _nothingBefore() private view {
        assertEq(consensus.epochClosedAt(EPOCH - 1), 0, "no epoch before");
        assertEq(consensus.epochClosedAt(0), 0, "no epoch before");
    }

    /// R23, R85, R86, R106.
    /// @notice Batches, a halt in an epoch, a relaunch, and on into the next epochs.
    function test_life_batchesHaltAndRelaunch() external {
        _launch();
        submitTo(FIRST + 10);
        finishEpochs(2);
        submitTo(FIRST + 1300);
        assertEq(consensus.epochClosedAt(EPOCH), clock, "closed");
        pass(DAY);
        VM.expectEmit(true, true, true, true, address(consensus));
        emit IAndeConsensusEvents.Halted(ERA + 1, FIRST + 1300);
        consensus.declareHalt();
        assertEq(consensus.setIdOf(EPOCH + 2), 0, "void");
        relaunch();
        assertEq(consensus.lastFrozenEpoch(), EPOCH + 3, "the running epoch and the next");
        assertEq(consensus.currentEpoch(), EPOCH + 2, "goes on there");
        finishEpochs(2);
        assertEq(coordinator.tip().endHeight, FIRST + 2400, "heights");
        assertEq(consensus.era(), ERA + 1, "era");
        _nothingBefore();
    }

    /// R23, R85, R86, R106.
    /// @notice The chain may come later than `haltTimeout`, and then begins with fresh sets.
    function test_halt_beforeTheFirstBatch() external {
        _launch();
        for (uint32 i = 1; i <= 2; ++i) {
            pass(DAY);
            consensus.declareHalt();
            assertEq(consensus.setIdOf(EPOCH), 0, "void");
            relaunch();
            assertEq(consensus.currentEpoch(), EPOCH, "the same epoch");
            assertEq(consensus.lastFrozenEpoch(), EPOCH + 1, "and the next");
            assertEq(consensus.era(), ERA + i, "era");
        }
        submitTo(FIRST);
        _nothingBefore();
    }

    // Forced transactions -------------------------------------------------------------------------

    /// R53, R106, R195.
    function test_forced_queuedBeforeTheLaunch() external {
        enqueueMany(2);
        _launch();
        pass(30 days);
        submitTo(FIRST);
        pass(7 days);
        Submission memory s = certifiedBatch(FIRST + 1);
        VM.expectRevert(); // the recovery is over
        submit(s);
        s = nextBatch(FIRST + 1, "data");
        consume(s, 2);
        certify(s, quorum(EPOCH));
        submit(s);
    }

    /// R59, R60, R107.
    function test_escape_beforeTheLaunch() external {
        enqueue("forced");
        escapeAt(clock + 30 hours);
        pass(31 hours);
        assertEq(consensus.era(), ERA + 1, "new era");
        _launch();
        assertEq(consensus.lastFrozenEpoch(), EPOCH + 1, "two epochs");
        submitTo(FIRST);
        assertEq(coordinator.tip().batchIndex, 2, "after the escape");
    }

    /// R59, R60, R106.
    function test_escape_beforeTheFirstBatch() external {
        _launch();
        for (uint32 i = 1; i <= 2; ++i) {
            enqueue("forced");
            escapeAt(clock + 30 hours);
            pass(31 hours);
            assertEq(consensus.era(), ERA + i, "new era");
            assertEq(coordinator.tip().endHeight, FIRST - 1, "no heights");
        }
        submitTo(FIRST);
        _nothingBefore();
    }

    // Coordinators --------------------------------------------------------------------------------

    /// R27, R107.
    /// @notice A chain that was launched already began with its genesis.
    function test_setCoordinator_afterTheLaunch_reverts() external {
        configure(4);
        _launch();
        address late = address(new RunningChainCoordinator(address(consensus), FIRST, ERA));
        VM.expectRevert(abi.encodeWithSelector(CoordinatorMismatch.selector, late));
        consensus.setCoordinator(late);
        deployCoordinator();
        submitTo(10);
        assertEq(consensus.era(), 0, "era");
    }

    /// R27, R107.
    /// @notice Before the launch the last one that was bound counts.
    function test_setCoordinator_again() external {
        bindFrom(FIRST + 600, 3);
        assertTrue(consensus.era() == 3 && consensus.currentEpoch() == EPOCH + 1, "lower era, later epoch");
        deployCoordinator();
        assertTrue(consensus.era() == 0 && consensus.currentEpoch() == 0, "from the genesis");
        _launch();
        assertEq(consensus.lastFrozenEpoch(), 1, "epochs 0 and 1");
        submitTo(10);
    }

    /// R106, R107.
    function test_script_ofARunningChain() external {
        Deploy script = new Deploy();
        (address deployed, address linked,) = script.deploy(keccak256("genesis"), FIRST, ERA);
        assertEq(RunningChainCoordinator(linked).firstHeight(), FIRST, "height");
        assertEq(RunningChainCoordinator(linked).firstEra(), ERA, "era");
        assertEq(IAndeConsensus(deployed).era(), ERA, "bound");
        VM.expectRevert(Parts.FirstHeightMissing.selector);
        script.deploy(keccak256("genesis"), 0, ERA);
    }
}
