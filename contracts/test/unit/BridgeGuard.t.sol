// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Committee} from "../../src/bridge/AndeAttesters.sol";
import {AndeBridge} from "../../src/bridge/AndeBridge.sol";
import {AndeLastState} from "../../src/bridge/AndeLastState.sol";
import {
    AlreadyClaimed,
    BadMessage,
    BadProof,
    BridgeMoved,
    BridgePaused,
    COURIER,
    Message,
    NotAttested,
    UnknownRoot
} from "../../src/bridge/Message.sol";
import {ParamOutOfBounds, TooEarly, Unauthorized} from "../../src/consensus/AndeErrors.sol";
import {IRootVerifier} from "../../src/interfaces/IRootVerifier.sol";
import {ExitFixture} from "../utils/ExitFixture.sol";
import {RollupState} from "../utils/RollupState.sol";
import {Successor} from "../utils/Successor.sol";
import {VM} from "../utils/Vm.sol";

/// @title BridgeGuardTest
/// @notice The powers of the guardian and the owner: pause, strike, a new verifier and a successor.
contract BridgeGuardTest is ExitFixture {
    Successor private next;

    function setUp() external {
        deployBridge();
        deposit(INSIDE, 1000 ether);
        deliver();
        next = new Successor(address(bridge));
        holders.push(INSIDE);
    }

    function _move() private returns (bytes4) {
        return refusal(abi.encodeCall(bridge.move, ()));
    }

    /// R119.
    function test_pause_withinABlock_earnsARest() external {
        pause();
        VM.prank(GUARDIAN);
        bridge.unpause();
        VM.expectRevert(abi.encodeWithSelector(TooEarly.selector, clock + 10 minutes));
        pause();
    }

    /// R119.
    function test_pause_ends_andCannotBeChained() external {
        withdraw(OUTSIDE, 1 ether);
        uint64 index = settle();
        Headers memory h = attest(post("root"));
        pause();
        assertEq(refusal(abi.encodeCall(bridge.pause, ())), Unauthorized.selector, "the owner cannot extend it");
        VM.prank(USER);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, USER));
        bridge.unpause();
        pass(7 days - 1);
        assertEq(refusal(claiming(0, index)), BridgePaused.selector, "claim");
        assertEq(refusal(recording(h)), BridgePaused.selector, "record");
        assertEq(refusal(abi.encodeCall(bridge.collect, (OUTSIDE))), BridgePaused.selector, "collect");
        assertEq(refusal(abi.encodeCall(bridge.deposit, (INSIDE))), BridgePaused.selector, "deposit");
        pass(1);
        claim(0, index);
        VM.expectRevert(abi.encodeWithSelector(TooEarly.selector, clock + 21 days));
        pause();
        pass(21 days);
        pause();
        pass(1 hours);
        bridge.unpause();
        pass(3 hours);
        pause();
    }

    /// R144.
    function test_G4_afterAFalseAlarm_theGuardianStillStopsAForgery() external {
        withdraw(OUTSIDE, 1 ether);
        uint64 honest = settle();
        pause();
        pass(9 hours);
        bridge.unpause();
        Message memory theft = Message(1, USER, USER, 100 ether, "");
        Headers memory forged = post(theft.leaf());
        uint64 first = record(forged);
        uint64 second = record(post(theft.leaf()));
        pass(DAY - 1);
        assertEq(refusal(abi.encodeCall(bridge.strike, (first))), Unauthorized.selector, "the owner");
        strike(first);
        pass(1);
        assertEq(refusal(stealing(theft, first)), UnknownRoot.selector, "struck");
        assertEq(refusal(stealing(theft, second)), UnknownRoot.selector, "and all later ones");
        record(forged);
        assertEq(refusal(stealing(theft, first)), TooEarly.selector, "recording again restarts the delay");
        strike(first);
        record(post("another in the same position"));
        pass(DAY);
        assertEq(refusal(stealing(theft, first)), UnknownRoot.selector, "stays struck");
        claim(0, honest);
    }

    /// R144.
    function test_strike_takesNoReadyRecord() external {
        uint64 index = settle();
        VM.expectRevert(abi.encodeWithSelector(UnknownRoot.selector, index));
        strike(index);
        VM.expectRevert(abi.encodeWithSelector(UnknownRoot.selector, 99));
        strike(99);
    }

    /// R145.
    function test_delay_isAtMostSevenDays() external {
        Committee memory members = committee();
        VM.expectRevert(abi.encodeWithSelector(ParamOutOfBounds.selector, bytes32("delay"), 1, 7 days));
        new AndeBridge(address(consensus), 7 days + 1, 1, members, address(0));
    }

    /// R146.
    function test_verifier_changesAfterSixtyOpenDays() external {
        Headers memory unattested = post("root");
        VM.prank(GUARDIAN);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, GUARDIAN));
        bridge.setVerifier(next);
        assertEq(refusal(abi.encodeCall(bridge.setVerifier, (IRootVerifier(USER)))), Unauthorized.selector, "no code");
        bridge.setVerifier(next);
        uint256 due = clock + 60 days + 7 days + 1 days;
        pause();
        pass(28 days);
        pause();
        pass(DAY);
        bridge.unpause();
        (IRootVerifier pending, uint64 changesAt) = bridge.pendingVerifier();
        assertTrue(address(pending) == address(next) && changesAt == due, "postponed by both pauses");
        setTime(due - 1);
        assertEq(refusal(recording(unattested)), NotAttested.selector, "in the notice");
        pass(1);
        assertEq(refusal(recording(unattested)), 0, "the new verifier decides");
        (pending,) = bridge.pendingVerifier();
        assertEq(address(pending), address(0), "nothing is pending");

        bridge.setVerifier(attesters);
        bridge.setVerifier(IRootVerifier(address(0)));
        pass(100 days);
        assertEq(address(bridge.verifier()), address(next), "a withdrawn notice changes nothing");
    }

    /// R120.
    function test_move_afterSixtyOpenDays_leavesTheDebts() external {
        VM.prank(GUARDIAN);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, GUARDIAN));
        bridge.setSuccessor(address(next));
        assertEq(_move(), TooEarly.selector, "nobody named");
        withdraw(OUTSIDE, 300 ether);
        withdraw(OUTSIDE, 1 ether);
        uint64 index = settle();
        claim(0, index);
        bridge.setSuccessor(address(next));
        pause();
        assertEq(bridge.movesAt(), clock + 67 days, "the clock stops in the pause");
        pass(67 days - 1);
        assertEq(_move(), TooEarly.selector, "in the notice");
        bytes memory relaying = abi.encodeCall(bridge.relay, (USER, 1, ""));
        pass(1);
        VM.prank(address(next));
        assertEq(refusal(relaying), Unauthorized.selector, "relay before the takeover");
        pause();
        assertLe(bridge.movesAt(), clock, "a later pause does not postpone it");
        bridge.move();
        assertEq(address(next).balance, 700 ether, "all that is not owed");
        assertEq(refusal(claiming(1, index)), BridgeMoved.selector, "claim");
        assertEq(refusal(abi.encodeCall(bridge.deposit, (INSIDE))), BridgeMoved.selector, "deposit");
        assertEq(refusal(abi.encodeCall(bridge.end, ())), BridgeMoved.selector, "end");
        assertEq(refusal(abi.encodeCall(bridge.setSuccessor, (address(0)))), BridgeMoved.selector, "permanently");
        assertEq(refusal(relaying), Unauthorized.selector, "relay by another");
        VM.prank(address(next));
        assertEq(refusal(abi.encodeCall(bridge.relay, (USER, 1, "both"))), BadMessage.selector, "ether and data");
        VM.prank(address(next));
        bridge.relay{value: 0.01 ether}(USER, 1, "");
        deliver();
        assertEq(USER.balance, 1, "relayed");
        for (uint256 day = 0; day < 17; ++day) {
            bridge.collect(OUTSIDE);
            pass(DAY);
        }
        assertEq(OUTSIDE.balance, 300 ether, "the debt");
    }

    /// R147.
    function test_G6_successorThatTakesNoEther_locksNothing() external {
        withdraw(OUTSIDE, 1 ether);
        uint64 index = settle();
        address[3] memory wrong = [USER, address(bridge), address(new Successor(USER))];
        for (uint256 i = 0; i < wrong.length; ++i) {
            assertTrue(refusal(abi.encodeCall(bridge.setSuccessor, (wrong[i]))) != 0, "not for this bridge");
        }
        next.behave(true, false);
        bridge.setSuccessor(address(next));
        pass(60 days);
        assertTrue(_move() != 0 && !bridge.hasMoved(), "no takeover");
        claim(0, index);
        bridge.setSuccessor(address(0));
        assertEq(bridge.movesAt(), 0, "withdrawn");
    }

    function _lastState(bytes32 refundRoot, uint256 totalDue) private returns (AndeLastState last, RollupState state) {
        state = stateAt[postState().batch.endHeight];
        last = new AndeLastState(bridge, state.root(), gate.root(), refundRoot, totalDue);
        bridge.setSuccessor(address(last));
    }

    /// R121.
    function test_lastState_paysEachBalanceMessageAndRefundOnce() external {
        deployTokenPair();
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 5e18);
        withdraw(OUTSIDE, 1 ether);
        withdraw(OUTSIDE, 2 ether);
        claim(0, settle());
        bytes memory payload = abi.encode("", abi.encodePacked(OUTSIDE), 5e18);
        Message memory refund = Message(0, address(tokenGate), address(tokenBridge), 0, payload);
        VM.deal(COURIER, 1e27);
        (AndeLastState last, RollupState state) = _lastState(refund.leaf(), 999 ether);
        pass(60 days);
        assertEq(refusal(abi.encodeCall(bridge.handOn, (refund))), Unauthorized.selector, "only the successor");
        last.claim(refund, new bytes32[](0));
        assertEq(token.balanceOf(OUTSIDE), 5e18, "tokens");
        VM.expectRevert(BadProof.selector);
        last.claim(Message(2, USER, USER, 1, ""), new bytes32[](0));
        last.claim(withdrawals[1], gate.prove(1, 2));
        for (uint64 number = 0; number < 2; ++number) {
            bytes32[] memory proof = gate.prove(number, 2);
            VM.expectRevert(abi.encodeWithSelector(AlreadyClaimed.selector, number));
            last.claim(withdrawals[number], proof);
        }
        address[4] memory callers = [USER, COURIER, INSIDE, INSIDE];
        for (uint256 i = 0; i < callers.length; ++i) {
            bytes[] memory proof = state.proofOf(callers[i]);
            VM.prank(callers[i]);
            if (i != 2) VM.expectRevert();
            last.claimBalance(proof);
        }
        assertEq(address(last).balance + address(bridge).balance + USER.balance, 0, "nothing left or stolen");
        assertTrue(!last.forwardsMessages(), "the rollup is dead");
    }

    /// R121.
    function test_lastState_ofABridgeWithoutLeaves_goesByNumbers() external {
        withdraw(OUTSIDE, 1 ether);
        claim(0, settle());
        (AndeLastState last,) = _lastState(0, 999 ether);
        pass(60 days);
        VM.mockCallRevert(address(bridge), abi.encodeWithSelector(bridge.claimedLeaf.selector), "");
        bytes32[] memory proof = gate.prove(0, 2);
        VM.expectRevert(abi.encodeWithSelector(AlreadyClaimed.selector, 0));
        last.claim(withdrawals[0], proof);
        VM.expectRevert(abi.encodeWithSelector(ParamOutOfBounds.selector, bytes32("totalDue"), 1, type(uint256).max));
        new AndeLastState(bridge, 0, 0, 0, 0);
    }

    /// R149.
    function test_G8_afterATheft_lastStateSharesTheLoss() external {
        withdraw(OUTSIDE, 400 ether);
        (AndeLastState last, RollupState state) = _lastState(0, 1000 ether);
        Message memory theft = Message(0, USER, USER, 100 ether, "");
        uint64 forged = record(post(theft.leaf()));
        pass(DAY);
        assertEq(refusal(stealing(theft, forged)), 0, "stolen");
        pass(60 days);
        last.claim(withdrawals[0], gate.prove(0, 2));
        assertEq(OUTSIDE.balance, 360 ether, "nine tenths for the first");
        VM.deal(INSIDE, 0);
        bytes[] memory proof = state.proofOf(INSIDE);
        VM.prank(INSIDE);
        last.claimBalance(proof);
        assertEq(INSIDE.balance, 540 ether, "and for the last");
    }
}
