// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Committee} from "../../src/bridge/AndeAttesters.sol";
import {AndeAdmin} from "../../src/governance/AndeAdmin.sol";
import {RepairFixture} from "../utils/RepairFixture.sol";
import {RollupState} from "../utils/RollupState.sol";
import {VM} from "../utils/Vm.sol";

/// @title PartiesFixture
/// @notice A production chain with four validators and a bridge with 5 of 7 attesters, and the steps that its parties take.
/// @dev This contract is the owner. It skips the timelock's delay, except where a property counts the days of a repair.
abstract contract PartiesFixture is RepairFixture {
    uint256 internal constant SEATS = 7;
    uint256 internal constant THRESHOLD = 5;

    /// @dev The batches of the real chain, and the index in this list after the last one that was recorded.
    Headers[] internal batches;
    uint256 internal nextBatchToRecord;
    /// @dev Whether L1 has accepted a forged batch. The real chain is never posted again.
    bool internal isChainLost;

    /// @dev The L1 times of events, measured independently of the contracts.
    mapping(uint64 batchIndex => uint256) internal acceptedAt;
    mapping(uint64 batchIndex => uint256) internal recordedAt;
    mapping(uint256 time => bool) internal hasRecordAt;

    /// @dev The ether that each holder has received on the rollup less what it has sent there, now and after each block.
    int256[4] internal transfers;
    mapping(uint64 height => int256[4]) internal transfersAt;
    mapping(uint64 height => uint64) internal arrivedAt;
    /// @dev Counts the changes of balances that the gate does not see.
    uint256 internal balanceChanges;

    /// @dev A state trie is expensive, so blocks that change nothing share one.
    RollupState private _lastState;
    bytes32 private _lastStateRoot;
    bytes32 private _lastStateKey;
    uint256 private _keysUsed;

    function deployParties() internal {
        deployChain();
        deployTokenPair();
        Committee memory members = freshCommittee();
        VM.prank(address(admin));
        attesters.setCommittee(members);
    }

    function freshAttester() internal returns (address) {
        return account(FIRST_ATTESTER + _keysUsed++);
    }

    function freshCommittee() internal returns (Committee memory members) {
        members = Committee(new address[](SEATS), new string[](SEATS), THRESHOLD);
        for (uint256 i = 0; i < SEATS; ++i) {
            (members.keys[i], members.endpoints[i]) = (freshAttester(), ENDPOINT);
        }
    }

    /// @notice Restores the cheat codes' state, which does not outlive a call of the fuzzer or a snapshot.
    function resume() internal {
        VM.warp(clock);
        VM.recordLogs();
        VM.roll(coordinator.tip().endHeight + 1);
    }

    /// @notice Makes a call that may fail. The logs of a failed call are dropped.
    function tryAs(address sender, address target, bytes memory input) internal returns (bool ok) {
        readLogs();
        VM.prank(sender, sender);
        (ok,) = target.call(input);
        if (ok) readLogs();
        else VM.getRecordedLogs();
    }

    /// @notice Calls a function of this contract, which takes effect completely or not at all.
    function tryStep(bytes memory input) internal returns (bool) {
        return tryAs(address(this), address(this), input);
    }

    /// @notice The validators make and post a block with this timestamp. Reverts if the contracts do not let them.
    function produce(uint256 timestamp) external {
        require(!isChainLost && !bridge.hasEnded());
        if (!consensus.launched()) relaunch();
        deliver();
        uint256 time = clock;
        // The fixture takes a block's timestamp from `clock`.
        clock = timestamp;
        Headers memory h = _postBlock();
        clock = time;
        batches.push(h);
        acceptedAt[h.batch.batchIndex] = time;
        (transfersAt[h.batch.endHeight], arrivedAt[h.batch.endHeight]) = (transfers, gate.arrived());
        VM.roll(h.batch.endHeight + 1);
    }

    /// @notice Posts blocks until a header has the root of all messages.
    function postMessages() internal {
        if (!tryStep(abi.encodeCall(this.produce, (clock))) || gate.sent() == 0) return;
        if (gate.sentIn(gate.sent() - 1) == coordinator.tip().endHeight) {
            tryStep(abi.encodeCall(this.produce, (clock)));
        }
    }

    /// @notice Five attesters sign a batch of the real chain, and somebody tries to record it.
    function recordBatch(uint256 position) internal {
        if (tryRecord(batches[position], 0, 1)) nextBatchToRecord = position + 1;
    }

    /// @notice Tries to record a batch with five signatures: that of `firstSeat`, and of every `stride`th seat after it.
    function tryRecord(Headers memory h, uint256 firstSeat, uint256 stride) internal returns (bool ok) {
        (address[] memory keys, bytes32 digest) = (attesters.committee().keys, attesters.digestOf(h.roots));
        bytes[] memory list = new bytes[](THRESHOLD);
        for (uint256 i = 0; i < THRESHOLD; ++i) {
            list[i] = _sign(keys[firstSeat + i * stride], digest);
        }
        tryAs(RELAY, address(attesters), abi.encodeCall(attesters.attest, (h.roots, list)));
        ok = tryAs(RELAY, address(bridge), recording(h));
        if (ok) (recordedAt[h.batch.batchIndex], hasRecordAt[clock]) = (clock, true);
    }

    /// @notice The members of a party from position `from` to before `to` vote on the last proposal, if it is open.
    function castVotes(AndeAdmin.Party party, uint256 from, uint256 to, AndeAdmin.Vote choice) internal {
        address[] memory members = party == VALIDATORS ? consensus.getActiveValidators() : attesters.committee().keys;
        bytes memory input = abi.encodeCall(admin.vote, (admin.proposalCount(), party, choice));
        for (uint256 i = from; i < to; ++i) {
            tryAs(members[i], address(admin), input);
        }
    }

    function tryExecute() internal returns (bool) {
        return tryAs(RELAY, address(admin), abi.encodeCall(admin.execute, (admin.proposalCount())));
    }

    function asGuardian(address target, bytes memory input) internal {
        tryAs(consensus.guardian(), target, input);
    }

    function _sign(address signer, bytes32 digest) private view returns (bytes memory) {
        (uint8 v, bytes32 r, bytes32 s) = VM.sign(keyOf[signer], digest);
        return abi.encodePacked(r, s, v);
    }

    function _postBlock() private returns (Headers memory h) {
        uint64 height = coordinator.tip().endHeight + 1;
        bytes32 stateKey = keccak256(abi.encode(gate.root(), gate.arrived(), balanceChanges));
        if (stateKey == _lastStateKey) {
            stateAt[height] = _lastState;
            return post(gate.rootIn(height), _lastStateRoot);
        }
        h = postState();
        (_lastState, _lastStateRoot, _lastStateKey) = (stateAt[height], h.roots.stateRoot, stateKey);
    }
}
