// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";

import {AndeExit} from "../../src/bridge/AndeExit.sol";
import {AndeGate} from "../../src/bridge/AndeGate.sol";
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
import {AndeAdmin} from "../../src/governance/AndeAdmin.sol";
import {ExitFixture} from "../utils/ExitFixture.sol";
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
        endBridge();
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
    function test_end_ninetyDaysAfterTheLastReadyRecord() external {
        pass(100 days);
        assertEq(_end(), TooEarly.selector, "nothing was ever deposited");
        _fill();
        uint256 start = clock;
        pass(10 days);
        deposit(INSIDE, 1);
        settle();
        assertEq(bridge.endsAt(), start + 90 days, "from the first deposit, as the first record has no time");
        pass(9 days);
        Headers memory h = postState();
        record(h);
        assertEq(bridge.endsAt(), start + 90 days, "a record that is not ready");
        pass(DAY);
        assertEq(bridge.endsAt(), start + 100 days, "from the note of the first record");
        setTime(start + 100 days - 1);
        assertEq(_end(), TooEarly.selector, "too early");
        uint64 unready = record(post("forged", "forged"));
        pass(1);
        assertEq(errorAs(USER, address(bridge), abi.encodeCall(bridge.end, ())), 0, "by anyone");
        assertEq(bridge.exit().endedAt(), clock, "the time of the end");
        pass(DAY);
        (, bytes32 stateRoot) = bridge.exitState();
        assertTrue(stateRoot == h.roots.stateRoot && bridge.exit().stateRoot() == stateRoot, "the ready state");
        assertEq(refusal(stealing(Message(0, USER, USER, 1, ""), unready)), UnknownRoot.selector, "removed");
        assertEq(_end(), BridgeEnded.selector, "once");
        lift();
        VM.expectRevert(BridgeEnded.selector);
        bridge.deposit{value: 1 ether}(INSIDE);
        assertEq(refusal(recording(attest(post("root")))), BridgeEnded.selector, "record");
    }

    /// R150.
    function test_end_isNotPostponedByOldOrFutureBlocks() external {
        _fill();
        pass(DAY);
        uint256 noted = clock;
        record(post(0));
        Headers[3] memory old = [post(0), post(0), post(0)];
        for (uint256 i = 0; i < old.length; ++i) {
            pass(20 days);
            record(old[i]);
            pass(DAY);
            assertEq(bridge.endsAt(), noted + 90 days, "an old batch shows no life");
        }
        uint256 today = clock;
        clock += 1000 days;
        Headers memory future = post(0);
        setTime(today);
        record(future);
        pass(DAY);
        assertEq(bridge.endsAt(), noted + 110 days, "a new batch counts from the last note, whatever its timestamp");
    }

    /// R150.
    function testFuzz_end_isAtMostNinetyDaysAfterTheBatchOfTheLastReadyRecord(uint256 seed) external {
        deposit(INSIDE, 1);
        Headers[] memory posted = new Headers[](24);
        // By height, which is 2 for the first of these batches. Height 0 stands for the first deposit.
        uint256[26] memory acceptedAt;
        acceptedAt[0] = clock;
        (uint256 count, uint256 due) = (0, 0);
        for (uint256 step = 0; step < posted.length; ++step) {
            seed = uint256(keccak256(abi.encode(seed)));
            if (count == 0 || seed % 8 < 3) {
                posted[count] = attest(post(0));
                acceptedAt[posted[count++].batch.endHeight] = clock;
            } else if (seed % 8 < 7) {
                refusal(recording(posted[count - 1 - (seed >> 8) % 3 % count]));
            } else {
                strike(0);
                lift();
            }
            pass((seed >> 16) % 2 days);
            (uint64 height,) = bridge.exitState();
            assertLe(bridge.endsAt(), acceptedAt[height] + 90 days, "not after the batch was accepted");
            assertLe(due, bridge.endsAt(), "the end never comes forward");
            due = bridge.endsAt();
        }
    }

    /// R151.
    function test_noExit_beforeTheEnd() external {
        _fill();
        withdraw(OUTSIDE, 1);
        Message memory late = deposit(INSIDE, 1);
        record(postState());
        pass(DAY);
        bytes[6] memory exits = [
            etherExit(INSIDE),
            wrappedExit(INSIDE),
            tokenExit(INSIDE),
            recipientProof(INSIDE),
            messageExit(withdrawals[0]),
            depositExit(late)
        ];
        for (uint256 i = 0; i < exits.length; ++i) {
            assertEq(exitError(exits[i]), BridgeNotEnded.selector, "too early");
        }
    }

    /// R150.
    function test_F10_validatorsWhoStaySilent_holdNoFundsToRansom() external {
        _fill();
        record(postState());
        for (uint256 halts = 0; halts < 4; ++halts) {
            pass(23 days);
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
        assertEq(
            errorAs(GUARDIAN, address(bridge), abi.encodeCall(bridge.strike, (0))), Unauthorized.selector, "strike"
        );
        assertEq(refusal(abi.encodeCall(bridge.setCap, (address(0), 1))), Unauthorized.selector, "cap");
        bytes memory proposing = abi.encodeCall(admin.propose, (new AndeAdmin.Call[](1)));
        assertEq(errorOf(address(admin), proposing), Unauthorized.selector, "proposal");
        _die();
        assertEq(exitError(etherExit(INSIDE)), 0, "the exit");
        assertEq(INSIDE.balance, 1000 ether, "paid");
    }

    /// R151.
    function test_exit_paysBalancesAndWithdrawals_toTheWei() external {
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

        assertEq(exitError(messageExit(withdrawals[0])), AlreadyClaimed.selector, "claimed before the end");
        claim(1, index);
        assertEq(exitError(messageExit(withdrawals[1])), AlreadyClaimed.selector, "claimed after the end");
        _paysOnce(messageExit(withdrawals[3]), AlreadyClaimed.selector);
        _paysOnce(messageExit(withdrawals[4]), AlreadyClaimed.selector);
        withdrawals[3].amount += 1;
        assertEq(exitError(messageExit(withdrawals[3])), BadProof.selector, "altered");
        _paysOnce(etherExit(INSIDE), AlreadyExited.selector);
        _paysOnce(tokenExit(INSIDE), AlreadyExited.selector);
        assertEq(exitErrorAs(TOKENS_ONLY, TOKENS_ONLY, tokenExit(TOKENS_ONLY)), 0, "a holder without an account");
        assertEq(exitError(etherExit(USER)), BadProof.selector, "no account");

        assertTrue(OUTSIDE.balance == 323 ether && INSIDE.balance == 677 ether, "ether");
        assertTrue(token.balanceOf(OUTSIDE) == 204e18 && token.balanceOf(INSIDE) == 496e18, "tokens");
        assertEq(address(bridge).balance + token.balanceOf(address(tokenBridge)), 0, "nothing is left");
    }

    /// R151.
    function test_exit_returnsDepositsThatNeverArrived() external {
        _fill();
        VM.etch(USER, hex"5b5f56");
        Message memory waiting = depositThatWaits(USER, 2 ether);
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
        pass(90 days);
        bridge.end();
        _paysOnce(depositExit(first), AlreadyExited.selector);
        VM.revertToState(snapshot);
        _die();
        _paysOnce(depositExit(first), AlreadyExited.selector);
    }

    /// R197.
    function test_exit_paysNoContractAndNotTheSystemAccount() external {
        _fill();
        VM.etch(INSIDE, hex"00");
        VM.deal(COURIER, 1 ether);
        holders.push(COURIER);
        VM.prank(COURIER);
        gate.setExitRecipient(USER);
        _die();
        assertEq(exitErrorAs(COURIER, COURIER, etherExit(COURIER)), Unauthorized.selector, "the system account");
        assertEq(exitError(recipientProof(COURIER)), 0, "its recipient");
        assertEq(exitError(etherExit(COURIER)), Unauthorized.selector, "the system account with a recipient");
        assertEq(exitError(etherExit(GATE)), Unauthorized.selector, "the gate's reserve");
        assertEq(exitError(tokenExit(INSIDE)), Unauthorized.selector, "tokens of an account with code");
        assertEq(
            exitErrorAs(INSIDE, USER, etherExit(INSIDE)), Unauthorized.selector, "a contract at that address on L1"
        );
        assertEq(exitErrorAs(USER, INSIDE, etherExit(INSIDE)), Unauthorized.selector, "a contract that its key calls");
        assertEq(exitErrorAs(INSIDE, INSIDE, etherExit(INSIDE)), 0, "a key that had delegated");
        assertEq(INSIDE.balance, 1000 ether, "paid");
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

    /// R151.
    function test_exit_paysWrappedEtherOnce_besideTheAccountsEther() external {
        _fill();
        wrap(INSIDE, 400 ether + 1);
        VM.etch(WETH, hex"00");
        _die();
        assertEq(exitError(etherExit(WETH)), Unauthorized.selector, "the contract's own balance");
        assertEq(exitError(wrappedExit(TOKENS_ONLY)), BadProof.selector, "no WETH");
        _paysOnce(wrappedExit(INSIDE), AlreadyExited.selector);
        assertEq(INSIDE.balance, 400 ether + 1, "WETH");
        _paysOnce(etherExit(INSIDE), AlreadyExited.selector);
        assertTrue(INSIDE.balance == 1000 ether && address(bridge).balance == 0, "all ether");
    }

    /// R114, R151.
    function test_exit_paysARejectedDepositOnlyAsAWithdrawal() external {
        VM.etch(USER, hex"5f5ffd");
        Message memory rejected = deposit(USER, 2 ether);
        deliver();
        _die();
        uint256 before = address(this).balance;
        assertEq(exitError(depositExit(rejected)), BadProof.selector, "it does not wait");
        _paysOnce(messageExit(withdrawals[0]), AlreadyClaimed.selector);
        assertEq(address(this).balance, before + 2 ether, "paid");
    }

    /// R151.
    function test_exit_returnsDepositsOfASenderWithoutCode_forAnyone() external {
        VM.deal(OUTSIDE, 3 ether);
        token.mint(OUTSIDE, 7);
        VM.startPrank(OUTSIDE);
        bridge.deposit{value: 1 ether + bridge.fee()}(INSIDE);
        token.approve(address(tokenBridge), 7);
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 7);
        VM.stopPrank();
        _die();
        VM.deal(OUTSIDE, 0);
        for (uint256 i = 0; i < 2; ++i) {
            assertEq(exitErrorAs(INSIDE, INSIDE, depositExit(this.messageOf(queued[i]))), 0, "by the recipient");
        }
        assertTrue(OUTSIDE.balance == 1 ether && token.balanceOf(OUTSIDE) == 7, "the sender is paid");
    }

    /// R151.
    function test_exit_givesDepositsOfASenderWithCode_toTheRecipientsKey() external {
        deposit(INSIDE, 1 ether);
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 7);
        _die();
        for (uint256 i = 0; i < 2; ++i) {
            bytes memory input = depositExit(this.messageOf(queued[i]));
            assertEq(exitErrorAs(USER, USER, input), Unauthorized.selector, "a stranger");
            assertEq(exitErrorAs(INSIDE, USER, input), Unauthorized.selector, "a contract at the recipient's address");
            assertEq(exitErrorAs(INSIDE, INSIDE, input), 0, "the recipient's key");
            assertEq(exitError(input), AlreadyExited.selector, "the sender, afterwards");
        }
        assertTrue(INSIDE.balance == 1 ether && token.balanceOf(INSIDE) == 7, "the recipient is paid");
    }

    /// R197.
    function test_exitRecipient_isNamedAndRemovedByItsAccount() external {
        VM.startPrank(INSIDE);
        VM.expectRevert(BadMessage.selector);
        gate.setExitRecipient(address(bridge));
        VM.expectEmit(true, true, true, true, GATE);
        emit AndeGate.ExitRecipientSet(INSIDE, OUTSIDE);
        gate.setExitRecipient(OUTSIDE);
        assertEq(gate.exitRecipient(INSIDE), OUTSIDE, "named");
        gate.setExitRecipient(address(0));
        VM.stopPrank();
        _fill();
        _die();
        assertEq(exitError(recipientProof(INSIDE)), BadProof.selector, "removed");
    }

    /// R197.
    function test_exit_paysAllFundsOfAContractToItsRecipient() external {
        _fill();
        VM.etch(INSIDE, hex"00");
        wrap(INSIDE, 1 ether);
        VM.prank(INSIDE);
        gate.setExitRecipient(OUTSIDE);
        _die();
        VM.prank(INSIDE);
        gate.setExitRecipient(USER);
        assertEq(exitError(wrappedExit(INSIDE)), Unauthorized.selector, "before the proof");
        bytes32 slot = keccak256(abi.encode(INSIDE, 7));
        bytes memory borrowed = abi.encodeCall(AndeExit.proveRecipient, (TOKENS_ONLY, finalState().proofOf(GATE, slot)));
        assertEq(exitError(borrowed), BadProof.selector, "the proof of another account");
        assertEq(exitError(recipientProof(INSIDE)), 0, "the proof");
        assertEq(bridge.exit().recipientOf(INSIDE), OUTSIDE, "the recipient of the final state");
        _paysOnce(etherExit(INSIDE), AlreadyExited.selector);
        _paysOnce(wrappedExit(INSIDE), AlreadyExited.selector);
        _paysOnce(tokenExit(INSIDE), AlreadyExited.selector);
        assertTrue(OUTSIDE.balance == 1000 ether && token.balanceOf(OUTSIDE) == 700e18, "the recipient is paid");
    }

    /// R197.
    function test_exit_ofAnAccountThatNeverSentATransaction_isItsOwnCall() external {
        _fill();
        isUnused[INSIDE] = true;
        _die();
        assertEq(exitError(etherExit(INSIDE)), Unauthorized.selector, "a stranger");
        assertEq(exitError(tokenExit(TOKENS_ONLY)), Unauthorized.selector, "a stranger, without an account");
        assertEq(exitErrorAs(INSIDE, USER, etherExit(INSIDE)), 0, "a smart account that L1 has deployed");
        assertEq(INSIDE.balance, 1000 ether, "paid");
    }

    /// R153.
    function test_refund_onlyByTheAdmin_afterTheEnd() external {
        _fill();
        bytes memory refund = abi.encodeCall(AndeExit.refund, (bridge, USER, 1 ether));
        assertEq(exitErrorAs(address(admin), USER, refund), BridgeNotEnded.selector, "before the end");
        _die();
        assertEq(exitError(refund), Unauthorized.selector, "the owner");
        assertEq(exitErrorAs(GUARDIAN, GUARDIAN, refund), Unauthorized.selector, "the guardian");
        address exit = address(bridge.exit());
        enact(propose(exit, refund));
        enact(propose(exit, abi.encodeCall(AndeExit.refund, (tokenBridge, USER, 2e18))));
        assertTrue(USER.balance == 1 ether && token.balanceOf(USER) == 2e18, "paid");
    }
}
