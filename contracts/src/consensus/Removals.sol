// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IAndeRemovals} from "../interfaces/IAndeRemovals.sol";
import {
    AlreadyRegistered,
    NotRemovable,
    RemovalNotOpen,
    RemovalNotReady,
    SuccessorNeeded,
    Unauthorized
} from "./AndeErrors.sol";
import {RemovalView, Validator, ValidatorStatus} from "./AndeTypes.sol";
import {EraManager} from "./EraManager.sol";
import {OwnerSlots} from "./OwnerSlots.sol";

/// @title Removals
/// @notice Lets the owner of a permissioned chain remove a validator that is absent, or that a quorum rejects.
/// @dev Only one request is open at a time, and the time to confirm ends with a certified batch instead of the clock. An
///      outage of all nodes therefore cannot give the owner one seat after the other.
abstract contract Removals is OwnerSlots, EraManager, IAndeRemovals {
    /// @dev Time that a validator has to confirm its presence after the request.
    uint256 internal constant CONFIRMATION_TIME = 1 days;

    /// @inheritdoc IAndeRemovals
    function requestRemoval(uint32 id, address successor) external onlyOwner whenLaunched {
        require(_isRemovable(id), NotRemovable(id));
        require(_roles[successor].ownerOf == 0, AlreadyRegistered(successor));
        (_removedId, _successor, _removalRequestedAt) = (id, successor, uint40(block.timestamp));
        emit RemovalRequested(++_removalNumber, id, successor);
    }

    /// @inheritdoc IAndeRemovals
    function cancelRemoval() external onlyOwner {
        _closeRemoval();
    }

    /// @inheritdoc IAndeRemovals
    function approveRemoval(uint32 id, uint32 number) external {
        require(number == _removalNumber && _isRemovable(_removedId), RemovalNotOpen());
        _presentValidator(id).approvedRemoval = number;
        emit RemovalApproved(number, id);
    }

    /// @inheritdoc IAndeRemovals
    function completeRemoval() external {
        require(_isRemovable(_removedId), RemovalNotOpen());
        require(_successor == address(0) && _active.length > _hot.minValidators, SuccessorNeeded());
        _remove();
    }

    /// @inheritdoc IAndeRemovals
    function onSuccessor() external {
        require(msg.sender == address(this), Unauthorized(msg.sender));
        // If the validator has left by itself, its successor registers like any other account.
        if (_isRemovable(_removedId)) _remove();
        else _closeRemoval();
    }

    /// @inheritdoc IAndeRemovals
    function removal() public view returns (RemovalView memory open) {
        uint32 id = _removedId;
        if (!_isRemovable(id)) return open;
        (open.number, open.id, open.successor) = (_removalNumber, id, _successor);
        open.deadline = _removalRequestedAt + CONFIRMATION_TIME;
        open.confirmed = _validators[id].seenAt >= _removalRequestedAt;
        // During a halt no set can approve, and the relaunch has its own rules for absent validators.
        if (!_isLaunched()) return open;
        (uint256 approved, uint256 quorum, uint256 den) = _share(_epochSet(_currentEpoch()), _hasApproved);
        (open.approvedWeight, open.neededWeight) = (approved, quorum / den + 1);
        bool isAbsent = !open.confirmed && _tipOf(_loadLive()).acceptedAt >= open.deadline;
        open.ready = isAbsent || approved >= open.neededWeight;
    }

    /// @dev The validator leaves as if by `requestExit`, and its owner needs a new permission to register again.
    function _remove() private {
        uint32 id = _removedId;
        require(removal().ready, RemovalNotReady(id));
        Validator storage validator = _validators[id];
        _leave(validator, ValidatorStatus.Exiting);
        _markDirty();
        _allowed[validator.owner] = false;
        emit AllowedSet(validator.owner, false);
        emit ValidatorRemoved(id, _successor);
        emit ExitRequested(id, validator.lastDutyEpoch);
        _closeRemoval();
    }

    function _closeRemoval() private {
        (_removedId, _successor) = (0, address(0));
        emit RemovalClosed(_removalNumber);
    }

    /// @dev No validator has the id 0, which stands for no request.
    function _isRemovable(uint32 id) private view returns (bool) {
        return _validators[id].activeIndexPlus1 != 0 && _loadRegistry().permissioned;
    }

    /// @dev A member that has left the candidates has no say about the next sets.
    function _hasApproved(Validator storage validator) private view returns (bool) {
        return validator.approvedRemoval == _removalNumber && validator.activeIndexPlus1 != 0;
    }
}
