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
import {ConsensusConfig, ScheduleMode, SetInfo, ValidatorStatus, ValidatorView} from "../consensus/AndeTypes.sol";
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

    /// @dev What a member with less than one window per epoch still owes for missed windows.
    struct Arrears {
        /// The misses of the epochs from `from` up to, but not including, `to` are counted. `to` is 0 while none are.
        uint64 from;
        uint64 to;
        /// Token wei.
        uint128 debt;
    }

    uint256 internal constant CLAIM_TIME = 180 days;
    /// @dev Half of the default epoch of a busy chain, whatever its block time.
    uint256 internal constant MAX_USUAL_EPOCH_TIME = 100 minutes;
    /// @dev Epochs before a small member's first claim whose misses count. The limit bounds the gas of a member that joins late.
    uint64 internal constant LOOKBACK = 32;

    IAndeConsensus internal immutable CONSENSUS;

    /// @notice Id of the newest program; the first has 1.
    uint256 public programs;
    mapping(uint256 id => Program) public program;
    mapping(uint256 id => mapping(uint32 validator => BitMaps.BitMap)) private _claimed;
    /// @notice Seconds that an epoch of the program must last to be paid in full.
    mapping(uint256 id => uint256) public minEpochTime;
    mapping(uint256 id => mapping(uint32 validator => Arrears)) private _arrears;

    event Funded(uint256 indexed id, IERC20 token, uint64 fromEpoch, uint32 epochs, uint96 perEpoch);
    event Paid(uint256 indexed id, uint32 indexed validator, address to, uint256 amount);
    event Refunded(uint256 indexed id, uint256 amount);

    constructor(address consensus) {
        CONSENSUS = IAndeConsensus(consensus);
    }

    /// @notice Calls `fundTimed` with a `minEpochTime` of one second for each block of an epoch, and at most 100 minutes.
    /// @dev A chain with faster blocks and shorter epochs would not be paid in full: use `fundTimed` for it.
    /// @param token A token without fees on transfers.
    /// @param fromEpoch First epoch of the program, after the current one.
    /// @param epochs Number of epochs.
    /// @param perEpoch Token wei for all members of one epoch together.
    /// @return id The new program.
    function fund(IERC20 token, uint64 fromEpoch, uint32 epochs, uint96 perEpoch) external returns (uint256 id) {
        ConsensusConfig memory config = CONSENSUS.config();
        uint256 blocks = uint256(config.rotationInterval) * config.windowsPerEpoch;
        return fundTimed(token, fromEpoch, epochs, perEpoch, Math.min(blocks, MAX_USUAL_EPOCH_TIME));
    }

    /// @notice Pays, with approved tokens and in full, for epochs that have not begun.
    /// @param token A token without fees on transfers.
    /// @param fromEpoch First epoch of the program, after the current one.
    /// @param epochs Number of epochs.
    /// @param perEpoch Token wei for all members of one epoch together.
    /// @param minEpochTime_ Seconds that an epoch must last on L1 to be paid in full, 1 to 2^32 - 1. A shorter epoch is paid in
    ///                      proportion, because a quorum can close epochs as fast as it likes. So is an epoch whose batches
    ///                      arrive together after a delay in posting.
    /// @return id The new program.
    function fundTimed(IERC20 token, uint64 fromEpoch, uint32 epochs, uint96 perEpoch, uint256 minEpochTime_)
        public
        nonReentrant
        returns (uint256 id)
    {
        require(
            minEpochTime_ != 0 && minEpochTime_ <= type(uint32).max,
            ParamOutOfBounds("minEpochTime", 1, type(uint32).max)
        );
        (uint256 total, uint64 next) = (uint256(epochs) * perEpoch, CONSENSUS.currentEpoch() + 1);
        require(
            fromEpoch >= next && fromEpoch <= type(uint32).max, ParamOutOfBounds("fromEpoch", next, type(uint32).max)
        );
        require(total != 0 && total <= type(uint96).max, ParamOutOfBounds("total", 1, type(uint96).max));
        id = ++programs;
        program[id] = Program(token, fromEpoch, epochs, perEpoch, uint96(total), uint64(block.timestamp), msg.sender);
        minEpochTime[id] = minEpochTime_;
        emit Funded(id, token, fromEpoch, epochs, perEpoch);
        uint256 before = token.balanceOf(address(this));
        token.safeTransferFrom(msg.sender, address(this), total);
        uint256 got = token.balanceOf(address(this)) - before;
        if (got != total) revert TransferAmountMismatch(got, total);
    }

    /// @notice Anyone pays the owner of a validator for closed epochs.
    /// @dev A member with less than one window per epoch cannot pay for a missed window out of one epoch, so the rest is taken
    ///      from its other epochs. For such a member the call reads every epoch between those that were claimed, and up
    ///      to 32 epochs before its first claim, once each.
    /// @param id The program.
    /// @param validator Id of the validator.
    /// @param epochs Closed epochs that were not claimed yet, in any order.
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
            (uint256 pay, uint256 debtPerMiss) = _earned(id, validator, epochs[i], places[i]);
            amount += pay;
            if (debtPerMiss != 0) _countMisses(id, validator, epochs[i], debtPerMiss);
        }
        amount -= _repay(_arrears[id][validator], amount);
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
    /// @dev An epoch shorter than `minEpochTime` pays in proportion. `claim` may deduct windows missed in other epochs.
    /// @param id The program.
    /// @param validator Id of the validator.
    /// @param epoch A closed epoch; one outside the program earns nothing.
    /// @param place Index of the validator in `getValidatorSet(epoch)`.
    function earned(uint256 id, uint32 validator, uint64 epoch, uint8 place) external view returns (uint256 pay) {
        (pay,) = _earned(id, validator, epoch, place);
    }

    /// @return pay See `earned`.
    /// @return debtPerMiss The member's pay for the other epochs between two of its windows; 0 with a window in every epoch.
    function _earned(uint256 id, uint32 validator, uint64 epoch, uint8 place)
        private
        view
        returns (uint256 pay, uint256 debtPerMiss)
    {
        if (epoch < program[id].fromEpoch || epoch - program[id].fromEpoch >= program[id].epochs) return (0, 0);
        uint256 budget = _budget(id, epoch);
        SetInfo memory set = CONSENSUS.setInfo(CONSENSUS.setIdOf(epoch));
        uint256 rules = CodeStoreLib.wordAt(set.ptr, set.size);
        uint256 windows = ValidatorSetLib.windowsOf(rules);
        // In these units one window is `set.totalWeight`.
        uint256 share = _paidWeight(set, validator, epoch, place) * windows;
        pay = budget * Math.saturatingSub(share, _missed(validator, epoch) * set.totalWeight)
            / (windows * set.totalWeight);
        if (share == 0) return (0, 0);
        uint256 perTurn = 0;
        if (ValidatorSetLib.modeOf(rules) == ScheduleMode.Weighted) perTurn = set.totalWeight;
        if (ValidatorSetLib.modeOf(rules) == ScheduleMode.RoundRobin) perTurn = share * set.size / windows;
        debtPerMiss = budget * Math.saturatingSub(perTurn, share) / (windows * set.totalWeight);
    }

    /// @dev What the program pays all members together for a closed epoch.
    function _budget(uint256 id, uint64 epoch) private view returns (uint256) {
        uint256 closedAt = CONSENSUS.epochClosedAt(epoch);
        require(closedAt != 0, EpochNotClosed(epoch));
        uint256 openedAt = Math.max(CONSENSUS.epochClosedAt(epoch - 1), program[id].fundedAt);
        uint256 least = minEpochTime[id];
        return program[id].perEpoch * Math.min(Math.saturatingSub(closedAt, openedAt), least) / least;
    }

    /// @dev In mode Standing a change of the leader counts again in every later window, so no window counts as missed.
    function _missed(uint32 validator, uint64 epoch) private view returns (uint256 missed) {
        missed = CONSENSUS.missedWindows(epoch, validator);
        if (missed != 0 && _modeOf(epoch) == ScheduleMode.Standing) missed = 0;
    }

    /// @dev Read from the set itself, because consensus contracts of version 0.2 have no `scheduleModeOf`.
    function _modeOf(uint64 epoch) private view returns (ScheduleMode) {
        SetInfo memory set = CONSENSUS.setInfo(CONSENSUS.setIdOf(epoch));
        return ValidatorSetLib.modeOf(CodeStoreLib.wordAt(set.ptr, set.size));
    }

    /// @dev Extends the counted epochs to `epoch`. They have no gaps, so leaving an epoch unclaimed does not hide its miss.
    function _countMisses(uint256 id, uint32 validator, uint64 epoch, uint256 debtPerMiss) private {
        Arrears storage arrears = _arrears[id][validator];
        (uint64 from, uint64 to) = (arrears.from, arrears.to);
        if (to == 0) from = to = epoch - uint64(Math.min(epoch - program[id].fromEpoch, LOOKBACK));
        uint256 misses = 0;
        while (from > epoch) if (_missed(validator, --from) != 0) ++misses;
        while (to <= epoch) if (_missed(validator, to++) != 0) ++misses;
        (arrears.from, arrears.to) = (from, to);
        // At most 2^32 epochs, each with less than 2^96.
        arrears.debt += uint128(misses * debtPerMiss);
    }

    /// @dev Takes as much of the debt out of `amount` as it covers.
    function _repay(Arrears storage arrears, uint256 amount) private returns (uint256 repaid) {
        repaid = Math.min(arrears.debt, amount);
        if (repaid != 0) arrears.debt -= uint128(repaid);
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
