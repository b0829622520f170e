// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {ConfigLib} from "../libraries/ConfigLib.sol";
import {ScheduleLib} from "../libraries/ScheduleLib.sol";
import {ValidatorSetLib} from "../libraries/ValidatorSetLib.sol";
import {IAndeSlashing} from "../interfaces/IAndeSlashing.sol";
import {AlreadySettled, EpochNotClosed, EvidenceExpired} from "./AndeErrors.sol";
import {EpochRecord, EpochSet, ScheduleMode, Validator, ValidatorStatus} from "./AndeTypes.sol";
import {ScheduleReader} from "./ScheduleReader.sol";
import {Slashing} from "./Slashing.sol";

/// @title Downtime
/// @notice Jail for proposers that were skipped, judged per epoch from what a quorum certified.
///         `unjail` and `removeAbsent` are in ValidatorExits.
/// @dev A third of the weight can have any proposer skipped by refusing its votes. So jail takes the turns to propose and
///      neither the vote nor stake: no certified skips make a minority a quorum. Not being in a certificate is no offence,
///      because the one who collects signatures may stop at the quorum.
abstract contract Downtime is Slashing, ScheduleReader {
    uint256 internal constant MIN_MISSED = 2;
    /// @dev Above these shares (1 / n) it is the network that failed.
    uint256 internal constant AMNESTY_WINDOWS = 3;
    uint256 internal constant AMNESTY_MEMBERS = 3;
    /// @dev Those in jail never have more than this share (1 / n) of the candidates' weight, over all epochs.
    uint256 internal constant JAIL_SHARE = 3;
    /// @dev Candidates that are never jailed.
    uint256 internal constant LAST_CANDIDATES = 2;

    /// @dev Weight of all candidates and of those in jail, and the number of the others.
    struct Candidates {
        uint256 weight;
        uint256 inJail;
        uint256 free;
    }

    /// @inheritdoc IAndeSlashing
    function settleDowntime(uint64 epoch) external {
        EpochSet memory set = _epochSet(epoch);
        EpochRecord memory record = _epochRecords[epoch];
        require(record.closedAt != 0, EpochNotClosed(epoch));
        require(!record.settled, AlreadySettled(epoch));
        (ScheduleLib.Schedule memory schedule, uint256 rules) = _schedule(epoch, set);
        require(_isOpen(record.closedAt, rules), EvidenceExpired(epoch));
        _epochRecords[epoch].settled = true;

        uint256 offenders = 0;
        uint256 jailed = 0;
        // A halt can close the current epoch. The time to leave jail counts from that moment, and could be over already.
        bool amnesty = !_isLaunched() || record.voidedBy != 0
            || uint256(record.skippedWindows) * AMNESTY_WINDOWS > schedule.windowsPerEpoch;
        if (record.skippedWindows != 0 && !amnesty) {
            uint256 bitmap;
            (bitmap, offenders) = _offenders(epoch, schedule);
            if (offenders * AMNESTY_MEMBERS <= schedule.members.length) jailed = _jailAll(epoch, schedule, bitmap);
        }
        emit DowntimeSettled(epoch, uint32(offenders), uint32(jailed));
    }

    function _offenders(uint64 epoch, ScheduleLib.Schedule memory schedule)
        private
        returns (uint256 bitmap, uint256 count)
    {
        for (uint256 i = 0; i < schedule.members.length; ++i) {
            uint256 missed = _missed[epoch][ValidatorSetLib.idOf(schedule.members[i])];
            if (missed == 0) continue;
            uint256 assigned = ScheduleLib.assignedWindows(schedule, i);
            if (missed < MIN_MISSED) {
                if (assigned != 1 || !_recordLoneMiss(epoch, schedule, i)) continue;
            } else if (missed * 2 < assigned) {
                continue;
            }
            bitmap |= uint256(1) << i;
            ++count;
        }
    }

    /// @dev Records that a member missed its only window of `epoch`. A small member never has two windows in one epoch.
    /// @return repeated True when this miss and the recorded one are half of the windows that the member could expect from
    ///                  the one epoch to the other. Expected windows are used because epochs without skips are not evaluated.
    function _recordLoneMiss(uint64 epoch, ScheduleLib.Schedule memory schedule, uint256 index)
        private
        returns (bool repeated)
    {
        uint256[] memory members = schedule.members;
        Validator storage validator = _validators[ValidatorSetLib.idOf(members[index])];
        // Epochs have 32 bits, weights 48 and windows 14; a set is never empty.
        unchecked {
            (uint256 last, uint256 next) = (validator.loneMissPlus1, epoch + 1);
            if (next > last) validator.loneMissPlus1 = uint32(next);
            // There is no earlier miss, or the validator has left jail since.
            if (last <= validator.joinEpoch) return false;
            (uint256 own, uint256 all) = (1, members.length);
            if (schedule.mode == ScheduleMode.Weighted) {
                (own, all) = (ValidatorSetLib.memberWeight(members, index), ValidatorSetLib.weightOf(members[all - 1]));
            }
            uint256 epochs = (next > last ? next - last : last - next) + 1;
            return epochs * schedule.windowsPerEpoch * own <= 2 * MIN_MISSED * all;
        }
    }

    function _jailAll(uint64 epoch, ScheduleLib.Schedule memory schedule, uint256 bitmap)
        private
        returns (uint256 jailed)
    {
        Candidates memory all = _weigh();
        uint64 until = uint64(_currentEpoch() + _configWord(ConfigLib.JAIL_DURATION_WORD));
        for (uint256 i = 0; i < schedule.members.length; ++i) {
            if ((bitmap >> i) & 1 == 0) continue;
            uint32 id = ValidatorSetLib.idOf(schedule.members[i]);
            if (!_jail(id, epoch, until, all)) continue;
            uint256 assigned = ScheduleLib.assignedWindows(schedule, i);
            emit ValidatorJailed(id, epoch, _missed[epoch][id], uint32(assigned), until);
            ++jailed;
        }
        if (jailed != 0) _markDirty();
    }

    function _jail(uint32 id, uint64 epoch, uint64 until, Candidates memory all) private returns (bool) {
        Validator storage validator = _validators[id];
        // Who left is not judged, nor who came back from jail since.
        if (validator.status != ValidatorStatus.Active || validator.joinEpoch > epoch) return false;
        uint256 inJail = all.inJail + _weightOf(validator.stake);
        if (all.free <= LAST_CANDIDATES || inJail * JAIL_SHARE > all.weight) return false;
        all.inJail = inJail;
        --all.free;
        validator.status = ValidatorStatus.Jailed;
        validator.jailedUntil = uint32(until);
        _active[validator.activeIndexPlus1 - 1] = _candidateWord(id, validator);
        return true;
    }

    function _weigh() private view returns (Candidates memory all) {
        uint256[] memory words = _candidates();
        for (uint256 i = 0; i < words.length; ++i) {
            uint256 weight = ValidatorSetLib.weightOf(words[i]);
            all.weight += weight;
            if (words[i] & ValidatorSetLib.JAILED == 0) ++all.free;
            else all.inJail += weight;
        }
    }
}
