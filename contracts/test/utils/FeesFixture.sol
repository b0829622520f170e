// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {COURIER} from "../../src/bridge/Message.sol";
import {AndeFees} from "../../src/fees/AndeFees.sol";
import {Genesis} from "./Genesis.sol";
import {TestBase} from "./TestBase.sol";
import {VM} from "./Vm.sol";

/// @title FeesFixture
/// @notice The fee fund and the gate behind their proxies, and the closing calls that nodes add to blocks.
abstract contract FeesFixture is TestBase, Genesis {
    /// @dev The gas limits of rule F4 in `docs/spec/fees.md`.
    uint256 internal constant CLOSE_GAS = 300_000;
    uint256 internal constant SETTLE_GAS = 8_000_000;
    uint32 internal constant NOTICE = 60;
    address internal constant PROPOSER = address(0xF001);
    address internal constant SURPLUS_TO = address(0xF002);
    /// @dev The gate rejects withdrawals to the bridge.
    address internal constant L1_BRIDGE = address(0xF003);
    /// @dev A contract that reverts, and one that loops until its gas is gone.
    address internal constant REJECTER = address(0xF004);
    address internal constant BURNER = address(0xF005);

    AndeFees internal fees;
    /// @dev Kept here because the compiler may read `block.timestamp` before a warp.
    uint256 internal rollupTime;

    /// @notice Deploys the fund and the gate. No block has been closed yet.
    function deployFees() internal {
        elapse(1_000_000);
        fees = newFund();
        addGate(L1_BRIDGE);
        VM.etch(REJECTER, hex"5f5ffd");
        VM.etch(BURNER, hex"5b5f56");
        VM.deal(address(this), 1e27);
    }

    function elapse(uint256 time) internal {
        rollupTime += time;
        VM.warp(rollupTime);
    }

    /// @notice Adds tips to the fund's balance without a call, as the EVM does.
    function addTips(uint256 amount) internal {
        VM.deal(address(fees), address(fees).balance + amount);
    }

    function closing(address recipient, uint128 kept, uint128 priced) internal pure returns (AndeFees.Closing memory) {
        return AndeFees.Closing(recipient, 21_000, 0, kept, priced);
    }

    /// @notice A settlement of the next 32 L1 blocks at 1 gwei, with empty refunds, no reserve and no withdrawal.
    function settlement(uint256 refundCount) internal view returns (AndeFees.Settlement memory s) {
        (s.report.firstBlock,,,) = fees.cursor();
        s.report.nextBlock = s.report.firstBlock + 32;
        (s.report.baseFee, s.report.blobFee, s.report.batchCost, s.report.byteCost) = (1 gwei, 1, 115_000 gwei, 1);
        (s.report.refunds, s.notice) = (new AndeFees.Refund[](refundCount), NOTICE);
    }

    /// @notice A settlement that refunds `amount` to each of `count` validators, from number `first` on.
    function refunding(uint256 first, uint256 count, uint96 amount)
        internal
        view
        returns (AndeFees.Settlement memory s)
    {
        s = settlement(count);
        for (uint256 i = 0; i < count; ++i) {
            s.report.refunds[i] = AndeFees.Refund(poster(first + i), amount);
        }
    }

    function closeBlock(AndeFees.Closing memory sums) internal {
        VM.prank(COURIER, COURIER);
        fees.close{gas: CLOSE_GAS}(sums);
    }

    function settleBlock(AndeFees.Closing memory sums, AndeFees.Settlement memory s) internal {
        VM.prank(COURIER, COURIER);
        fees.settle{gas: SETTLE_GAS}(sums, s);
    }

    /// @notice Ends a block that has only a report.
    function settleBlock(AndeFees.Settlement memory s) internal {
        settleBlock(closing(PROPOSER, 0, 0), s);
    }

    /// @notice Closes a block whose tips the fund keeps completely.
    function addIncome(uint128 kept, uint128 priced) internal {
        addTips(kept);
        closeBlock(closing(PROPOSER, kept, priced));
    }

    function poster(uint256 number) internal pure returns (address) {
        return address(bytes20(keccak256(abi.encode("poster", number))));
    }

    function accountOf(address who) internal view returns (AndeFees.Account memory it) {
        (it.earned, it.owed, it.refunds, it.tips) = fees.accounts(who);
    }

    /// @notice The sum of the listed withdrawals of an account.
    function paidOut(address account) internal view returns (uint256 sum) {
        AndeFees.Payout[] memory all = fees.payouts(account, type(uint256).max);
        for (uint256 i = 0; i < all.length; ++i) {
            sum += all[i].amount;
        }
    }
}
