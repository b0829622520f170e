// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IERC20Metadata} from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Metadata.sol";
import {RLP} from "@openzeppelin/contracts/utils/RLP.sol";

import {AndeAttesters, Committee} from "../../src/bridge/AndeAttesters.sol";
import {AndeBridge, BridgeTerms} from "../../src/bridge/AndeBridge.sol";
import {AndeBridgeProxy, BridgeCode} from "../../src/bridge/AndeBridgeProxy.sol";
import {AndeExit} from "../../src/bridge/AndeExit.sol";
import {AndeGate} from "../../src/bridge/AndeGate.sol";
import {AndeGateProxy} from "../../src/bridge/AndeGateProxy.sol";
import {AndeTokenBridge} from "../../src/bridge/AndeTokenBridge.sol";
import {AndeTokenFactory} from "../../src/bridge/AndeTokenFactory.sol";
import {AndeTokenGate} from "../../src/bridge/AndeTokenGate.sol";
import {COURIER, GATE, Message} from "../../src/bridge/Message.sol";
import {BatchHeader} from "../../src/consensus/AndeTypes.sol";
import {AndeAdmin} from "../../src/governance/AndeAdmin.sol";
import {IAndeForcedInclusion} from "../../src/interfaces/IAndeForcedInclusion.sol";
import {RootClaim} from "../../src/interfaces/IRootVerifier.sol";
import {DutiesFixture} from "./DutiesFixture.sol";
import {Genesis} from "./Genesis.sol";
import {VM, Vm} from "./Vm.sol";

