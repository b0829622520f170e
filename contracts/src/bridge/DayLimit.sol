// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

/// @title DayLimit
/// @notice Releases at most a tenth of the funds per UTC day, or a floor if that is more. Amounts above the limit become
///         debts, which later days release in the order in which they arose.
/// @dev Each debt occupies a range of the running total of all debts, and each day's limit moves a mark along that total.
///      The part before the mark is reserved for its creditors. A day on which nobody claims or collects releases nothing.
abstract contract DayLimit {
    /// @param end The running total of all debts up to and including this one.
    /// @param total The same for the debts of this creditor.
    struct Debt {
        uint256 end;
        uint256 total;
    }

    /// @dev Without a floor, the last holders would never receive everything.
    uint256 private immutable FLOOR;

    mapping(address to => Debt[]) private _debts;
    mapping(address to => uint256) private _collected;
    /// @dev Running totals of debts: `_allCollected <= _mark <= _allDebts`.
    uint256 private _allCollected;
    uint256 private _mark;
    uint256 private _allDebts;
    uint32 private _day;
    uint224 private _left;

    /// @notice A claim or collection paid `paid` to an account, which is still owed `owed`.
    event Paid(address indexed to, uint256 paid, uint256 owed);

    /// @param floor Amount that may be released on any day.
    constructor(uint256 floor) {
        FLOOR = floor;
    }

    /// @notice The amount that was claimed for an account and is not paid yet.
    /// @param to The creditor.
    function owed(address to) public view returns (uint256) {
        return _totalOf(_debts[to], _debts[to].length) - _collected[to];
    }

    /// @notice The part of `owed` that `collect` would pay now.
    /// @param to The creditor.
    function collectable(address to) external view returns (uint256) {
        (uint256 mark,) = _today();
        return _released(_debts[to], mark) - _collected[to];
    }

    /// @notice The sum of `owed` over all accounts.
    function totalOwed() public view returns (uint256) {
        return _allDebts - _allCollected;
    }

    /// @notice The debts that no call has released yet. A new debt waits behind them.
    /// @dev While this is not zero, somebody must call `collect` each day, for any account.
    function backlog() external view returns (uint256) {
        return _allDebts - _mark;
    }

    /// @notice The amount that may still be released today, to debts first.
    function leftToday() public view returns (uint256) {
        if (_isUnlimited()) return _held();
        if (_day >= block.timestamp / 1 days) return _left;
        uint256 unreserved = Math.saturatingSub(_held(), _mark - _allCollected);
        return Math.min(Math.max(unreserved / 10, FLOOR), type(uint224).max);
    }

    /// @dev The contract's balance.
    function _held() internal view virtual returns (uint256);

    /// @dev Whether the limit has been lifted permanently.
    function _isUnlimited() internal view virtual returns (bool);

    /// @dev Adds a claim of `amount` behind all debts.
    /// @return paid What the caller must now transfer to `to`: the claim as far as the limit allows, and released debts.
    function _grant(address to, uint256 amount) internal returns (uint256 paid) {
        (uint256 mark, uint256 left) = _today();
        paid = Math.min(amount, left);
        (_mark, _day) = (mark, uint32(block.timestamp / 1 days));
        _left = uint224(Math.min(left - paid, type(uint224).max));

        Debt[] storage debts = _debts[to];
        if (paid < amount) {
            _allDebts += amount - paid;
            debts.push(Debt(_allDebts, _totalOf(debts, debts.length) + amount - paid));
        }
        uint256 due = _released(debts, mark) - _collected[to];
        if (due != 0) {
            _collected[to] += due;
            _allCollected += due;
            paid += due;
        }
        emit Paid(to, paid, owed(to));
    }

    /// @dev The mark after today's limit has been applied to the debts, and the remainder of that limit.
    function _today() private view returns (uint256 mark, uint256 left) {
        left = leftToday();
        mark = _mark + Math.min(_allDebts - _mark, left);
        left -= mark - _mark;
    }

    /// @dev The sum of one creditor's debts before the mark. A binary search keeps this cheap, even if somebody gives the
    ///      creditor many small debts.
    function _released(Debt[] storage debts, uint256 mark) private view returns (uint256 sum) {
        (uint256 low, uint256 high) = (0, debts.length);
        while (low < high) {
            uint256 middle = (low + high) / 2;
            if (debts[middle].end <= mark) low = middle + 1;
            else high = middle;
        }
        sum = _totalOf(debts, low);
        if (low < debts.length) sum = Math.max(sum, Math.saturatingSub(debts[low].total, debts[low].end - mark));
    }

    /// @dev The sum of a creditor's first `count` debts.
    function _totalOf(Debt[] storage debts, uint256 count) private view returns (uint256) {
        return count == 0 ? 0 : debts[count - 1].total;
    }
}
