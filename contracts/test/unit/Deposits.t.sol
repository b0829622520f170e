// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {InteroperableAddress} from "@openzeppelin/contracts/utils/draft-InteroperableAddress.sol";
import {AndeBridge} from "../../src/bridge/AndeBridge.sol";
import {AndeGate} from "../../src/bridge/AndeGate.sol";
import {BadMessage, COURIER, CapReached, GATE, Message, NotDelivered} from "../../src/bridge/Message.sol";
import {CoordinatorMismatch, FeeTooLow, NotLaunched, Unauthorized} from "../../src/consensus/AndeErrors.sol";
import {BridgeFixture} from "../utils/BridgeFixture.sol";
import {HostileCoordinator} from "../utils/HostileCoordinator.sol";
import {Recipient} from "../utils/Recipient.sol";
import {VM} from "../utils/Vm.sol";

contract DepositsTest is BridgeFixture {
    function setUp() external {
        deployBridge();
    }

    function _send(address to, bytes memory payload) private returns (Message memory) {
        bytes memory recipient = InteroperableAddress.formatEvmV1(coordinator.l2ChainId(), to);
        bytes32 id = bridge.sendMessage{value: bridge.fee()}(recipient, payload, new bytes[](0));
        return Message(uint64(uint256(id) - 1), address(this), to, 0, payload);
    }

    /// R111, R113.
    function test_deposit_arrivesToTheWeiAndOnce() external {
        Message memory m = deposit(INSIDE, 1 ether + 1);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, address(this)));
        gateProxy.deliver(m);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, address(this)));
        gate.hand(m);
        deliver();
        assertEq(INSIDE.balance, 1 ether + 1, "arrived");
        assertEq(address(bridge).balance, 1 ether + 1, "held");
        assertEq(gateProxy.arrivedHash(), keccak256(abi.encode(0, keccak256(queued[0]))), "what nodes compare");
        VM.expectRevert(NotDelivered.selector);
        gate.retry(m);
        VM.prank(COURIER);
        gateProxy.deliver(m);
        assertTrue(gateProxy.arrivedHash() != bridge.sentHash(gate.arrived()), "a replay shows");
    }

    /// R111.
    function test_deposit_refusesWhatWouldBeLost() external {
        address[3] memory nobody = [address(0), GATE, COURIER];
        for (uint256 i = 0; i < nobody.length; ++i) {
            VM.expectRevert(BadMessage.selector);
            bridge.deposit{value: 1 ether}(nobody[i]);
        }
        VM.expectRevert(abi.encodeWithSelector(FeeTooLow.selector, 0.0001 ether + 1));
        bridge.deposit{value: 0.0001 ether}(INSIDE);
        bytes memory to = InteroperableAddress.formatEvmV1(coordinator.l2ChainId(), INSIDE);
        VM.expectRevert(BadMessage.selector);
        bridge.sendMessage{value: 1 ether}(to, new bytes(8193), new bytes[](0));
        VM.expectRevert(BadMessage.selector);
        bridge.sendMessage{value: 1 ether}(InteroperableAddress.formatEvmV1(1, INSIDE), "data", new bytes[](0));
    }

    /// R112.
    function test_deposit_refusedAboveTheCapAndInAHalt() external {
        deposit(INSIDE, CAP);
        uint256 oneWei = bridge.fee() + 1;
        VM.expectRevert(abi.encodeWithSelector(CapReached.selector, CAP));
        bridge.deposit{value: oneWei}(INSIDE);
        assertEq(_send(INSIDE, "data").number, 1, "data has no cap");
        VM.prank(GUARDIAN);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, GUARDIAN));
        bridge.setCap(address(0), 2 * CAP);
        VM.expectEmit(true, true, true, true, address(bridge));
        emit AndeBridge.CapSet(address(0), CAP + 1 ether);
        bridge.setCap(address(0), CAP + 1 ether);
        assertEq(bridge.cap(), CAP + 1 ether, "the new cap");
        deposit(INSIDE, 1 ether);
        bridge.setCap(address(0), type(uint256).max);
        pass(DAY);
        consensus.declareHalt();
        VM.expectRevert(NotLaunched.selector);
        bridge.deposit{value: 1 ether}(INSIDE);
        bytes memory to = InteroperableAddress.formatEvmV1(coordinator.l2ChainId(), INSIDE);
        VM.expectRevert(NotLaunched.selector);
        bridge.sendMessage{value: 1 ether}(to, "data", new bytes[](0));
    }

    /// R158.
    function test_firstDeposit_entersNoQueueThatNodesDoNotRead() external {
        installCoordinator(address(new HostileCoordinator()));
        VM.expectRevert(abi.encodeWithSelector(CoordinatorMismatch.selector, address(coordinator)));
        bridge.deposit{value: 1 ether}(INSIDE);
    }

    /// R114.
    function test_rejectedEther_becomesAWithdrawalToItsSender() external {
        VM.etch(INSIDE, hex"5f5ffd");
        Message memory m = deposit(INSIDE, 1 ether + 1);
        VM.expectEmit(true, true, true, true, GATE);
        emit AndeGate.Sent(0, GATE, address(this), m.amount, "");
        VM.expectEmit(true, true, true, true, GATE);
        emit AndeGate.SentBack(m.number, 0);
        VM.prank(COURIER);
        gateProxy.deliver{gas: COURIER_GAS}(m);
        assertTrue(gate.undelivered() == 0 && gate.waiting(0) == 0, "nothing waits");
        assertEq(GATE.balance, RESERVE, "no ether came into circulation");
        VM.etch(INSIDE, "");
        assertEq(errorOf(GATE, abi.encodeCall(gate.retry, (m))), NotDelivered.selector, "retry");
        assertEq(errorOf(GATE, abi.encodeCall(gate.sendBack, (m))), NotDelivered.selector, "sent back twice");
    }

    /// R114.
    function test_etherWhoseRecipientBurntTheGas_isRetriedOrSentBack_once() external {
        deposit(INSIDE, 1 ether);
        deliver();
        Recipient to = new Recipient();
        to.behave(Recipient.Manner.BurnsGas, "");
        Message memory m = depositThatWaits(address(to), 5 ether);
        (bytes memory retrying, bytes memory returning) =
            (abi.encodeCall(gate.retry, (m)), abi.encodeCall(gate.sendBack, (m)));
        m.from = USER;
        assertEq(errorOf(GATE, abi.encodeCall(gate.sendBack, (m))), NotDelivered.selector, "to another sender");
        uint256 state = VM.snapshotState();

        to.behave(Recipient.Manner.Reenters, returning);
        assertEq(errorAs(USER, GATE, retrying), 0, "anyone retries");
        assertTrue(to.acted() == 1 && address(to).balance == 5 ether && gate.sent() == 127, "delivered only");
        assertEq(errorOf(GATE, returning), NotDelivered.selector, "sent back as well");

        VM.revertToState(state);
        assertEq(errorAs(USER, GATE, returning), 0, "anyone sends it back");
        assertEq(errorOf(GATE, retrying), NotDelivered.selector, "delivered as well");
        assertEq(errorOf(GATE, returning), NotDelivered.selector, "sent back twice");
        readLogs();
        assertEq(withdrawals[127].leaf(), Message(127, GATE, address(this), 5 ether, "").leaf(), "the withdrawal");
        assertEq(gate.undelivered(), 0, "nothing waits");
    }

    /// R114.
    function test_rejectedData_waitsForARetry_andActsOnce() external {
        for (uint8 manner = 1; manner < 5; ++manner) {
            Recipient to = new Recipient();
            to.behave(Recipient.Manner(manner), "");
            Message memory m = _send(address(to), new bytes(8192));
            deliver();
            assertTrue(gate.undelivered() == 1 && gate.sent() == 0, "waits");
            assertEq(errorOf(GATE, abi.encodeCall(gate.sendBack, (m))), BadMessage.selector, "data is not sent back");
            ++m.amount;
            assertEq(errorOf(GATE, abi.encodeCall(gate.retry, (m))), NotDelivered.selector, "altered");
            --m.amount;
            to.behave(Recipient.Manner.Reenters, abi.encodeCall(gate.retry, (m)));
            gate.retry(m);
            assertEq(to.acted(), 1, "acted");
            assertEq(errorOf(GATE, abi.encodeCall(gate.retry, (m))), NotDelivered.selector, "again");
        }
    }

    /// R114.
    /// @notice The number of earlier withdrawals decides how much gas the gate needs to send ether back.
    function testFuzz_anyRecipient_leavesEtherInExactlyOnePlace(uint8 manner, uint8 earlier) external {
        deposit(INSIDE, 1 ether);
        deliver();
        earlier = uint8(2 ** (earlier % 7) - 1);
        for (uint256 i = 0; i < earlier; ++i) {
            withdraw(OUTSIDE, 1);
        }
        Recipient to = new Recipient();
        Message memory m = deposit(address(to), 1);
        to.behave(Recipient.Manner(manner % 6), abi.encodeCall(gate.sendBack, (m)));
        deliver();
        assertEq(address(to).balance + gate.undelivered() + gate.sent() - earlier, 1, "paid, waiting or sent back");
        assertEq(to.acted(), address(to).balance, "only a recipient that is paid has acted");
        assertEq(gateProxy.arrivedHash(), bridge.sentHash(2), "arrived");
    }

    /// R113.
    function test_thirtyTwoMessagesOfFullSize_fitOneBatch() external {
        Recipient to = new Recipient();
        for (uint256 i = 0; i < 32; ++i) {
            _send(address(to), new bytes(8192));
        }
        deliver();
        assertEq(post(0).batch.forcedUpTo, 32, "consumed");
        assertEq(to.acted(), 32, "acted");
        bytes memory sender = InteroperableAddress.formatEvmV1(block.chainid, address(this));
        assertEq(to.heard(), keccak256(abi.encode(32, sender, new bytes(8192))), "id, sender and payload");
    }

    /// R158.
    function test_sentHash_isWhatTheGateMustHaveReceived() external {
        deposit(INSIDE, 1 ether);
        _send(INSIDE, "data");
        deliver();
        assertEq(bridge.sentHash(2), gateProxy.arrivedHash(), "the same messages");
        deposit(INSIDE, 1 ether);
        VM.prank(COURIER);
        gateProxy.deliver(Message(2, address(this), USER, 1 ether, ""));
        assertTrue(bridge.sentHash(3) != gateProxy.arrivedHash(), "an invented message");
    }

    /// R158.
    function test_hostileCoordinator_cannotTakeADepositAsItsFee() external {
        HostileCoordinator hostile = new HostileCoordinator();
        installCoordinator(address(hostile));
        addBridge();
        hostile.setFee(1 ether - 1);
        bridge.deposit{value: 1 ether}(INSIDE);
        assertEq(address(hostile).balance, 0.01 ether, "the highest fee");
    }
}