/// @title BridgeFixture
/// @notice Both ends of the bridge in one EVM, and what the nodes do between them.
abstract contract BridgeFixture is DutiesFixture, Genesis {
    address internal constant GUARDIAN = address(0x6A2D);
    address internal constant BRIDGE_DEPLOYER = address(0xB21D);
    /// @dev An account of the rollup, and one of the settlement chain.
    address internal constant INSIDE = address(0x1111);
    address internal constant OUTSIDE = address(0x2222);
    uint256 internal constant RESERVE = 1e27;
    uint256 internal constant CAP = 4000 ether;
    /// @dev What the courier's transaction has left after paying for the longest input.
    uint256 internal constant COURIER_GAS = 840_000;

    /// @dev Test key of the first of three attesters, of which two must sign.
    uint256 internal constant FIRST_ATTESTER = 1001;

    /// @notice The arguments of `record`, and the roots in them.
    struct Headers {
        BatchHeader batch;
        bytes consensus;
        bytes execution;
        RootClaim roots;
    }

    BridgeCode internal bridgeCode;
    AndeBridge internal bridge;
    AndeAdmin internal admin;
    AndeAttesters internal attesters;
    AndeGate internal gate = AndeGate(GATE);
    AndeGateProxy internal gateProxy = AndeGateProxy(payable(GATE));
    AndeTokenFactory internal tokenFactory;
    AndeTokenBridge internal tokenBridge;
    AndeTokenGate internal tokenGate;
    /// @dev Entries of the bridge, and messages of the gate.
    bytes[] internal queued;
    Message[] internal withdrawals;

    function deployBridge() internal {
        setTime(clock);
        launchWith(4);
        submitTo(1);
        addBridge();
    }

    function committee() internal pure returns (Committee memory members) {
        members = Committee(new address[](3), new string[](3), 2);
        for (uint256 i = 0; i < 3; ++i) {
            (members.keys[i], members.endpoints[i]) = (attester(i), ENDPOINT);
        }
    }

    /// @notice The address of an attester's key. Indices from 3 on are keys outside the first committee.
    function attester(uint256 index) internal pure returns (address) {
        return VM.addr(key(FIRST_ATTESTER + index));
    }

    function bridgeTerms() internal view returns (BridgeTerms memory) {
        return BridgeTerms(address(consensus), DAY, CAP, false, address(0));
    }

    function newBridge(BridgeTerms memory terms, Committee memory members) internal returns (AndeBridge) {
        VM.prank(BRIDGE_DEPLOYER);
        return AndeBridge(address(new AndeBridgeProxy(bridgeCode, terms, members)));
    }

    function addBridge() internal {
        addBridge(bridgeTerms());
    }

    function addBridge(BridgeTerms memory terms) internal {
        consensus.setGuardian(GUARDIAN);
        bridgeCode = BridgeCode(address(new AndeBridge()), address(new AndeAttesters()), address(new AndeExit()));
        bridge = newBridge(terms, committee());
        (admin, attesters) = (AndeAdmin(bridge.admin()), AndeAttesters(address(bridge.verifier())));
        addGate(address(bridge));
        VM.deal(GATE, RESERVE);
        VM.deal(address(this), 1e24);
        VM.recordLogs();
    }

    function deployTokenPair() internal {
        addTokenBeacon();
        tokenFactory = new AndeTokenFactory(bridge, address(new AndeTokenBridge()));
        (tokenBridge, tokenGate) = createPair(address(token));
        token.approve(address(tokenBridge), type(uint256).max);
    }

    /// @notice Creates a token's pair with the factory of `deployTokenPair`, and deploys its contract on the rollup.
    function createPair(address l1Token) internal returns (AndeTokenBridge, AndeTokenGate) {
        AndeTokenFactory.Pair memory pair = tokenFactory.createPair(IERC20Metadata(l1Token));
        return (AndeTokenBridge(pair.tokenBridge), deployTokenGate(l1Token));
    }

    function deployTokenGate(address l1Token) internal returns (AndeTokenGate) {
        (, address predicted) = tokenFactory.pairOf(IERC20Metadata(l1Token));
        (address deployer, bytes memory input) = tokenFactory.gateDeployment(IERC20Metadata(l1Token));
        (bool ok,) = deployer.call(input);
        assertTrue(ok && predicted.code.length != 0, "deployed at the predicted address");
        return AndeTokenGate(predicted);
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

    /// @notice Delivers a deposit to a recipient that burns its gas, when the next withdrawal is too expensive for the
    ///         gas that the gate keeps. For that `INSIDE` first withdraws up to 127 wei to `OUTSIDE`, one by one.
    function depositThatWaits(address burner, uint256 amount) internal returns (Message memory message) {
        while (gate.sent() % 128 != 127) withdraw(OUTSIDE, 1);
        message = deposit(burner, amount);
        deliver();
        assertEq(gate.waiting(message.number), message.leaf(), "the deposit waits");
    }

    function withdraw(address to, uint256 amount) internal {
        VM.prank(INSIDE);
        gate.withdraw{value: amount}(to);
    }

    /// @notice The headers of a next batch with one block that has these roots and the current time.
    function headersOf(bytes32 root, bytes32 stateRoot) internal view returns (Headers memory h, Submission memory s) {
        bytes[] memory fields = new bytes[](21);
        for (uint256 i = 0; i < fields.length; ++i) {
            fields[i] = RLP.encode(keccak256(abi.encode(i)));
        }
        (fields[3], fields[6]) = (RLP.encode(stateRoot), RLP.encode(new bytes(256)));
        (fields[11], fields[13]) = (RLP.encode(clock), RLP.encode(root));
        h.execution = RLP.encode(fields);
        h.consensus = bytes.concat(new bytes(120), keccak256(h.execution));
        s = nextBatch(coordinator.tip().endHeight + 1, "data");
        s.header.lastBlockHash = keccak256(h.consensus);
        (uint64 head, uint64 tail,,) = coordinator.forcedState();
        consume(s, tail > head + 32 ? head + 32 : tail);
        (h.batch, h.roots) = (s.header, RootClaim(keccak256(abi.encode(s.header)), stateRoot, root));
    }

    /// @notice An accepted batch of one block with this `mixHash`. What is sent after it is of that block.
    function post(bytes32 root) internal returns (Headers memory) {
        return post(root, "state");
    }

    function post(bytes32 root, bytes32 stateRoot) internal returns (Headers memory h) {
        readLogs();
        Submission memory s;
        (h, s) = headersOf(root, stateRoot);
        certify(s, quorum(s.header.epoch));
        submit(s);
        VM.roll(s.header.endHeight);
    }

    /// @notice Signatures of two attesters, given by their index. Other indices are keys outside the committee.
    function attestations(RootClaim memory roots, uint256[2] memory who) internal view returns (bytes[] memory list) {
        list = new bytes[](2);
        for (uint256 i = 0; i < 2; ++i) {
            (uint8 v, bytes32 r, bytes32 s) = VM.sign(key(FIRST_ATTESTER + who[i]), attesters.digestOf(roots));
            list[i] = abi.encodePacked(r, s, v);
        }
    }

    function attest(Headers memory h) internal returns (Headers memory) {
        attesters.attest(h.roots, attestations(h.roots, [uint256(2), 0]));
        return h;
    }

    function recording(Headers memory h) internal view returns (bytes memory) {
        return abi.encodeCall(bridge.record, (h.batch, h.consensus, h.execution));
    }

    /// @notice Attests and records a batch.
    function record(Headers memory h) internal returns (uint64 batchIndex) {
        attest(h);
        bridge.record(h.batch, h.consensus, h.execution);
        return h.batch.batchIndex;
    }

    /// @notice The claim of a message that is the whole tree of a forged root.
    function stealing(Message memory theft, uint64 batchIndex) internal view returns (bytes memory) {
        return abi.encodeCall(bridge.claim, (theft, batchIndex, new bytes32[](0)));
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
        return errorOf(address(bridge), input);
    }

    /// @notice The error with which a call reverts, or zero.
    function errorOf(address target, bytes memory input) internal returns (bytes4) {
        (bool ok, bytes memory reason) = target.call(input);
        if (ok) return 0;
        return reason.length == 0 ? bytes4(type(uint32).max) : bytes4(reason);
    }

    /// @notice The same for a call of `sender`.
    function errorAs(address sender, address target, bytes memory input) internal returns (bytes4) {
        VM.prank(sender);
        return errorOf(target, input);
    }

    function claim(uint64 number, uint64 batchIndex) internal {
        assertEq(refusal(claiming(number, batchIndex)), 0, "claim");
    }

    function lift() internal {
        VM.prank(GUARDIAN);
        bridge.lift();
    }

    function strike(uint64 batchIndex) internal {
        VM.prank(GUARDIAN);
        bridge.strike(batchIndex);
    }

    /// @notice Installs a coordinator without the checks of `setCoordinator`. Only a new bridge uses it.
    function installCoordinator(address next) internal {
        bytes32 live = bytes32(uint256(2));
        VM.store(
            address(consensus), live, VM.load(address(consensus), live) >> 160 << 160 | bytes32(uint256(uint160(next)))
        );
        assertEq(consensus.coordinator(), next, "the coordinator's slot");
    }

    function _address(bytes32 topic) private pure returns (address) {
        return address(uint160(uint256(topic)));
    }
}
