// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {InteroperableAddress} from "@openzeppelin/contracts/utils/draft-InteroperableAddress.sol";

import {AndeBridge, BridgeTerms} from "../../src/bridge/AndeBridge.sol";
import {BridgeStruck, Message, UnknownRoot} from "../../src/bridge/Message.sol";
import {ParamOutOfBounds, TooEarly, Unauthorized} from "../../src/consensus/AndeErrors.sol";
import {BridgeFixture} from "../utils/BridgeFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @title StrikesTest
/// @notice The guardian's strike, and the delay in which it can remove a record.
contract StrikesTest is BridgeFixture {
    function setUp() external {
        deployBridge();
        deposit(INSIDE, 1000 ether);
        deliver();
    }

    function _newestRecord() private view returns (uint64 batchIndex) {
        (,,, batchIndex) = bridge.state();
    }

    /// R144.
    function test_strike_stopsRecordsAndMessages_untilItIsLifted() external {
        deployTokenPair();
        Headers memory h = attest(post("root"));
        bytes memory to = InteroperableAddress.formatEvmV1(coordinator.l2ChainId(), INSIDE);
        VM.expectEmit(true, true, true, true, address(bridge));
        emit AndeBridge.Struck(0);
        strike(0);
        uint256 since = clock;
        bytes memory struck = abi.encodeWithSelector(BridgeStruck.selector, since);
        pass(60 days);
        strike(0);
        (,, uint64 strikeTime,) = bridge.state();
        assertTrue(strikeTime == since && bridge.struckAt() == since, "a second strike keeps the time");
        assertEq(refusal(recording(h)), BridgeStruck.selector, "record");
        VM.expectRevert(struck);
        bridge.deposit{value: 1 ether}(INSIDE);
        VM.expectRevert(struck);
        bridge.sendMessage{value: 0.001 ether}(to, "data", new bytes[](0));
        VM.expectRevert(struck);
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 1);

        VM.expectEmit(true, true, true, true, address(bridge));
        emit AndeBridge.Lifted();
        lift();
        assertEq(bridge.struckAt(), 0, "lifted");
        assertEq(refusal(recording(h)), 0, "record");
        assertEq(deposit(INSIDE, 1 ether).number, 1, "deposit");
    }

    /// R144.
    function test_strikeAndLift_onlyByTheGuardian_whomTheOwnerCanReplace() external {
        (bytes memory striking, bytes memory lifting) =
            (abi.encodeCall(bridge.strike, (0)), abi.encodeCall(bridge.lift, ()));
        assertEq(refusal(striking), Unauthorized.selector, "the owner's strike");
        strike(0);
        assertEq(refusal(lifting), Unauthorized.selector, "the owner's lift");
        consensus.setGuardian(USER);
        assertEq(errorAs(GUARDIAN, address(bridge), lifting), Unauthorized.selector, "the former guardian");
        assertEq(errorAs(USER, address(bridge), lifting), 0, "the new guardian");
        assertEq(errorAs(GUARDIAN, address(bridge), striking), Unauthorized.selector, "the former guardian");
    }

    /// R144.
    function test_G4_afterAFalseAlarm_theGuardianStillStopsAForgery() external {
        withdraw(OUTSIDE, 1 ether);
        uint64 honest = settle();
        strike(0);
        lift();
        Message memory theft = Message(1, USER, USER, 100 ether, "");
        Headers memory forged = post(theft.leaf());
        uint64 first = record(forged);
        uint64 second = record(post(theft.leaf()));
        pass(DAY - 1);
        strike(first);
        pass(1);
        assertEq(refusal(stealing(theft, first)), UnknownRoot.selector, "struck");
        assertEq(refusal(stealing(theft, second)), UnknownRoot.selector, "and all later ones");
        lift();
        assertEq(refusal(stealing(theft, first)), UnknownRoot.selector, "the lift restores nothing");
        record(forged);
        assertEq(refusal(stealing(theft, first)), TooEarly.selector, "recording again restarts the delay");
        strike(first);
        lift();
        record(post("another in the same position"));
        pass(DAY);
        assertEq(refusal(stealing(theft, first)), UnknownRoot.selector, "stays struck");
        claim(0, honest);
    }

    /// R117, R144.
    function test_strike_takesNoReadyRecord() external {
        withdraw(OUTSIDE, 1 ether);
        uint64 ready = settle();
        record(post("forged"));
        strike(ready);
        assertEq(_newestRecord(), ready, "only the record that was not ready is removed");
        strike(0);
        claim(0, ready);
        assertEq(OUTSIDE.balance, 1 ether, "paid during the strike");
    }

    /// R117, R144.
    function test_strike_sparesEarlierRecords_whichBecomeReady() external {
        withdraw(OUTSIDE, 1 ether);
        uint64 honest = record(post(gate.root()));
        uint64 unrecorded = post(0).batch.batchIndex;
        uint64 forged = record(post("forged"));
        strike(forged + 1);
        assertEq(_newestRecord(), forged, "a batch after all records");
        strike(unrecorded);
        assertEq(_newestRecord(), honest, "a batch without a record");
        pass(DAY);
        claim(0, honest);
    }

    /// R144.
    function test_strike_fromZero_removesEveryRecordThatIsNotReady() external {
        for (uint256 i = 0; i < 5; ++i) {
            record(post("forged"));
        }
        strike(0);
        assertEq(_newestRecord(), 0, "no record");
    }

    /// R145.
    function test_delay_isAtMostSevenDays() external {
        BridgeTerms memory terms = bridgeTerms();
        for (uint64 i = 0; i < 2; ++i) {
            terms.delay = i * (7 days + 1);
            VM.expectRevert(abi.encodeWithSelector(ParamOutOfBounds.selector, bytes32("delay"), 1, 7 days));
            this.deployWith(terms);
        }
        terms.delay = 7 days;
        (address named, uint64 delay,,) = deployWith(terms).state();
        assertTrue(named == address(consensus) && delay == 7 days, "the longest delay");
    }

    function deployWith(BridgeTerms memory terms) public returns (AndeBridge) {
        // With dynamic test linking, a creation that reverts leaves its prank pending at this depth.
        VM.stopPrank();
        return newBridge(terms, committee());
    }
}
