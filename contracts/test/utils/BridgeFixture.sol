// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {RLP} from "@openzeppelin/contracts/utils/RLP.sol";

import {AndeBridge} from "../../src/bridge/AndeBridge.sol";
import {AndeGate} from "../../src/bridge/AndeGate.sol";
import {AndeTokenBridge} from "../../src/bridge/AndeTokenBridge.sol";
import {AndeTokenGate} from "../../src/bridge/AndeTokenGate.sol";
import {COURIER, GATE, Message} from "../../src/bridge/Message.sol";
import {AndeSequencerCoordinator} from "../../src/consensus/AndeSequencerCoordinator.sol";
import {BatchHeader} from "../../src/consensus/AndeTypes.sol";
import {IAndeForcedInclusion} from "../../src/interfaces/IAndeForcedInclusion.sol";
import {DutiesFixture} from "./DutiesFixture.sol";
import {VM, Vm} from "./Vm.sol";

/// @title BridgeFixture
/// @notice Both ends of the bridge in one EVM, and what the nodes do between them.
abstract contract BridgeFixture is DutiesFixture {
    address internal constant GUARDIAN = address(0x6A2D);
    /// @dev An account of the rollup, and one of the settlement chain.
    address internal constant INSIDE = address(0x1111);
    address internal constant OUTSIDE = address(0x2222);
    uint256 internal constant RESERVE = 1e27;
    /// @dev What the courier's transaction has left after paying for the longest input.
    uint256 internal constant COURIER_GAS = 840_000;

    /// @notice The arguments of `record`.
    struct Headers {
        BatchHeader batch;
        bytes consensus;
        bytes execution;
    }

    AndeBridge internal bridge;
    AndeGate internal gate = AndeGate(GATE);
    AndeTokenBridge internal tokenBridge;
    AndeTokenGate internal tokenGate;
    /// @dev Entries of the bridge, and messages of the gate.
    bytes[] internal queued;
    Message[] internal withdrawals;

    function deployBridge() internal {
        setTime(clock);
        launchWith(4);
        submitTo(1);
        consensus.setGuardian(GUARDIAN);
        bridge = new AndeBridge(address(consensus), DAY, 1 ether);
        VM.etch(GATE, address(new AndeGate()).code);
        VM.deal(GATE, RESERVE);
        VM.store(GATE, 0, bytes32((block.chainid << 160) | uint160(address(bridge))));
        VM.deal(address(this), 1e24);
        VM.recordLogs();
    }

    function deployTokenPair() internal {
        address next = VM.computeCreateAddress(address(this), VM.getNonce(address(this)) + 1);
        tokenBridge = new AndeTokenBridge(bridge, token, next, 10e18);
        tokenGate = new AndeTokenGate("Ande", "ANDE", 18, address(tokenBridge));
        token.approve(address(tokenBridge), type(uint256).max);
    }

    function readLogs() internal {
        Vm.Log[] memory logs = VM.getRecordedLogs();
        for (uint256 i = 0; i < logs.length; ++i) {
            bytes32[] memory topics = logs[i].topics;
            if (topics[0] == IAndeForcedInclusion.ForcedEnqueued.selector && _address(topics[2]) == address(bridge)) {
                (,, bytes memory input) = abi.decode(logs[i].data, (bytes32, uint64, bytes));
                queued.push(input);
            } else if (topics[0] == AndeGate.Sent.selector) {
                (uint256 amount, bytes memory payload) = abi.decode(logs[i].data, (uint256, bytes));
                uint64 number = uint64(uint256(topics[1]));
                withdrawals.push(Message(number, _address(topics[2]), _address(topics[3]), amount, payload));
            }
        }
    }

    function deliver() internal {
        readLogs();
        for (uint256 i = gate.arrived(); i < queued.length; ++i) {
            VM.prank(COURIER);
            (bool ok,) = GATE.call{gas: COURIER_GAS}(queued[i]);
            assertTrue(ok, "the courier's transaction failed");
        }
    }

    function deposit(address to, uint256 amount) internal returns (Message memory) {
        return Message(bridge.deposit{value: amount + bridge.fee()}(to), address(this), to, amount, "");
    }

    function withdraw(address to, uint256 amount) internal {
        VM.prank(INSIDE);
        gate.withdraw{value: amount}(to);
    }

    /// @notice An accepted batch of one block with this `mixHash`. What is sent after it is of that block.
    function post(bytes32 root) internal returns (Headers memory h) {
        readLogs();
        bytes[] memory fields = new bytes[](21);
        for (uint256 i = 0; i < fields.length; ++i) {
            fields[i] = i == 6 ? RLP.encode(new bytes(256)) : RLP.encode(i == 13 ? root : keccak256(abi.encode(i)));
        }
        h.execution = RLP.encode(fields);
        h.consensus = bytes.concat(new bytes(120), keccak256(h.execution));
        Submission memory s = nextBatch(coordinator.tip().endHeight + 1, "data");
        s.header.lastBlockHash = keccak256(h.consensus);
        (uint64 head, uint64 tail,,) = coordinator.forcedState();
        consume(s, tail > head + 32 ? head + 32 : tail);
        certify(s, quorum(s.header.epoch));
        submit(s);
        VM.roll(s.header.endHeight);
        h.batch = s.header;
    }

    function record(Headers memory h) internal returns (uint64 batchIndex) {
        bridge.record(h.batch, h.consensus, h.execution);
        return h.batch.batchIndex;
    }

    /// @notice Posts and records all messages, and lets the delay pass.
    function settle() internal returns (uint64 batchIndex) {
        batchIndex = record(post(gate.root()));
        pass(DAY);
    }

    function claiming(uint64 number, uint64 batchIndex) internal view returns (bytes memory) {
        bytes32[] memory proof = gate.prove(number, bridge.records(batchIndex)[0].height);
        return abi.encodeCall(bridge.claim, (withdrawals[number], batchIndex, proof));
    }

    /// @notice What the bridge reverts with; zero when it does not.
    function refusal(bytes memory input) internal returns (bytes4) {
        (bool ok, bytes memory answer) = address(bridge).call(input);
        if (ok) return 0;
        return answer.length == 0 ? bytes4(type(uint32).max) : bytes4(answer);
    }

    function claim(uint64 number, uint64 batchIndex) internal {
        assertEq(refusal(claiming(number, batchIndex)), 0, "claim");
    }

    function pause() internal {
        VM.prank(GUARDIAN);
        bridge.pause();
    }

    function proposeCoordinator() internal returns (AndeSequencerCoordinator next) {
        next = new AndeSequencerCoordinator(address(consensus));
        consensus.proposeCoordinator(address(next));
    }

    function accept(AndeSequencerCoordinator next) internal {
        pass(35 days);
        consensus.acceptCoordinator();
        coordinator = next;
    }

    function _address(bytes32 topic) private pure returns (address) {
        return address(uint160(uint256(topic)));
    }
}
