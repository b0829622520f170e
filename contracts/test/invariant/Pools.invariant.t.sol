// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {ValidatorStatus} from "../../src/consensus/AndeTypes.sol";
import {AndePool} from "../../src/pools/AndePool.sol";
import {PoolFixture} from "../utils/PoolFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @title PoolHandler
/// @notice Random calls of operator, delegators and strangers over a pool's life, with its own books.
contract PoolHandler is PoolFixture {
    address[4] private _holders = [ALICE, BOB, CAROL, OPERATOR];
    mapping(address holder => uint256) private _shares;
    uint256 private _deposits;
    uint256 private _rewards;
    uint256 private _loss;
    bool private _isRecorded;
    bool private _isBondForfeit;

    constructor() {
        deployChain();
        createPool(STAKE, 1234);
        _deposit(ALICE, 333e18 + 1);
    }

    function act_deposit(uint256 who, uint256 amount) external {
        if (pool.stage() == AndePool.Stage.Open) _deposit(_holders[who % 4], bound(amount, 1, 100e18));
    }

    function act_launch() external {
        if (pool.stage() == AndePool.Stage.Open) launchPool();
    }

    function act_transfer(uint256 from, uint256 to, uint256 amount) external {
        (address sender, address recipient) = (_holders[from % 4], _holders[to % 4]);
        amount = bound(amount, 0, pool.balanceOf(sender));
        assertEq(poolError(sender, abi.encodeCall(pool.transfer, (recipient, amount))), 0, "transfer");
        _shares[sender] -= amount;
        _shares[recipient] += amount;
    }

    /// @dev `AndeRewards` pays nothing to a tombstoned validator.
    function act_reward(uint256 amount) external {
        if (_loss != 0 && !pool.settled()) return;
        amount = bound(amount, 1, 50e18);
        token.mint(address(pool), amount);
        _rewards += amount;
    }

    function act_wait(uint256 time) external {
        pass(bound(time, 1, 10 days));
        if (pool.validatorId() != 0) finishEpochs(2);
    }

    function act_exit(bool byOperator) external {
        if (pool.validatorId() != 0) exitAs(byOperator ? OPERATOR : STRANGER);
    }

    function act_slash() external {
        if (pool.validatorId() == 0 || statusOf(POOL_ID) != uint8(ValidatorStatus.Active)) return;
        slashPool();
        _loss = STAKE + _deposits - viewOf(POOL_ID).stake;
    }

    function act_recordSlash() external {
        if (poolError(STRANGER, abi.encodeCall(pool.recordSlash, ())) == 0) _isRecorded = true;
    }

    function act_claimOutside() external {
        if (pool.stage() != AndePool.Stage.Redeemable || consensus.idOfOwner(address(pool)) == 0) return;
        consensus.claimExit(POOL_ID);
        _isBondForfeit = _loss != 0 && !_isRecorded;
    }

    function act_redeem(uint256 who) external {
        if (pool.stage() == AndePool.Stage.Redeemable) redeemAs(_holders[who % 4], token);
    }

    /// @notice Ends the pool without the operator, checks every total, and undoes all that.
    function check() external {
        (uint256 state, uint256 time) = (VM.snapshotState(), clock);
        pass(TERM);
        if (pool.stage() == AndePool.Stage.Staked) assertEq(exitAs(STRANGER), 0, "exit");
        pass(32 days);
        uint256 rewards = _rewards + (_isBondForfeit ? STAKE - _loss : 0);
        uint256 delegators = _deposits + Math.mulDiv(rewards, _deposits * 8766, (STAKE + _deposits) * 10_000);
        for (uint256 i = 0; i < _holders.length; ++i) {
            address holder = _holders[i];
            redeemAs(holder, token);
            uint256 due = delegators * _shares[holder] / _deposits;
            if (holder == OPERATOR) due += STAKE + _deposits - _loss + _rewards - delegators;
            assertEq(token.balanceOf(holder), due, "total");
        }
        assertLe(token.balanceOf(address(pool)), _holders.length - 1, "less than one wei per holder stays");
        VM.revertToState(state);
        setTime(time);
    }

    function _deposit(address holder, uint256 amount) private {
        depositAs(holder, amount);
        _shares[holder] += amount;
        _deposits += amount;
    }
}

contract PoolsInvariantTest {
    PoolHandler private handler;

    function setUp() external {
        handler = new PoolHandler();
    }

    function targetContracts() external view returns (address[] memory targets) {
        targets = new address[](1);
        targets[0] = address(handler);
    }

    /// R171, R174, R175, R176, R177, R178.
    function invariant_everyHolderCanLeaveWithItsExactPart() external {
        handler.check();
    }
}
