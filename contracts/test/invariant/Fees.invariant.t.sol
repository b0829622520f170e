// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {GATE} from "../../src/bridge/Message.sol";
import {AndeFees} from "../../src/fees/AndeFees.sol";
import {FeesFixture} from "../utils/FeesFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @title FeesHandler
/// @notice Random blocks, reports, sponsors and withdrawals, with its own books. A closing call that reverts fails the run.
contract FeesHandler is FeesFixture {
    uint256 private constant PARTIES = 5;

    AndeFees.Refund[] private _reported;
    /// @dev Wei that ever reached the fund, that nobody has closed a block on yet, and that may become surplus.
    uint256 private _entered;
    uint256 private _unclosed;
    uint256 private _priced;
    uint256 private _refunded;

    constructor() {
        deployFees();
        closeBlock(closing(PROPOSER, 0, 0));
    }

    function act_tips(uint256 amount) external {
        amount = bound(amount, 0, 2 ether);
        addTips(amount);
        (_entered, _unclosed) = (_entered + amount, _unclosed + amount);
    }

    function act_sponsor(uint256 amount) external {
        amount = bound(amount, 0, 0.5 ether);
        fees.fund{value: amount}();
        _entered += amount;
    }

    function act_close(uint256 seed) external {
        closeBlock(_closing(seed));
    }

    function act_settle(uint256 seed) external {
        AndeFees.Settlement memory s = settlement(_draw(seed, "count", 4));
        for (uint256 i = 0; i < s.report.refunds.length; ++i) {
            uint256 own = _draw(seed, bytes32(i), type(uint128).max);
            s.report.refunds[i] = AndeFees.Refund(_party(own), uint96(_draw(own, "amount", 0.25 ether)));
            _reported.push(s.report.refunds[i]);
            _refunded += s.report.refunds[i].amount;
        }
        (s.surplusTo, s.reserve) = (SURPLUS_TO, uint128(_draw(seed, "reserve", 1 ether)));
        if (_draw(seed, "collects", 2) == 0) s.payee = _party(_draw(seed, "payee", PARTIES));
        s.payTo = _party(_draw(seed, "payTo", PARTIES));
        elapse(_draw(seed, "time", 1 days));

        (uint256 before, uint256 lastAt) = (paidOut(SURPLUS_TO), fees.surplusAt());
        settleBlock(_closing(seed), s);
        if (paidOut(SURPLUS_TO) == before) return;
        assertLe(paidOut(SURPLUS_TO) + _refunded, _priced, "only priced income becomes surplus");
        assertLe(s.reserve + fees.debt(), fees.available(), "the reserve stays");
        assertLe(lastAt + 1 days, rollupTime, "one surplus payment a day");
    }

    function act_payRefunds() external {
        fees.payRefunds();
    }

    function act_take(uint256 number, bool toL1) external {
        address party = _party(number);
        if (accountOf(party).earned == 0) return;
        VM.prank(party);
        if (toL1) fees.collect(party);
        else fees.withdraw(_wallet(party));
    }

    function check() external view {
        assertEq(address(fees).balance, fees.available() + fees.held() + _unclosed, "J2: the balance covers the books");
        (uint256 held, uint256 debt, uint256 toL1, uint256 onRollup) = (0, 0, paidOut(SURPLUS_TO), 0);
        for (uint256 i = 0; i < PARTIES; ++i) {
            address party = _party(i);
            AndeFees.Account memory it = accountOf(party);
            uint256 received = party.balance + _wallet(party).balance;
            assertEq(it.owed, _owedInOrder(party), "refunds are paid in order");
            assertEq(it.refunds + it.tips, it.owed + it.earned + received + paidOut(party), "everything is paid once");
            (held, debt) = (held + it.earned, debt + it.owed);
            (toL1, onRollup) = (toL1 + paidOut(party), onRollup + received);
        }
        assertEq(fees.held(), held, "held");
        assertEq(fees.debt(), debt, "debt");
        assertEq(fees.refunds(), _refunded, "refunds");
        assertEq(GATE.balance, toL1, "payouts");
        assertEq(address(fees).balance + toL1 + onRollup, _entered, "J2: no ether is created");
        assertTrue(fees.surplus() == int256(_priced) - int256(_refunded + paidOut(SURPLUS_TO)), "surplus");
    }

    /// @dev Sometimes names more than has arrived, which validators would reject.
    function _closing(uint256 seed) private returns (AndeFees.Closing memory sums) {
        uint256 kept = _draw(seed, "kept", _unclosed * 5 / 4 + 1);
        uint256 priced = _draw(seed, "priced", kept * 2 + 1);
        sums = closing(_party(_draw(seed, "recipient", PARTIES)), uint128(kept), uint128(priced));
        _priced += Math.min(priced, Math.min(kept, _unclosed));
        _unclosed = 0;
    }

    /// @dev If refunds are paid in order, the debt consists of the newest ones.
    function _owedInOrder(address party) private view returns (uint256 owed) {
        uint256 debt = fees.debt();
        for (uint256 i = _reported.length; debt != 0; --i) {
            uint256 part = Math.min(_reported[i - 1].amount, debt);
            if (_reported[i - 1].to == party) owed += part;
            debt -= part;
        }
    }

    function _party(uint256 number) private pure returns (address) {
        return [REJECTER, BURNER, poster(0), poster(1), poster(2)][number % PARTIES];
    }

    function _wallet(address party) private pure returns (address payable) {
        return payable(poster(uint160(party)));
    }

    function _draw(uint256 seed, bytes32 purpose, uint256 below) private pure returns (uint256) {
        return uint256(keccak256(abi.encode(seed, purpose))) % below;
    }
}

contract FeesInvariantTest {
    FeesHandler private handler;

    function setUp() external {
        handler = new FeesHandler();
    }

    function targetContracts() external view returns (address[] memory targets) {
        targets = new address[](1);
        targets[0] = address(handler);
    }

    /// R162, R163, R164, R165.
    function invariant_J2_theBooksAddUp() external view {
        handler.check();
    }
}
