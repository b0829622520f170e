// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {
    AlreadySettled,
    EpochNotClosed,
    EpochNotFrozen,
    EvidenceExpired,
    InsufficientStake,
    NotAllowed,
    SetFull,
    StillJailed,
    TooEarly,
    Unauthorized,
    WrongStatus
} from "../../src/consensus/AndeErrors.sol";
import {ConsensusConfig, SetMember, ValidatorStatus, ValidatorView} from "../../src/consensus/AndeTypes.sol";
import {DutiesFixture} from "../utils/DutiesFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @dev Seven validators and 42 windows of one height: six windows for each.
contract DowntimeTest is DutiesFixture {
    uint8 private constant ACTIVE = uint8(ValidatorStatus.Active);
    uint8 private constant JAILED = uint8(ValidatorStatus.Jailed);
    uint64 private constant WINDOWS = 42;
    uint16 private constant MEMBERS = 7;

    function setUp() external {
        setTime(clock);
        _deployWith(MEMBERS, WINDOWS);
    }

    function _deployWith(uint16 members, uint64 windows) private {
        _deployWith(members, windows, 64);
    }

    function _deployWith(uint16 members, uint64 windows, uint16 seats) private {
        _deployWith(members, windows, seats, false);
    }

    function _deployWith(uint16 members, uint64 windows, uint16 seats, bool permissioned) private {
        deploy();
        ConsensusConfig memory config = consensus.config();
        (config.minValidators, config.maxValidators) = (members, seats);
        config.permissioned = permissioned;
        config.rotationInterval = 1;
        config.windowsPerEpoch = uint32(windows);
        consensus.configure(config);
        deployCoordinator();
        for (uint256 i = 1; i <= members; ++i) {
            if (permissioned) consensus.setAllowed(account(i), true);
            register(i, STAKE);
        }
    }

    /// @dev Passes over the validators in `down` in as many of their windows as `misses` says, closes the epoch.
    function _epochWithout(uint256 down, uint256 misses) private {
        uint64 epoch = consensus.epochOf(coordinator.tip().endHeight + 1);
        uint64 start = coordinator.tip().endHeight + 1;
        uint256[] memory missed = new uint256[](20);
        for (uint64 height = start; height < (epoch + 1) * _windows(); ++height) {
            (, uint32 id) = consensus.proposerIndexAt(height, 0);
            bool skip = (down >> id) & 1 != 0 && missed[id] < misses;
            if (skip) {
                ++missed[id];
                submitSkipped(height, 1);
            } else {
                submitTo(height);
            }
        }
        submitTo((epoch + 1) * _windows());
    }

    function _windows() private view returns (uint64) {
        return coordinator.epochLength();
    }

    function _bit(uint256 id) private pure returns (uint256) {
        return uint256(1) << id;
    }

    /// R80, R99.
    function test_settle_jailsWhoMissedHalf() external {
        _epochWithout(_bit(3), 3);
        assertEq(consensus.missedWindows(0, 3), 3, "missed");
        assertEq(consensus.skippedWindows(0), 3, "skipped");
        VM.prank(RELAY); // anyone
        consensus.settleDowntime(0);
        ValidatorView memory v = viewOf(3);
        assertEq(uint8(v.status), JAILED, "jailed");
        assertEq(v.stake, STAKE, "it costs no stake");
        assertEq(v.jailedUntil, 2, "one epoch after the running one");
        for (uint32 id = 1; id <= MEMBERS; ++id) {
            if (id != 3) assertEq(statusOf(id), ACTIVE, "D3: who lost nothing stays");
        }
        _epochWithout(0, 0);
        assertEq(consensus.getValidatorSet(4).length, MEMBERS, "in the next set, with its vote");
        assertEq(consensus.jailedMembers(3), 0, "frozen before");
        assertEq(consensus.jailedMembers(4), 1 << 2, "but in jail");
        _epochWithout(0, 0);
        _epochWithout(0, 0);
        uint64 first = coordinator.tip().endHeight;
        assertEq(consensus.epochOf(first), 4, "its epoch");
        for (uint64 height = first; height < first + WINDOWS; ++height) {
            for (uint32 skip = 0; skip < MEMBERS; ++skip) {
                (uint256 index, uint32 id) = consensus.proposerIndexAt(height, skip);
                assertTrue(id != 3, "no turn");
                assertEq(consensus.getValidatorSet(4)[index].id, id, "index in the whole set");
            }
        }
    }

    /// R80.
    function test_settle_belowHalf_nobody() external {
        _epochWithout(_bit(3), 2); // two of six or seven windows
        consensus.settleDowntime(0);
        assertEq(statusOf(3), ACTIVE, "less than half");
    }

    /// R80.
    /// @notice One missed window is none of many, even when it was the only one assigned.
    function test_settle_oneWindow_nobody() external {
        _deployWith(4, 6);
        uint64 height = 5;
        (, uint32 id) = consensus.proposerIndexAt(height, 0);
        submitTo(4);
        submitSkipped(height, 1);
        submitTo(6);
        consensus.settleDowntime(0);
        assertEq(statusOf(id), ACTIVE, "one is no pattern");
    }

    /// R79.
    function test_settle_rules() external {
        VM.expectRevert(abi.encodeWithSelector(EpochNotFrozen.selector, 7));
        consensus.settleDowntime(7);
        VM.expectRevert(abi.encodeWithSelector(EpochNotClosed.selector, 0));
        consensus.settleDowntime(0);
        _epochWithout(_bit(3), 3);
        consensus.settleDowntime(0);
        VM.expectRevert(abi.encodeWithSelector(AlreadySettled.selector, 0));
        consensus.settleDowntime(0);
        _epochWithout(0, 0);
        pass(DAY + 1);
        VM.expectRevert(abi.encodeWithSelector(EvidenceExpired.selector, 1));
        consensus.settleDowntime(1);
    }

    // Amnesty -------------------------------------------------------------------------------------

    /// R81.
    /// @notice D2: a fault of the network jails nobody.
    function test_amnesty_manyWindows() external {
        // Three of seven are down all the time: 18 of 42 windows.
        _epochWithout(_bit(1) | _bit(2) | _bit(3), 100);
        assertTrue(consensus.skippedWindows(0) > 14, "more than a third");
        consensus.settleDowntime(0);
        for (uint32 id = 1; id <= MEMBERS; ++id) {
            assertEq(statusOf(id), ACTIVE, "nobody");
        }
    }

    /// R81.
    function test_amnesty_manyMembers() external {
        // Three of seven missed half of theirs: 9 of 42 windows.
        _epochWithout(_bit(1) | _bit(2) | _bit(3), 3);
        assertLe(consensus.skippedWindows(0), 14, "not the windows");
        consensus.settleDowntime(0);
        for (uint32 id = 1; id <= MEMBERS; ++id) {
            assertEq(statusOf(id), ACTIVE, "more than a third of the members");
        }
    }

    /// R81.
    function test_amnesty_twoOfSevenAreJailed() external {
        _epochWithout(_bit(1) | _bit(2), 3);
        consensus.settleDowntime(0);
        assertEq(statusOf(1), JAILED, "first");
        assertEq(statusOf(2), JAILED, "second");
    }

    /// R82.
    function test_lastTwoCandidates_areNeverJailed() external {
        for (uint256 i = 3; i <= MEMBERS; ++i) {
            requestExit(i);
        }
        _epochWithout(_bit(1) | _bit(2), 3);
        consensus.settleDowntime(0);
        assertEq(statusOf(1), ACTIVE, "one of the last two");
        assertEq(statusOf(2), ACTIVE, "one of the last two");
    }

    /// R82.
    function test_exiting_isNotJudged() external {
        requestExit(3);
        _epochWithout(_bit(3), 3);
        consensus.settleDowntime(0);
        assertEq(statusOf(3), uint8(ValidatorStatus.Exiting), "left");
        assertEq(viewOf(3).stake, STAKE, "untouched");
    }

    /// R81.
    /// @notice Over all epochs those in jail have at most a third of the weight.
    function test_jail_holdsAtMostAThird() external {
        for (uint32 id = 1; id <= 4; ++id) {
            uint64 epoch = consensus.epochOf(coordinator.tip().endHeight + 1);
            _epochWithout(_bit(id), 3);
            consensus.settleDowntime(epoch);
            assertEq(statusOf(id), id <= 2 ? JAILED : ACTIVE, "two of seven");
        }
    }

    /// @dev Down for an epoch, settled.
    function _strike(uint32 id) private {
        uint64 epoch = consensus.epochOf(coordinator.tip().endHeight + 1);
        _epochWithout(_bit(id), 3);
        consensus.settleDowntime(epoch);
        assertEq(statusOf(id), JAILED, "struck");
    }

    /// R83.
    /// @notice However often it happens: who is voted down by others loses nothing for ever.
    function test_jail_costsNoStake() external {
        uint256 bonded = consensus.bonded();
        for (uint256 i = 0; i < 4; ++i) {
            _strike(3);
            _epochWithout(0, 0);
            VM.prank(account(3));
            consensus.unjail(3);
            while (viewOf(3).joinEpoch > consensus.currentEpoch()) _epochWithout(0, 0);
        }
        assertEq(consensus.bonded(), bonded, "stake");
    }

    // Unjail --------------------------------------------------------------------------------------

    /// R84.
    function test_unjail_afterJailTime() external {
        _strike(3);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, address(this)));
        consensus.unjail(3);
        VM.prank(account(4));
        VM.expectRevert(abi.encodeWithSelector(WrongStatus.selector, 4, ACTIVE));
        consensus.unjail(4);
        VM.prank(account(3));
        VM.expectRevert(abi.encodeWithSelector(StillJailed.selector, 2));
        consensus.unjail(3);
        _epochWithout(0, 0);
        VM.prank(account(3));
        consensus.unjail(3);
        assertEq(statusOf(3), ACTIVE, "back");
        assertEq(viewOf(3).joinEpoch, 5, "from the next freeze");
        _epochWithout(0, 0);
        SetMember[] memory members = consensus.getValidatorSet(5);
        assertEq(members.length, MEMBERS, "in the set");
        assertEq(members[2].id, 3, "at its place");
        assertEq(consensus.jailedMembers(5), 0, "with turns");
    }

    /// R84.
    function test_unjail_ofLargeSet_waitsForTheFreeze() external {
        _deployWith(17, 51);
        _epochWithout(_bit(3), 3);
        consensus.freezeEpoch(2);
        consensus.freezeEpoch(3);
        consensus.settleDowntime(0);
        _epochWithout(0, 0);
        VM.prank(account(3));
        VM.expectRevert(abi.encodeWithSelector(StillJailed.selector, 2));
        consensus.unjail(3);
        consensus.freezeEpoch(4);
        assertTrue(consensus.jailedMembers(4) != 0, "an epoch without turns");
        VM.prank(account(3));
        consensus.unjail(3);
    }

    /// R84.
    /// @notice A relaunch needs everyone it can get: no jail time while halted.
    function test_unjail_whileHalted_atOnce() external {
        _strike(3);
        pass(DAY);
        consensus.declareHalt();
        VM.prank(account(3));
        consensus.unjail(3);
        relaunch();
        assertEq(consensus.getActiveValidators().length, MEMBERS, "all of them");
    }

    /// R82.
    /// @notice What an epoch before the return shows is not judged again.
    function test_unjail_olderEpochsDoNotJailAgain() external {
        _strike(3);
        _epochWithout(_bit(3), 3); // still in the set of epoch 1
        VM.prank(account(3));
        consensus.unjail(3);
        consensus.settleDowntime(1);
        assertEq(statusOf(3), ACTIVE, "it sat for that");
    }

    /// R84.
    /// @notice The node can do it: it holds only the key that signs.
    function test_unjail_bySigner() external {
        rotate(3, 30);
        _strike(3);
        _epochWithout(0, 0);
        VM.prank(account(30));
        consensus.unjail(3);
        assertEq(statusOf(3), ACTIVE, "back");
    }

    /// R97.
    function test_removeAbsent_afterAWeekInWhichItCouldComeBack() external {
        VM.expectRevert(abi.encodeWithSelector(WrongStatus.selector, 3, ACTIVE));
        consensus.removeAbsent(3);
        _strike(3);
        VM.expectRevert(abi.encodeWithSelector(TooEarly.selector, 0));
        consensus.removeAbsent(3);
        pass(DAY);
        _epochWithout(0, 0);
        uint256 free = clock; // epoch 1 ended: from here on it could come back
        pass(7 * DAY - 1);
        VM.expectRevert(abi.encodeWithSelector(TooEarly.selector, free + 7 * DAY));
        consensus.removeAbsent(3);
        pass(1);
        VM.prank(RELAY); // anyone
        consensus.removeAbsent(3);
        assertEq(statusOf(3), JAILED, "still in jail");
        _epochWithout(0, 0);
        assertEq(consensus.getValidatorSet(consensus.lastFrozenEpoch()).length, MEMBERS - 1, "out of the set");
        VM.expectRevert(abi.encodeWithSelector(WrongStatus.selector, 3, JAILED));
        consensus.removeAbsent(3);
        VM.prank(account(3));
        consensus.unjail(3);
        _epochWithout(0, 0);
        assertEq(consensus.getValidatorSet(consensus.lastFrozenEpoch()).length, MEMBERS, "back");
    }

    /// R97.
    function test_unjail_afterAbsence_needsThePermission() external {
        _deployWith(MEMBERS, WINDOWS, 64, true);
        _strike(3);
        _epochWithout(0, 0);
        pass(7 * DAY);
        consensus.removeAbsent(3);
        address absent = account(3);
        consensus.setAllowed(absent, false);
        VM.prank(absent);
        VM.expectRevert(abi.encodeWithSelector(NotAllowed.selector, absent));
        consensus.unjail(3);
        consensus.setAllowed(absent, true);
        VM.prank(absent);
        consensus.unjail(3);
        assertEq(statusOf(3), ACTIVE, "back");
    }

    /// R84.
    /// @notice Who lost its place needs stake and room, like a newcomer.
    function test_unjail_afterAbsence_needsStakeAndRoom() external {
        _deployWith(MEMBERS, WINDOWS, MEMBERS);
        _strike(3);
        _epochWithout(0, 0);
        pass(7 * DAY);
        consensus.removeAbsent(3);
        consensus.setParam("minStake", 1001e18);
        register(20, STAKE);
        _epochWithout(0, 0);
        VM.prank(account(3));
        VM.expectRevert(abi.encodeWithSelector(InsufficientStake.selector, 1000e18, 1001e18));
        consensus.unjail(3);
        fund(account(3), 100e18);
        VM.prank(account(3));
        consensus.topUp(3, 100e18 - 1);
        VM.prank(account(3));
        VM.expectRevert(abi.encodeWithSelector(SetFull.selector, 1000e18));
        consensus.unjail(3);
        VM.prank(account(3));
        consensus.topUp(3, 1);
        VM.prank(account(3));
        consensus.unjail(3);
        assertEq(statusOf(8), uint8(ValidatorStatus.Exiting), "in place of the youngest of the lowest");
    }

    function test_jailed_leavesAndIsPaid() external {
        _strike(3);
        requestExit(3);
        uint64 duty = viewOf(3).lastDutyEpoch;
        assertEq(duty, consensus.lastFrozenEpoch(), "it votes until then");
        while (consensus.currentEpoch() <= duty) _epochWithout(0, 0);
        uint256 unlock = consensus.unlockTime(3);
        assertEq(unlock, clock + 2 * DAY, "unbonding after the duty");
        setTime(unlock);
        consensus.claimExit(3);
        assertEq(token.balanceOf(account(3)), STAKE, "paid");
    }

    /// R78.
    function test_jailed_isStillSlashable() external {
        _strike(3);
        equivocate(0, 2, key(3));
        assertEq(statusOf(3), uint8(ValidatorStatus.Tombstoned), "no hiding in jail");
    }

    /// R51.
    /// @notice D1: the culprits are those of the schedule, whoever they are.
    function testFuzz_D1_culpritsAreScheduled(uint256 height, uint32 skip) external {
        height = bound(height, 1, WINDOWS - 1);
        skip = uint32(bound(skip, 1, 8));
        uint256[] memory expected = new uint256[](MEMBERS + 1);
        for (uint32 s = 0; s < skip && s < MEMBERS; ++s) {
            (, uint32 id) = consensus.proposerIndexAt(uint64(height), s);
            ++expected[id];
        }
        submitSkipped(uint64(height), skip);
        for (uint32 id = 1; id <= MEMBERS; ++id) {
            assertEq(consensus.missedWindows(0, id), expected[id], "culprit");
        }
    }
}
