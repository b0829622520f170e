// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IAndeForcedInclusion} from "../interfaces/IAndeForcedInclusion.sol";
import {IAndeGovernance} from "../interfaces/IAndeGovernance.sol";
import {IAndeSequencerCoordinator} from "../interfaces/IAndeSequencerCoordinator.sol";
import {IRunningChainCoordinator} from "../interfaces/IRunningChainCoordinator.sol";
import {IQuorumVerifier} from "../interfaces/IQuorumVerifier.sol";
import {CodeStoreLib} from "../libraries/CodeStoreLib.sol";
import {ConfigLib} from "../libraries/ConfigLib.sol";
import {TypedDataLib} from "../libraries/TypedDataLib.sol";
import {ValidatorSetLib} from "../libraries/ValidatorSetLib.sol";
import {CoordinatorMismatch, Expired, ParamOutOfBounds, QuorumNotReached, TooEarly} from "./AndeErrors.sol";
import {CoordinatorApproval, EpochSet, QuorumCert, Validator} from "./AndeTypes.sol";
import {ConsensusStorage} from "./ConsensusStorage.sol";
import {OwnerSlots} from "./OwnerSlots.sol";

/// @title ConsensusGovernance
/// @notice Replacement of the coordinator, with a delay that lets validators leave.
/// @dev Runs by delegatecall on the storage of the consensus contract; alone it has no state and no effect. Created by
///      the constructor of the duties, which pass on to it what they do not know.
contract ConsensusGovernance is OwnerSlots, ConsensusStorage, IAndeGovernance {
    /// @dev Time between the last claim of those who left because of a proposal and the take-over.
    uint256 internal constant COORDINATOR_MARGIN = 3 days;
    /// @dev The same when a quorum of the validators agrees: nobody is taken by surprise.
    uint256 internal constant APPROVED_DELAY = 2 days;
    /// @dev Time after the first proposal of a coordinator in which an approval of it counts.
    uint256 internal constant APPROVAL_TIME = 30 days;

    /// @inheritdoc IAndeGovernance
    function proposeCoordinator(address coordinator_) external onlyOwner whenLaunchedOnce {
        bool matches =
            coordinator_.code.length != 0 && IAndeSequencerCoordinator(coordinator_).consensus() == address(this);
        require(matches, CoordinatorMismatch(coordinator_));
        uint256 delay = CodeStoreLib.wordAt(_configPtr, ConfigLib.UNBONDING_WORD) + COORDINATOR_MARGIN;
        uint64 readyAt = uint64(block.timestamp + delay);
        _pendingCoordinator = coordinator_;
        _coordinatorReadyAt = readyAt;
        _coordinatorEpoch = _live.lastFrozenEpoch;
        _coordinatorEra = _live.era;
        _coordinatorApproved = false;
        if (_approvalExpiry[coordinator_] == 0) _approvalExpiry[coordinator_] = block.timestamp + APPROVAL_TIME;
        emit CoordinatorProposed(coordinator_, readyAt);
    }

    /// @inheritdoc IAndeGovernance
    function withdrawCoordinator() external onlyOwner {
        emit CoordinatorWithdrawn(_proposed());
        _pendingCoordinator = address(0);
    }

    /// @inheritdoc IAndeGovernance
    function approveCoordinator(QuorumCert calldata qc) external {
        address next = _proposed();
        require(!_coordinatorApproved, CoordinatorMismatch(next));
        uint64 readyAt = uint64(block.timestamp + APPROVED_DELAY);
        uint256 expiry = _approvalExpiry[next];
        require(readyAt < expiry, Expired(expiry));
        // Not part of the signed statement, so only one value is valid.
        require(qc.attempt == 0, ParamOutOfBounds("attempt", 0, 0));
        EpochSet memory set = _isLaunched() ? _epochSet(_currentEpoch()) : _haltedSet;
        uint256 rules = ValidatorSetLib.loadRules(set.ptr, set.size);
        uint256 signed = IQuorumVerifier(ValidatorSetLib.verifierOf(rules))
            .verify(set.ptr, set.size, coordinatorApprovalDigest(next), qc.signers, qc.signatures);
        signed -= _weightOffDuty(set, qc.signers);
        (uint256 num, uint256 den) = ValidatorSetLib.quorumOf(rules);
        require(signed * den > set.totalWeight * num, QuorumNotReached(signed, set.totalWeight));
        _coordinatorApproved = true;
        _approvedReadyAt = readyAt;
        emit CoordinatorApproved(next, readyAt);
    }

    /// @inheritdoc IAndeGovernance
    function acceptCoordinator() external onlyOwner {
        address next = _proposed();
        uint256 readyAt = _readyAt();
        require(block.timestamp >= readyAt, TooEarly(readyAt));
        address present = _live.coordinator;
        _pendingCoordinator = address(0);
        _live.coordinator = next;
        emit CoordinatorSet(next);
        IAndeSequencerCoordinator(next).takeOver(present);
        // A broken coordinator must not be able to block its replacement.
        try IAndeSequencerCoordinator(present).retire() {} catch {}
        uint64 last = IAndeSequencerCoordinator(present).tip().batchIndex;
        bool continues = _positionOf(present, last) == _positionOf(next, last) && _queueOf(present) == _queueOf(next);
        require(continues, CoordinatorMismatch(next));
    }

    /// @inheritdoc IAndeGovernance
    function coordinatorApprovalDigest(address coordinator_) public view returns (bytes32) {
        uint64 l2ChainId = uint64(CodeStoreLib.wordAt(_configPtr, ConfigLib.L2_CHAIN_ID_WORD));
        CoordinatorApproval memory approval = CoordinatorApproval(l2ChainId, _live.era, coordinator_);
        return TypedDataLib.coordinatorApprovalDigest(_domainSeparator(), approval);
    }

    /// @inheritdoc IAndeGovernance
    function pendingCoordinator() external view returns (address, uint256) {
        return (_pendingCoordinator, _pendingCoordinator == address(0) ? 0 : _readyAt());
    }

    /// @dev The proposed coordinator. Reverts when there is none.
    function _proposed() private view returns (address next) {
        next = _pendingCoordinator;
        require(next != address(0), CoordinatorMismatch(next));
    }

    /// @dev Weight of the members in the bitmap `signers` whose keys no longer speak for a validator on duty. A halt ends all
    ///      duties, so while halted only the current keys of candidates count.
    function _weightOffDuty(EpochSet memory set, uint256 signers) private view returns (uint256 weight) {
        // At most 256 cumulative weights of 48 bits.
        unchecked {
            uint256 before = 0;
            for (uint256 i = 0; i < set.size; ++i) {
                uint256 word = CodeStoreLib.wordAt(set.ptr, i);
                Validator storage validator = _validators[ValidatorSetLib.idOf(word)];
                bool counts = _isLaunched()
                    ? _isOnDuty(validator)
                    : validator.activeIndexPlus1 != 0 && validator.signer == ValidatorSetLib.signerOf(word);
                uint256 upTo = ValidatorSetLib.weightOf(word);
                if (!counts && (signers >> i) & 1 != 0) weight += upTo - before;
                before = upTo;
            }
        }
    }

    /// @dev Hash of the forced queue: its head, its tail and its last entry, whose accumulator binds all others. 0 when the
    ///      coordinator has no queue.
    function _queueOf(address coordinator_) private view returns (bytes32) {
        (bool ok, bytes memory state) =
            coordinator_.staticcall(abi.encodeWithSelector(IAndeForcedInclusion.forcedState.selector));
        if (!ok) return 0;
        (uint256 head, uint256 tail) = abi.decode(state, (uint256, uint256));
        bytes32 last =
            _answer(coordinator_, IAndeForcedInclusion.forcedEntry.selector, uint64(tail == 0 ? 0 : tail - 1));
        return keccak256(abi.encode(head, tail, last));
    }

    /// @dev Hash of where the chain of batches stands, and of where it began when the rollup ran before.
    function _positionOf(address coordinator_, uint64 last) private view returns (bytes32) {
        bytes32 stands = _answer(coordinator_, IAndeSequencerCoordinator.tip.selector, last)
            ^ _answer(coordinator_, IAndeSequencerCoordinator.batchHash.selector, last)
            ^ _answer(coordinator_, IAndeSequencerCoordinator.lastTerm.selector, last);
        return stands ^ _answer(coordinator_, IRunningChainCoordinator.firstHeight.selector, last)
            ^ _answer(coordinator_, IRunningChainCoordinator.firstEra.selector, last);
    }

    /// @dev Hash of question and answer; 0 when there is no such function. Those that take nothing ignore the number of the
    ///      batch.
    function _answer(address coordinator_, bytes4 selector, uint64 last) private view returns (bytes32) {
        (bool ok, bytes memory answer) = coordinator_.staticcall(abi.encodeWithSelector(selector, last));
        return ok ? keccak256(bytes.concat(selector, answer)) : bytes32(0);
    }

    /// @dev Not before everyone who left at the time of the proposal could claim.
    function _readyAt() private view returns (uint256) {
        if (_coordinatorApproved && block.timestamp < _approvalExpiry[_pendingCoordinator]) return _approvedReadyAt;
        uint256 latest = _coordinatorReadyAt + MAX_DUTY;
        uint256 end = _dutyEnd(_coordinatorEpoch, _coordinatorEra);
        uint256 left = end + CodeStoreLib.wordAt(_configPtr, ConfigLib.UNBONDING_WORD) + COORDINATOR_MARGIN;
        if (end == 0 || left > latest) return latest;
        return left > _coordinatorReadyAt ? left : _coordinatorReadyAt;
    }
}
