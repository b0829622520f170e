// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Ownable2Step} from "@openzeppelin/contracts/access/Ownable2Step.sol";

import {ParamOutOfBounds, Unauthorized} from "../../src/consensus/AndeErrors.sol";
import {AndeSponsor, SponsorTerms} from "../../src/sponsor/AndeSponsor.sol";
import {DelayProof, DelayProofs} from "../../src/sponsor/DelayProofs.sol";
import {SponsorFixture} from "../utils/SponsorFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @title ReenteringCaller
/// @notice Calls the sponsor, and repeats the call when the unused value comes back.
contract ReenteringCaller {
    bytes private _input;
    bytes public secondResult;

    function run(address sponsor, bytes calldata input) external payable {
        _input = input;
        (bool ok,) = sponsor.call{value: msg.value}(input);
        require(ok, "the first call failed");
    }

    receive() external payable {
        // forge-lint: disable-next-line(unchecked-call)
        (, secondResult) = msg.sender.call{value: msg.value}(_input);
    }
}

/// @title SponsorTest
/// @notice Payments from the pot, their limits, and the cost of a call.
contract SponsorTest is SponsorFixture {
    function setUp() external {
        setTime(clock);
        launchWith(4);
        deploySponsor();
        VM.fee(1 gwei);
    }

    /// R189.
    function test_force_queuesTheTransactionAtThePotsExpense() external {
        enqueue("earlier");
        DelayProof memory proof = proofOf(7);
        (uint256 fee, bytes32 txHash) = (FEE + FEE / 64, keccak256(proof.transaction));
        VM.expectEmit(true, true, true, true, address(sponsor));
        emit AndeSponsor.Sponsored(txHash, SENDER, 7, 1, fee, 0);
        assertEq(force(proof, 0), 1, "index");
        bytes32 acc = keccak256(abi.encode(accBefore(1), sponsor, 1, block.number, clock, txHash));
        assertEq(coordinator.forcedEntry(1).acc, acc, "the entry");
        assertEq(coordinator.forcedEntry(1).fee, fee, "fee");
        assertEq(address(sponsor).balance, POT - fee, "pot");

        force(proofOf(8), 1 ether);
        assertEq(USER.balance, 1 ether, "the value comes back");
    }

    /// R189.
    function test_force_verifiesTheProof() external {
        Delay memory d = delayOf(7);
        d.acceptedAtMs += 1;
        _rejects(prove(d), 0, abi.encodeWithSelector(DelayProofs.Premature.selector, 0));
    }

    /// R190.
    function test_force_paysOnceForASenderAndNonce() external {
        bytes memory repeated = abi.encodeWithSelector(AndeSponsor.AlreadySponsored.selector, SENDER, 7);
        DelayProof memory proof = proofOf(7);
        ReenteringCaller caller = new ReenteringCaller();
        VM.deal(address(this), 1 ether);
        caller.run{value: 1 ether}(address(sponsor), abi.encodeCall(sponsor.force, (proof)));
        assertEq(keccak256(caller.secondResult()), keccak256(repeated), "within the refund");
        assertTrue(sponsor.isSponsored(SENDER, 7) && !sponsor.isSponsored(USER, 7), "recorded by sender");
        sponsor.verify(proof);
        _rejects(proof, 0, repeated);
        pass(DAY);
        _rejects(proofOf(7), 0, repeated);
    }

    /// R191.
    function test_force_paysAtMostTheFeeCeiling() external {
        enqueueMany(64);
        force(proofOf(7), 0);
        _rejects(proofOf(8), 0, _notCovered(MAX_FEE + FEE / 64, MAX_FEE));
    }

    /// R191.
    function test_force_paysAtMostTheDailyLimit() external {
        for (uint64 nonce = 0; nonce < 5; ++nonce) {
            assertEq(sponsor.available(), DAILY_LIMIT - nonce * FEE, "available");
            force(proofOf(nonce), 0);
            consumeQueue();
        }
        setTime((clock / DAY + 1) * DAY - 1);
        _rejects(proofOf(5), 0, _notCovered(FEE, 0));
        pass(1);
        force(proofOf(5), 0);
        assertEq(sponsor.available(), DAILY_LIMIT - FEE, "the next day");
    }

    /// R191.
    function test_force_neverTakesTheFeeFromTheCallersValue() external {
        sponsor.withdraw(RELAY, POT - FEE + 1);
        assertEq(sponsor.available(), FEE - 1, "available");
        _rejects(proofOf(7), 1 ether, _notCovered(FEE, FEE - 1));
    }

    /// R192.
    /// @dev The caller is also the validator that gets the fee, and L1 refunds it a fifth of the gas.
    function testFuzz_validator_neverProfits(uint256 baseFee, uint8 waiting) external {
        baseFee = bound(baseFee, 0, 0.5 gwei);
        VM.fee(baseFee);
        enqueueMany(waiting % 4);
        (,,, uint256 fee) = coordinator.forcedState();
        uint256 othersFees = address(coordinator).balance;
        (bytes memory input, uint256 value) = (abi.encodeCall(sponsor.force, (proofOf(7))), sponsor.maxSurcharge());
        VM.deal(USER, value);
        VM.prank(USER, USER);
        uint256 gas = gasleft();
        (bool ok,) = address(sponsor).call{value: value}(input);
        gas -= gasleft();
        assertTrue(ok, "maxSurcharge suffices");
        consumeQueue();

        (uint256 surcharge, uint256 gain) = (value - USER.balance, coordinator.feesOf(account(1)) - othersFees / 2);
        assertEq(gain, fee / 2, "the validator's share");
        assertLe(gain, surcharge + gas * 4 / 5 * baseFee, "no profit");
        assertTrue(surcharge == 0 || surcharge + gas / 2 * baseFee <= gain, "the gas lowers the surcharge");
        assertEq(address(sponsor).balance, POT - fee + surcharge, "the surcharge stays in the pot");
    }

    /// R192.
    function test_freeGas_needsHalfOfTheFee() external {
        VM.fee(0);
        _rejects(proofOf(7), FEE / 2 - 1, abi.encodeWithSelector(AndeSponsor.SurchargeRequired.selector, FEE / 2));
        force(proofOf(7), FEE / 2);
        assertEq(USER.balance, 0, "nothing comes back");
        assertEq(sponsor.maxSurcharge(), MAX_FEE / 2, "maxSurcharge");
    }

    /// R192.
    function test_gas_countsOnlyInADirectCallOfAnAccountWithoutCode() external {
        DelayProof memory proof = proofOf(7);
        bytes memory required = abi.encodeWithSelector(AndeSponsor.SurchargeRequired.selector, FEE / 2);
        // A contract has no code while its constructor runs.
        VM.prank(USER, RELAY);
        VM.expectRevert(required);
        sponsor.force(proof);
        // An account with an EIP-7702 delegation can make several calls in its own transaction.
        VM.etch(USER, hex"00");
        _rejects(proof, 0, required);
    }

    /// R193.
    function test_pot_takesGiftsAndPaysOutOnlyToTheCurrentOwner() external {
        VM.deal(USER, 1 ether);
        VM.expectEmit(true, true, true, true, address(sponsor));
        emit AndeSponsor.Funded(USER, 1 ether);
        VM.prank(USER);
        (bool ok,) = address(sponsor).call{value: 1 ether}("");
        assertTrue(ok, "funded");
        VM.prank(USER);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, USER));
        sponsor.withdraw(USER, 1);

        Ownable2Step(address(consensus)).transferOwnership(RELAY);
        VM.prank(RELAY);
        Ownable2Step(address(consensus)).acceptOwnership();
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, address(this)));
        sponsor.withdraw(USER, 1);
        VM.expectEmit(true, true, true, true, address(sponsor));
        emit AndeSponsor.Withdrawn(SENDER, POT + 1 ether);
        VM.prank(RELAY);
        sponsor.withdraw(SENDER, POT + 1 ether);
        assertEq(SENDER.balance, POT + 1 ether, "withdrawn");
    }

    /// R194.
    function test_terms_areCheckedAndPublished() external {
        assertEq(keccak256(abi.encode(sponsor.terms())), keccak256(abi.encode(productionTerms())), "terms");
        assertEq(sponsor.consensus(), address(consensus), "consensus");
        _rejectsTerms(SponsorTerms(0, 1, 1, 10_000, 9, 9), "delay", 1, type(uint32).max);
        _rejectsTerms(SponsorTerms(1, 0, 1, 10_000, 9, 9), "delayBlocks", 1, type(uint32).max);
        _rejectsTerms(SponsorTerms(1, 1, 0, 10_000, 9, 9), "maxAge", 1, type(uint32).max);
        _rejectsTerms(SponsorTerms(1, 1, 1, 10_001, 9, 9), "minCostBps", 0, 10_000);
        _rejectsTerms(SponsorTerms(1, 1, 1, 10_000, 10, 9), "maxFee", 0, 9);
    }

    /// @notice Deploys a sponsor in a call of its own, whose revert a test can expect.
    function deployWith(SponsorTerms calldata terms) external {
        new AndeSponsor(address(consensus), terms);
    }

    function _rejectsTerms(SponsorTerms memory terms, bytes32 name, uint256 min, uint256 max) private {
        VM.expectRevert(abi.encodeWithSelector(ParamOutOfBounds.selector, name, min, max));
        this.deployWith(terms);
    }

    function _rejects(DelayProof memory proof, uint256 value, bytes memory reason) private {
        VM.expectRevert(reason);
        force(proof, value);
    }

    function _notCovered(uint256 fee, uint256 limit) private pure returns (bytes memory) {
        return abi.encodeWithSelector(AndeSponsor.FeeNotCovered.selector, fee, limit);
    }
}
