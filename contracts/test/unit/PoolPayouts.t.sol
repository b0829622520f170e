// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IERC20Errors} from "@openzeppelin/contracts/interfaces/draft-IERC6093.sol";
import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {TransferAmountMismatch, WrongStatus} from "../../src/consensus/AndeErrors.sol";
import {AndePool} from "../../src/pools/AndePool.sol";
import {AndeRewards} from "../../src/rewards/AndeRewards.sol";
import {AndeToken} from "../../src/token/AndeToken.sol";
import {PoolFixture} from "../utils/PoolFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @dev A second address of a token: it shows and moves the balances of the first.
contract TokenAlias {
    IERC20 private immutable TOKEN;

    constructor(IERC20 token) {
        TOKEN = token;
    }

    function balanceOf(address account) external view returns (uint256) {
        return TOKEN.balanceOf(account);
    }

    function transfer(address to, uint256 amount) external returns (bool) {
        VM.prank(msg.sender);
        return TOKEN.transfer(to, amount);
    }
}

/// @dev With deposits of nine tenths and a commission of 10 %, the delegators get 81 % of the rewards.
contract PoolPayoutsTest is PoolFixture {
    function setUp() external {
        deployChain();
        fillPool();
    }

    function _end() private {
        assertEq(exitAs(OPERATOR), 0, "exit");
        unbond();
    }

    /// @dev Launches the pool, which earns 100 tokens and is then slashed.
    function _earnAndSlash() private {
        launchPool();
        token.mint(address(pool), 100e18);
        slashPool();
    }

    function _recordSlash() private returns (bytes32) {
        return poolError(STRANGER, abi.encodeCall(pool.recordSlash, ()));
    }

    /// R174, R176.
    function test_rewards_inTheStakeToken_afterAStrangerClaimedTheStake() external {
        launchPool();
        token.mint(address(pool), 100e18);
        _end();
        consensus.claimExit(POOL_ID);
        assertPayout(token, 981e18, 119e18);
    }

    /// R176, R177.
    function test_rewards_thatAStrangerClaimsAfterAllHaveRedeemed() external {
        launchPool();
        AndeToken other = new AndeToken(address(this), 500e18);
        AndeRewards rewards = new AndeRewards(address(consensus));
        other.approve(address(rewards), 500e18);
        (uint64[] memory epochs, uint8[] memory places) = (new uint64[](1), new uint8[](1));
        (epochs[0], places[0]) = (consensus.currentEpoch() + 1, 4);
        rewards.fund(other, epochs[0], 1, 500e18);
        finishEpoch();
        pass(10);
        _end();
        assertPayout(token, 900e18, BOND);
        rewards.claim(1, POOL_ID, epochs, places);
        assertPayout(other, 81e18, 19e18);
        token.mint(address(pool), 200e18);
        assertPayout(token, 162e18, 38e18);
        assertPayout(token, 0, 0);
    }

    /// R169, R177.
    function test_shares_carryTheirClaimToTheNextHolder() external {
        launchPool();
        token.mint(address(pool), 100e18);
        _end();
        assertEq(redeemAs(CAROL, token), 109e18, "her own");
        assertEq(poolError(BOB, abi.encodeCall(pool.transfer, (CAROL, 200e18))), 0, "transfer");
        assertEq(redeemAs(CAROL, token), 218e18, "the bought shares");
        assertEq(redeemAs(BOB, token), 109e18, "the rest");
        assertEq(redeemAs(STRANGER, token), 0, "no shares");
    }

    /// R177.
    function test_aBlockedRecipientBlocksNobody() external {
        assertEq(exitAs(OPERATOR), 0, "cancel");
        VM.mockCallRevert(address(token), abi.encodeWithSelector(token.transfer.selector, OPERATOR), "gone");
        bytes memory toItself = abi.encodeCall(pool.redeem, (only(token), OPERATOR));
        assertEq(poolError(OPERATOR, toItself), "gone", "blocked");
        assertEq(redeemAs(ALICE, token), 500e18, "a delegator");
        assertEq(poolError(OPERATOR, abi.encodeCall(pool.redeem, (only(token), STRANGER))), 0, "another recipient");
        assertEq(token.balanceOf(STRANGER), BOND, "the bond");
    }

    /// R177.
    function test_redeem_rejectsRecipientsThatLoseTheTokens() external {
        assertEq(exitAs(OPERATOR), 0, "cancel");
        bytes4 invalid = IERC20Errors.ERC20InvalidReceiver.selector;
        assertEq(poolError(ALICE, abi.encodeCall(pool.redeem, (only(token), address(pool)))), invalid, "the pool");
        assertEq(poolError(ALICE, abi.encodeCall(pool.redeem, (new IERC20[](0), address(0)))), invalid, "zero");
    }

    /// R176.
    function test_aSecondAddressOfTheStakeTokenPaysNothing() external {
        assertEq(exitAs(OPERATOR), 0, "cancel");
        IERC20[] memory assets = only(IERC20(address(new TokenAlias(token))));
        bytes memory redeem = abi.encodeCall(pool.redeem, (assets, OPERATOR));
        assertEq(poolError(OPERATOR, redeem), TransferAmountMismatch.selector, "alias");
    }

    /// R173, R175, R178.
    function test_slash_takesTheBond_andRewardsDoNotRefillIt() external {
        _earnAndSlash();
        assertStage(AndePool.Stage.Unbonding);
        unbond();
        assertPayout(token, 981e18, 69e18);
    }

    /// R175.
    function test_slash_byLateEvidence() external {
        launchPool();
        uint64 epoch = consensus.currentEpoch();
        assertEq(exitAs(OPERATOR), 0, "exit");
        finishEpochs(3);
        pass(1 days);
        equivocate(epoch, 4, key(POOL_ID));
        unbond();
        assertPayout(token, 900e18, 50e18);
    }

    /// R175.
    function test_correlationPenalty_takesTheBondAndThenDeposits() external {
        consensus.setParam("correlationFactor", 1);
        finishEpoch();
        _earnAndSlash();
        unbond();
        // The validator has a fifth of the weight, so 760 of 950 tokens come back.
        assertEq(redeemAs(OPERATOR, token), 19e18, "only its part of the rewards");
        assertEq(redeemAs(ALICE, token), uint256(841e18) * 5 / 9, "Alice");
    }

    /// R175.
    function test_correlationPenalty_canTakeAllButTheRewards() external {
        consensus.setParam("correlationFactor", 5);
        finishEpoch();
        _earnAndSlash();
        unbond();
        assertPayout(token, 81e18, 19e18);
    }

    /// R178.
    function test_recordSlash_keepsThePayoutExact_whoeverClaims() external {
        _earnAndSlash();
        assertEq(_recordSlash(), 0, "record");
        unbond();
        consensus.claimExit(POOL_ID);
        assertEq(_recordSlash(), WrongStatus.selector, "after the claim");
        assertPayout(token, 981e18, 69e18);
    }

    /// R178.
    function test_recordSlash_needsASlash() external {
        launchPool();
        assertEq(_recordSlash(), WrongStatus.selector, "before the slash");
    }

    /// R178.
    function test_anUnrecordedSlashTurnsTheRestOfTheBondIntoAReward() external {
        _earnAndSlash();
        unbond();
        consensus.claimExit(POOL_ID);
        assertPayout(token, 900e18 + 121.5e18, 28.5e18);
    }

    /// R175, R176, R178, R179.
    function testFuzz_reportingItselfNeverPaysTheOperator(uint256 seed, bool claimsOutside) external {
        uint256 bond = _draw(seed, "bond", 100e18, 1500e18);
        uint256 deposits = _draw(seed, "deposits", 900e18, 9 * bond);
        uint256 commissionBps = _draw(seed, "commission", 0, 10_000);
        uint256 rewards = _draw(seed, "rewards", 0, 2000e18);
        consensus.setParam("baseSlashBps", _draw(seed, "slash", 0, 4999));
        consensus.setParam("reporterShareBps", 2000);
        finishEpoch();
        createPool(bond, commissionBps);
        depositAs(ALICE, deposits);
        launchPool();
        token.mint(address(pool), rewards);
        slashPool();
        uint256 returned = viewOf(POOL_ID).stake;
        unbond();
        if (claimsOutside) consensus.claimExit(POOL_ID);

        uint256 theirRewards = rewards * deposits * (10_000 - commissionBps) / ((bond + deposits) * 10_000);
        (uint256 operator, uint256 alice) = (redeemAs(OPERATOR, token), redeemAs(ALICE, token));
        assertLe(operator + token.balanceOf(REPORTER), bond + rewards - theirRewards, "no more than an honest exit");
        assertLe(Math.min(returned, deposits) + theirRewards, alice, "the bond goes first");
        assertEq(operator + alice, returned + rewards, "nothing stays");
    }

    function _draw(uint256 seed, bytes32 purpose, uint256 min, uint256 max) private pure returns (uint256) {
        return bound(uint256(keccak256(abi.encode(seed, purpose))), min, max);
    }
}
