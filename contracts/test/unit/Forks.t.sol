// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {ParamOutOfBounds, QuorumNotReached, Unauthorized} from "../../src/consensus/AndeErrors.sol";
import {AndeForks} from "../../src/forks/AndeForks.sol";
import {ConsensusFixture} from "../utils/ConsensusFixture.sol";
import {VM} from "../utils/Vm.sol";

contract ForksTest is ConsensusFixture {
    uint64 internal constant NOTICE = 7 days;
    uint64 internal constant START = 1_800_000_000;
    uint64 internal constant TIME = START + 30 days;

    AndeForks internal forks;

    function setUp() external {
        VM.warp(START);
        launchWith(6);
        forks = new AndeForks(address(consensus), NOTICE);
        forks.announce("osaka", TIME);
    }

    function signal(uint256 from, uint256 to) internal {
        for (uint256 i = from; i <= to; ++i) {
            forks.signal(compactSign(key(i), forks.signalDigest()));
        }
    }

    /// R108.
    function test_announce_byOwnerOnly() external {
        VM.startPrank(USER);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, USER));
        forks.announce("osaka", TIME);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, USER));
        forks.cancel();
    }

    /// R108.
    function test_announce_slipsOfTheHand_revert() external {
        string[4] memory names = ["", "Osaka", "osaka time", "abcdefghijklmnopqrstuvwxyz0123456"];
        for (uint256 i = 0; i < names.length; ++i) {
            VM.expectRevert(abi.encodeWithSelector(AndeForks.InvalidName.selector, names[i]));
            forks.announce(names[i], TIME);
        }
        VM.expectRevert(abi.encodeWithSelector(ParamOutOfBounds.selector, bytes32("time"), 0, START + 365 days));
        forks.announce("osaka", TIME * 1000);
        VM.expectRevert(abi.encodeWithSelector(ParamOutOfBounds.selector, bytes32("notice"), 1, 90 days));
        new AndeForks(address(consensus), 0);
    }

    /// R109.
    function test_signal_countsOnceAndOnlyOfMembers() external {
        bytes memory own = compactSign(key(1), forks.signalDigest());
        bytes memory strange = compactSign(key(7), forks.signalDigest());
        forks.signal(own);
        VM.expectRevert(abi.encodeWithSelector(AndeForks.AlreadySignalled.selector, account(1)));
        forks.signal(own);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, account(7)));
        forks.signal(strange);
        assertEq(forks.state().signalled.length, 1, "signals");
    }

    /// R109.
    function test_signal_isForOneAnnouncement() external {
        bytes32 digest = forks.signalDigest();
        signal(1, 6);
        forks.cancel();
        VM.expectRevert(abi.encodeWithSelector(AndeForks.NothingAnnounced.selector));
        forks.lockIn();
        forks.announce("osaka", TIME);
        assertTrue(forks.signalDigest() != digest, "old signatures count");
        VM.expectRevert(abi.encodeWithSelector(QuorumNotReached.selector, 0, 6000));
        forks.lockIn();
    }

    /// R110.
    function testFuzz_lockIn_waitsForAQuorumAndGivesNotice(uint256 late) external {
        uint256 when = START + bound(late, 0, 60 days);
        signal(1, 4);
        VM.warp(when);
        VM.expectRevert(abi.encodeWithSelector(QuorumNotReached.selector, 4000, 6000));
        forks.lockIn();
        signal(5, 5);
        VM.prank(USER);
        forks.lockIn();
        AndeForks.State memory state = forks.state();
        assertEq(state.lockedIn[0].time, when + NOTICE > TIME ? when + NOTICE : TIME, "time");
        assertEq(bytes(state.announced.name).length, 0, "still announced");
    }

    /// R110.
    function test_lockIn_isForEver() external {
        signal(1, 5);
        forks.lockIn();
        VM.expectRevert(abi.encodeWithSelector(AndeForks.NothingAnnounced.selector));
        forks.cancel();
        VM.expectRevert(abi.encodeWithSelector(AndeForks.AlreadyLockedIn.selector, "osaka"));
        forks.announce("osaka", TIME + 1);
        VM.expectRevert(abi.encodeWithSelector(ParamOutOfBounds.selector, bytes32("time"), TIME, START + 365 days));
        forks.announce("amsterdam", TIME - 1);
        forks.announce("amsterdam", TIME);
    }
}
