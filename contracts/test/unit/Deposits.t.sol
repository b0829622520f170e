// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {InteroperableAddress} from "@openzeppelin/contracts/utils/draft-InteroperableAddress.sol";
import {
    AlreadyClaimed,
    BadMessage,
    COURIER,
    CapReached,
    GATE,
    Message,
    NotDelivered
} from "../../src/bridge/Message.sol";
import {FeeTooLow, NotLaunched, Unauthorized} from "../../src/consensus/AndeErrors.sol";
import {AndeSequencerCoordinator} from "../../src/consensus/AndeSequencerCoordinator.sol";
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
        gate.deliver(m);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, address(this)));
        gate.hand(m);
        deliver();
        assertEq(INSIDE.balance, 1 ether + 1, "arrived");
        assertEq(address(bridge).balance, 1 ether + 1, "held");
        assertEq(gate.arrivedHash(), keccak256(abi.encode(0, keccak256(queued[0]))), "what nodes compare");
        VM.prank(COURIER);
        VM.expectRevert(abi.encodeWithSelector(AlreadyClaimed.selector, 0));
        gate.deliver(m);
        VM.expectRevert(NotDelivered.selector);
        gate.retry(m);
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
        deposit(INSIDE, 4000 ether);
        VM.expectRevert(abi.encodeWithSelector(CapReached.selector, 4000 ether));
        bridge.deposit{value: 0.001 ether}(INSIDE);
        VM.prank(GUARDIAN);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, GUARDIAN));
        bridge.setWeiPerToken(2 ether);
        bridge.setWeiPerToken(type(uint256).max);
        deposit(INSIDE, 1 ether);
        pass(DAY);
        consensus.declareHalt();
        VM.expectRevert(NotLaunched.selector);
        bridge.deposit{value: 1 ether}(INSIDE);
        bytes memory to = InteroperableAddress.formatEvmV1(coordinator.l2ChainId(), INSIDE);
        VM.expectRevert(NotLaunched.selector);
        bridge.sendMessage{value: 1 ether}(to, "data", new bytes[](0));
    }

    /// R114.
    function test_recipients_thatBurnGasAnswerMuchOrReenter_actOnce() external {
        for (uint8 kind = 2; kind < 10; ++kind) {
            Recipient to = new Recipient();
            to.behave(Recipient.Manner(kind / 2), "");
            Message memory m = kind % 2 == 0 ? deposit(address(to), 1 ether) : _send(address(to), new bytes(8192));
            deliver();
            // Ether asks for no answer.
            assertEq(gate.undelivered(), kind == 6 || kind == 8 ? 0 : 1, "waits");
            if (gate.undelivered() != 0) {
                ++m.amount;
                VM.expectRevert(NotDelivered.selector);
                gate.retry(m);
                --m.amount;
                to.behave(Recipient.Manner.Reenters, abi.encodeCall(gate.retry, (m)));
                gate.retry(m);
            }
            assertEq(to.acted(), 1, "acted");
            assertEq(address(to).balance, m.amount, "paid");
            VM.expectRevert(NotDelivered.selector);
            gate.retry(m);
        }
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
        assertEq(bridge.sentHash(2), gate.arrivedHash(), "the same messages");
        deposit(INSIDE, 1 ether);
        VM.prank(COURIER);
        gate.deliver(Message(2, address(this), USER, 1 ether, ""));
        assertTrue(bridge.sentHash(3) != gate.arrivedHash(), "an invented message");
    }

    /// R158.
    function test_hostileCoordinator_cannotTakeADepositAsItsFee() external {
        HostileCoordinator hostile = new HostileCoordinator();
        installCoordinator(address(hostile));
        hostile.setFee(1 ether - 1);
        bridge.deposit{value: 1 ether}(INSIDE);
        assertEq(address(hostile).balance, 0.01 ether, "the highest fee");
    }

    /// R98.
    function test_entriesAtAProposedCoordinator_cannotReplaceDeposits() external {
        deposit(INSIDE, 1 ether);
        bytes32 acc = accBefore(1);
        AndeSequencerCoordinator next = proposeCoordinator();
        (bool taken,) = address(next).call{value: 1 ether}(abi.encodeCall(next.enqueueForced, ("instead")));
        accept(next);
        assertEq(accBefore(1), acc, "the deposit still waits");
        assertTrue(!taken, "refused");
        deposit(INSIDE, 1 ether);
        assertEq(post(0).batch.forcedUpTo, 2, "both consumed");
    }
}
