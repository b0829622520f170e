// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IERC20Errors} from "@openzeppelin/contracts/interfaces/draft-IERC6093.sol";
import {Create2} from "@openzeppelin/contracts/utils/Create2.sol";

import {
    CoordinatorMismatch,
    InsufficientStake,
    InvalidSignerProof,
    NotAllowed,
    ParamOutOfBounds,
    TooEarly,
    TransferAmountMismatch,
    Unauthorized
} from "../../src/consensus/AndeErrors.sol";
import {ConsensusConfig, ValidatorStatus} from "../../src/consensus/AndeTypes.sol";
import {AndePool} from "../../src/pools/AndePool.sol";
import {FeeToken} from "../utils/FeeToken.sol";
import {PoolFixture} from "../utils/PoolFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @dev The stages of a pool, and who can move it from one to the next.
contract PoolsTest is PoolFixture {
    bytes4 private constant WRONG_STAGE = AndePool.WrongStage.selector;

    function setUp() external {
        deployChain();
        fillPool();
    }

    function _depositError(uint256 amount) private returns (bytes32) {
        token.mint(STRANGER, amount);
        VM.prank(STRANGER);
        token.approve(address(pool), amount);
        return poolError(STRANGER, abi.encodeCall(pool.deposit, (amount)));
    }

    function _redeemError() private returns (bytes32) {
        return poolError(ALICE, abi.encodeCall(pool.redeem, (only(token), ALICE)));
    }

    function _expectOutOfBounds(bytes32 name, uint256 min, uint256 max) private {
        VM.expectRevert(abi.encodeWithSelector(ParamOutOfBounds.selector, name, min, max));
    }

    /// @dev Makes a report pay a tenth of the stake, which is the bond.
    function _raiseReporterReward() private {
        consensus.setParam("baseSlashBps", 5000);
        consensus.setParam("reporterShareBps", 2000);
        finishEpoch();
    }

    /// R168.
    function test_create_movesTheBondAndListsThePool() external {
        assertEq(address(factory.consensusOf(address(pool))), address(consensus), "listed");
        assertEq(pool.operator(), OPERATOR, "operator");
        assertEq(token.balanceOf(address(pool)), 1000e18, "bond and deposits");
        AndePool imitation = new AndePool(consensus, OPERATOR, BOND, TERM, COMMISSION_BPS);
        assertEq(address(imitation).codehash, address(pool).codehash, "equal code");
        assertEq(address(factory.consensusOf(address(imitation))), address(0), "not listed");
    }

    /// R168.
    function test_create_atAnAddressThatDependsOnTheTerms_despiteADonation() external {
        bytes memory terms = abi.encode(consensus, OPERATOR, BOND, TERM, COMMISSION_BPS);
        bytes32 code = keccak256(bytes.concat(type(AndePool).creationCode, terms));
        address next = Create2.computeAddress(bytes32(factory.created(OPERATOR)), code, address(factory));
        token.mint(next, 1);
        createPool(BOND, COMMISSION_BPS);
        assertEq(address(pool), next, "address");
        assertEq(pool.stake(), BOND, "stake");
    }

    /// R168.
    function test_create_rejectsTermsOutOfBounds() external {
        uint256 maxBond = type(uint96).max / 10;
        _expectOutOfBounds("bond", 1, maxBond);
        factory.create(consensus, 0, TERM, 0);
        _expectOutOfBounds("bond", 1, maxBond);
        factory.create(consensus, maxBond + 1, TERM, 0);
        _expectOutOfBounds("term", 1, 730 days);
        factory.create(consensus, BOND, 0, 0);
        _expectOutOfBounds("term", 1, 730 days);
        factory.create(consensus, BOND, 730 days + 1, 0);
        _expectOutOfBounds("commissionBps", 0, 10_000);
        factory.create(consensus, BOND, TERM, 10_001);
    }

    /// R168, R169.
    function test_aStakeTokenWithFeesIsRejected() external {
        createPool(BOND, 0);
        // The fee starts after the pool was created.
        VM.etch(address(token), address(new FeeToken()).code);
        assertEq(_depositError(100), TransferAmountMismatch.selector, "deposit");
        token.approve(address(factory), BOND);
        VM.expectRevert(abi.encodeWithSelector(TransferAmountMismatch.selector, 99e18, BOND));
        factory.create(consensus, BOND, TERM, 0);
    }

    /// R169.
    function test_deposit_buysSharesUpToNineTimesTheBond() external {
        assertEq(pool.balanceOf(ALICE), 500e18, "shares");
        assertEq(pool.capacity(), 0, "capacity");
        assertEq(_depositError(1), ParamOutOfBounds.selector, "full");
        createPool(BOND, 0);
        token.mint(address(pool), 5000e18);
        assertEq(_depositError(0), ParamOutOfBounds.selector, "nothing");
        assertEq(_depositError(900e18), 0, "a donation takes no capacity");
        assertEq(pool.balanceOf(STRANGER), 900e18, "a donation changes no price");
    }

    /// R169.
    function test_deposit_endsWithTheLaunch() external {
        createPool(STAKE, 0);
        launchPool();
        assertEq(_depositError(1), WRONG_STAGE, "launched");
    }

    /// R169.
    function test_shares_cannotBeSentToThePool() external {
        bytes memory transfer = abi.encodeCall(pool.transfer, (address(pool), 1));
        assertEq(poolError(ALICE, transfer), IERC20Errors.ERC20InvalidReceiver.selector, "transfer");
    }

    /// R170.
    function test_launch_registersTheStakeOnce_byTheOperator() external {
        token.mint(address(pool), 7);
        assertEq(poolError(STRANGER, launchCall()), Unauthorized.selector, "stranger");
        pass(14 days - 1);
        launchPool();
        assertStage(AndePool.Stage.Staked);
        assertEq(viewOf(POOL_ID).owner, address(pool), "owner");
        assertEq(viewOf(POOL_ID).stake, 1000e18, "stake without the donation");
        assertEq(pool.termEnd(), clock + TERM, "term");
        assertEq(poolError(OPERATOR, launchCall()), WRONG_STAGE, "twice");
    }

    /// R170.
    function test_launch_cannotBeFrontRun() external {
        bytes memory proof = signerKeyProof(address(pool), key(POOL_ID), PEER, type(uint256).max);
        address signer = account(POOL_ID);
        fund(STRANGER, STAKE);
        VM.expectRevert(InvalidSignerProof.selector);
        VM.prank(STRANGER);
        consensus.registerValidatorWithSigner(signer, PEER, ENDPOINT, STAKE, type(uint256).max, proof);
        launchPool();
    }

    /// R170, R171.
    function test_launch_needsACoordinatorTheSameTokenAndPermission() external {
        deploy();
        ConsensusConfig memory config = consensus.config();
        config.permissioned = true;
        consensus.configure(config);
        fillPool();
        assertEq(poolError(OPERATOR, launchCall()), CoordinatorMismatch.selector, "no coordinator");
        deployCoordinator();
        assertEq(poolError(OPERATOR, launchCall()), NotAllowed.selector, "not allowed");
        consensus.setAllowed(address(pool), true);
        consensus.setStakeToken(address(new FeeToken()));
        assertEq(poolError(OPERATOR, launchCall()), AndePool.StakeTokenChanged.selector, "another token");
        pass(14 days);
        assertPayout(token, 900e18, BOND);
    }

    /// R170, R171.
    function test_aPoolThatIsNotLaunchedRefundsAfter14Days() external {
        pass(14 days - 1);
        assertEq(_redeemError(), WRONG_STAGE, "open");
        assertEq(exitAs(ALICE), TooEarly.selector, "only the operator cancels");
        pass(1);
        assertEq(poolError(OPERATOR, launchCall()), WRONG_STAGE, "too late");
        assertPayout(token, 900e18, BOND);
    }

    /// R171.
    function test_cancel_refundsAtOnce() external {
        assertEq(exitAs(OPERATOR), 0, "cancel");
        assertEq(exitAs(OPERATOR), WRONG_STAGE, "twice");
        assertEq(poolError(OPERATOR, launchCall()), WRONG_STAGE, "launch");
        assertPayout(token, 900e18, BOND);
    }

    /// R171.
    function test_cancel_withoutDelegators() external {
        createPool(BOND, COMMISSION_BPS);
        assertEq(exitAs(OPERATOR), 0, "cancel");
        assertEq(redeemAs(OPERATOR, token), BOND, "bond");
    }

    /// R172.
    function test_onlyTheOperatorManagesTheValidator() external {
        launchPool();
        jailPool();
        pass(1 days);
        consensus.declareHalt();
        bytes memory proof = signerKeyProof(address(pool), key(9), PEER, type(uint256).max);
        bytes[4] memory calls = [
            abi.encodeCall(pool.rotateSigner, (account(9), type(uint256).max, proof)),
            abi.encodeCall(pool.updateEndpoint, (keccak256("moved"), ENDPOINT)),
            abi.encodeCall(pool.confirmPresence, ()),
            abi.encodeCall(pool.unjail, ())
        ];
        for (uint256 i = 0; i < calls.length; ++i) {
            assertEq(poolError(ALICE, calls[i]), Unauthorized.selector, "delegator");
            assertEq(poolError(OPERATOR, calls[i]), 0, "operator");
        }
        assertEq(viewOf(POOL_ID).signer, account(9), "signer");
        assertEq(viewOf(POOL_ID).p2pPeerId, keccak256("moved"), "peer");
        assertEq(statusOf(POOL_ID), uint8(ValidatorStatus.Active), "status");
    }

    /// R172.
    function test_anOfferedValidatorChangesNothing() external {
        VM.prank(account(1));
        consensus.transferValidator(1, address(pool));
        assertEq(poolError(OPERATOR, abi.encodeCall(consensus.acceptValidator, (1))), "none", "accept");
        launchPool();
        assertEq(poolError(OPERATOR, abi.encodeCall(consensus.transferValidator, (POOL_ID, OPERATOR))), "none", "move");
        assertEq(consensus.idOfOwner(address(pool)), POOL_ID, "its own validator");
    }

    /// R173, R174.
    function test_exit_byAnyoneAfterTheTerm_andRedemptionAfterUnbonding() external {
        launchPool();
        pass(TERM - 1);
        assertEq(exitAs(STRANGER), TooEarly.selector, "in the term");
        assertEq(_redeemError(), WRONG_STAGE, "staked");
        pass(1);
        assertEq(exitAs(STRANGER), 0, "after the term");
        assertEq(_redeemError(), WRONG_STAGE, "on duty");
        finishEpochs(3);
        setTime(consensus.unlockTime(POOL_ID) - 1);
        assertStage(AndePool.Stage.Unbonding);
        pass(1);
        assertPayout(token, 900e18, BOND);
        assertEq(pool.totalSupply(), 0, "shares are burnt");
    }

    /// R173.
    function test_exit_byAnyoneAfterSevenDaysInJail() external {
        launchPool();
        jailPool();
        assertEq(pool.exitTime(), pool.termEnd(), "it cannot leave jail yet");
        finishEpoch();
        pass(7 days - 1);
        assertEq(exitAs(ALICE), TooEarly.selector, "early");
        pass(1);
        consensus.removeAbsent(POOL_ID);
        assertEq(exitAs(ALICE), 0, "exit");
        unbond();
        assertPayout(token, 900e18, BOND);
    }

    /// R173.
    function test_exit_jailDoesNotExtendTheTerm() external {
        launchPool();
        pass(TERM - 1);
        jailPool();
        finishEpoch();
        assertEq(pool.exitTime(), clock + 1, "end of the term");
    }

    /// R173.
    function test_exit_byAnyoneOnceARelaunchTookTheSeat() external {
        launchPool();
        pass(1 days);
        consensus.declareHalt();
        for (uint32 id = 1; id <= 4; ++id) {
            VM.prank(account(id));
            consensus.confirmPresence(id);
        }
        pass(14 days);
        consensus.relaunch();
        assertEq(exitAs(ALICE), 0, "exit");
        assertPayout(token, 900e18, BOND);
    }

    /// R173, R174.
    function test_anEvictionEndsThePool() external {
        launchPool();
        register(6, 2 * STAKE);
        assertStage(AndePool.Stage.Unbonding);
        unbond();
        assertPayout(token, 900e18, BOND);
    }

    /// R174.
    function test_redeem_needsNeitherTheChainNorItsOwner() external {
        launchPool();
        consensus.setParam("minStake", 2 * STAKE);
        finishEpoch();
        pass(TERM);
        consensus.setGuardian(address(this));
        consensus.pause(3);
        assertEq(exitAs(ALICE), 0, "exit while paused");
        // No batch ends the duty.
        pass(32 days);
        assertPayout(token, 900e18, BOND);
    }

    /// R179.
    function test_launch_needsABondAboveTheReporterReward() external {
        _raiseReporterReward();
        assertEq(poolError(OPERATOR, launchCall()), InsufficientStake.selector, "launch");
    }

    /// R179.
    function test_exit_byAnyoneWhenTheReporterRewardReachesTheBond() external {
        launchPool();
        _raiseReporterReward();
        assertEq(exitAs(STRANGER), 0, "exit");
    }
}
