// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {
    AlreadySettled,
    AlreadyTombstoned,
    EpochNotClosed,
    NotInSet,
    ParamOutOfBounds,
    TooEarly,
    TransferAmountMismatch
} from "../../src/consensus/AndeErrors.sol";
import {ConsensusConfig, ScheduleMode} from "../../src/consensus/AndeTypes.sol";
import {AndeRewards} from "../../src/rewards/AndeRewards.sol";
import {DutiesFixture} from "../utils/DutiesFixture.sol";
import {FeeToken} from "../utils/FeeToken.sol";
import {VM} from "../utils/Vm.sol";

/// @dev Four equal validators and 24 windows of one height; an epoch pays 2,400, so a window 100.
contract RewardsTest is DutiesFixture {
    uint64 private constant WINDOWS = 24;

    AndeRewards private rewards;

    event log_named_uint(string key, uint256 value);

    function setUp() external {
        setTime(clock);
        _launch(ScheduleMode.RoundRobin);
    }

    /// @dev Closes the running epoch, after the time that `fund` asks of it.
    function _closeEpochs(uint256 count) private {
        for (uint256 i = 0; i < count; ++i) {
            pass(WINDOWS);
            finishEpoch();
        }
    }

    function _launch(ScheduleMode mode) private {
        deploy();
        ConsensusConfig memory config = consensus.config();
        config.mode = mode;
        config.permissioned = mode == ScheduleMode.Standing;
        (config.minValidators, config.rotationInterval, config.windowsPerEpoch) = (4, 1, uint32(WINDOWS));
        consensus.configure(config);
        deployCoordinator();
        for (uint256 i = 1; i <= 4; ++i) {
            consensus.setAllowed(account(i), true);
            register(i, STAKE);
        }
        rewards = new AndeRewards(address(consensus));
        token.approve(address(rewards), type(uint256).max);
        rewards.fund(token, 1, 5, 2400);
        finishEpoch();
    }

    /// @dev Closes the running epoch, in which validator 3 is passed over so many times.
    function _epochWith(uint256 misses) private {
        for (uint64 height = coordinator.tip().endHeight + 1; misses != 0; ++height) {
            (, uint32 id) = consensus.proposerIndexAt(height, 0);
            if (id != 3) continue;
            submitSkipped(height, 1);
            --misses;
        }
        _closeEpochs(1);
    }

    function _claim(uint32 validator, uint64 epoch, uint256 place) private {
        (uint64[] memory epochs, uint8[] memory places) = (new uint64[](1), new uint8[](1));
        (epochs[0], places[0]) = (epoch, uint8(place));
        rewards.claim(1, validator, epochs, places);
    }

    /// R124, R125.
    function test_fiveEpochs_withOneDownForAThirdOfItsWindows() external {
        rotate(1, 9);
        for (uint64 epoch = 1; epoch <= 5; ++epoch) {
            _epochWith(2);
            for (uint32 id = 1; id <= 4; ++id) {
                _claim(id, epoch, indexOf(epoch, id));
            }
        }
        for (uint32 id = 1; id <= 4; ++id) {
            uint256 rule = 5 * (2400 / 4 - (id == 3 ? 2400 * 2 / WINDOWS : 0));
            uint256 got = token.balanceOf(account(id));
            emit log_named_uint(string.concat("owner ", VM.toString(id), ", by the rule ", VM.toString(rule)), got);
            assertEq(got, rule, "paid to the owner");
        }
        VM.expectRevert(abi.encodeWithSelector(TooEarly.selector, clock + 180 days));
        rewards.refund(1);
        pass(180 days);
        uint256 before = token.balanceOf(address(this));
        rewards.refund(1);
        rewards.refund(1);
        assertEq(token.balanceOf(address(this)) - before, 1000, "what was missed goes back");
    }

    /// R124.
    function test_aStandingLeader_isPaidAfterManyChanges() external {
        _launch(ScheduleMode.Standing);
        for (uint64 window = 0; window < WINDOWS - 1; ++window) {
            submitSkipped(coordinator.tip().endHeight + 1, 4);
        }
        _closeEpochs(1);
        assertEq(rewards.earned(1, 1, 1, uint8(indexOf(1, 1))), 600, "its share");
    }

    /// R124.
    function test_nobodyGains_byVotingAProposalDown() external {
        for (uint64 epoch = 1; epoch <= 5; ++epoch) {
            _epochWith(epoch - 1);
            for (uint32 id = 1; id <= 4; ++id) {
                uint256 earned = rewards.earned(1, id, epoch, uint8(indexOf(epoch, id)));
                assertEq(earned, id == 3 ? 700 - 100 * epoch : 600, "earned");
            }
        }
    }

    /// R124.
    function test_claim_notForAWrongPlaceAnOpenEpochOrTwice() external {
        VM.expectRevert(abi.encodeWithSelector(EpochNotClosed.selector, 1));
        _claim(1, 1, 0);
        _closeEpochs(6);
        for (uint256 place = 1; place < 7; ++place) {
            VM.expectRevert(abi.encodeWithSelector(NotInSet.selector, 1, place));
            _claim(1, 1, place);
        }
        _claim(1, 1, 0);
        VM.expectRevert(abi.encodeWithSelector(AlreadySettled.selector, 1));
        _claim(1, 1, 0);
        _claim(1, 0, 0);
        _claim(1, 6, 0);
        assertEq(token.balanceOf(account(1)), 600, "nothing outside the program");
    }

    /// R124.
    function test_claim_notForAVoidSet() external {
        register(5, STAKE);
        requestExit(4);
        pass(DAY);
        consensus.declareHalt();
        VM.expectRevert(abi.encodeWithSelector(EpochNotClosed.selector, 1));
        _claim(4, 1, 3);
        relaunch();
        finishEpoch();
        VM.expectRevert(abi.encodeWithSelector(NotInSet.selector, 1, 3));
        _claim(4, 1, 3);
        assertEq(rewards.earned(1, 5, 1, uint8(indexOf(1, 5))), 600, "the set that ended the epoch");
    }

    /// R124.
    function test_claim_notForTheJailedOrTheTombstoned() external {
        _epochWith(4);
        consensus.settleDowntime(1);
        _closeEpochs(4);
        assertEq(consensus.jailedMembers(5), 4, "in jail");
        assertEq(rewards.earned(1, 3, 5, 2), 0, "no windows, no pay");
        assertEq(rewards.earned(1, 2, 5, 1), 600, "and no more for the others");
        equivocate(5, 1, key(2));
        VM.expectRevert(abi.encodeWithSelector(AlreadyTombstoned.selector, 2));
        _claim(2, 5, 1);
    }

    /// R137.
    function test_fund_asksAtMost100MinutesOfAnEpochWithFastBlocks() external {
        deploy();
        ConsensusConfig memory config = consensus.config();
        (config.rotationInterval, config.windowsPerEpoch) = (20, 2400);
        consensus.configure(config);
        rewards = new AndeRewards(address(consensus));
        token.approve(address(rewards), 2400);
        assertEq(rewards.minEpochTime(rewards.fund(token, 1, 1, 2400)), 100 minutes, "not 48,000 seconds");
    }

    /// R137.
    function test_fundTimed_paysAShortEpochInProportion() external {
        assertEq(rewards.minEpochTime(1), WINDOWS, "a second for each block");
        VM.expectRevert(abi.encodeWithSelector(ParamOutOfBounds.selector, bytes32("minEpochTime"), 1, type(uint32).max));
        rewards.fundTimed(token, 2, 2, 2400, 0);
        uint256 id = rewards.fundTimed(token, 2, 2, 2400, 2 * WINDOWS);
        _closeEpochs(2);
        pass(DAY);
        finishEpoch();
        assertEq(rewards.earned(id, 1, 2, 0), 300, "half of the time");
        assertEq(rewards.earned(id, 1, 3, 0), 600, "no more for a long epoch");
    }

    /// R123, R125.
    function test_fund_inFullForTheFuture_andBackFromADeadChain() external {
        VM.expectRevert();
        rewards.fund(token, 1, 1, 100);
        FeeToken odd = new FeeToken();
        odd.mint(address(this), 100);
        odd.approve(address(rewards), 100);
        VM.expectRevert(abi.encodeWithSelector(TransferAmountMismatch.selector, 99, 100));
        rewards.fund(odd, 2, 1, 100);
        pass(179 days);
        finishEpoch();
        pass(179 days);
        VM.expectRevert(abi.encodeWithSelector(TooEarly.selector, clock + DAY));
        rewards.refund(1);
        pass(DAY);
        rewards.refund(1);
        assertEq(token.balanceOf(address(rewards)), 0, "all back");
        rewards.fund(token, 9, 1, 2400);
        // Not out of another program.
        VM.expectRevert();
        _claim(1, 1, 0);
    }
}
