// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

/// @title DayLimit
/// @notice At most a tenth of what is held leaves on one UTC day, or a floor if that is more. The rest is owed.
abstract contract DayLimit {
    /// @dev Without it the last holders would never get all.
    uint256 private immutable FLOOR;

    mapping(bool renewed => mapping(address to => uint256)) private _owed;
    uint32 private _day;
    uint224 private _left;

    event Paid(address indexed to, uint256 paid, uint256 owed);

    constructor(uint256 floor) {
        FLOOR = floor;
    }

    /// @notice What was claimed for an account and waits for another day.
    function owed(address to) public view returns (uint256) {
        return _owed[_isRenewed()][to];
    }

    /// @notice What may still leave today.
    function leftToday() public view returns (uint256) {
        if (_day >= block.timestamp / 1 days) return _left;
        return Math.min(Math.max(_held() / 10, FLOOR), type(uint224).max);
    }

    function _held() internal view virtual returns (uint256);

    /// @dev Whether what was owed before counts no more.
    function _isRenewed() internal view virtual returns (bool) {
        return false;
    }

    /// @dev Adds to what `to` is owed, and takes out of that what is to be paid now.
    function _grant(address to, uint256 amount) internal returns (uint256 paid) {
        (uint256 wanted, uint256 left) = (owed(to) + amount, leftToday());
        paid = Math.min(wanted, left);
        (_day, _left) = (uint32(block.timestamp / 1 days), uint224(left - paid));
        _owed[_isRenewed()][to] = wanted - paid;
        emit Paid(to, paid, wanted - paid);
    }
}
