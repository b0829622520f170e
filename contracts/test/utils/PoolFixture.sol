// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";

import {ConsensusConfig} from "../../src/consensus/AndeTypes.sol";
import {AndePool} from "../../src/pools/AndePool.sol";
import {AndePoolFactory} from "../../src/pools/AndePoolFactory.sol";
import {DutiesFixture} from "./DutiesFixture.sol";
import {VM} from "./Vm.sol";

/// @title PoolFixture
/// @notice A chain of four validators with one free seat, and a pool for that seat. An epoch has ten windows of one height.
abstract contract PoolFixture is DutiesFixture {
    address internal constant OPERATOR = address(0x0123);
    address internal constant ALICE = address(0xA11CE);
    address internal constant BOB = address(0xB0B);
    address internal constant CAROL = address(0xCA201);
    address internal constant STRANGER = address(0x5742);
    uint256 internal constant BOND = 100e18;
    uint256 internal constant TERM = 180 days;
    uint256 internal constant COMMISSION_BPS = 1000;
    /// @dev The id of the pool's validator, which is also the number of its test key.
    uint32 internal constant POOL_ID = 5;
    bytes32 internal constant PEER = keccak256("pool");

    AndePoolFactory internal factory;
    AndePool internal pool;

    function deployChain() internal {
        setTime(clock);
        deploy();
        ConsensusConfig memory config = consensus.config();
        (config.minValidators, config.maxValidators) = (4, 5);
        (config.rotationInterval, config.windowsPerEpoch) = (1, 10);
        consensus.configure(config);
        deployCoordinator();
        for (uint256 i = 1; i <= 4; ++i) {
            register(i, STAKE);
        }
        factory = new AndePoolFactory();
    }

    function createPool(uint256 bond, uint256 commissionBps) internal {
        token.mint(OPERATOR, bond);
        VM.startPrank(OPERATOR);
        token.approve(address(factory), bond);
        pool = factory.create(consensus, bond, TERM, commissionBps);
        VM.stopPrank();
    }

    function depositAs(address delegator, uint256 amount) internal {
        token.mint(delegator, amount);
        VM.startPrank(delegator);
        token.approve(address(pool), amount);
        pool.deposit(amount);
        VM.stopPrank();
    }

    /// @notice Creates a pool with a bond of 100 tokens and deposits of 500, 300 and 100 tokens.
    function fillPool() internal {
        createPool(BOND, COMMISSION_BPS);
        depositAs(ALICE, 500e18);
        depositAs(BOB, 300e18);
        depositAs(CAROL, 100e18);
    }

    function launchCall() internal returns (bytes memory) {
        bytes memory proof = signerKeyProof(address(pool), key(POOL_ID), PEER, type(uint256).max);
        return abi.encodeCall(pool.launch, (account(POOL_ID), PEER, ENDPOINT, type(uint256).max, proof));
    }

    /// @notice Launches the pool and runs the chain into the first epoch of its validator.
    function launchPool() internal {
        assertEq(poolError(OPERATOR, launchCall()), 0, "launch");
        uint64 first = viewOf(POOL_ID).joinEpoch;
        while (consensus.currentEpoch() < first) finishEpoch();
    }

    /// @notice Calls the pool, and returns the selector of its error or 0.
    function poolError(address caller, bytes memory input) internal returns (bytes32) {
        VM.prank(caller);
        (bool ok, bytes memory output) = address(pool).call(input);
        return ok ? bytes4(0) : output.length == 0 ? bytes4("none") : bytes4(output);
    }

    function exitAs(address caller) internal returns (bytes32) {
        return poolError(caller, abi.encodeCall(pool.exit, ()));
    }

    function slashPool() internal {
        uint64 epoch = consensus.currentEpoch();
        equivocate(epoch, indexOf(epoch, POOL_ID), key(POOL_ID));
    }

    /// @notice Has the pool's validator miss both of its windows of the next epoch.
    function jailPool() internal {
        uint64 epoch = consensus.currentEpoch() + 1;
        submitTo(epoch * 10 - 1);
        for (uint64 height = epoch * 10; height < epoch * 10 + 10; ++height) {
            (, uint32 id) = consensus.proposerIndexAt(height, 0);
            if (id == POOL_ID) submitSkipped(height, 1);
            else submitTo(height);
        }
        submitTo(epoch * 10 + 10);
        consensus.settleDowntime(epoch);
    }

    /// @notice Ends the duty of the leaving validator, and waits until its stake is unlocked.
    function unbond() internal {
        while (consensus.unlockTime(POOL_ID) == 0) finishEpoch();
        if (clock < consensus.unlockTime(POOL_ID)) setTime(consensus.unlockTime(POOL_ID));
    }

    function only(IERC20 asset) internal pure returns (IERC20[] memory assets) {
        assets = new IERC20[](1);
        assets[0] = asset;
    }

    /// @notice Redeems for one asset, and returns the amount that arrived.
    function redeemAs(address holder, IERC20 asset) internal returns (uint256 amount) {
        uint256 before = asset.balanceOf(holder);
        VM.prank(holder);
        amount = pool.redeem(only(asset), holder)[0];
        assertEq(asset.balanceOf(holder) - before, amount, "the reported amount");
    }

    function assertStage(AndePool.Stage expected) internal view {
        assertEq(uint8(pool.stage()), uint8(expected), "stage");
    }

    /// @notice Redeems for everybody in the pool of `fillPool`, which must be empty afterwards.
    function assertPayout(IERC20 asset, uint256 delegators, uint256 operator) internal {
        assertEq(redeemAs(ALICE, asset), delegators * 5 / 9, "Alice");
        assertEq(redeemAs(OPERATOR, asset), operator, "operator");
        assertEq(redeemAs(BOB, asset), delegators * 3 / 9, "Bob");
        assertEq(redeemAs(CAROL, asset), delegators / 9, "Carol");
        assertEq(asset.balanceOf(address(pool)), 0, "left in the pool");
    }
}
