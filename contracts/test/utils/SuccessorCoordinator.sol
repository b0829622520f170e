// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {BatchTip, ForcedEntry} from "../../src/consensus/AndeTypes.sol";
import {IAndeSequencerCoordinator} from "../../src/interfaces/IAndeSequencerCoordinator.sol";

/// @title SuccessorCoordinator
/// @notice What a new coordinator shows when it takes over: where the chain of batches and the forced queue stand.
contract SuccessorCoordinator {
    address public immutable consensus;
    uint64 public lastTerm;
    BatchTip private _tip;
    mapping(uint64 index => bytes32) public batchHash;
    uint64 private _head;
    uint64 private _tail;
    ForcedEntry private _lastEntry;

    constructor(address consensus_) {
        consensus = consensus_;
    }

    function follow(IAndeSequencerCoordinator present) external {
        _tip = present.tip();
        batchHash[_tip.batchIndex] = present.batchHash(_tip.batchIndex);
        lastTerm = present.lastTerm();
        (_head, _tail,,) = present.forcedState();
        if (_tail != 0) _lastEntry = present.forcedEntry(_tail - 1);
    }

    function spoil(uint256 what) external {
        if (what == 0) ++_tip.batchIndex;
        if (what == 1) --_tip.endHeight;
        if (what == 2) batchHash[_tip.batchIndex] = 0;
        if (what == 3) ++lastTerm;
        if (what == 4) ++_head;
        if (what == 5) --_tail;
        if (what == 6) _lastEntry.acc = 0;
    }

    function takeOver(address) external {}

    function tip() external view returns (BatchTip memory) {
        return _tip;
    }

    function forcedState() external view returns (uint64, uint64, uint64, uint256) {
        return (_head, _tail, 0, 0);
    }

    function forcedEntry(uint64) external view returns (ForcedEntry memory) {
        return _lastEntry;
    }
}
