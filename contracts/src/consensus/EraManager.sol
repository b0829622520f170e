// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {IAndeConsensusCore} from "../interfaces/IAndeConsensusCore.sol";
import {IAndeSequencerCoordinator} from "../interfaces/IAndeSequencerCoordinator.sol";
import {IAndeSlashing} from "../interfaces/IAndeSlashing.sol";
import {ConfigLib} from "../libraries/ConfigLib.sol";
import {ValidatorSetLib} from "../libraries/ValidatorSetLib.sol";
import {
    AlreadyLaunched,
    NotLaunched,
    ParamOutOfBounds,
    QuorumNotReached,
    TooEarly,
    WrongStatus
} from "./AndeErrors.sol";
import {BatchTip, EpochRecord, EpochSet, LiveState, RegistryState, Validator, VoidedSet} from "./AndeTypes.sol";
import {CandidateList} from "./CandidateList.sol";

/// @title EraManager
/// @notice What happens when the chain stops: a halt ends all duties, a relaunch starts with fresh sets.
/// @dev The era is part of every signed message. Sets that a halt makes void are kept for evidence and unbonding; the
///      keys in them can never certify a batch again.
abstract contract EraManager is CandidateList, IAndeSlashing {
    /// @dev Time that every candidate has to confirm its presence after a halt. A third of the weight can cause a halt and
    ///      time the relaunch, so no relaunch may take a seat sooner.
    uint256 internal constant RETURN_TIME = 14 days;

    /// @inheritdoc IAndeSlashing
    function declareHalt() external {
        LiveState memory live = _loadLive();
        require(live.flags & LAUNCHED != 0, NotLaunched());
        BatchTip memory tip = _tipOf(live);
        uint64 nextEpoch = _epochAfter(tip.endHeight);
        uint256 due = _haltDue(tip);
        require(block.timestamp >= due || _isDeserted(nextEpoch), TooEarly(due));

        uint32 newEra = live.era + 1;
        _haltedAt = uint64(block.timestamp);
        // Without candidates the chain ended with the last frozen epoch.
        _haltedSet = _epochSet(nextEpoch > live.lastFrozenEpoch ? live.lastFrozenEpoch : nextEpoch);
        for (uint64 epoch = _currentEpoch(); epoch <= live.lastFrozenEpoch; ++epoch) {
            if (epoch < nextEpoch) _close(epoch);
            else _void(epoch, newEra);
        }
        _live.era = uint24(newEra);
        _live.flags = live.flags & ~LAUNCHED;
        emit Halted(newEra, tip.endHeight);
    }

    /// @inheritdoc IAndeSlashing
    function confirmPresence(uint32 id) external {
        // A relaunch does not wait for everybody, so a candidate can still confirm after it.
        uint256 seenAt = _validators[id].seenAt;
        bool isDue = seenAt < _haltedAt || (id == _removedId && seenAt < _removalRequestedAt);
        require(_wasLaunched() && (!_isLaunched() || isDue), AlreadyLaunched());
        Validator storage validator = _presentValidator(id);
        require(validator.activeIndexPlus1 != 0, WrongStatus(id, uint8(validator.status)));
        validator.seenAt = uint40(block.timestamp);
        emit PresenceConfirmed(id);
    }

    /// @inheritdoc IAndeSlashing
    function relaunch() external {
        LiveState memory live = _loadLive();
        require(live.lastFrozenEpoch != 0, NotLaunched());
        require(live.flags & LAUNCHED == 0, AlreadyLaunched());
        if (block.timestamp < _haltedAt + RETURN_TIME) _requireReturned();
        else _rollCallAt = _haltedAt;
        // The time runs on through later halts: otherwise quick relaunches would keep lost keys seated forever.
        if (block.timestamp >= _rollCallAt + RETURN_TIME) {
            _dropAbsent(_rollCallAt);
            _rollCallAt = _haltedAt;
        }
        RegistryState memory registry = _loadRegistry();
        registry.setDirty = true;
        // Only tells ids of sets apart; it must not run out.
        unchecked {
            ++registry.generation;
        }
        _storeRegistry(registry);

        // A hostile coordinator could otherwise revive an old set, or wrap `lastFrozenEpoch` to the 0 of a new contract.
        (uint64 first, uint256 least, uint256 most) =
            (_epochAfter(_tipOf(live).endHeight), _currentEpoch(), uint256(live.lastFrozenEpoch) + 1);
        require(first >= least && first <= most, ParamOutOfBounds("epoch", least, most));
        _firstEpoch = uint32(first);
        // The epoch opens anew: the one after the next two waits for a batch, as after the launch. The one before was closed
        // by the halt, or is of the time before the contracts.
        _live.epochsOpened = 0;
        uint256 candidates = _active.length;
        if (candidates != 0) IAndeConsensusCore(address(this)).onRelaunch();
        // Only now: the first set brings changed parameters into force.
        require(candidates >= _hot.minValidators, ParamOutOfBounds("minValidators", _hot.minValidators, candidates));
    }

    /// @dev Nobody could post in a pause, so the time begins anew after one. All pauses together put a halt off no further
    ///      than a single one can.
    function _haltDue(BatchTip memory tip) private view returns (uint256) {
        uint256 timeout = _configWord(ConfigLib.HALT_TIMEOUT_WORD);
        uint256 since = Math.max(tip.acceptedAt, _launchedAt);
        return Math.max(since, Math.min(_batchPauseEnd, since + timeout + PAUSE_LENGTH)) + timeout;
    }

    /// @dev Whether a set that may still certify has no quorum without members who have left and whose duty has run out. Their
    ///      stake unbonds, so nothing may be built on their signatures any more.
    function _isDeserted(uint64 nextEpoch) private view returns (bool) {
        for (uint64 epoch = nextEpoch; epoch <= _live.lastFrozenEpoch; ++epoch) {
            (uint256 onDuty, uint256 quorum, uint256 den) = _share(_epochSet(epoch), _isOnDuty);
            if (onDuty * den <= quorum) return true;
        }
        return false;
    }

    /// @dev This code comes with the first coordinator, so there is one.
    function _tipOf(LiveState memory live) internal view returns (BatchTip memory) {
        return IAndeSequencerCoordinator(live.coordinator).tip();
    }

    /// @dev Epoch of the height after `height`.
    function _epochAfter(uint64 height) private view returns (uint64) {
        return (height + 1) / _epochLength();
    }

    /// @dev Reverts unless a quorum of the halted set confirmed its presence.
    function _requireReturned() private view {
        EpochSet memory set = _haltedSet;
        (uint256 back, uint256 quorum, uint256 den) = _share(set, _isBack);
        require(back * den > quorum, QuorumNotReached(back, set.totalWeight));
    }

    /// @return weight Of the members that count.
    /// @return quorum What `weight * den` must exceed to be a quorum.
    function _share(EpochSet memory set, function(Validator storage) view returns (bool) counts)
        internal
        view
        returns (uint256 weight, uint256 quorum, uint256 den)
    {
        (uint256[] memory words, uint256 rules) = ValidatorSetLib.loadWithRules(set.ptr, set.size);
        for (uint256 i = 0; i < words.length; ++i) {
            if (counts(_validators[ValidatorSetLib.idOf(words[i])])) weight += ValidatorSetLib.memberWeight(words, i);
        }
        (quorum, den) = ValidatorSetLib.quorumOf(rules);
        quorum *= set.totalWeight;
    }

    /// @dev Candidates that have not confirmed their presence since the halt at time `since` lose their seats, not their stake.
    function _dropAbsent(uint256 since) private {
        for (uint256 i = _active.length; i != 0; --i) {
            uint32 id = ValidatorSetLib.idOf(_active[i - 1]);
            Validator storage validator = _validators[id];
            if (validator.seenAt < since) _leaveAbsent(id, validator);
        }
    }

    function _isBack(Validator storage validator) private view returns (bool) {
        return validator.activeIndexPlus1 != 0 && validator.seenAt >= _haltedAt;
    }

    function _void(uint64 epoch, uint32 newEra) private {
        EpochSet memory set = _epochSets[epoch];
        if (set.setId == 0) return;
        EpochRecord storage record = _epochRecords[epoch];
        _voidedSets[epoch][newEra] = VoidedSet({set: set, closedAt: uint64(block.timestamp), since: record.voidedBy});
        record.voidedBy = newEra;
        delete _epochSets[epoch];
        delete _seeds[epoch];
        emit EpochVoided(epoch, newEra);
    }
}
