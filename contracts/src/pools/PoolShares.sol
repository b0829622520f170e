// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {IERC20, SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {ParamOutOfBounds, TransferAmountMismatch} from "../consensus/AndeErrors.sol";
import {ConfigLib} from "../libraries/ConfigLib.sol";

/// @title PoolShares
/// @notice The shares of a delegation pool, and the division of its tokens between the delegators and the operator.
/// @dev Redeemed shares become a permanent, non-transferable claim on a fraction of everything that the pool ever receives,
///      as in a payment splitter. Rewards in any token can therefore arrive at any time, and the pool keeps no list of tokens.
///      Invariant: an account's entitlement never falls, and all entitlements together never exceed what was received.
abstract contract PoolShares is ERC20("ANDE Pool Share", "andePOOL") {
    using SafeERC20 for IERC20;

    /// @notice The stake is at most this multiple of the bond.
    uint256 public constant MAX_STAKE_PER_BOND = 10;

    /// @notice The stake token.
    IERC20 public immutable token;
    /// @notice The account that runs the validator and owns the bond.
    address public immutable operator;
    /// @notice The operator's part of the stake, in token wei. Losses take the bond first.
    uint256 public immutable bond;
    /// @notice The operator's commission on the delegators' rewards, in basis points.
    uint256 public immutable commissionBps;

    /// @notice The delegators' part of the stake, in token wei. Equals the number of shares ever issued.
    uint256 public deposits;
    /// @notice The shares that an account has redeemed.
    mapping(address account => uint256) public redeemed;
    mapping(IERC20 asset => uint256) private _paid;
    mapping(IERC20 asset => mapping(address account => uint256)) private _paidTo;

    /// @notice `account` deposited `amount` token wei for as many shares.
    event Deposited(address indexed account, uint256 amount);
    /// @notice The pool sent `amount` of `asset`, which was due to `account`, to `to`.
    event PaidOut(address indexed account, IERC20 indexed asset, address to, uint256 amount);

    constructor(IERC20 token_, address operator_, uint256 bond_, uint256 commissionBps_) {
        uint256 maxBond = type(uint96).max / MAX_STAKE_PER_BOND;
        require(bond_ != 0 && bond_ <= maxBond, ParamOutOfBounds("bond", 1, maxBond));
        require(commissionBps_ <= ConfigLib.BPS, ParamOutOfBounds("commissionBps", 0, ConfigLib.BPS));
        (token, operator, bond, commissionBps) = (token_, operator_, bond_, commissionBps_);
    }

    /// @notice The bond and the deposits, in token wei.
    function stake() public view returns (uint256) {
        return bond + deposits;
    }

    /// @notice Token wei of further deposits that the bond can back.
    function capacity() public view returns (uint256) {
        return bond * MAX_STAKE_PER_BOND - stake();
    }

    /// @dev Takes exactly `amount` from the caller, for as many shares.
    function _issue(uint256 amount) internal {
        require(amount != 0 && amount <= capacity(), ParamOutOfBounds("amount", 1, capacity()));
        deposits += amount;
        _mint(msg.sender, amount);
        emit Deposited(msg.sender, amount);
        uint256 before = _held(token);
        token.safeTransferFrom(msg.sender, address(this), amount);
        uint256 received = _held(token) - before;
        require(received == amount, TransferAmountMismatch(received, amount));
    }

    /// @dev Turns all shares of the caller into a permanent claim.
    function _redeemShares() internal {
        uint256 shares = balanceOf(msg.sender);
        if (shares == 0) return;
        redeemed[msg.sender] += shares;
        _burn(msg.sender, shares);
    }

    /// @dev Sends `to` the part of `asset` that is due to the caller and was not paid yet.
    /// @param returned Token wei of the stake that came back. Everything else that the pool received is a reward.
    function _payOut(IERC20 asset, address to, uint256 returned) internal returns (uint256 amount) {
        bool isStakeToken = address(asset) == address(token);
        uint256 due = _entitlement(_held(asset) + _paid[asset], isStakeToken ? returned : 0);
        amount = Math.saturatingSub(due, _paidTo[asset][msg.sender]);
        if (amount == 0) return 0;
        _paid[asset] += amount;
        _paidTo[asset][msg.sender] += amount;
        emit PaidOut(msg.sender, asset, to, amount);
        uint256 before = _held(token);
        asset.safeTransfer(to, amount);
        // Some tokens have a second address, under which the stake would be paid out again as a reward.
        require(isStakeToken || _held(token) >= before, TransferAmountMismatch(_held(token), before));
    }

    function _held(IERC20 asset) internal view returns (uint256) {
        return asset.balanceOf(address(this));
    }

    /// @dev Rejects the pool as a holder, because a sender who means to redeem would lose the shares.
    function _update(address from, address to, uint256 value) internal override {
        require(to != address(this), ERC20InvalidReceiver(to));
        super._update(from, to, value);
    }

    /// @dev The caller's part of `received`, of which the first `returned` wei are stake and the rest is rewards.
    function _entitlement(uint256 received, uint256 returned) private view returns (uint256 due) {
        uint256 principal = Math.min(received, returned);
        uint256 delegators = Math.min(principal, deposits)
            + Math.mulDiv(received - principal, deposits * (ConfigLib.BPS - commissionBps), stake() * ConfigLib.BPS);
        if (redeemed[msg.sender] != 0) due = Math.mulDiv(delegators, redeemed[msg.sender], deposits);
        if (msg.sender == operator) due += received - delegators;
    }
}
