// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {ReentrancyGuardTransient} from "@openzeppelin/contracts/utils/ReentrancyGuardTransient.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {BitMaps} from "@openzeppelin/contracts/utils/structs/BitMaps.sol";

import {
    AlreadySettled,
    AlreadyTombstoned,
    EpochNotClosed,
    NotInSet,
    ParamOutOfBounds,
    TooEarly,
    TransferAmountMismatch
} from "../consensus/AndeErrors.sol";
import {ScheduleMode, SetInfo, ValidatorStatus, ValidatorView} from "../consensus/AndeTypes.sol";
import {IAndeConsensus} from "../interfaces/IAndeConsensus.sol";
import {IAndeSequencerCoordinator} from "../interfaces/IAndeSequencerCoordinator.sol";
import {CodeStoreLib} from "../libraries/CodeStoreLib.sol";
import {ValidatorSetLib} from "../libraries/ValidatorSetLib.sol";

/// @title AndeRewards
/// @notice Pays the owners of validators for epochs that somebody paid in advance. Nobody administers it.
contract AndeRewards is ReentrancyGuardTransient {
    using SafeERC20 for IERC20;
    using BitMaps for BitMaps.BitMap;

    struct Program {
        IERC20 token;
        uint64 fromEpoch;
        uint32 epochs;
        uint96 perEpoch;
        uint96 left;
        uint64 fundedAt;
        address funder;
    }

    uint256 internal constant CLAIM_TIME = 180 days;

    IAndeConsensus internal immutable CONSENSUS;

    /// @notice Id of the newest program; the first has 1.
    uint256 public programs;
    mapping(uint256 id => Program) public program;
    mapping(uint256 id => mapping(uint32 validator => BitMaps.BitMap)) private _claimed;

    event Funded(uint256 indexed id, IERC20 token, uint64 fromEpoch, uint32 epochs, uint96 perEpoch);
    event Paid(uint256 indexed id, uint32 indexed validator, address to, uint256 amount);
    event Refunded(uint256 indexed id, uint256 amount);

    constructor(address consensus) {
        CONSENSUS = IAndeConsensus(consensus);
    }

    /// @notice Pays, with approved tokens and in full, for epochs that have not begun.
    function fund(IERC20 token, uint64 fromEpoch, uint32 epochs, uint96 perEpoch)
        external
        nonReentrant
        returns (uint256 id)
    {
        (uint256 total, uint64 next) = (uint256(epochs) * perEpoch, CONSENSUS.currentEpoch() + 1);
        require(
            fromEpoch >= next && fromEpoch <= type(uint32).max, ParamOutOfBounds("fromEpoch", next, type(uint32).max)
        );
        require(total != 0 && total <= type(uint96).max, ParamOutOfBounds("total", 1, type(uint96).max));
        id = ++programs;
        program[id] = Program(token, fromEpoch, epochs, perEpoch, uint96(total), uint64(block.timestamp), msg.sender);
        emit Funded(id, token, fromEpoch, epochs, perEpoch);
        uint256 before = token.balanceOf(address(this));
        token.safeTransferFrom(msg.sender, address(this), total);
        uint256 got = token.balanceOf(address(this)) - before;
        if (got != total) revert TransferAmountMismatch(got, total);
    }

    /// @notice Anyone pays the owner of a validator for closed epochs.
    /// @param places Its index in `getValidatorSet` of each of them.
    function claim(uint256 id, uint32 validator, uint64[] calldata epochs, uint8[] calldata places)
        external
        nonReentrant
    {
        ValidatorView memory who = CONSENSUS.getValidator(validator);
        require(who.status != ValidatorStatus.Tombstoned, AlreadyTombstoned(validator));
        uint256 amount = 0;
        for (uint256 i = 0; i < epochs.length; ++i) {
            require(!_claimed[id][validator].get(epochs[i]), AlreadySettled(epochs[i]));
            _claimed[id][validator].set(epochs[i]);
            amount += earned(id, validator, epochs[i], places[i]);
        }
        program[id].left -= uint96(amount);
        emit Paid(id, validator, who.owner, amount);
        program[id].token.safeTransfer(who.owner, amount);
    }

    /// @notice What nobody earned or claimed goes back to the funder: 180 days after the last epoch, or after the last
    ///         batch of a chain that never got there.
    function refund(uint256 id) external nonReentrant {
        Program memory p = program[id];
        uint256 end = CONSENSUS.epochClosedAt(p.fromEpoch + p.epochs - 1);
        if (end == 0) end = Math.max(p.fundedAt, IAndeSequencerCoordinator(CONSENSUS.coordinator()).tip().acceptedAt);
        require(block.timestamp >= end + CLAIM_TIME, TooEarly(end + CLAIM_TIME));
        program[id].left = 0;
        emit Refunded(id, p.left);
        p.token.safeTransfer(p.funder, p.left);
    }

    /// @notice perEpoch * (share of the weight - missed windows / all windows), at least 0. What one misses goes back to
    ///         the funder, so nobody gains by voting a proposal down.
    function earned(uint256 id, uint32 validator, uint64 epoch, uint8 place) public view returns (uint256) {
        Program storage p = program[id];
        if (epoch < p.fromEpoch || epoch - p.fromEpoch >= p.epochs) return 0;
        require(CONSENSUS.epochClosedAt(epoch) != 0, EpochNotClosed(epoch));
        SetInfo memory set = CONSENSUS.setInfo(CONSENSUS.setIdOf(epoch));
        uint256 rules = CodeStoreLib.wordAt(set.ptr, set.size);
        uint256 windows = ValidatorSetLib.windowsOf(rules);
        uint256 share = _paidWeight(set, validator, epoch, place) * windows;
        uint256 missed = CONSENSUS.missedWindows(epoch, validator) * uint256(set.totalWeight);
        // There a change of the leader counts again in every later window, and after some all would have missed all.
        if (ValidatorSetLib.modeOf(rules) == ScheduleMode.Standing) missed = 0;
        return p.perEpoch * Math.saturatingSub(share, missed) / (windows * set.totalWeight);
    }

    /// @dev None for who was in jail: without windows to miss it would be paid in full.
    function _paidWeight(SetInfo memory set, uint32 validator, uint64 epoch, uint8 place)
        private
        view
        returns (uint256 weight)
    {
        uint256 word = CodeStoreLib.wordAt(set.ptr, place);
        require(place < set.size && ValidatorSetLib.idOf(word) == validator, NotInSet(epoch, place));
        if (word & ValidatorSetLib.JAILED != 0) return 0;
        weight = ValidatorSetLib.weightOf(word);
        if (place != 0) weight -= ValidatorSetLib.weightOf(CodeStoreLib.wordAt(set.ptr, place - 1));
    }
}
