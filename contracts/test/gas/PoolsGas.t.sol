// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {PoolFixture} from "../utils/PoolFixture.sol";
import {VM} from "../utils/Vm.sol";
import {GasFixture} from "./GasFixture.sol";

/// @title PoolsGasTest
/// @notice Whole transactions of a pool's life. None depends on the number of delegators.
/// forge-config: default.isolate = true
contract PoolsGasTest is PoolFixture, GasFixture {
    function setUp() external {
        deployChain();
    }

    /// R95.
    function test_gas_pool() external {
        createPool(BOND, COMMISSION_BPS);
        _report("pool_create", 3_000_000);
        depositAs(ALICE, 500e18);
        depositAs(BOB, 400e18);
        _report("pool_deposit", 100_000);
        assertEq(poolError(OPERATOR, launchCall()), 0, "launch");
        _report("pool_launch", 400_000);
        pass(TERM);
        assertEq(exitAs(STRANGER), 0, "exit");
        _report("pool_exit", 150_000);
        unbond();
        VM.prank(ALICE);
        pool.redeem(only(token), ALICE);
        _report("pool_redeem_first", 310_000);
        VM.prank(BOB);
        pool.redeem(only(token), BOB);
        _report("pool_redeem", 125_000);
    }
}
