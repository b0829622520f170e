// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {
    AlreadyLaunched,
    BadBitmap,
    EpochBoundary,
    EpochNotFrozen,
    EpochNotOpen,
    ForcedOverdue,
    ForcedRange,
    InsufficientStake,
    NotContiguous,
    NotEscapable,
    NotLaunched,
    ParamOutOfBounds,
    QuorumNotReached,
    StillJailed,
    TooEarly,
    WrongEra,
    WrongStatus
} from "../../src/consensus/AndeErrors.sol";
import {BatchTip, ConsensusConfig, SetMember, ValidatorStatus} from "../../src/consensus/AndeTypes.sol";
import {ConsensusFixture} from "../utils/ConsensusFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @notice The cheat codes that only the replay uses.
interface TraceVm {
    function readLine(string calldata path) external view returns (string memory);
    function keyExistsJson(string calldata json, string calldata key) external view returns (bool);
    function parseJsonString(string calldata json, string calldata key) external pure returns (string memory);
    function parseJsonBool(string calldata json, string calldata key) external pure returns (bool);
    function revertToStateAndDelete(uint256 id) external returns (bool);
}

/// @title ModelReplay
/// @notice Sends the calls in the traces of model/settlement.qnt to the contracts. Each call must succeed or revert with
///         the model's error, and leave the model's state. `cargo xtask model` writes the traces and runs this test.
contract ModelReplay is ConsensusFixture {
    string private constant TRACES = "model/traces/settlement.jsonl";
    TraceVm private constant TRACE_VM = TraceVm(address(VM));

    /// @dev Number of the line that is being replayed.
    uint256 private line;
    /// @dev In tokens, from id 1 on.
    uint256[] private stakes;
    mapping(string name => bytes4) private errors;
    mapping(string name => ValidatorStatus) private statuses;

    error Differs(uint256 line, string what, uint256 contracts, uint256 model);
    error Accepted(uint256 line, string call, string modelError);
    error Reverted(uint256 line, string call, bytes reason, string modelError);
    error UnknownCall(string name);

    function setUp() external {
        errors["AlreadyLaunched"] = AlreadyLaunched.selector;
        errors["BadBitmap"] = BadBitmap.selector;
        errors["EpochBoundary"] = EpochBoundary.selector;
        errors["EpochNotFrozen"] = EpochNotFrozen.selector;
        errors["EpochNotOpen"] = EpochNotOpen.selector;
        errors["ForcedOverdue"] = ForcedOverdue.selector;
        errors["ForcedRange"] = ForcedRange.selector;
        errors["InsufficientStake"] = InsufficientStake.selector;
        errors["NotContiguous"] = NotContiguous.selector;
        errors["NotEscapable"] = NotEscapable.selector;
        errors["NotLaunched"] = NotLaunched.selector;
        errors["ParamOutOfBounds"] = ParamOutOfBounds.selector;
        errors["QuorumNotReached"] = QuorumNotReached.selector;
        errors["StillJailed"] = StillJailed.selector;
        errors["TooEarly"] = TooEarly.selector;
        errors["WrongEra"] = WrongEra.selector;
        errors["WrongStatus"] = WrongStatus.selector;
        statuses["Candidate"] = ValidatorStatus.Active;
        statuses["Unseated"] = ValidatorStatus.Jailed;
        statuses["Exiting"] = ValidatorStatus.Exiting;
    }

    function test_theContractsAcceptAndRejectWhatTheModelDoes() external {
        uint256 blank = VM.snapshotState();
        while (this.replayLine(line + 1, blank)) {}
        assertGt(line, 0, "steps in the traces");
    }

    /// @dev External, so that each step has its own memory.
    /// @param blank Snapshot from which each trace starts. Without it the probes would copy an ever larger state.
    /// @return replayed False at the end of the traces.
    function replayLine(uint256 number, uint256 blank) external returns (bool replayed) {
        string memory step = TRACE_VM.readLine(TRACES);
        if (bytes(step).length == 0) return false;
        if (keccak256(bytes(TRACE_VM.parseJsonString(step, ".call.tag"))) == keccak256("Deploy")) {
            VM.revertToState(blank);
        }
        line = number;
        _attempt(step, "$");
        _compareState(step);
        for (uint256 i = 0; TRACE_VM.keyExistsJson(step, _at(".probes", i)); ++i) {
            uint256 snapshot = VM.snapshotState();
            _attempt(step, _at(".probes", i));
            TRACE_VM.revertToStateAndDelete(snapshot);
        }
        return true;
    }

    /// @dev External, so that `_attempt` can catch the revert.
    function send(string calldata step, string calldata name, string calldata value) external {
        bytes32 call = keccak256(bytes(name));
        if (call == keccak256("Deploy")) return _deploy(step);
        if (call == keccak256("SubmitBatch")) return _submitBatch(step, value);
        if (call == keccak256("EscapeBatch")) return coordinator.escapeBatch();
        if (call == keccak256("DeclareHalt")) return consensus.declareHalt();
        if (call == keccak256("Relaunch")) return consensus.relaunch();
        uint32 number = uint32(VM.parseJsonUint(step, value));
        if (call == keccak256("WaitUntil")) return VM.warp(number);
        if (call == keccak256("EnqueueForced")) return enqueueMany(number);
        if (call == keccak256("Register")) return assertEq(register(number, stakes[number - 1] * 1e18), number, "id");
        if (call == keccak256("FreezeEpoch")) {
            consensus.freezeEpoch(number);
            return;
        }
        VM.prank(account(number));
        if (call == keccak256("RequestExit")) return consensus.requestExit(number);
        if (call == keccak256("Unjail")) return consensus.unjail(number);
        if (call == keccak256("ConfirmPresence")) return consensus.confirmPresence(number);
        revert UnknownCall(name);
    }

    /// @dev `path` leads to a call and its expected error.
    function _attempt(string memory step, string memory path) private {
        string memory name = TRACE_VM.parseJsonString(step, string.concat(path, ".call.tag"));
        string memory expected = TRACE_VM.parseJsonString(step, string.concat(path, ".error"));
        bool accepts = bytes(expected).length == 0;
        try this.send(step, name, string.concat(path, ".call.value")) {
            if (!accepts) revert Accepted(line, name, expected);
        } catch (bytes memory reason) {
            if (accepts || bytes4(reason) != errors[expected]) revert Reverted(line, name, reason, expected);
        }
    }

    function _deploy(string memory step) private {
        VM.warp(VM.parseJsonUint(step, ".state.now"));
        deploy();
        ConsensusConfig memory config = consensus.config();
        config.rotationInterval = uint32(VM.parseJsonUint(step, ".call.value.epochLength"));
        config.minValidators = uint16(VM.parseJsonUint(step, ".call.value.minValidators"));
        config.haltTimeout = uint32(VM.parseJsonUint(step, ".call.value.haltTimeout"));
        (config.windowsPerEpoch, config.minStake, config.autoLaunch) = (1, 1e18, false);
        consensus.configure(config);
        deployCoordinator();
        stakes = VM.parseJsonUintArray(step, ".call.value.stakes");
        uint256 founders = VM.parseJsonUintArray(step, ".state.sets[0]").length;
        for (uint256 id = 1; id <= founders; ++id) {
            register(id, stakes[id - 1] * 1e18);
        }
        consensus.launch();
    }

    function _submitBatch(string memory step, string memory value) private {
        Submission memory s = nextBatch(uint64(VM.parseJsonUint(step, string.concat(value, ".endHeight"))), "data");
        s.header.era = uint32(VM.parseJsonUint(step, string.concat(value, ".era")));
        s.header.forcedUpTo += uint64(VM.parseJsonUint(step, string.concat(value, ".forced")));
        (, uint64 tail,,) = coordinator.forcedState();
        if (s.header.forcedUpTo <= tail) consume(s, s.header.forcedUpTo);
        if (consensus.setIdOf(s.header.epoch) != 0) {
            uint256 ids = _bitmap(VM.parseJsonUintArray(step, string.concat(value, ".signers")));
            SetMember[] memory members = consensus.getValidatorSet(s.header.epoch);
            uint256 signers = 0;
            for (uint256 i = 0; i < members.length; ++i) {
                signers |= ((ids >> members[i].id) & 1) << i;
            }
            certify(s, signers);
        }
        submit(s);
    }

    function _compareState(string memory step) private view {
        _compare(step, ".state.era", consensus.era());
        _expect("launched", consensus.launched() ? 1 : 0, TRACE_VM.parseJsonBool(step, ".state.launched") ? 1 : 0);
        BatchTip memory tip = coordinator.tip();
        _compare(step, ".state.batches", tip.batchIndex);
        _compare(step, ".state.postedHeight", tip.endHeight);
        _compare(step, ".state.lastBatchAt", tip.acceptedAt);
        (uint64 head, uint64 tail, uint64 dueAt,) = coordinator.forcedState();
        uint256[] memory deadlines = VM.parseJsonUintArray(step, ".state.queue.deadlines");
        _compare(step, ".state.queue.consumed", head);
        _expect("waiting transactions", tail - head, deadlines.length);
        _expect("first deadline", dueAt, deadlines.length == 0 ? 0 : deadlines[0]);
        _compare(step, ".escapableAt", coordinator.escapableAt());
        _compare(step, ".catchUpEnd", coordinator.catchUpEnd());
        _compare(step, ".recoveryEnd", coordinator.recoveryEnd());
        _compareEpochs(step);
        for (uint32 id = 1; id <= stakes.length; ++id) {
            string memory status =
                TRACE_VM.parseJsonString(step, string.concat(_at(".state.status", id - 1), "[1].tag"));
            bool isKnown = consensus.idOfSigner(VM.addr(key(id))) != 0;
            _expect("status", isKnown ? uint8(consensus.getValidator(id).status) : 0, uint8(statuses[status]));
        }
    }

    /// @dev Up to the first epoch without a set.
    function _compareEpochs(string memory step) private view {
        uint256 closed = VM.parseJsonUint(step, ".state.closed");
        uint64 epoch = 0;
        for (; TRACE_VM.keyExistsJson(step, _at(".state.sets", epoch)); ++epoch) {
            _expect("epoch is frozen", consensus.setIdOf(epoch) != 0 ? 1 : 0, 1);
            _expect("epoch is closed", consensus.epochClosedAt(epoch) != 0 ? 1 : 0, epoch < closed ? 1 : 0);
            SetMember[] memory members = consensus.getValidatorSet(epoch);
            uint256 ids = 0;
            for (uint256 i = 0; i < members.length; ++i) {
                ids |= uint256(1) << members[i].id;
            }
            _expect("bitmap of members", ids, _bitmap(VM.parseJsonUintArray(step, _at(".state.sets", epoch))));
        }
        _expect("set id after the frozen epochs", consensus.setIdOf(epoch), 0);
    }

    function _compare(string memory step, string memory path, uint256 found) private view {
        _expect(path, found, VM.parseJsonUint(step, path));
    }

    function _expect(string memory what, uint256 found, uint256 expected) private view {
        if (found != expected) revert Differs(line, what, found, expected);
    }

    function _at(string memory path, uint256 index) private pure returns (string memory) {
        return string.concat(path, "[", VM.toString(index), "]");
    }

    function _bitmap(uint256[] memory ids) private pure returns (uint256 bitmap) {
        for (uint256 i = 0; i < ids.length; ++i) {
            bitmap |= uint256(1) << ids[i];
        }
    }
}
