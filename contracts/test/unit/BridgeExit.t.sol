// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";

import {AndeExit} from "../../src/bridge/AndeExit.sol";
import {
    AlreadyClaimed,
    AlreadyExited,
    BadMessage,
    BadProof,
    BridgeEnded,
    BridgeNotEnded,
    COURIER,
    GATE,
    Message,
    UnknownRoot
} from "../../src/bridge/Message.sol";
import {TooEarly, Unauthorized} from "../../src/consensus/AndeErrors.sol";
import {ExitFixture} from "../utils/ExitFixture.sol";
import {Recipient} from "../utils/Recipient.sol";
import {Successor} from "../utils/Successor.sol";
import {VM} from "../utils/Vm.sol";

/// @title BridgeExitTest
/// @notice The end of a bridge whose chain has died, and the exits from its last state.
contract BridgeExitTest is ExitFixture {
    /// @dev Has tokens but no account on the rollup.
    address private constant TOKENS_ONLY = address(0x3333);

    function setUp() external {
        deployBridge();
        deployTokenPair();
        holders = [INSIDE, TOKENS_ONLY];
    }

    receive() external payable {}

    function _fill() private {
        deposit(INSIDE, 1000 ether);
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 700e18);
        tokenBridge.deposit{value: 0.001 ether}(TOKENS_ONLY, 300e18);
        deliver();
    }

    function _end() private returns (bytes4) {
        return refusal(abi.encodeCall(bridge.end, ()));
    }

    function _die() private {
        record(postState());
        pass(30 days);
        bridge.end();
        // The test has one EVM for both chains.
        VM.deal(INSIDE, 0);
    }

    function _paysOnce(bytes memory input, bytes4 second) private {
        assertEq(exitError(input), 0, "the exit");
        assertEq(exitError(input), second, "the same exit again");
    }

    function messageOf(bytes calldata input) external pure returns (Message memory) {
        return abi.decode(input[4:], (Message));
    }

    /// R150.
    function test_end_thirtyDaysAfterTheLastReadyRecord() external {
        pass(100 days);
        assertEq(_end(), TooEarly.selector, "nothing was ever deposited");
        _fill();
        assertEq(bridge.endsAt(), clock + 30 days, "from the first deposit");
        pass(20 days);
        Headers memory h = postState();
        record(h);
        pass(30 days - 1);
        assertEq(_end(), TooEarly.selector, "too early");
        assertEq(exitError(etherExit(INSIDE)), BridgeNotEnded.selector, "no exit yet");
        uint64 unready = record(post("forged", "forged"));
        pause();
        pass(1);
        assertEq(_end(), 0, "in a pause, and despite a record that is not ready");
        pass(DAY);
        (, bytes32 stateRoot) = bridge.exitState();
        assertTrue(stateRoot == h.roots.stateRoot && bridge.exit().stateRoot() == stateRoot, "the ready state");
        assertEq(refusal(stealing(Message(0, USER, USER, 1, ""), unready)), UnknownRoot.selector, "removed");
        assertEq(_end(), BridgeEnded.selector, "once");
        assertEq(refusal(abi.encodeCall(bridge.deposit, (INSIDE))), BridgeEnded.selector, "deposit");
        assertEq(refusal(recording(attest(post("root")))), BridgeEnded.selector, "record");
        pass(100 days);
        VM.expectRevert(BridgeEnded.selector);
        pause();
    }

    /// R150.
    function test_end_isNotPostponedByOldOrFutureBlocks() external {
        _fill();
        (uint256 start, Headers memory first, Headers memory second) = (clock, post(0), post(0));
        record(first);
        pass(28 days);
        record(second);
        pass(DAY);
        assertEq(bridge.endsAt(), start + 30 days, "an old block shows no life");
        uint256 today = clock;
        clock += 1000 days;
        Headers memory future = post(0);
        setTime(today);
        record(future);
        pass(DAY);
        assertEq(bridge.endsAt(), today + 30 days, "a future block counts as recorded");
    }

    /// R150.
    function test_end_cancelsTheNotices() external {
        _fill();
        Successor next = new Successor(address(bridge));
        bridge.setSuccessor(address(next));
        bridge.setVerifier(next);
        _die();
        pass(60 days);
        assertEq(refusal(abi.encodeCall(bridge.move, ())), TooEarly.selector, "move");
        assertEq(address(bridge.verifier()), address(attesters), "verifier");
        assertEq(refusal(abi.encodeCall(bridge.setSuccessor, (address(next)))), BridgeEnded.selector, "successor");
        assertEq(refusal(abi.encodeCall(bridge.setVerifier, (next))), BridgeEnded.selector, "verifier");
    }

    /// R150.
    function test_F10_validatorsWhoStaySilent_holdNoFundsToRansom() external {
        _fill();
        record(postState());
        for (uint256 halts = 0; halts < 4; ++halts) {
            pass(8 days);
            consensus.declareHalt();
            relaunch();
        }
        assertEq(_end(), 0, "relaunches without batches do not keep the bridge open");
        VM.deal(INSIDE, 0);
        assertEq(exitError(etherExit(INSIDE)), 0, "the exit");
        assertEq(INSIDE.balance, 1000 ether, "paid");
    }

    /// R152.
    function test_G9_withoutOwnerAndGuardian_holdersStillExit() external {
        _fill();
        Ownable(address(consensus)).renounceOwnership();
        _die();
        assertEq(exitError(etherExit(INSIDE)), 0, "the exit");
        assertEq(INSIDE.balance, 1000 ether, "paid");
    }

    /// R151.
    function test_exit_paysBalancesDebtsAndWithdrawals_toTheWei() external {
        _fill();
        withdraw(OUTSIDE, 300 ether);
        withdraw(OUTSIDE, 20 ether);
        VM.prank(INSIDE);
        tokenGate.withdraw(OUTSIDE, 200e18);
        uint64 index = settle();
        claim(0, index);
        claim(2, index);
        VM.roll(coordinator.tip().endHeight + 1);
        withdraw(OUTSIDE, 3 ether);
        VM.prank(INSIDE);
        tokenGate.withdraw(OUTSIDE, 4e18);
        _die();

        bridge.collect(OUTSIDE);
        tokenBridge.collect(OUTSIDE);
        assertEq(exitError(messageExit(withdrawals[0])), AlreadyClaimed.selector, "claimed before the end");
        claim(1, index);
        assertEq(exitError(messageExit(withdrawals[1])), AlreadyClaimed.selector, "claimed after the end");
        _paysOnce(messageExit(withdrawals[3]), AlreadyClaimed.selector);
        _paysOnce(messageExit(withdrawals[4]), AlreadyClaimed.selector);
        withdrawals[3].amount += 1;
        assertEq(exitError(messageExit(withdrawals[3])), BadProof.selector, "altered");
        _paysOnce(etherExit(INSIDE), AlreadyExited.selector);
        _paysOnce(tokenExit(INSIDE), AlreadyExited.selector);
        _paysOnce(tokenExit(TOKENS_ONLY), AlreadyExited.selector);
        assertEq(exitError(etherExit(USER)), BadProof.selector, "no account");

        assertTrue(OUTSIDE.balance == 323 ether && INSIDE.balance == 677 ether, "ether");
        assertTrue(token.balanceOf(OUTSIDE) == 204e18 && token.balanceOf(INSIDE) == 496e18, "tokens");
        assertEq(address(bridge).balance + token.balanceOf(address(tokenBridge)), 0, "nothing is left");
    }

    /// R151.
    function test_exit_returnsDepositsThatNeverArrived() external {
        _fill();
        Recipient rejecting = new Recipient();
        rejecting.behave(Recipient.Manner.RevertsWithMuch, "");
        Message memory waiting = deposit(address(rejecting), 2 ether);
        deliver();
        Message memory late = deposit(INSIDE, 5 ether);
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 7e18);
        _die();
        (uint256 ether_, uint256 tokens) = (address(this).balance, token.balanceOf(address(this)));
        assertEq(exitError(depositExit(this.messageOf(queued[0]))), BadProof.selector, "arrived");
        _paysOnce(depositExit(waiting), AlreadyExited.selector);
        _paysOnce(depositExit(this.messageOf(queued[5])), AlreadyExited.selector);
        late.amount += 1;
        assertEq(exitError(depositExit(late)), BadMessage.selector, "altered");
        late.amount -= 1;
        _paysOnce(depositExit(late), AlreadyExited.selector);
        late.number = 6;
        assertEq(exitError(depositExit(late)), BadMessage.selector, "never sent");
        assertTrue(address(this).balance == ether_ + 7 ether, "ether");
        assertEq(token.balanceOf(address(this)), tokens + 7e18, "tokens");
    }

    /// R151.
    function test_exit_returnsTheFirstDeposit_withOrWithoutARecord() external {
        Message memory first = deposit(INSIDE, 1 ether);
        uint256 snapshot = VM.snapshotState();
        pass(30 days);
        bridge.end();
        _paysOnce(depositExit(first), AlreadyExited.selector);
        VM.revertToState(snapshot);
        _die();
        _paysOnce(depositExit(first), AlreadyExited.selector);
    }

    /// R151.
    function test_exit_paysNoContractAndNotTheSystemAccount() external {
        _fill();
        VM.etch(INSIDE, hex"00");
        VM.deal(COURIER, 1 ether);
        _die();
        assertEq(exitError(etherExit(COURIER)), Unauthorized.selector, "the system account");
        assertEq(exitError(etherExit(GATE)), Unauthorized.selector, "the gate's reserve");
        assertEq(exitError(tokenExit(INSIDE)), Unauthorized.selector, "tokens of an account with code");
        (address exit, bytes memory input) = (address(bridge.exit()), etherExit(INSIDE));
        VM.prank(INSIDE, USER);
        (bool ok,) = exit.call(input);
        assertTrue(!ok, "a contract at that address on L1");
        VM.prank(INSIDE, INSIDE);
        (ok,) = exit.call(input);
        assertTrue(ok && INSIDE.balance == 1000 ether, "a key that had delegated");
    }

    /// R151.
    function test_onlyTheBridgeOpens_andOnlyTheExitReleases() external {
        _fill();
        assertEq(exitError(abi.encodeCall(AndeExit.open, ("state"))), Unauthorized.selector, "open");
        _die();
        assertEq(refusal(abi.encodeCall(bridge.release, (USER, 1))), Unauthorized.selector, "ether");
        Message memory theft = Message(0, USER, USER, 1, "");
        assertEq(refusal(abi.encodeCall(bridge.releaseMessage, (theft))), Unauthorized.selector, "message");
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, address(this)));
        tokenBridge.release(USER, 1);
    }

    /// R153.
    function test_refund_byTheOwnerAfterAYear() external {
        _fill();
        bytes memory refund = abi.encodeCall(AndeExit.refund, (bridge, USER, 1 ether));
        assertEq(exitError(refund), BridgeNotEnded.selector, "before the end");
        _die();
        pass(365 days - 1);
        assertEq(exitError(refund), TooEarly.selector, "within the year");
        pass(1);
        AndeExit exit = bridge.exit();
        VM.prank(GUARDIAN);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, GUARDIAN));
        exit.refund(bridge, USER, 1 ether);
        assertEq(exitError(refund), 0, "ether");
        exit.refund(tokenBridge, USER, 2e18);
        assertTrue(USER.balance == 1 ether && token.balanceOf(USER) == 2e18, "paid");
    }
}
