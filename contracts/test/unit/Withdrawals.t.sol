// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Hashes} from "@openzeppelin/contracts/utils/cryptography/Hashes.sol";
import {InteroperableAddress} from "@openzeppelin/contracts/utils/draft-InteroperableAddress.sol";
import {AlreadyClaimed, BadProof, GATE, Message, NotAttested, UnknownRoot} from "../../src/bridge/Message.sol";
import {Record} from "../../src/bridge/RootRecords.sol";
import {NotLaunched, ParamOutOfBounds, TooEarly} from "../../src/consensus/AndeErrors.sol";
import {BatchHeader} from "../../src/consensus/AndeTypes.sol";
import {BridgeFixture} from "../utils/BridgeFixture.sol";
import {HostileCoordinator} from "../utils/HostileCoordinator.sol";
import {Recipient} from "../utils/Recipient.sol";
import {VM, Vm} from "../utils/Vm.sol";

contract WithdrawalsTest is BridgeFixture {
    function setUp() external {
        deployBridge();
        deposit(INSIDE, 1000 ether);
        deliver();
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
        assertEq(gate.sent(), 18, "sent");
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
        (Headers memory a, Headers memory b) = (attest(post("a")), attest(post("b")));
        assertEq(
            refusal(recording(Headers(a.batch, b.consensus, b.execution, b.roots))), BadProof.selector, "another batch"
        );
        assertEq(
            refusal(recording(Headers(a.batch, a.consensus, b.execution, b.roots))), BadProof.selector, "another block"
        );
        uint256 state = VM.snapshotState();
        Headers memory elsewhere = attest(post("of another chain"));
        VM.revertToState(state);
        assertEq(refusal(recording(elsewhere)), UnknownRoot.selector, "not accepted here");

        enqueue("late");
        escapeAt(clock + 2 * DAY);
        Vm.Log[] memory logs = VM.getRecordedLogs();
        BatchHeader memory escape = abi.decode(logs[logs.length - 1].data, (BatchHeader));
        assertEq(
            refusal(recording(Headers(escape, b.consensus, b.execution, b.roots))), BadProof.selector, "escape batch"
        );
        record(b);
        assertEq(refusal(recording(b)), UnknownRoot.selector, "the delay cannot begin again");
        assertEq(refusal(recording(a)), UnknownRoot.selector, "older");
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
    function test_claim_onceAcrossAHalt() external {
        withdraw(OUTSIDE, 1 ether);
        withdraw(OUTSIDE, 2 ether);
        uint64 index = settle();
        claim(0, index);
        post(gate.root());
        pass(DAY);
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

    /// R117.
    function test_claim_paysEverythingThatTheBridgeHolds_atOnce() external {
        withdraw(OUTSIDE, 1000 ether - 1);
        withdraw(USER, 1);
        uint64 index = settle();
        bridge.setCap(address(0), 0);
        claim(0, index);
        claim(1, index);
        assertTrue(OUTSIDE.balance == 1000 ether - 1 && USER.balance == 1, "paid in full, whatever the cap");
    }

    /// R148.
    function test_G8_forgedMessage_doesNotDestroyAnHonestOneWithItsNumber() external {
        withdraw(OUTSIDE, 90 ether);
        uint64 honest = settle();
        Message memory theft = Message(0, USER, USER, 1, "");
        uint64 forged = record(post(theft.leaf()));
        pass(DAY);
        assertEq(refusal(stealing(theft, forged)), 0, "validators and attesters colluded");
        assertTrue(bridge.claimed(0) && !bridge.claimedLeaf(withdrawals[0].leaf()), "only the number is used");
        claim(0, honest);
        assertEq(OUTSIDE.balance, 90 ether, "paid");
    }

    /// R140.
    function test_record_needsTheAttesters_forExactlyItsRoots() external {
        Headers memory h = post("forged");
        assertEq(refusal(recording(h)), NotAttested.selector, "the quorum alone");
        (h.roots.messageRoot, h.roots.stateRoot) = ("honest", "state");
        assertEq(refusal(recording(attest(h))), NotAttested.selector, "another message root");
        (h.roots.messageRoot, h.roots.stateRoot) = ("forged", "honest");
        assertEq(refusal(recording(attest(h))), NotAttested.selector, "another state root");
        Headers memory later = post("forged");
        attest(later);
        assertEq(refusal(recording(h)), NotAttested.selector, "another batch");
        assertEq(refusal(recording(later)), 0, "attested");
    }

    /// R140.
    function test_F9_strangersWhoRelaunchAnAbandonedChain_recordNothing() external {
        pass(DAY);
        consensus.declareHalt();
        pass(60 days);
        for (uint32 id = 5; id <= 8; ++id) {
            register(id, STAKE);
            VM.prank(account(id));
            consensus.confirmPresence(id);
        }
        consensus.relaunch();
        Message memory theft = Message(0, USER, USER, 1000 ether, "");
        assertEq(refusal(recording(post(theft.leaf()))), NotAttested.selector, "certified, but not attested");
    }

    /// R116.
    function test_records_pageBackToTheFirstReadyOne() external {
        assertEq(bridge.records(2).length, 0, "none");
        uint64 first = record(post(0));
        uint64 second = record(post(0));
        assertEq(bridge.records(second).length, 2, "an idle chain records its empty root again");
        pass(DAY);
        post(0);
        uint64 last = record(post("root"));
        Record[] memory page = bridge.records(last);
        assertEq(page.length, 2, "up to the first that is ready");
        assertEq(page[0].previous, second, "linked");
        assertEq(page[1].previous, first, "also the ready one");
        assertEq(bridge.records(first).length, 1, "an older one");
        (,,, uint64 newest) = bridge.state();
        assertEq(newest, last, "state");
    }

    /// R142.
    function test_G3_record_notBeforeTheLaunch() external {
        configureWith(4);
        Headers memory h = _vouchedFor(1);
        assertEq(refusal(recording(h)), NotLaunched.selector, "a stand-in coordinator");
    }

    /// R142.
    function test_G3_record_notOutOfTheNodesSight() external {
        assertEq(refusal(recording(_vouchedFor(2 ** 48 + 2))), UnknownRoot.selector, "an index that would be cut");
    }

    /// R86.
    /// @notice The last epoch wrapped the last frozen epoch to 0, so the owner could configure and launch the chain anew.
    function test_hostileCoordinator_choosesNoEpochForARelaunch() external {
        finishEpochs(2);
        uint64 length = coordinator.epochLength();
        uint64[2] memory epochs = [uint64(type(uint32).max), consensus.currentEpoch() - 1];
        pass(DAY);
        consensus.declareHalt();
        confirmAll();
        HostileCoordinator hostile = new HostileCoordinator();
        installCoordinator(address(hostile));
        bytes memory relaunching = abi.encodeCall(consensus.relaunch, ());
        for (uint256 i = 0; i < epochs.length; ++i) {
            hostile.setEndHeight(epochs[i] * length);
            assertEq(errorOf(address(consensus), relaunching), ParamOutOfBounds.selector, "an epoch out of range");
        }
        hostile.setEndHeight(coordinator.tip().endHeight);
        consensus.relaunch();
    }

    /// @dev An attested batch with this index, which a hostile coordinator has accepted.
    function _vouchedFor(uint64 index) private returns (Headers memory h) {
        (h,) = headersOf("forged", "state");
        h.batch.batchIndex = index;
        h.roots.batchHash = keccak256(abi.encode(h.batch));
        HostileCoordinator hostile = new HostileCoordinator();
        hostile.vouch(index, h.roots.batchHash);
        installCoordinator(address(hostile));
        addBridge();
        attest(h);
    }

    /// R116.
    function test_record_inAHalt() external {
        Headers memory h = post("root");
        pass(DAY);
        consensus.declareHalt();
        assertEq(refusal(recording(attest(h))), 0, "recorded");
    }
}
