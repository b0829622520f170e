// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IERC20Errors} from "@openzeppelin/contracts/interfaces/draft-IERC6093.sol";

import {AndeSurplus} from "../../src/fees/AndeSurplus.sol";
import {AndeRewards} from "../../src/rewards/AndeRewards.sol";
import {BridgeFixture} from "../utils/BridgeFixture.sol";
import {Recipient} from "../utils/Recipient.sol";
import {VM} from "../utils/Vm.sol";

/// @dev The chain has four equal validators, so a program of 4.8 ether pays each 0.1 ether per epoch.
contract SurplusTest is BridgeFixture {
    AndeRewards private rewards;
    AndeSurplus private surplus;

    function setUp() external {
        deployBridge();
        rewards = new AndeRewards(address(consensus));
        surplus = new AndeSurplus(address(consensus), address(rewards));
    }

    /// R166, R167.
    /// @notice Each epoch lasts one second, far less than `AndeRewards.fund` would require.
    function test_claimedSurplus_reachesTheOwnersAsEther() external {
        uint64 index = _withdrawSurplus(4.8 ether);
        VM.expectEmit(true, true, true, true, address(surplus));
        emit AndeSurplus.Distributed(1, 4.8 ether);
        claim(0, index);
        _closeEpochs(13);
        for (uint32 id = 1; id <= 4; ++id) {
            address owner = _claimRewards(id, 12);
            VM.prank(owner);
            surplus.unwrap(payable(OUTSIDE), 1.2 ether);
        }
        assertEq(OUTSIDE.balance, 4.8 ether, "paid");
        assertEq(surplus.totalSupply(), 0, "supply");
    }

    /// R166.
    function test_claim_succeedsDuringAHaltAndAfterTheBridgeHasEnded() external {
        _withdrawSurplus(1.2 ether);
        uint64 index = _withdrawSurplus(1.2 ether);
        consensus.declareHalt();
        claim(0, index);
        pass(90 days);
        bridge.end();
        claim(1, index);
        assertEq(surplus.balanceOf(address(rewards)), 2.4 ether, "both programs are funded");
    }

    /// R166.
    function test_smallAmounts_waitForTheMinimum() external {
        _give(1);
        _give(0.1 ether - 2);
        assertEq(surplus.distribute(), 0, "no program");
        assertEq(rewards.programs(), 0, "programs");
        _give(1);
        assertEq(rewards.programs(), 1, "programs at the minimum");
        assertEq(surplus.pending(), 0.1 ether % 12, "the remainder waits");
    }

    /// R166, R167.
    function testFuzz_anyAmountIsAcceptedAndBacksTheSupply(uint128 forced, uint128 sent) external {
        VM.deal(address(surplus), forced);
        _give(sent);
        uint256 total = uint256(forced) + sent;
        assertEq(surplus.pending() + surplus.balanceOf(address(rewards)), total, "nothing is lost");
        assertEq(surplus.totalSupply(), total < 0.1 ether ? 0 : total, "supply");
    }

    /// R166.
    function test_amountAboveOneProgram_fundsSeveral() external {
        _give(uint256(type(uint96).max) + 1 ether);
        assertEq(surplus.distribute(), 2, "a second program");
        assertLe(surplus.pending(), 11, "the remainder");
    }

    /// R166.
    function test_unclaimedRewards_fundTheNextProgram() external {
        _give(4.8 ether);
        _closeEpochs(13);
        _claimRewards(1, 12);
        pass(180 days);
        rewards.refund(1);
        assertEq(surplus.pending(), 3.6 ether, "refunded");
        _give(1.2 ether);
        (, uint64 fromEpoch,, uint96 perEpoch,,,) = rewards.program(2);
        assertEq(fromEpoch, consensus.currentEpoch() + 1, "first epoch");
        assertEq(perEpoch, 0.4 ether, "refunded and new ether");
        assertEq(surplus.totalSupply(), 6 ether, "refunded tokens are not minted again");
    }

    /// R167.
    function test_unwrap_paysEachTokenOnce() external {
        _give(4.8 ether);
        _closeEpochs(2);
        address owner = _claimRewards(1, 1);
        Recipient holder = new Recipient();
        holder.behave(Recipient.Manner.Reenters, abi.encodeCall(surplus.unwrap, (payable(holder), 0.1 ether)));
        VM.prank(owner);
        assertTrue(surplus.transfer(address(holder), 0.1 ether), "transfer");

        VM.startPrank(address(holder));
        VM.expectRevert(AndeSurplus.NoRecipient.selector);
        surplus.unwrap(payable(0), 0.1 ether);
        surplus.unwrap(payable(holder), 0.1 ether);
        VM.expectRevert(abi.encodeWithSelector(IERC20Errors.ERC20InsufficientBalance.selector, holder, 0, 1));
        surplus.unwrap(payable(holder), 1);
        assertEq(address(holder).balance, 0.1 ether, "paid");
        assertEq(address(surplus).balance, surplus.totalSupply(), "backing");
    }

    /// R166.
    function test_constructor_rejectsContractsThatWouldBlockClaims() external {
        assertEq(surplus.rewards(), address(rewards), "rewards");
        _assertRejected(OUTSIDE, address(rewards), OUTSIDE);
        _assertRejected(address(consensus), address(token), address(token));
    }

    /// @dev Wraps the creation in an external call for `expectRevert`.
    function deploySurplus(address consensus_, address rewards_) external {
        new AndeSurplus(consensus_, rewards_);
    }

    function _assertRejected(address consensus_, address rewards_, address wrong) private {
        VM.expectRevert(abi.encodeWithSelector(AndeSurplus.UnsupportedContract.selector, wrong));
        this.deploySurplus(consensus_, rewards_);
    }

    /// @dev Returns the batch against which the withdrawal can be claimed.
    function _withdrawSurplus(uint256 amount) private returns (uint64) {
        deposit(INSIDE, amount);
        deliver();
        withdraw(address(surplus), amount);
        return settle();
    }

    function _give(uint256 amount) private {
        VM.deal(address(this), amount);
        (bool ok,) = address(surplus).call{value: amount}("");
        assertTrue(ok, "the transfer failed");
    }

    function _closeEpochs(uint256 count) private {
        for (uint256 i = 0; i < count; ++i) {
            pass(1);
            finishEpoch();
        }
    }

    /// @dev Claims epochs 1 to `count` of the first program, and returns the validator's owner.
    function _claimRewards(uint32 id, uint64 count) private returns (address) {
        (uint64[] memory epochs, uint8[] memory places) = (new uint64[](count), new uint8[](count));
        for (uint64 i = 0; i < count; ++i) {
            (epochs[i], places[i]) = (i + 1, uint8(indexOf(i + 1, id)));
        }
        rewards.claim(1, id, epochs, places);
        return account(id);
    }
}
