// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {ParamOutOfBounds, QuorumNotReached, Unauthorized} from "../../src/consensus/AndeErrors.sol";
import {ConsensusConfig} from "../../src/consensus/AndeTypes.sol";
import {AndeForks} from "../../src/forks/AndeForks.sol";
import {ConsensusFixture} from "../utils/ConsensusFixture.sol";
import {VM} from "../utils/Vm.sol";

contract ParameterChangesTest is ConsensusFixture {
    uint64 internal constant NOTICE = 7 days;
    uint64 internal constant START = 1_800_000_000;

    AndeForks internal forks;

    function setUp() external {
        VM.warp(START);
        launchWith(4);
        forks = new AndeForks(address(consensus), NOTICE);
    }

    function one(bytes32 name, uint256 value) internal pure returns (AndeForks.Setting[] memory settings) {
        settings = new AndeForks.Setting[](1);
        settings[0] = AndeForks.Setting({key: name, value: uint128(value)});
    }

    function lockIn() internal {
        for (uint256 i = 1; i <= 3; ++i) {
            forks.signal(compactSign(key(i), forks.signalDigest()));
        }
        forks.lockIn();
    }

    function expectBounds(bytes32 name, uint256 min, uint256 max) internal {
        VM.expectRevert(abi.encodeWithSelector(ParamOutOfBounds.selector, name, min, max));
    }

    /// R204.
    function test_announceParameters_byOwnerOnly() external {
        VM.prank(USER);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, USER));
        forks.announceParameters(one("minFee", 1), 0);
    }

    /// R204.
    function test_announceParameters_replacesNothingAndIsNotReplaced() external {
        forks.announceParameters(one("minFee", 1), 0);
        VM.expectRevert(abi.encodeWithSelector(AndeForks.AnnouncementOpen.selector, "parameters"));
        forks.announceParameters(one("minFee", 2), 0);
        VM.expectRevert(abi.encodeWithSelector(AndeForks.AnnouncementOpen.selector, "parameters"));
        forks.announce("osaka", START);
        forks.cancel();
        (,, AndeForks.Setting[] memory announced) = forks.parameterChanges(0);
        assertEq(announced.length, 0, "cancelled settings");

        VM.expectRevert(abi.encodeWithSelector(AndeForks.InvalidName.selector, "parameters"));
        forks.announce("parameters", START);
        forks.announce("osaka", START);
        VM.expectRevert(abi.encodeWithSelector(AndeForks.AnnouncementOpen.selector, "osaka"));
        forks.announceParameters(one("minFee", 2), 0);
    }

    /// R204.
    function test_announceParameters_limitsItsSizeAndTime() external {
        expectBounds("settings", 1, 32);
        forks.announceParameters(new AndeForks.Setting[](0), 0);
        expectBounds("settings", 1, 32);
        forks.announceParameters(new AndeForks.Setting[](33), 0);
        expectBounds("time", START, START + NOTICE + 30 days);
        forks.announceParameters(one("minFee", 1), START + NOTICE + 30 days + 1);
    }

    /// R205.
    function test_announceParameters_keepsEachValueWithinItsBounds() external {
        bytes32[17] memory names = [
            bytes32("minFee"),
            "batchGas",
            "gasTarget",
            "byteTarget",
            "doubling",
            "idleIntervalMs",
            "reserve",
            "reportBlocks",
            "notice",
            "maxL1Tip",
            "gasLimit",
            "blockTimeMs",
            "heartbeatMs",
            "batchIntervalMs",
            "batchIdleIntervalMs",
            "batchMaxBytes",
            "batchData"
        ];
        for (uint256 i = 0; i < names.length; ++i) {
            (uint256 min, uint256 max) = forks.bounds(names[i]);
            assertTrue(max < type(uint128).max, "unbounded");
            expectBounds(names[i], min, max);
            forks.announceParameters(one(names[i], max + 1), 0);
            if (min != 0) {
                expectBounds(names[i], min, max);
                forks.announceParameters(one(names[i], min - 1), 0);
            }
            forks.announceParameters(one(names[i], max), 0);
            forks.cancel();
        }
        forks.announceParameters(one("ofALaterRelease", type(uint128).max), 0);
    }

    /// R205.
    function test_bounds_keepAnEpochWithinFourHours() external {
        ConsensusConfig memory config = consensus.config();
        (config.rotationInterval, config.windowsPerEpoch) = (100, 72);
        VM.mockCall(address(consensus), abi.encodeCall(consensus.config, ()), abi.encode(config));
        (, uint256 max) = forks.bounds("blockTimeMs");
        assertEq(max, 2000, "block time");
    }

    /// R206.
    function testFuzz_changes_needAQuorumGiveNoticeAndStayInOrder(uint256 first, uint256 second) external {
        (first, second) = (bound(first, 0, START + NOTICE + 30 days), bound(second, 0, START + NOTICE + 30 days));
        // A fork that is far ahead holds no change back.
        forks.announce("osaka", START + 300 days);
        lockIn();
        forks.announceParameters(one("minFee", 7), uint64(first));
        VM.expectRevert(abi.encodeWithSelector(QuorumNotReached.selector, 0, 4000));
        forks.lockIn();
        lockIn();
        forks.announceParameters(one("gasLimit", 3e7), uint64(second));
        (uint256 count,, AndeForks.Setting[] memory announced) = forks.parameterChanges(0);
        assertEq(count, 1, "locked in");
        assertEq(announced[0].value, 3e7, "announced");
        lockIn();

        (, AndeForks.ParameterChange[] memory page,) = forks.parameterChanges(0);
        uint256 time = first > START + NOTICE ? first : START + NOTICE;
        assertEq(page[0].time, time, "first time");
        assertEq(page[1].time, second > time ? second : time + 1, "second time");
        assertEq(page[0].settings[0].value, 7, "first value");
        assertTrue(page[1].settings[0].key == "gasLimit", "second key");
        assertEq(forks.state().lockedIn.length, 1, "forks");
    }

    /// R206.
    function test_changes_areLimitedAndComeInPages() external {
        for (uint256 i = 1; i <= 512; ++i) {
            forks.announceParameters(one("minFee", i), 0);
            lockIn();
        }
        VM.expectRevert(abi.encodeWithSelector(AndeForks.TooManyChanges.selector));
        forks.announceParameters(one("minFee", 1), 0);
        (uint256 count, AndeForks.ParameterChange[] memory page,) = forks.parameterChanges(32);
        assertEq(count, 512, "count");
        assertEq(page.length, 32, "page");
        assertEq(page[31].settings[0].value, 64, "last of the page");
        (, page,) = forks.parameterChanges(513);
        assertEq(page.length, 0, "beyond the end");
        forks.announce("osaka", START);
    }
}
