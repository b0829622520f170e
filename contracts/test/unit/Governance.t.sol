// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";

import {NotLaunched, ParamOutOfBounds, PausedFor, TooEarly, Unauthorized} from "../../src/consensus/AndeErrors.sol";
import {ConsensusConfig} from "../../src/consensus/AndeTypes.sol";
import {DutiesFixture} from "../utils/DutiesFixture.sol";
import {VM} from "../utils/Vm.sol";

contract GovernanceTest is DutiesFixture {
    address private constant GUARDIAN = address(0x6A);

    function setUp() external {
        setTime(clock);
        launchWith(4);
        submitTo(10);
    }

    // Parameters ----------------------------------------------------------------------------------

    /// R89.
    function test_setParam_fromNextFrozenEpoch() external {
        consensus.setParam("minStake", 2000e18);
        consensus.setParam("maxValidators", 65);
        assertEq(consensus.config().minStake, 1000e18, "not yet");
        register(5, STAKE); // by the old rule
        finishEpoch();
        ConsensusConfig memory config = consensus.config();
        assertEq(config.minStake, 2000e18, "with the freeze");
        assertEq(config.maxValidators, 65, "both of them");
        address owner = account(6);
        fund(owner, STAKE);
        VM.prank(owner);
        VM.expectRevert();
        consensus.registerValidator(keccak256("p"), ENDPOINT, STAKE);
        assertEq(consensus.getValidatorSet(3).length, 5, "nobody is removed by it");
    }

    /// R17, R89.
    function test_setParam_rulesOfASetAreFrozen() external {
        consensus.setParam("quorum", (4 << 16) | 6);
        finishEpoch();
        assertEq(consensus.quorumContext(2).quorumDen, 3, "frozen before");
        assertEq(consensus.quorumContext(3).quorumDen, 6, "frozen after");
        assertEq(consensus.quorumContext(3).quorumNum, 4, "frozen after");
    }

    /// R25, R65, R76.
    /// @notice A3: every key inside its bounds, and nothing else can be changed.
    function test_setParam_bounds() external {
        _refused("minStake", 1e18 - 1);
        _refused("minStake", uint256(type(uint96).max) + 1);
        _refused("maxValidators", 257);
        _refused("maxValidators", 3); // below minValidators
        _refused("minValidators", 65);
        _refused("minValidators", 0);
        _refused("timeoutBlocks", 0);
        _refused("timeoutBlocks", 65_536);
        _refused("mode", 1); // whose turn it is
        _refused("mode", 2);
        _refused("mode", 5);
        _refused("maxWeightBps", 10_001);
        _refused("quorum", (3 << 16) | 3);
        _refused("quorum", (1 << 16) | 3);
        _refused("quorum", (1 << 16) | 2);
        _refused("quorum", (3 << 16) | 4); // no node decides by it
        _refused("quorum", 3);
        _refused("quorum", 2 << 16);
        _refused("quorum", (1 << 32) | (2 << 16) | 3);
        _refused("quorumNum", 2);
        _refused("evidenceWindow", 1 hours - 1);
        _refused("evidenceWindow", 2 days); // unbonding would not be longer
        _refused("haltTimeout", 1 hours - 1);
        _refused("haltTimeout", 14 days + 1);
        _refused("jailDuration", 0);
        _refused("jailDuration", 101);
        _refused("baseSlashBps", 10_001);
        _refused("correlationFactor", 11);
        _refused("reporterShareBps", 2001);
        _refused("downtimeSlashBps2", 101); // above the third
        _refused("downtimeSlashBps3", 9); // below the second
        _refused("slashSink", 0xBEEF);
        _refused("unbondingDelay", 2 days - 1); // shorter than promised
        _refused("unbondingDelay", 60 days + 1);
        _refused("l2ChainId", 1);
        _refused("l2GenesisHash", 1);
        _refused("rotationInterval", 50);
        _refused("windowsPerEpoch", 5);
        _refused("permissioned", 1);
        _refused("autoLaunch", 0);
        _refused("nonsense", 1);
    }

    function _refused(bytes32 key, uint256 value) private {
        (bool ok, bytes memory data) = address(consensus).call(abi.encodeCall(consensus.setParam, (key, value)));
        assertTrue(!ok, "accepted");
        assertEq(bytes32(bytes4(data)), bytes32(ParamOutOfBounds.selector), "error");
    }

    /// R65.
    /// @notice S5: no sequence of changes brings the unbonding to the evidence window or below.
    function testFuzz_S5_unbondingOutlivesEvidence(uint256[8] calldata values, uint256 which) external {
        for (uint256 i = 0; i < values.length; ++i) {
            bool window = (which >> i) & 1 != 0;
            bytes32 key = window ? bytes32("evidenceWindow") : bytes32("unbondingDelay");
            try consensus.setParam(key, bound(values[i], 0, 800 days)) {} catch {}
            if ((which >> (16 + i)) & 1 != 0) finishEpoch();
        }
        finishEpoch();
        ConsensusConfig memory c = consensus.config();
        assertTrue(c.unbondingDelay >= c.evidenceWindow + 1 hours, "S5");
    }

    /// R89.
    function test_setParam_everyKey() external {
        bytes32[15] memory keys = [
            bytes32("timeoutBlocks"),
            "minValidators",
            "maxValidators",
            "minStake",
            "maxWeightBps",
            "quorum",
            "evidenceWindow",
            "unbondingDelay",
            "haltTimeout",
            "jailDuration",
            "baseSlashBps",
            "correlationFactor",
            "reporterShareBps",
            "downtimeSlashBps2",
            "downtimeSlashBps3"
        ];
        uint256[15] memory values =
            [uint256(11), 2, 70, 1001e18, 0, (4 << 16) | 6, 2 hours, 3 days, 2 days, 2, 600, 2, 400, 11, 101];
        for (uint256 i = 0; i < keys.length; ++i) {
            consensus.setParam(keys[i], values[i]);
        }
        finishEpoch();
        ConsensusConfig memory c = consensus.config();
        assertEq(c.timeoutBlocks, 11, "timeoutBlocks");
        assertEq(c.minValidators, 2, "minValidators");
        assertEq(c.maxValidators, 70, "maxValidators");
        assertEq(c.minStake, 1001e18, "minStake");
        assertEq(c.maxWeightBps, 0, "maxWeightBps");
        assertEq(c.quorumNum, 4, "quorumNum");
        assertEq(c.quorumDen, 6, "quorumDen");
        assertEq(c.evidenceWindow, 2 hours, "evidenceWindow");
        assertEq(c.unbondingDelay, 3 days, "unbondingDelay");
        assertEq(c.haltTimeout, 2 days, "haltTimeout");
        assertEq(c.jailDuration, 2, "jailDuration");
        assertEq(c.baseSlashBps, 600, "baseSlashBps");
        assertEq(c.correlationFactor, 2, "correlationFactor");
        assertEq(c.reporterShareBps, 400, "reporterShareBps");
        assertEq(c.downtimeSlashBps2, 11, "downtimeSlashBps2");
        assertEq(c.downtimeSlashBps3, 101, "downtimeSlashBps3");
        assertEq(c.rotationInterval, 100, "structure stays");
    }

    function test_setParam_ownerAfterLaunch() external {
        VM.prank(RELAY);
        VM.expectRevert(abi.encodeWithSelector(Ownable.OwnableUnauthorizedAccount.selector, RELAY));
        consensus.setParam("minStake", 2000e18);
        configureWith(4);
        VM.expectRevert(NotLaunched.selector);
        consensus.setParam("minStake", 2000e18);
    }

    // Guardian ------------------------------------------------------------------------------------

    function _pause(uint8 mask) private {
        consensus.setGuardian(GUARDIAN);
        VM.prank(GUARDIAN);
        consensus.pause(mask);
    }

    /// R90.
    function test_pause_batches_expires() external {
        Submission memory s = certifiedBatch(20);
        _pause(2);
        (uint8 mask, uint64 until) = consensus.paused();
        assertEq(mask, 2, "what");
        assertEq(until, clock + 3 days, "until");
        VM.expectRevert(abi.encodeWithSelector(PausedFor.selector, 2, until));
        submit(s);
        VM.expectRevert(abi.encodeWithSelector(PausedFor.selector, 2, until));
        coordinator.checkBatch(s.header, s.da, s.qc, s.skips);
        assertEq(consensus.quorumContext(1).size, 4, "nodes read sets as ever");
        register(5, STAKE); // not paused
        setTime(until - 1);
        VM.expectRevert(abi.encodeWithSelector(PausedFor.selector, 2, until));
        submit(s);
        setTime(until);
        (mask,) = consensus.paused();
        assertEq(mask, 0, "by itself");
        submit(s);
    }

    /// R90.
    function test_pause_registrations() external {
        _pause(1);
        address owner = account(5);
        fund(owner, STAKE);
        VM.prank(owner);
        VM.expectRevert(abi.encodeWithSelector(PausedFor.selector, 1, clock + 3 days));
        consensus.registerValidator(keccak256("p"), ENDPOINT, STAKE);
        submitTo(20); // not paused, and does not lift the pause
        VM.prank(owner);
        VM.expectRevert(abi.encodeWithSelector(PausedFor.selector, 1, clock + 3 days));
        consensus.registerValidator(keccak256("p"), ENDPOINT, STAKE);
        pass(3 days);
        VM.prank(owner);
        consensus.registerValidator(keccak256("p"), ENDPOINT, STAKE);
    }

    /// R90.
    /// @notice A1: what can never be paused works with everything paused.
    function test_A1_neverPausable() external {
        launchWith(17);
        submitTo(10);
        consensus.setParam("haltTimeout", 1 hours);
        _pause(3);
        consensus.freezeEpoch(2);
        rotate(2, 60);
        VM.prank(account(3));
        consensus.transferValidator(3, account(70));
        VM.prank(account(70));
        consensus.acceptValidator(3);
        requestExit(1);
        equivocate(0, 3, key(4));
        fund(account(5), 1e18);
        VM.prank(account(5));
        consensus.topUp(5, 1e18);
        consensus.sweepSlashed();
        VM.prank(address(coordinator));
        consensus.onEscape(0);
        VM.prank(GUARDIAN);
        consensus.unpause(2); // so that a halt is possible
        pass(1 hours);
        consensus.declareHalt();
        consensus.setParam("minValidators", 4);
        relaunch();
        pass(2 * DAY);
        consensus.claimExit(1);
        (uint8 mask,) = consensus.paused();
        assertEq(mask, 1, "still paused");
    }

    /// R85, R100.
    /// @notice A pause of batches is no reason for a halt, and puts it off.
    function test_pause_isNoHalt() external {
        submitTo(coordinator.tip().endHeight + 1);
        _pause(2);
        assertEq(consensus.batchPauseEnd(), clock + 3 days, "end");
        pass(3 days - 1);
        VM.expectRevert(abi.encodeWithSelector(TooEarly.selector, clock + 1 + DAY));
        consensus.declareHalt();
        pass(DAY);
        VM.expectRevert(abi.encodeWithSelector(TooEarly.selector, clock + 1));
        consensus.declareHalt();
        pass(1);
        consensus.declareHalt();
    }

    /// R100.
    function test_pause_againAndAgain_putsAHaltOffOnce() external {
        consensus.setParam("haltTimeout", 8 days);
        finishEpochs(2);
        uint256 due = clock + 2 * 8 days + 3 days;
        for (uint256 i = 0; i < 2; ++i) {
            pass(7 days);
            _pause(2);
            consensus.unpause(2);
        }
        setTime(due - 1);
        VM.expectRevert(abi.encodeWithSelector(TooEarly.selector, due));
        consensus.declareHalt();
        pass(1);
        consensus.declareHalt();
    }

    /// R93.
    /// @notice Nobody could take the guardian's power back from then on.
    function test_renounceOwnership_dismissesTheGuardian() external {
        consensus.setGuardian(GUARDIAN);
        Ownable(address(consensus)).renounceOwnership();
        assertEq(consensus.guardian(), address(0), "no guardian");
        VM.prank(GUARDIAN);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, GUARDIAN));
        consensus.pause(2);
    }

    /// R90.
    function test_pause_onlyOnceInAWhile() external {
        _pause(2);
        VM.startPrank(GUARDIAN);
        VM.expectRevert(abi.encodeWithSelector(TooEarly.selector, clock + 10 days));
        consensus.pause(2);
        pass(10 days - 1);
        VM.expectRevert(abi.encodeWithSelector(TooEarly.selector, clock + 1));
        consensus.pause(1);
        pass(1);
        consensus.pause(1);
        VM.stopPrank();
    }

    /// R90.
    function test_unpause_startsTheRest() external {
        _pause(3);
        VM.prank(RELAY);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, RELAY));
        consensus.unpause(3);
        pass(1 hours);
        VM.prank(GUARDIAN);
        consensus.unpause(2);
        (uint8 mask, uint64 until) = consensus.paused();
        assertEq(mask, 1, "one of two");
        assertGt(until, clock, "goes on");
        submitTo(20);
        consensus.unpause(255); // the owner, everything
        (mask, until) = consensus.paused();
        assertEq(mask, 0, "nothing");
        assertEq(until, clock, "over now");
        register(5, STAKE);
        VM.startPrank(GUARDIAN);
        VM.expectRevert(abi.encodeWithSelector(TooEarly.selector, clock + 7 days));
        consensus.pause(1);
        pass(7 days);
        consensus.pause(1);
        VM.stopPrank();
        // Lifting an expired pause does not prolong the rest.
        pass(4 days);
        consensus.unpause(1);
        (, until) = consensus.paused();
        assertEq(until, clock - 1 days, "when it expired");
    }

    /// R90.
    function test_guardian_rules() external {
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, address(this)));
        consensus.pause(1);
        VM.prank(RELAY);
        VM.expectRevert(abi.encodeWithSelector(Ownable.OwnableUnauthorizedAccount.selector, RELAY));
        consensus.setGuardian(RELAY);
        consensus.setGuardian(GUARDIAN);
        assertEq(consensus.guardian(), GUARDIAN, "guardian");
        VM.startPrank(GUARDIAN);
        VM.expectRevert(abi.encodeWithSelector(ParamOutOfBounds.selector, bytes32("mask"), 1, 3));
        consensus.pause(0);
        VM.expectRevert(abi.encodeWithSelector(ParamOutOfBounds.selector, bytes32("mask"), 1, 3));
        consensus.pause(4);
        VM.stopPrank();
        consensus.setGuardian(address(0));
        VM.prank(GUARDIAN);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, GUARDIAN));
        consensus.pause(1);
    }
}
