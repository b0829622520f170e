// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Ownable, Ownable2Step} from "@openzeppelin/contracts/access/Ownable2Step.sol";
import {Address} from "@openzeppelin/contracts/utils/Address.sol";

import {ParamOutOfBounds, TooEarly, Unauthorized} from "../../src/consensus/AndeErrors.sol";
import {AndeAdmin} from "../../src/governance/AndeAdmin.sol";
import {ProposalFixture} from "../utils/ProposalFixture.sol";
import {Recipient} from "../utils/Recipient.sol";
import {VM} from "../utils/Vm.sol";

/// @title ProposalsTest
/// @notice The owner's proposals, and the votes of the validators and the attesters.
contract ProposalsTest is ProposalFixture {
    bytes4 private constant NOT_OPEN = AndeAdmin.ProposalNotOpen.selector;
    bytes4 private constant NOT_APPROVED = AndeAdmin.ProposalNotApproved.selector;

    /// @dev Counts the admin's calls.
    Recipient private target;
    uint64 private id;

    function setUp() external {
        deployBridge();
        deposit(INSIDE, 1 ether);
        target = new Recipient();
        id = propose(address(target), "");
    }

    function _calls(uint256 count) private view returns (AndeAdmin.Call[] memory calls) {
        calls = new AndeAdmin.Call[](count);
        for (uint256 i = 0; i < count; ++i) {
            calls[i].target = address(target);
        }
    }

    function _voteError(address voter, AndeAdmin.Party party) private returns (bytes4) {
        return errorAs(voter, address(admin), abi.encodeCall(admin.vote, (id, party, APPROVE)));
    }

    function _count(AndeAdmin.Party party, AndeAdmin.Vote choice) private view returns (uint256 count) {
        (count,) = admin.tally(id, party, choice);
    }

    function _dueAt() private view returns (uint256 dueAt) {
        (, dueAt,) = admin.openProposal();
    }

    function _assertExecutesFrom(uint256 due) private {
        assertEq(_dueAt(), due, "due");
        setTime(due - 1);
        assertEq(executionError(id), TooEarly.selector, "a second early");
        pass(1);
        assertEq(errorAs(USER, address(admin), abi.encodeCall(admin.execute, (id))), 0, "by anyone");
        assertEq(target.acted(), 1, "the call was made");
        _assertClosed();
    }

    function _assertClosed() private {
        (AndeAdmin.Proposal memory proposal, uint256 dueAt, uint256 lapsesAt) = admin.openProposal();
        assertEq(proposal.id + proposal.calls.length + dueAt + lapsesAt, 0, "no open proposal");
        assertEq(executionError(id), NOT_OPEN, "execute");
        assertEq(_voteError(attester(0), ATTESTERS), NOT_OPEN, "vote");
        assertEq(errorOf(address(admin), abi.encodeCall(admin.withdraw, (id))), NOT_OPEN, "withdraw");
    }

    /// R199.
    function test_proposeAndWithdraw_onlyByTheOwner() external {
        (bytes memory proposing, bytes memory withdrawing) =
            (abi.encodeCall(admin.propose, (_calls(1))), abi.encodeCall(admin.withdraw, (id)));
        address[3] memory others = [GUARDIAN, account(1), attester(0)];
        for (uint256 i = 0; i < others.length; ++i) {
            assertEq(errorAs(others[i], address(admin), proposing), Unauthorized.selector, "propose");
            assertEq(errorAs(others[i], address(admin), withdrawing), Unauthorized.selector, "withdraw");
        }
        Ownable(address(consensus)).transferOwnership(USER);
        VM.prank(USER);
        Ownable2Step(address(consensus)).acceptOwnership();
        assertEq(errorOf(address(admin), proposing), Unauthorized.selector, "the former owner");
        decide(id, ATTESTERS, APPROVE);
        assertEq(errorAs(USER, address(admin), withdrawing), 0, "the new owner");
        pass(14 days);
        (, uint256 dueAt,) = admin.openProposal();
        assertTrue(dueAt == 0 && executionError(id) == NOT_OPEN, "withdrawn");
    }

    /// R199.
    function test_proposal_hasOneToSixteenCalls() external {
        for (uint256 count = 0; count <= 17; count += 17) {
            VM.expectRevert(abi.encodeWithSelector(ParamOutOfBounds.selector, bytes32("calls"), 1, 16));
            admin.propose(_calls(count));
        }
        AndeAdmin.Call[] memory calls = _calls(16);
        calls[15].data = abi.encodeCall(target.receiveMessage, (0, "", "last"));
        VM.expectEmit(true, true, true, true, address(admin));
        emit AndeAdmin.Proposed(2, calls);
        admin.propose(calls);
        (AndeAdmin.Proposal memory proposal,, uint256 lapsesAt) = admin.openProposal();
        assertTrue(proposal.id == 2 && proposal.proposedAt == clock && lapsesAt == clock + 30 days, "number and times");
        assertEq(keccak256(abi.encode(proposal.calls)), keccak256(abi.encode(calls)), "calls");
        enact(2);
        assertEq(target.acted(), 16, "all were made");
    }

    /// R199.
    function test_proposal_replacesThePreviousOne_withItsVotesAndItsTime() external {
        decide(id, VALIDATORS, APPROVE);
        decide(id, ATTESTERS, APPROVE);
        pass(14 days);
        uint64 replaced = id;
        id = propose(address(target), "");
        assertEq(executionError(replaced), NOT_OPEN, "the previous one");
        assertEq(executionError(id + 1), NOT_OPEN, "the next one");
        assertEq(_count(VALIDATORS, APPROVE) + _count(ATTESTERS, APPROVE), 0, "no votes");
        assertEq(executionError(id), NOT_APPROVED, "no approvals");
        decide(id, ATTESTERS, APPROVE);
        _assertExecutesFrom(clock + 14 days);
    }

    /// R199.
    function test_execute_afterTwoDays_withBothApprovals() external {
        uint256 due = clock + 2 days;
        pass(DAY);
        decide(id, VALIDATORS, APPROVE);
        decide(id, ATTESTERS, APPROVE);
        _assertExecutesFrom(due);
    }

    /// R199.
    function test_execute_afterFourteenDays_withTheValidatorsAlone() external {
        decide(id, VALIDATORS, APPROVE);
        _assertExecutesFrom(clock + 14 days);
    }

    /// R199.
    function test_execute_afterFourteenDays_withTheAttestersAlone() external {
        decide(id, ATTESTERS, APPROVE);
        _assertExecutesFrom(clock + 14 days);
    }

    /// R199.
    function test_partyWithMoreVetoesThanApprovals_isNotAbsent() external {
        for (uint8 i = 0; i < 2; ++i) {
            id = propose(address(target), "");
            AndeAdmin.Party party = AndeAdmin.Party(i);
            (address one, address other) = party == VALIDATORS ? (account(1), account(2)) : (attester(0), attester(1));
            decide(id, AndeAdmin.Party(1 - i), APPROVE);
            pass(14 days);
            voteAs(one, id, party, VETO);
            assertTrue(admin.opposes(id, party) && executionError(id) == NOT_APPROVED, "one veto among silent members");
            voteAs(other, id, party, APPROVE);
            assertTrue(!admin.opposes(id, party) && executionError(id) == 0, "as many approvals");
        }
    }

    /// R199.
    function test_approval_doesNotCount_whileItsPartyOpposes() external {
        id = propose(address(bridge), upgrading(bridgeCode.bridge));
        decide(id, VALIDATORS, APPROVE);
        address[] memory validators = consensus.getActiveValidators();
        voteAs(validators[0], id, VALIDATORS, VETO);
        voteAs(validators[1], id, VALIDATORS, VETO);
        pass(14 days);
        assertEq(executionError(id), AndeAdmin.ProposalNotApproved.selector, "two vetoes, one approval");
        decide(id, ATTESTERS, APPROVE);
        assertEq(executionError(id), AndeAdmin.ProposalNotApproved.selector, "with the attesters");
        voteAs(validators[1], id, VALIDATORS, APPROVE);
        assertEq(executionError(id), 0, "one veto, two approvals");
    }

    /// R199.
    function test_execute_neverWithMinoritiesAlone() external {
        voteAs(account(1), id, VALIDATORS, APPROVE);
        voteAs(account(2), id, VALIDATORS, APPROVE);
        voteAs(attester(0), id, ATTESTERS, APPROVE);
        pass(30 days - 1);
        assertEq(_dueAt(), 0, "never due");
        assertEq(executionError(id), NOT_APPROVED, "on the last day");
    }

    /// R199.
    function test_execute_afterTheEnd_needsTheAttesters() external {
        pass(80 days);
        id = propose(address(target), "");
        uint256 due = clock + 14 days;
        decide(id, VALIDATORS, APPROVE);
        assertEq(_dueAt(), due, "before the end");
        setTime(due);
        bridge.end();
        assertEq(executionError(id), NOT_APPROVED, "the validators alone");
        id = propose(address(target), "");
        decide(id, ATTESTERS, APPROVE);
        _assertExecutesFrom(clock + 14 days);
    }

    /// R199.
    function test_execute_afterARelaunch_needsTheAttestersOrTheirRecord() external {
        pass(DAY);
        consensus.declareHalt();
        relaunch();
        decide(id, VALIDATORS, APPROVE);
        pass(14 days);
        assertEq(executionError(id), NOT_APPROVED, "validators that the owner may have seated");
        record(post(0));
        assertEq(executionError(id), 0, "the attesters have signed a batch of these validators");
    }

    /// R200.
    function test_validatorsWithoutStake_haveNoVote() external {
        requestExit(1);
        pass(60 days);
        id = propose(address(target), "");
        voteAs(account(1), id, VALIDATORS, APPROVE);
        assertEq(_count(VALIDATORS, APPROVE), 1000, "while its stake is bonded");
        VM.prank(account(1));
        consensus.claimExit(1);
        assertEq(_count(VALIDATORS, APPROVE), 0, "after it has left with its stake");
    }

    /// R199.
    function test_proposal_lapsesAfterThirtyDays() external {
        decide(id, ATTESTERS, APPROVE);
        pass(30 days - 1);
        uint256 state = VM.snapshotState();
        assertEq(executionError(id), 0, "in its last second");
        VM.revertToState(state);
        pass(1);
        _assertClosed();
    }

    /// R199.
    function test_calls_failTogether_andCanBeTriedAgain() external {
        AndeAdmin.Call[] memory calls = _calls(2);
        calls[1].target = OUTSIDE;
        id = admin.propose(calls);
        decide(id, ATTESTERS, APPROVE);
        pass(14 days);
        assertEq(executionError(id), Address.AddressEmptyCode.selector, "a target without code");
        assertEq(target.acted(), 0, "the first call is undone");
        VM.etch(OUTSIDE, hex"00");
        assertEq(executionError(id), 0, "the second attempt");
        assertEq(target.acted(), 1, "the first call");
    }

    /// R199.
    function test_execute_cannotBeReentered() external {
        target.behave(Recipient.Manner.Reenters, abi.encodeCall(admin.execute, (id)));
        enact(id);
        assertEq(target.acted(), 1, "once");
    }

    /// R200.
    function test_vote_onlyByMembersOfThatParty() external {
        register(5, STAKE);
        address[4] memory strangers = [address(this), GUARDIAN, account(5), attester(3)];
        for (uint256 i = 0; i < strangers.length; ++i) {
            assertEq(_voteError(strangers[i], VALIDATORS), Unauthorized.selector, "no validator");
            assertEq(_voteError(strangers[i], ATTESTERS), Unauthorized.selector, "no attester");
        }
        assertEq(_voteError(attester(0), VALIDATORS), Unauthorized.selector, "an attester");
        assertEq(_voteError(account(1), ATTESTERS), Unauthorized.selector, "a validator");
    }

    /// R200.
    function test_validators_needMoreThanTwoThirdsOfTheWeight() external {
        fund(account(1), 2 * STAKE);
        VM.prank(account(1));
        consensus.topUp(1, 2 * STAKE);
        voteAs(account(1), id, VALIDATORS, APPROVE);
        assertEq(_count(VALIDATORS, APPROVE), 1000, "new stake has no weight in the running epoch");
        finishEpochs(3);
        voteAs(account(2), id, VALIDATORS, APPROVE);
        voteAs(account(2), id, VALIDATORS, APPROVE);
        (uint256 count, uint256 needed) = admin.tally(id, VALIDATORS, APPROVE);
        assertTrue(count == 4000 && needed == 4001 && _dueAt() == 0, "exactly two thirds");
        VM.expectEmit(true, true, true, true, address(admin));
        emit AndeAdmin.Approved(id, VALIDATORS);
        voteAs(account(3), id, VALIDATORS, APPROVE);
        (AndeAdmin.Proposal memory proposal,,) = admin.openProposal();
        assertTrue(proposal.validatorsApproved && !proposal.attestersApproved, "approved by the validators");
    }

    /// R200.
    function test_validator_votesWithItsOwner_orElseWithItsKey() external {
        rotate(1, 11);
        voteAs(account(11), id, VALIDATORS, APPROVE);
        assertEq(_count(VALIDATORS, APPROVE), 1000, "the key");
        voteAs(account(1), id, VALIDATORS, APPROVE);
        assertEq(_count(VALIDATORS, APPROVE), 1000, "both count once");
        voteAs(account(1), id, VALIDATORS, VETO);
        assertTrue(_count(VALIDATORS, APPROVE) == 0 && _count(VALIDATORS, VETO) == 1000, "the owner overrules it");
        voteAs(account(1), id, VALIDATORS, AndeAdmin.Vote.None);
        assertEq(_count(VALIDATORS, APPROVE), 1000, "the key again");
        finishEpochs(3);
        rotate(1, 12);
        assertEq(_count(VALIDATORS, APPROVE), 0, "a replaced key");
        assertEq(_voteError(account(11), VALIDATORS), Unauthorized.selector, "its vote");
    }

    /// R200.
    function test_votesOfFormerMembers_doNotCount() external {
        voteAs(attester(0), id, ATTESTERS, APPROVE);
        VM.prank(attester(0));
        attesters.rotate(attester(3), ENDPOINT);
        voteAs(attester(3), id, ATTESTERS, APPROVE);
        assertTrue(_count(ATTESTERS, APPROVE) == 1 && _dueAt() == 0, "a seat has one vote");

        voteAs(account(4), id, VALIDATORS, APPROVE);
        requestExit(4);
        post(0);
        assertEq(_count(VALIDATORS, APPROVE), 1000, "a member of the running epoch");
        finishEpochs(3);
        (uint256 count, uint256 needed) = admin.tally(id, VALIDATORS, APPROVE);
        assertTrue(count == 0 && needed == 2001, "a validator that has left");
    }

    /// R200.
    function test_veto_ofEitherParty_endsEvenAProposalThatIsDue() external {
        for (uint8 party = 0; party < 2; ++party) {
            id = propose(address(target), "");
            decide(id, VALIDATORS, APPROVE);
            decide(id, ATTESTERS, APPROVE);
            pass(2 days);
            decide(id, AndeAdmin.Party(party), VETO);
            _assertClosed();
        }
    }

    /// R200.
    function test_retractedVotes_decideNothing() external {
        voteAs(attester(0), id, ATTESTERS, APPROVE);
        voteAs(attester(0), id, ATTESTERS, AndeAdmin.Vote.None);
        assertEq(_dueAt(), 0, "members without a vote approve nothing");
        voteAs(attester(1), id, ATTESTERS, APPROVE);
        assertEq(_dueAt(), 0, "the retracted vote does not count");
        voteAs(attester(2), id, ATTESTERS, APPROVE);
        voteAs(attester(2), id, ATTESTERS, VETO);
        assertTrue(admin.voteOf(id, ATTESTERS, attester(2)) == VETO, "the last vote");
        assertEq(_dueAt(), clock + 14 days, "the party's approval stays");
    }

    /// R200.
    function test_votes_duringAStrikeAndAPause() external {
        strike(0);
        VM.prank(GUARDIAN);
        consensus.pause(3);
        decide(id, VALIDATORS, APPROVE);
        decide(id, ATTESTERS, APPROVE);
        _assertExecutesFrom(clock + 2 days);
    }

    /// R200.
    function test_duringAHalt_candidatesVetoWithTheirStake_butCannotApprove() external {
        requestExit(4);
        pass(DAY);
        consensus.declareHalt();
        register(5, 3 * STAKE);
        assertEq(_voteError(account(4), VALIDATORS), Unauthorized.selector, "no longer a candidate");
        assertEq(_voteError(account(5), VALIDATORS), 0, "a new candidate");
        assertEq(_count(VALIDATORS, APPROVE), 3000, "its stake");
        decide(id, VALIDATORS, APPROVE);
        assertEq(_dueAt(), 0, "the candidates have not approved");
        decide(id, ATTESTERS, APPROVE);
        assertEq(_dueAt(), clock + 13 days, "the attesters have");
        decide(id, VALIDATORS, VETO);
        _assertClosed();
    }
}
