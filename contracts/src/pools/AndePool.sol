// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IERC20, SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {ReentrancyGuardTransient} from "@openzeppelin/contracts/utils/ReentrancyGuardTransient.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {
    CoordinatorMismatch,
    InsufficientStake,
    ParamOutOfBounds,
    TooEarly,
    Unauthorized,
    WrongStatus
} from "../consensus/AndeErrors.sol";
import {ConsensusConfig, ValidatorStatus, ValidatorView} from "../consensus/AndeTypes.sol";
import {IAndeConsensus} from "../interfaces/IAndeConsensus.sol";
import {ConfigLib} from "../libraries/ConfigLib.sol";
import {PoolShares} from "./PoolShares.sol";

/// @title AndePool
/// @notice A delegation pool that owns one validator for a fixed term. `AndePoolFactory` creates it, and it has no owner.
/// @dev Nobody joins or leaves while the stake is at risk, so shares have no exchange rate, and late evidence hits the
///      holders that backed the offence. The pool never transfers its validator and never accepts another.
contract AndePool is PoolShares, ReentrancyGuardTransient {
    using SafeERC20 for IERC20;

    /// @notice The stages of a pool, in order. A pool that never launches goes from `Open` to `Redeemable`.
    enum Stage {
        Open,
        Staked,
        Unbonding,
        Redeemable
    }

    /// @notice The time that the operator has to launch the validator.
    uint256 public constant LAUNCH_PERIOD = 14 days;
    /// @notice The longest term.
    uint256 public constant MAX_TERM = 730 days;
    /// @dev The time for which a validator may stay in jail after it could have left.
    uint256 private constant ABSENCE = 7 days;

    /// @notice The consensus contract of the chain.
    IAndeConsensus public immutable consensus;
    /// @notice Seconds from the launch until anyone may end the pool.
    uint256 public immutable term;

    /// @notice The time at which the pool becomes redeemable unless it was launched.
    uint64 public launchDeadline;
    /// @notice The end of the term; 0 before the launch.
    uint64 public termEnd;
    /// @notice The id of the pool's validator; 0 before the launch.
    uint32 public validatorId;
    /// @notice True once `recordSlash` was called.
    bool public slashRecorded;
    /// @notice True once the first redemption has fixed `returned`.
    bool public settled;
    /// @notice Token wei of the stake that came back; 0 until the pool is settled.
    uint256 public returned;
    /// @dev The pool's balance of the stake token after the slash and before the claim.
    uint256 private _rewardsAtSlash;

    /// @notice The pool registered validator `id` with `stake` token wei.
    event Launched(uint32 indexed id, uint256 stake, uint64 termEnd);
    /// @notice `by` ended the pool.
    event Ended(address indexed by);
    /// @notice The pool held `rewards` token wei when it recorded the slash.
    event SlashRecorded(uint256 rewards);
    /// @notice `returned` token wei of the stake came back.
    event Settled(uint256 returned);

    /// @notice The call is not possible in the pool's current stage.
    error WrongStage(Stage stage);
    /// @notice The consensus contract now takes `current` as its stake token.
    error StakeTokenChanged(address current);

    modifier onlyOperator() {
        require(msg.sender == operator, Unauthorized(msg.sender));
        _;
    }

    /// @dev The factory transfers the bond. See `AndePoolFactory.create` for the arguments.
    constructor(IAndeConsensus consensus_, address operator_, uint256 bond_, uint256 term_, uint256 commissionBps_)
        PoolShares(IERC20(consensus_.stakeToken()), operator_, bond_, commissionBps_)
    {
        require(term_ != 0 && term_ <= MAX_TERM, ParamOutOfBounds("term", 1, MAX_TERM));
        (consensus, term) = (consensus_, term_);
        launchDeadline = uint64(block.timestamp + LAUNCH_PERIOD);
    }

    /// @notice Buys shares one for one with approved stake tokens, while the pool is open.
    /// @dev A deposit cannot be withdrawn, or a depositor could fill the pool and empty it just before the launch.
    /// @param amount Token wei, at most `capacity()`.
    function deposit(uint256 amount) external nonReentrant {
        _requireStage(Stage.Open);
        _issue(amount);
    }

    /// @notice Registers the validator with the bond and all deposits, and starts the term. Operator only.
    /// @dev The arguments are those of `registerValidatorWithSigner`, with the pool as the owner.
    function launch(
        address signer,
        bytes32 p2pPeerId,
        string calldata rpcEndpoint,
        uint256 deadline,
        bytes memory signerSig
    ) external onlyOperator nonReentrant {
        _requireLaunchable();
        token.forceApprove(address(consensus), stake());
        validatorId =
            consensus.registerValidatorWithSigner(signer, p2pPeerId, rpcEndpoint, stake(), deadline, signerSig);
        termEnd = uint64(block.timestamp + term);
        emit Launched(validatorId, stake(), termEnd);
    }

    /// @notice Calls `rotateSigner` for the pool's validator. Operator only.
    function rotateSigner(address newSigner, uint256 deadline, bytes calldata signerSig) external onlyOperator {
        consensus.rotateSigner(validatorId, newSigner, deadline, signerSig);
    }

    /// @notice Calls `updateEndpoint` for the pool's validator. Operator only.
    function updateEndpoint(bytes32 p2pPeerId, string calldata rpcEndpoint) external onlyOperator {
        consensus.updateEndpoint(validatorId, p2pPeerId, rpcEndpoint);
    }

    /// @notice Calls `unjail` for the pool's validator. Operator only.
    function unjail() external onlyOperator {
        consensus.unjail(validatorId);
    }

    /// @notice Calls `confirmPresence` for the pool's validator. Operator only.
    function confirmPresence() external onlyOperator {
        consensus.confirmPresence(validatorId);
    }

    /// @notice Cancels an open pool, or requests the exit of its validator. The operator may do so at any time, and anyone
    ///         from `exitTime()`.
    function exit() external nonReentrant {
        Stage current = stage();
        require(current <= Stage.Staked, WrongStage(current));
        require(msg.sender == operator || block.timestamp >= exitTime(), TooEarly(exitTime()));
        emit Ended(msg.sender);
        if (current == Stage.Open) launchDeadline = uint64(block.timestamp);
        else consensus.requestExit(validatorId);
    }

    /// @notice Records the rewards of a slashed validator before its stake comes back. Anyone may call.
    /// @dev Anyone can call `claimExit` on the consensus contract, which keeps no record of the amount. This balance is then
    ///      the only way to tell stake from rewards. Without it the pool assumes that the bond is lost, or an operator could
    ///      refill its bond from the delegators' rewards. A tombstoned validator gets no further rewards (R124).
    function recordSlash() external nonReentrant {
        ValidatorStatus status = _validator().status;
        require(status == ValidatorStatus.Tombstoned && !_isClaimed(), WrongStatus(validatorId, uint8(status)));
        _recordSlash();
    }

    /// @notice Redeems all shares of the caller, and pays the caller's part of each asset. The operator gets its bond and
    ///         commission in the same way. Call again for other assets, or for rewards that arrive later.
    /// @dev The first call claims the stake from the consensus contract, unless somebody else has done so.
    /// @param assets The stake token and any reward tokens.
    /// @param to The recipient.
    /// @return amounts The amount paid of each asset.
    function redeem(IERC20[] calldata assets, address to) external nonReentrant returns (uint256[] memory amounts) {
        require(to != address(0) && to != address(this), ERC20InvalidReceiver(to));
        if (!settled) _settle();
        _redeemShares();
        amounts = new uint256[](assets.length);
        for (uint256 i = 0; i < assets.length; ++i) {
            amounts[i] = _payOut(assets[i], to, returned);
        }
    }

    /// @notice The current stage. It follows the validator, so an eviction or a slash ends the pool without a call.
    function stage() public view returns (Stage) {
        if (validatorId == 0) return block.timestamp < launchDeadline ? Stage.Open : Stage.Redeemable;
        if (_isClaimed()) return Stage.Redeemable;
        ValidatorView memory validator = _validator();
        if (validator.status <= ValidatorStatus.Jailed) return Stage.Staked;
        return validator.unlockTime != 0 && block.timestamp >= validator.unlockTime ? Stage.Redeemable : Stage.Unbonding;
    }

    /// @notice The time from which anyone may end the pool: the end of the term, or seven days after a jailed validator
    ///         could have left jail. It is 0 while the operator would gain by reporting its own equivocation.
    function exitTime() public view returns (uint256) {
        if (validatorId == 0) return launchDeadline;
        if (_reporterReward() >= bond) return 0;
        ValidatorView memory validator = _validator();
        if (validator.status != ValidatorStatus.Jailed) return termEnd;
        // Only a relaunch jails without a sentence, after 14 days of absence (R129).
        if (validator.jailedUntil == 0) return 0;
        uint256 releasedAt = consensus.epochClosedAt(validator.jailedUntil - 1);
        return releasedAt == 0 ? termEnd : Math.min(termEnd, releasedAt + ABSENCE);
    }

    function _requireLaunchable() private view {
        _requireStage(Stage.Open);
        // The code of exits comes with the first coordinator (R27).
        require(consensus.coordinator() != address(0), CoordinatorMismatch(address(0)));
        require(consensus.stakeToken() == address(token), StakeTokenChanged(consensus.stakeToken()));
        require(bond > _reporterReward(), InsufficientStake(bond, _reporterReward() + 1));
    }

    function _settle() private {
        _requireStage(Stage.Redeemable);
        bool slashed = validatorId != 0 && _validator().status == ValidatorStatus.Tombstoned;
        if (!_isClaimed()) {
            if (slashed) _recordSlash();
            consensus.claimExit(validatorId);
        }
        if (!slashed) returned = stake();
        else if (slashRecorded) returned = Math.min(stake(), Math.saturatingSub(_held(token), _rewardsAtSlash));
        else returned = deposits;
        settled = true;
        emit Settled(returned);
    }

    function _recordSlash() private {
        (slashRecorded, _rewardsAtSlash) = (true, _held(token));
        emit SlashRecorded(_rewardsAtSlash);
    }

    function _requireStage(Stage expected) private view {
        Stage current = stage();
        require(current == expected, WrongStage(current));
    }

    /// @dev True when the consensus contract holds no stake of the pool.
    function _isClaimed() private view returns (bool) {
        return consensus.idOfOwner(address(this)) == 0;
    }

    function _validator() private view returns (ValidatorView memory) {
        return consensus.getValidator(validatorId);
    }

    /// @dev The reward for reporting an equivocation of the pool's validator, under the current parameters.
    function _reporterReward() private view returns (uint256) {
        ConsensusConfig memory config = consensus.config();
        return stake() * config.baseSlashBps * config.reporterShareBps / ConfigLib.BPS ** 2;
    }
}
