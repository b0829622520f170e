// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IAndeExits} from "../interfaces/IAndeExits.sol";
import {SignatureLib} from "../libraries/SignatureLib.sol";
import {TypedDataLib} from "../libraries/TypedDataLib.sol";
import {ValidatorSetLib} from "../libraries/ValidatorSetLib.sol";
import {
    AlreadyRegistered,
    Expired,
    InsufficientStake,
    InvalidSignerProof,
    NotAllowed,
    NotUnlocked,
    SignerInUse,
    StillJailed,
    TooEarly,
    TooFrequent,
    Unauthorized,
    WrongStatus
} from "./AndeErrors.sol";
import {EpochRecord, EpochSet, RegistryState, SignerKey, Validator, ValidatorStatus} from "./AndeTypes.sol";
import {CandidateList} from "./CandidateList.sol";

/// @title ValidatorExits
/// @notice Keys, owners, leaving and coming back.
/// @dev Stake of who leaves stays locked until no evidence about any of its duties can be accepted any more: there is no
///      instant at which it is neither locked nor paid out.
abstract contract ValidatorExits is CandidateList, IAndeExits {
    /// @dev Time in which a validator that may leave jail has to do so, or lose its place.
    uint256 internal constant ABSENCE = 7 days;

    /// @inheritdoc IAndeExits
    function rotateSigner(uint32 id, address newSigner, uint256 deadline, bytes calldata signerSig) external {
        Validator storage validator = _ownedValidator(id);
        ValidatorStatus status = validator.status;
        require(status == ValidatorStatus.Active || status == ValidatorStatus.Jailed, WrongStatus(id, uint8(status)));
        require(block.timestamp <= deadline, Expired(deadline));
        SignerKey memory key = SignerKey(msg.sender, newSigner, validator.p2pPeerId, _nonces[msg.sender]++, deadline);
        bytes32 digest = TypedDataLib.signerKeyDigest(_domainSeparator(), key);
        address recovered = SignatureLib.tryRecover(digest, signerSig);
        require(recovered != address(0) && recovered == newSigner, InvalidSignerProof());
        require(_roles[newSigner].signerOf == 0, SignerInUse(newSigner));

        // One new key per set: an owner cannot fill the map of keys between two freezes.
        uint64 from = _wasLaunched() ? _live.lastFrozenEpoch + 1 : 0;
        uint32 setId = _nextSetId();
        require(setId == 0 || validator.signerFrom != setId, TooFrequent(from));
        validator.signerFrom = setId;
        emit SignerRotationScheduled(id, validator.signer, newSigner, from);
        _roles[newSigner].signerOf = id;
        validator.signer = newSigner;
        uint256 index = validator.activeIndexPlus1;
        if (index != 0) {
            _active[index - 1] = _candidateWord(id, validator);
            _markDirty();
        }
    }

    /// @inheritdoc IAndeExits
    function transferValidator(uint32 id, address newOwner) external {
        Validator storage validator = _ownedValidator(id);
        require(_roles[msg.sender].ownerOf == id, WrongStatus(id, uint8(validator.status)));
        validator.pendingOwner = newOwner;
        emit OwnershipTransferStartedFor(id, msg.sender, newOwner);
    }

    /// @inheritdoc IAndeExits
    function acceptValidator(uint32 id) external {
        Validator storage validator = _knownValidator(id);
        require(validator.pendingOwner == msg.sender, Unauthorized(msg.sender));
        require(_roles[msg.sender].ownerOf == 0, AlreadyRegistered(msg.sender));
        require(!_loadRegistry().permissioned || _allowed[msg.sender], NotAllowed(msg.sender));
        address from = validator.owner;
        validator.pendingOwner = address(0);
        validator.owner = msg.sender;
        _roles[from].ownerOf = 0;
        _roles[msg.sender].ownerOf = id;
        emit OwnershipTransferredFor(id, from, msg.sender);
    }

    /// @inheritdoc IAndeExits
    function requestExit(uint32 id) external {
        Validator storage validator = _ownedValidator(id);
        ValidatorStatus status = validator.status;
        require(status == ValidatorStatus.Active || status == ValidatorStatus.Jailed, WrongStatus(id, uint8(status)));
        if (validator.activeIndexPlus1 != 0) _markDirty();
        _leave(validator, ValidatorStatus.Exiting);
        emit ExitRequested(id, validator.lastDutyEpoch);
    }

    /// @inheritdoc IAndeExits
    function claimExit(uint32 id) external nonReentrant returns (uint256 paid) {
        Validator storage validator = _knownValidator(id);
        ValidatorStatus status = validator.status;
        address owner_ = validator.owner;
        // The role is given up by the claim, so a tombstoned validator cannot claim twice either.
        bool leaving = status == ValidatorStatus.Exiting || status == ValidatorStatus.Tombstoned;
        require(leaving && _roles[owner_].ownerOf == id, WrongStatus(id, uint8(status)));
        uint256 unlock = _unlockTime(validator);
        require(unlock != 0 && block.timestamp >= unlock, NotUnlocked(unlock));

        uint256 stake = validator.stake;
        uint256 penalty = 0;
        if (status == ValidatorStatus.Tombstoned) penalty = _correlationPenalty(validator, stake);
        else validator.status = ValidatorStatus.Exited;
        paid = stake - penalty;
        validator.stake = 0;
        validator.pendingOwner = address(0);
        _roles[owner_].ownerOf = 0;
        RegistryState memory registry = _loadRegistry();
        registry.bonded -= uint128(stake);
        _storeRegistry(registry);
        _sinkOwed += uint96(penalty);
        emit ExitClaimed(id, owner_, paid, penalty);
        _pay(owner_, paid);
    }

    /// @inheritdoc IAndeExits
    function unjail(uint32 id) external {
        Validator storage validator = _presentValidator(id);
        ValidatorStatus status = validator.status;
        require(status == ValidatorStatus.Jailed, WrongStatus(id, uint8(status)));
        uint64 until = validator.jailedUntil;
        // Large sets are frozen a moment after the epoch opens: who came back before that would never miss a turn. A launch
        // freezes one set less than a batch does.
        unchecked {
            uint256 needed = uint256(until) + (_live.epochsOpened == 0 ? FREEZE_LOOKAHEAD - 1 : FREEZE_LOOKAHEAD);
            require(!_isLaunched() || _live.lastFrozenEpoch >= needed, StillJailed(until));
        }
        validator.status = ValidatorStatus.Active;
        uint256 index = validator.activeIndexPlus1;
        if (index == 0) {
            // Otherwise a validator that was replaced during its absence could take an additional seat.
            require(!_loadRegistry().permissioned || _allowed[validator.owner], NotAllowed(validator.owner));
            require(validator.stake >= _hot.minStake, InsufficientStake(validator.stake, _hot.minStake));
            if (_active.length >= _hot.maxValidators) _evict(validator.stake, id);
            _addCandidate(id, validator);
        } else {
            _active[index - 1] = _candidateWord(id, validator);
            validator.seenAt = uint40(block.timestamp);
            // What the frozen epochs show is not judged again.
            if (_wasLaunched()) validator.joinEpoch = _live.lastFrozenEpoch + 1;
        }
        _markDirty();
        emit ValidatorUnjailed(id);
    }

    /// @inheritdoc IAndeExits
    function removeAbsent(uint32 id) external {
        Validator storage validator = _knownValidator(id);
        ValidatorStatus status = validator.status;
        bool seated = status == ValidatorStatus.Jailed && validator.activeIndexPlus1 != 0;
        require(seated, WrongStatus(id, uint8(status)));
        // It could come back once the epoch before ended.
        uint256 since = _epochRecords[validator.jailedUntil - 1].closedAt;
        require(since != 0 && block.timestamp >= since + ABSENCE, TooEarly(since == 0 ? 0 : since + ABSENCE));
        _leaveAbsent(id, validator);
        _markDirty();
    }

    /// @inheritdoc IAndeExits
    function unlockTime(uint32 id) external view returns (uint256) {
        return _unlockTime(_knownValidator(id));
    }

    /// @dev Id of the next set. While halted it is not known, but no other set has this one.
    function _nextSetId() private view returns (uint32) {
        if (!_wasLaunched()) return 0;
        uint32 generation = _loadRegistry().generation;
        if (!_isLaunched()) return (generation + 1) << GENERATION_SHIFT;
        return (_live.lastFrozenEpoch + 2) | (generation << GENERATION_SHIFT);
    }

    /// @dev The more weight equivocated at about the same time, the more everyone of them loses: one by accident loses
    ///      little, a third of the set loses everything.
    function _correlationPenalty(Validator storage validator, uint256 stake) private view returns (uint256) {
        (EpochSet memory set,) = _setOf(validator.slashEpoch, validator.slashEra);
        (EpochSet memory last,) = _setOf(validator.lastDutyEpoch, validator.dutyEra);
        (uint256 slashed,) = _weightAround(validator.slashEpoch);
        (, uint256 tombstoned) = _weightAround(validator.lastDutyEpoch);
        uint256 factor = ValidatorSetLib.correlationOf(ValidatorSetLib.loadRules(set.ptr, set.size));
        // 96, 16 and 51 bits. Each weight is a share of its own set: stakes may have changed between the two.
        unchecked {
            uint256 penalty = (stake * factor * slashed) / set.totalWeight;
            uint256 byLast = (stake * factor * tombstoned) / last.totalWeight;
            if (byLast > penalty) penalty = byLast;
            return penalty > stake ? stake : penalty;
        }
    }

    /// @dev Of those who equivocated within three epochs, and of the offenders whose duty ended there.
    function _weightAround(uint64 epoch) private view returns (uint256 slashed, uint256 tombstoned) {
        // Weights have 48 bits. Epochs have 32, so those that wrap around below 0 have no record.
        unchecked {
            for (uint64 e = epoch - 3; e != epoch + 4; ++e) {
                EpochRecord storage record = _epochRecords[e];
                slashed += record.slashedWeight;
                tombstoned += record.tombstonedWeight;
            }
        }
    }
}
