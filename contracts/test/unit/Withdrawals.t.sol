// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {RLP} from "@openzeppelin/contracts/utils/RLP.sol";
import {Hashes} from "@openzeppelin/contracts/utils/cryptography/Hashes.sol";
import {InteroperableAddress} from "@openzeppelin/contracts/utils/draft-InteroperableAddress.sol";
import {AndeLastState} from "../../src/bridge/AndeLastState.sol";
import {AndeTokenBridge} from "../../src/bridge/AndeTokenBridge.sol";
import {
    AlreadyClaimed,
    BadProof,
    BridgeMoved,
    BridgePaused,
    COURIER,
    GATE,
    Message,
    UnknownRoot
} from "../../src/bridge/Message.sol";
import {TooEarly, TransferAmountMismatch, Unauthorized} from "../../src/consensus/AndeErrors.sol";
import {BatchHeader} from "../../src/consensus/AndeTypes.sol";
import {BridgeFixture} from "../utils/BridgeFixture.sol";
import {FeeToken} from "../utils/FeeToken.sol";
import {Recipient} from "../utils/Recipient.sol";
import {VM, Vm} from "../utils/Vm.sol";

contract WithdrawalsTest is BridgeFixture {
    function setUp() external {
        deployBridge();
        deposit(INSIDE, 1000 ether);
        deliver();
    }

    function _recording(Headers memory h) private view returns (bytes memory) {
        return abi.encodeCall(bridge.record, (h.batch, h.consensus, h.execution));
    }

    /// @dev The root as its definition gives it.
    function _rootOf(uint256 count) private view returns (bytes32) {
        bytes32[] memory nodes = new bytes32[](count + 1);
        for (uint256 i = 0; i < count; ++i) {
            nodes[i] = withdrawals[i].leaf();
        }
        bytes32 empty;
        for (uint256 level = 0; level < 32; ++level) {
            nodes[count] = empty;
            count = (count + 1) / 2;
            for (uint256 i = 0; i < count; ++i) {
                nodes[i] = Hashes.commutativeKeccak256(nodes[2 * i], nodes[2 * i + 1]);
            }
            empty = keccak256(abi.encode(empty, empty));
        }
        return nodes[0];
    }

    /// R115.
    function test_everyMessage_isProvenAgainstEveryLaterRoot() external {
        for (uint64 height = 1; height <= 18; ++height) {
            VM.roll(height);
            withdraw(OUTSIDE, height);
            readLogs();
            assertEq(VM.load(GATE, bytes32(uint256(1))), _rootOf(height), "slot 1");
        }
        assertEq(gate.rootIn(1), 0, "before the first");
        for (uint64 count = 1; count <= 18; ++count) {
            bytes32 root = _rootOf(count);
            assertEq(gate.rootIn(count + 1), root, "of the next block");
            for (uint64 number = 0; number < count; ++number) {
                (bytes32 node, bytes32[] memory proof) = (withdrawals[number].leaf(), gate.prove(number, count + 1));
                for (uint256 i = 0; i < proof.length; ++i) {
                    node = Hashes.commutativeKeccak256(node, proof[i]);
                }
                assertEq(node, root, "proof");
            }
        }
    }

    /// R116.
    function test_record_refusesHeadersOfAnotherBatchAnEscapeBatchOrAnotherChain() external {
        assertEq(refusal(_recording(post(0))), UnknownRoot.selector, "zero");
        (Headers memory a, Headers memory b) = (post("a"), post("b"));
        assertEq(refusal(_recording(Headers(a.batch, b.consensus, b.execution))), BadProof.selector, "another batch");
        assertEq(refusal(_recording(Headers(a.batch, a.consensus, b.execution))), BadProof.selector, "another block");
        uint256 state = VM.snapshotState();
        Headers memory elsewhere = post("of another chain");
        VM.revertToState(state);
        assertEq(refusal(_recording(elsewhere)), UnknownRoot.selector, "not accepted here");

        enqueue("late");
        escapeAt(clock + 2 * DAY);
        Vm.Log[] memory logs = VM.getRecordedLogs();
        BatchHeader memory escape = abi.decode(logs[logs.length - 1].data, (BatchHeader));
        assertEq(refusal(_recording(Headers(escape, b.consensus, b.execution))), BadProof.selector, "escape batch");
        record(b);
        assertEq(refusal(_recording(b)), UnknownRoot.selector, "the delay cannot begin again");
        assertEq(refusal(_recording(a)), UnknownRoot.selector, "older");
    }

    /// R117.
    function test_claim_notEarlyDoubledOrAltered() external {
        withdraw(OUTSIDE, 1 ether);
        uint64 first = record(post(gate.root()));
        pass(DAY - 1);
        assertEq(refusal(claiming(0, first)), TooEarly.selector, "early");
        pass(1);
        for (uint256 field = 0; field < 5; ++field) {
            Message memory m = withdrawals[0];
            if (field == 0) ++m.number;
            if (field == 1) m.from = USER;
            if (field == 2) m.to = USER;
            if (field == 3) ++m.amount;
            if (field == 4) m.payload = "x";
            assertEq(refusal(abi.encodeCall(bridge.claim, (m, first, gate.prove(0, 2)))), BadProof.selector, "altered");
        }
        claim(0, first);
        assertEq(OUTSIDE.balance, 1 ether, "paid");
        withdraw(OUTSIDE, 1 ether);
        assertEq(refusal(claiming(0, settle())), AlreadyClaimed.selector, "doubled, by a later root");
    }

    /// R117.
    function test_claim_notFromVoidBlocks() external {
        uint256 state = VM.snapshotState();
        withdraw(OUTSIDE, 5 ether);
        bytes memory ofVoidBlock = claiming(0, settle());
        VM.revertToState(state);
        assertEq(refusal(ofVoidBlock), UnknownRoot.selector, "no batch");
        withdraw(OUTSIDE, 1 ether);
        settle();
        assertEq(refusal(ofVoidBlock), BadProof.selector, "another batch of that number");
    }

    /// R117.
    function test_claim_onceAcrossAHaltAndAReplacedCoordinator() external {
        withdraw(OUTSIDE, 1 ether);
        withdraw(OUTSIDE, 2 ether);
        uint64 index = settle();
        claim(0, index);
        post(gate.root());
        accept(proposeCoordinator());
        consensus.declareHalt();
        assertEq(refusal(claiming(0, index)), AlreadyClaimed.selector, "doubled");
        claim(1, index);
        assertEq(OUTSIDE.balance, 3 ether, "paid");
    }

    /// R117.
    function test_claim_thatFailsStays_andCannotBeReentered() external {
        Recipient[2] memory to = [new Recipient(), new Recipient()];
        withdraw(address(to[0]), 1 ether);
        gate.sendMessage(InteroperableAddress.formatEvmV1(block.chainid, address(to[1])), "data", new bytes[](0));
        uint64 index = settle();
        for (uint64 i = 0; i < 2; ++i) {
            to[i].behave(i == 0 ? Recipient.Manner.RevertsWithMuch : Recipient.Manner.AnswersWrong, "");
            refusal(claiming(i, index));
            assertTrue(!bridge.claimed(i), "stays");
            to[i].behave(Recipient.Manner.Reenters, claiming(i, index));
            claim(i, index);
            assertEq(to[i].acted(), 1, "once");
        }
        bytes memory sender = InteroperableAddress.formatEvmV1(coordinator.l2ChainId(), address(this));
        assertEq(to[1].heard(), keccak256(abi.encode(2, sender, "data")), "id, sender and payload");
    }

    /// R118.
    function test_claim_atMidnight_paysEachDayItsLimit() external {
        withdraw(OUTSIDE, 1000 ether);
        uint64 index = settle();
        setTime((clock / DAY + 1) * DAY - 1);
        claim(0, index);
        bridge.collect(OUTSIDE);
        assertEq(OUTSIDE.balance, 100 ether, "a tenth");
        pass(1);
        bridge.collect(OUTSIDE);
        bridge.collect(OUTSIDE);
        assertEq(OUTSIDE.balance, 190 ether, "and a tenth of the rest");
        for (uint256 day = 0; day < 31; ++day) {
            pass(DAY);
            bridge.collect(OUTSIDE);
        }
        assertEq(OUTSIDE.balance, 1000 ether, "the floor lets all out");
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
        bytes memory pausing = abi.encodeCall(bridge.pause, ());
        assertEq(refusal(pausing), Unauthorized.selector, "the owner alone");
        pause();
        assertEq(bridge.pausedUntil(), clock + 7 days, "the guardian's");
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, GUARDIAN));
        pause();
        VM.prank(USER);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, USER));
        bridge.unpause();
        bridge.pause();
        VM.prank(GUARDIAN);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, GUARDIAN));
        bridge.unpause();
        pass(70 days - 1);
        bridge.pause();
        assertEq(refusal(claiming(0, index)), BridgePaused.selector, "claim");
        assertEq(refusal(abi.encodeCall(bridge.collect, (OUTSIDE))), BridgePaused.selector, "collect");
        assertEq(refusal(abi.encodeCall(bridge.deposit, (INSIDE))), BridgePaused.selector, "deposit");
        pass(1);
        claim(0, index);
        VM.expectRevert(abi.encodeWithSelector(TooEarly.selector, clock + 210 days));
        pause();
        pass(210 days);
        pause();
        pass(1 hours);
        bridge.unpause();
        pass(3 hours);
        pause();
    }

    /// R120.
    function test_move_inAPause_notBeforeTheNotice() external {
        address next = address(new Recipient());
        VM.prank(GUARDIAN);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, GUARDIAN));
        bridge.setSuccessor(next);
        pause();
        bridge.pause();
        assertEq(refusal(abi.encodeCall(bridge.move, ())), TooEarly.selector, "nobody named");
        bridge.setSuccessor(next);
        pass(60 days - 1);
        assertEq(refusal(abi.encodeCall(bridge.move, ())), TooEarly.selector, "in the notice");
        bytes memory relaying = abi.encodeCall(bridge.relay, (USER, 1, ""));
        VM.prank(next);
        assertEq(refusal(relaying), Unauthorized.selector, "relay in the notice");
        pass(1);
        bridge.move();
        assertEq(next.balance, 1000 ether, "all of it");
        assertEq(refusal(relaying), Unauthorized.selector, "relay by another");
        assertEq(refusal(abi.encodeCall(bridge.setSuccessor, (next))), BridgeMoved.selector, "for good");
        VM.prank(next);
        bridge.relay{value: 0.01 ether}(USER, 1, "");
        deliver();
        assertEq(USER.balance, 1, "relayed");
    }

    /// @dev The only node of a state with one account.
    function _stateOf(address who, bytes memory code) private view returns (bytes[] memory proof) {
        bytes[] memory fields = new bytes[](4);
        (fields[0], fields[1]) = (RLP.encode(uint256(1)), RLP.encode(who.balance));
        (fields[2], fields[3]) = (RLP.encode(keccak256(hex"80")), RLP.encode(keccak256(code)));
        bytes[] memory pair = new bytes[](2);
        pair[1] = RLP.encode(RLP.encode(fields));
        pair[0] = RLP.encode(bytes.concat(hex"20", keccak256(abi.encodePacked(who))));
        proof = new bytes[](1);
        proof[0] = RLP.encode(pair);
    }

    /// R120, R121.
    function test_forgedRoot_paysNothing_andTheSuccessorPaysByTheLastHonestState() external {
        deployTokenPair();
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 5e18);
        withdraw(OUTSIDE, 1 ether);
        withdraw(OUTSIDE, 2 ether);
        claim(0, settle());
        bytes32[] memory none;
        Message memory theft = Message(2, USER, USER, 999 ether, "");
        bytes memory stealing = abi.encodeCall(bridge.claim, (theft, record(post(theft.leaf())), none));
        pass(DAY - 1);
        assertEq(refusal(stealing), TooEarly.selector, "in the delay");
        pause();
        bridge.pause();
        bytes memory payload = abi.encode("", abi.encodePacked(OUTSIDE), 5e18);
        Message memory refund = Message(0, address(tokenGate), address(tokenBridge), 0, payload);
        bytes[] memory account = _stateOf(INSIDE, "");
        AndeLastState last = new AndeLastState(bridge, keccak256(account[0]), gate.root(), refund.leaf());
        bridge.setSuccessor(address(last));
        pass(70 days);
        assertEq(refusal(stealing), BridgeMoved.selector, "after the pause");
        assertEq(refusal(abi.encodeCall(bridge.handOn, (refund))), Unauthorized.selector, "only the successor");
        _paysEachOnce(last, account);
        VM.expectRevert(BadProof.selector);
        last.claim(theft, none);
        last.claim(refund, none);
        assertEq(token.balanceOf(OUTSIDE), 5e18, "tokens");
        assertEq(address(last).balance + address(bridge).balance + USER.balance, 0, "nothing left or stolen");
    }

    /// R121.
    function test_lastState_paysAnAccountWithCode_onlyWhenItSendsTheTransaction() external {
        bytes[] memory account = _stateOf(INSIDE, hex"ef0100");
        AndeLastState last = new AndeLastState(bridge, keccak256(account[0]), 0, 0);
        bridge.setSuccessor(address(last));
        pass(60 days);
        VM.prank(INSIDE, USER);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, INSIDE));
        last.claimBalance(account);
        uint256 before = INSIDE.balance;
        VM.prank(INSIDE, INSIDE);
        last.claimBalance(account);
        assertEq(INSIDE.balance, 2 * before, "paid");
        assertTrue(before > 0, "it had ether");
    }

    function _paysEachOnce(AndeLastState last, bytes[] memory account) private {
        last.claim(withdrawals[1], gate.prove(1, 2));
        for (uint64 number = 0; number < 2; ++number) {
            bytes32[] memory proof = gate.prove(number, 2);
            VM.expectRevert(abi.encodeWithSelector(AlreadyClaimed.selector, number));
            last.claim(withdrawals[number], proof);
        }
        VM.prank(USER);
        VM.expectRevert();
        last.claimBalance(account);
        VM.prank(COURIER);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, COURIER));
        last.claimBalance(account);
        VM.prank(INSIDE);
        last.claimBalance(account);
        VM.prank(INSIDE);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, INSIDE));
        last.claimBalance(account);
    }

    /// R122.
    function test_tokens_goBothWays_andNobodySpeaksForTheirGate() external {
        deployTokenPair();
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 1000e18);
        deliver();
        VM.prank(INSIDE);
        tokenGate.withdraw(OUTSIDE, 150e18);
        assertEq(tokenGate.totalSupply(), 850e18, "minted and burnt");
        readLogs();
        bytes memory to = InteroperableAddress.formatEvmV1(block.chainid, address(tokenBridge));
        gate.sendMessage(to, withdrawals[0].payload, new bytes[](0));
        uint64 index = settle();
        assertTrue(refusal(claiming(1, index)) != 0, "a stranger's message");
        claim(0, index);
        assertEq(token.balanceOf(OUTSIDE), 100e18, "a tenth");
        pause();
        pass(DAY);
        VM.expectRevert(abi.encodeWithSelector(BridgePaused.selector, clock + 6 days));
        tokenBridge.collect(OUTSIDE);
        bridge.unpause();
        tokenBridge.collect(OUTSIDE);
        assertEq(token.balanceOf(OUTSIDE), 150e18, "the rest");
    }

    /// R122.
    function test_tokens_thatAreOwed_endWhenTheSuccessorTakesOver() external {
        deployTokenPair();
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 1000e18);
        deliver();
        VM.prank(INSIDE);
        tokenGate.withdraw(OUTSIDE, 1000e18);
        readLogs();
        claim(0, settle());
        assertEq(tokenBridge.owed(OUTSIDE), 900e18, "as after a forgery");
        bridge.setSuccessor(address(this));
        pass(60 * DAY);
        tokenBridge.collect(OUTSIDE);
        assertEq(token.balanceOf(OUTSIDE), 100e18, "no more than the first tenth");
    }

    /// R122.
    function test_tokens_thatKeepAFee_areRefused() external {
        FeeToken odd = new FeeToken();
        tokenBridge = new AndeTokenBridge(bridge, odd, INSIDE, 1);
        odd.mint(address(this), 100);
        odd.approve(address(tokenBridge), 100);
        VM.expectRevert(abi.encodeWithSelector(TransferAmountMismatch.selector, 99, 100));
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 100);
    }
}
