// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {AndeGate} from "../../src/bridge/AndeGate.sol";
import {AndeGateProxy} from "../../src/bridge/AndeGateProxy.sol";
import {COURIER, GATE, Message} from "../../src/bridge/Message.sol";
import {Unauthorized} from "../../src/consensus/AndeErrors.sol";
import {AndeFees} from "../../src/fees/AndeFees.sol";
import {FeesFixture} from "../utils/FeesFixture.sol";
import {Recipient} from "../utils/Recipient.sol";
import {VM} from "../utils/Vm.sol";

/// @title Withdrawer
/// @notice A tip recipient that withdraws its earnings while it receives a tip.
contract Withdrawer {
    AndeFees private immutable FEES;
    address payable private immutable TO;

    constructor(AndeFees fees, address to) {
        (FEES, TO) = (fees, payable(to));
    }

    receive() external payable {
        FEES.withdraw(TO);
    }
}

contract FeesTest is FeesFixture {
    address private constant SPONSOR = address(0x5905);

    function setUp() external {
        deployFees();
        closeBlock(closing(PROPOSER, 0, 0));
    }

    // Closing calls -------------------------------------------------------------------------------

    /// R159.
    function test_closingCalls_onlyByTheSystemAccount() external {
        AndeFees.Settlement memory s = settlement(0);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, this));
        fees.close(closing(PROPOSER, 0, 0));
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, this));
        fees.settle(closing(PROPOSER, 0, 0), s);
    }

    /// R159, R165.
    function testFuzz_close_splitsWhatArrived(uint96 sponsored, uint96 tips, uint128 kept, uint128 priced) external {
        VM.deal(address(this), sponsored);
        fees.fund{value: sponsored}();
        addTips(tips);
        closeBlock(closing(PROPOSER, kept, priced));
        uint256 income = kept < tips ? kept : tips;
        assertEq(fees.income(), income, "income");
        assertEq(fees.available(), sponsored + income, "available");
        assertEq(address(fees).balance, sponsored + income, "balance");
        assertEq(uint128(fees.surplus()), priced < income ? priced : income, "surplus");
        assertEq(PROPOSER.balance, tips - income, "the proposer's part");
        assertEq(accountOf(PROPOSER).tips, tips - income, "the proposer's account");
    }

    /// R159, R165.
    function test_close_creditsARecipientThatRejectsEtherOrBurnsGas() external {
        address[2] memory recipients = [REJECTER, BURNER];
        for (uint256 i = 0; i < recipients.length; ++i) {
            addTips(120);
            VM.expectEmit(true, true, true, true, address(fees));
            emit AndeFees.Tipped(recipients[i], 20, false);
            closeBlock(closing(recipients[i], 100, 100));
            assertEq(accountOf(recipients[i]).earned, 20, "credited");
        }
        closeBlock(closing(PROPOSER, 0, 0));
        assertEq(PROPOSER.balance, 0, "the next proposer gets none of it");
        VM.prank(BURNER);
        fees.withdraw(payable(PROPOSER));
        assertEq(PROPOSER.balance, 20, "withdrawn to another account");
    }

    /// R159, R163, R165.
    function test_settle_recipientThatReentersIsPaidOnce() external {
        address recipient = address(new Withdrawer(fees, SPONSOR));
        VM.deal(SPONSOR, 1);
        AndeFees.Settlement memory s = settlement(1);
        s.report.refunds[0] = AndeFees.Refund(recipient, 30);
        addTips(120);
        settleBlock(closing(recipient, 100, 100), s);
        assertEq(recipient.balance, 20, "the tip");
        assertEq(SPONSOR.balance, 1 + 30, "the refund, withdrawn during the tip");
        assertEq(fees.held(), 0, "held");
        assertEq(address(fees).balance, 70, "balance");
        assertEq(fees.available(), 70, "available");
    }

    /// R161.
    /// @notice Nodes decode these four slots without the ABI.
    function test_settle_writesTheSlotsThatNodesRead() external {
        AndeFees.Settlement memory s = settlement(0);
        (s.report.batchCost, s.report.byteCost) = (3, 4);
        settleBlock(s);
        elapse(NOTICE);
        VM.roll(9);
        s = settlement(0);
        (s.report.batchCost, s.report.byteCost, s.report.recordedAt, s.report.attestedAt) = (5, 6, 7, 8);
        settleBlock(AndeFees.Closing(PROPOSER, 0, 2, 0, 0), s);
        assertEq(_slot(0), 2 | rollupTime << 64, "congestion");
        assertEq(_slot(1), 3 | 4 << 96 | rollupTime << 192, "current costs");
        assertEq(_slot(2), 5 | 6 << 96 | (rollupTime + NOTICE) << 192, "announced costs");
        assertEq(_slot(3), 64 | 9 << 64 | 7 << 128 | 8 << 192, "cursor");
    }

    // Sponsors ------------------------------------------------------------------------------------

    /// R160.
    function test_sponsor_byFundDepositOrPlainTransfer() external {
        fees.fund{value: 1}();
        VM.deal(GATE, 10);
        VM.prank(COURIER);
        AndeGateProxy(payable(GATE)).deliver(Message(0, SPONSOR, address(fees), 10, ""));
        _transfer(SPONSOR, SPONSOR, 100);
        closeBlock(closing(PROPOSER, 0, 0));
        assertEq(fees.available(), 111, "available");
        assertEq(PROPOSER.balance, 0, "the proposer's part");
    }

    /// R160.
    /// @notice A chain owner may fund the address in the genesis, or before the code is deployed.
    function test_sponsor_byEtherBeforeTheFirstClosingCall() external {
        deployFees();
        VM.deal(address(fees), 2 ether);
        addIncome(100, 100);
        assertEq(fees.available(), 2 ether + 100, "available");
        assertEq(uint128(fees.surplus()), 100, "surplus");
        assertEq(PROPOSER.balance, 0, "the proposer's part");
    }

    /// R160.
    function test_paymentToCoinbase_goesToTheProposer() external {
        _transfer(REJECTER, SPONSOR, 1);
        // An account with delegated code is its own origin, and a contract under construction has no code.
        _transfer(REJECTER, REJECTER, 10);
        _transfer(address(0xC0DE), SPONSOR, 100);
        closeBlock(closing(PROPOSER, 0, 0));
        assertEq(fees.available(), 0, "available");
        assertEq(PROPOSER.balance, 111, "the proposer's part");
    }

    // Reports -------------------------------------------------------------------------------------

    /// R161.
    function test_report_keepsAnnouncedCostsUntilTheyApply() external {
        _reportCost(100);
        elapse(NOTICE - 1);
        _reportCost(200);
        _assertCosts(0, 100, rollupTime + 1);
        elapse(1);
        _reportCost(300);
        _assertCosts(100, 300, rollupTime + NOTICE);
    }

    /// R161.
    function test_report_withoutPricesMovesOnlyTheCursor() external {
        _reportCost(100);
        elapse(NOTICE);
        AndeFees.Settlement memory s = settlement(0);
        (s.report.baseFee, s.report.batchCost) = (0, 0);
        settleBlock(s);
        _assertCosts(0, 100, rollupTime);
        assertEq(fees.baseFee(), 1 gwei, "base fee");
        (uint64 nextBlock,,,) = fees.cursor();
        assertEq(nextBlock, 64, "cursor");
    }

    /// R162, R165.
    function test_emptyFund_owesAndPaysInOrder() external {
        AndeFees.Settlement memory s = refunding(0, 3, 100);
        (s.payee, s.payTo, s.surplusTo) = (poster(0), poster(0), SURPLUS_TO);
        settleBlock(s);
        assertEq(fees.debt(), 300, "debt of an empty fund");
        assertEq(AndeGate(GATE).sent(), 0, "withdrawals of an empty fund");

        fees.fund{value: 130}();
        fees.payRefunds();
        _assertAccount(0, 100, 0);
        _assertAccount(1, 30, 70);
        _assertAccount(2, 0, 100);

        addIncome(180, 180);
        settleBlock(refunding(0, 1, 100));
        _assertAccount(0, 110, 90);
        _assertAccount(1, 100, 0);
        _assertAccount(2, 100, 0);
    }

    /// R162.
    function test_payRefunds_creditsAtMost64AndEachOnce() external {
        settleBlock(refunding(0, 64, 1));
        settleBlock(refunding(64, 2, 1));
        fees.fund{value: 100}();
        fees.payRefunds();
        assertEq(fees.debt(), 2, "debt after one call");
        fees.payRefunds();
        fees.payRefunds();
        assertEq(fees.held(), 66, "held");
        assertEq(fees.available(), 34, "available");
    }

    // Earnings ------------------------------------------------------------------------------------

    /// R163.
    function test_earnings_leaveThroughTheGateOnce() external {
        fees.fund{value: 1000}();
        AndeFees.Settlement memory s = refunding(0, 2, 100);
        (s.payee, s.payTo) = (poster(0), poster(9));
        VM.expectEmit(true, true, true, true, GATE);
        emit AndeGate.Sent(0, address(fees), poster(9), 100, "");
        settleBlock(s);
        _assertAccount(0, 0, 0);
        _assertAccount(1, 100, 0);

        settleBlock(refunding(0, 1, 7));
        VM.startPrank(poster(0));
        fees.collect(poster(0));
        VM.expectRevert(AndeFees.NothingPaid.selector);
        fees.collect(poster(0));
        VM.stopPrank();
        assertEq(GATE.balance, 107, "ether at the gate");
        assertEq(fees.payouts(poster(0), 5).length, 2, "payouts");
        assertTrue(fees.payouts(poster(0), 5)[1].to == poster(9), "the proposer chose the recipient");
        AndeFees.Payout[] memory newest = fees.payouts(poster(0), 1);
        assertTrue(newest.length == 1 && newest[0].number == 1 && newest[0].amount == 7, "the newest payout");
    }

    /// R163.
    /// @notice Nodes claim listed payouts at their own cost, and read only the newest ones.
    function test_collect_addsNothingToAnotherAccountsPayouts() external {
        addTips(1);
        closeBlock(closing(REJECTER, 0, 0));
        VM.prank(REJECTER);
        fees.collect(poster(0));
        assertEq(GATE.balance, 1, "ether at the gate");
        assertEq(fees.payouts(poster(0), 1).length, 0, "payouts");
    }

    /// R163, R165.
    function test_earnings_stayIfTheGateRejectsTheRecipient() external {
        addIncome(1 ether, 1 ether);
        AndeFees.Settlement memory s = settlement(1);
        s.report.refunds[0] = AndeFees.Refund(L1_BRIDGE, 100);
        (s.payee, s.payTo, s.surplusTo) = (L1_BRIDGE, L1_BRIDGE, L1_BRIDGE);
        settleBlock(s);
        VM.startPrank(L1_BRIDGE);
        VM.expectRevert(AndeFees.NothingPaid.selector);
        fees.collect(L1_BRIDGE);
        VM.expectRevert(AndeFees.NothingPaid.selector);
        fees.collect(address(0));
        assertEq(accountOf(L1_BRIDGE).earned, 100, "earned");
        assertEq(uint128(fees.surplus()), 1 ether - 100, "surplus");
        assertEq(address(fees).balance, 1 ether, "balance");
    }

    /// R163.
    function test_withdraw_paysOnce() external {
        Recipient recipient = new Recipient();
        recipient.behave(Recipient.Manner.Reenters, abi.encodeCall(fees.withdraw, (payable(recipient))));
        fees.fund{value: 1000}();
        AndeFees.Settlement memory s = refunding(0, 2, 100);
        s.report.refunds[0].to = address(recipient);
        settleBlock(s);
        VM.startPrank(address(recipient));
        VM.expectRevert(AndeFees.NothingPaid.selector);
        fees.withdraw(payable(0));
        VM.expectRevert();
        fees.withdraw(payable(REJECTER));
        fees.withdraw(payable(recipient));
        assertEq(address(recipient).balance, 100, "paid");
        assertEq(recipient.acted(), 1, "the second withdrawal failed");
        assertEq(fees.held(), 100, "held for the other account");
    }

    // Surplus -------------------------------------------------------------------------------------

    /// R164.
    function test_surplus_excludesSponsorsCongestionAndRefunds() external {
        fees.fund{value: 50 ether}();
        addIncome(10 ether, 3 ether);
        _offerSurplus(refunding(0, 1, 1 ether), 0);
        assertEq(paidOut(SURPLUS_TO), 2 ether, "priced income less refunds");
        elapse(1 days);
        _offerSurplus(refunding(0, 1, 1 ether), 0);
        addIncome(1 ether, 1 ether);
        _offerSurplus(settlement(0), 0);
        assertEq(paidOut(SURPLUS_TO), 2 ether, "later income first makes up for a deficit");
    }

    /// R164.
    function test_surplus_leavesTheReserveAndTheDebts() external {
        settleBlock(refunding(0, 64, 0.01 ether));
        settleBlock(refunding(64, 1, 1 ether));
        addIncome(10 ether, 10 ether);
        _offerSurplus(settlement(0), 2 ether);
        assertEq(fees.debt(), 1 ether, "a refund beyond the 64 steps");
        assertEq(fees.available(), 3 ether, "reserve and debt");
        assertEq(GATE.balance, 6.36 ether, "paid");
    }

    /// R164.
    function test_surplus_waitsForADayAndForItsMinimum() external {
        addIncome(0.012 ether - 1, 0.012 ether - 1);
        _offerSurplus(settlement(0), 0);
        assertEq(paidOut(SURPLUS_TO), 0, "below 12,000,000 gas at 1 gwei");
        addIncome(1, 1);
        settleBlock(settlement(0));
        assertEq(GATE.balance, 0, "without a recipient");
        _offerSurplus(settlement(0), 0);
        assertEq(paidOut(SURPLUS_TO), 0.012 ether, "the minimum");

        addIncome(1 ether, 1 ether);
        elapse(1 days - 1);
        _offerSurplus(settlement(0), 0);
        assertEq(paidOut(SURPLUS_TO), 0.012 ether, "within a day");
        elapse(1);
        _offerSurplus(settlement(0), 0);
        assertEq(paidOut(SURPLUS_TO), 1.012 ether, "after a day");
    }

    function _offerSurplus(AndeFees.Settlement memory s, uint128 reserve) private {
        (s.surplusTo, s.reserve) = (SURPLUS_TO, reserve);
        settleBlock(s);
    }

    function _reportCost(uint96 batchCost) private {
        AndeFees.Settlement memory s = settlement(0);
        s.report.batchCost = batchCost;
        settleBlock(s);
    }

    function _transfer(address sender, address origin, uint256 amount) private {
        VM.deal(sender, amount);
        VM.prank(sender, origin);
        (bool ok,) = address(fees).call{value: amount}("");
        assertTrue(ok, "transfer");
    }

    function _slot(uint256 number) private view returns (uint256) {
        return uint256(VM.load(address(fees), bytes32(number)));
    }

    function _assertCosts(uint256 current, uint256 announced, uint256 from) private view {
        (uint96 cost,,) = fees.current();
        assertEq(cost, current, "current cost");
        (uint96 next,, uint64 nextFrom) = fees.announced();
        assertEq(next, announced, "announced cost");
        assertEq(nextFrom, from, "time of the announced cost");
    }

    function _assertAccount(uint256 number, uint256 earned, uint256 owed) private view {
        assertEq(accountOf(poster(number)).earned, earned, "earned");
        assertEq(accountOf(poster(number)).owed, owed, "owed");
    }
}
