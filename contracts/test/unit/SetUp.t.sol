// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IAccessControl} from "@openzeppelin/contracts/access/IAccessControl.sol";
import {TimelockController} from "@openzeppelin/contracts/governance/TimelockController.sol";

import {Unauthorized} from "../../src/consensus/AndeErrors.sol";
import {AndeTimelock} from "../../src/governance/AndeTimelock.sol";
import {AndeStakeToken} from "../../src/token/AndeStakeToken.sol";
import {AndeToken} from "../../src/token/AndeToken.sol";
import {TestBase} from "../utils/TestBase.sol";
import {VM} from "../utils/Vm.sol";

contract SetUpTest is TestBase {
    address internal constant PROPOSER = address(0xA11CE);
    address internal constant HOLDER = address(0xB0B);
    uint256 internal constant DELAY = 48 hours;

    AndeTimelock internal timelock;
    /// @dev Stands for any contract that the timelock owns.
    AndeToken internal owned;
    bytes internal mint;
    bytes[] internal calls;

    function setUp() external {
        address[] memory proposers = new address[](1);
        proposers[0] = PROPOSER;
        timelock = new AndeTimelock(DELAY, proposers, new address[](1));
        owned = new AndeToken(address(timelock), 0);
        mint = abi.encodeCall(owned.mint, (HOLDER, 1));
        calls.push(mint);
        calls.push(mint);
    }

    /// R180.
    function test_setUp_actsWithoutDelayUntilItEnds() external {
        timelock.runSetUp(address(owned), calls, false);
        assertEq(timelock.deployer(), address(this), "deployer during the phase");
        timelock.runSetUp(address(owned), calls, true);
        assertEq(owned.balanceOf(HOLDER), 4, "calls");
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, address(this)));
        timelock.runSetUp(address(owned), calls, false);
        assertEq(timelock.deployer(), address(0), "deployer afterwards");
    }

    /// R180.
    function testFuzz_setUp_isOnlyForTheDeployer(address other, bool isLast) external {
        VM.assume(other != address(this));
        VM.prank(other);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, other));
        timelock.runSetUp(address(owned), calls, isLast);
    }

    /// R180.
    function test_setUp_cannotCallTheTimelock() external {
        calls = [abi.encodeCall(timelock.updateDelay, (0))];
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, address(timelock)));
        timelock.runSetUp(address(timelock), calls, true);
    }

    /// R180.
    function test_setUp_failsAsAWhole() external {
        VM.expectRevert();
        timelock.runSetUp(HOLDER, calls, true);
        calls.push(abi.encodeCall(owned.mint, (address(0), 1)));
        VM.expectRevert();
        timelock.runSetUp(address(owned), calls, true);
        assertEq(timelock.deployer(), address(this), "deployer");
    }

    /// R181.
    function test_roles_waitForTheEndOfTheSetUp() external {
        VM.prank(PROPOSER);
        VM.expectRevert(abi.encodeWithSelector(AndeTimelock.SetUpNotEnded.selector, address(this)));
        timelock.schedule(address(owned), 0, mint, 0, 0, DELAY);

        timelock.runSetUp(address(owned), new bytes[](0), true);
        VM.startPrank(PROPOSER);
        VM.expectRevert(abi.encodeWithSelector(TimelockController.TimelockInsufficientDelay.selector, 0, DELAY));
        timelock.schedule(address(owned), 0, mint, 0, 0, 0);
        timelock.schedule(address(owned), 0, mint, 0, 0, DELAY);
        VM.stopPrank();
        VM.expectRevert();
        timelock.execute(address(owned), 0, mint, 0, 0);
        VM.warp(block.timestamp + DELAY);
        timelock.execute(address(owned), 0, mint, 0, 0);
        assertEq(owned.balanceOf(HOLDER), 1, "executed");
    }

    /// R181.
    function test_deployer_keepsNoRole() external {
        timelock.runSetUp(address(owned), calls, true);
        bytes32 proposer = timelock.PROPOSER_ROLE();
        bytes4 lacksRole = IAccessControl.AccessControlUnauthorizedAccount.selector;
        VM.expectRevert(abi.encodeWithSelector(lacksRole, address(this), proposer));
        timelock.schedule(address(owned), 0, mint, 0, 0, DELAY);
        VM.expectRevert(abi.encodeWithSelector(lacksRole, address(this), bytes32(0)));
        timelock.grantRole(proposer, address(this));
    }

    /// R182.
    function test_stakeToken_hasOnlyTheGrantedSupply() external {
        AndeStakeToken.Grant[] memory grants = new AndeStakeToken.Grant[](3);
        grants[0] = AndeStakeToken.Grant(HOLDER, 5);
        grants[1] = AndeStakeToken.Grant(PROPOSER, 7);
        grants[2] = AndeStakeToken.Grant(HOLDER, 1);
        AndeStakeToken token = new AndeStakeToken("Stake", "STK", grants);
        assertEq(token.balanceOf(HOLDER), 6, "holder");
        assertEq(token.balanceOf(PROPOSER), 7, "other holder");
        (bool minted,) = address(token).call(mint);
        assertTrue(!minted, "minted");
        assertEq(token.totalSupply(), 13, "supply");
    }
}
