// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";

import {
    AlreadyLaunched,
    AlreadyRegistered,
    NotAllowed,
    NotLaunched,
    NotRemovable,
    RemovalNotOpen,
    RemovalNotReady,
    SuccessorNeeded,
    Unauthorized
} from "../../src/consensus/AndeErrors.sol";
import {ConsensusConfig, RemovalView, SetMember, ValidatorStatus} from "../../src/consensus/AndeTypes.sol";
import {DutiesFixture} from "../utils/DutiesFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @title RemovalsTest
/// @notice A permissioned chain whose four seats are taken. Its owner removes validator 4, and account 5 may succeed it.
contract RemovalsTest is DutiesFixture {
    uint32 private constant TARGET = 4;
    uint256 private constant NEWCOMER = 5;

    address private successor;

    function setUp() external {
        setTime(clock);
        deploy();
        ConsensusConfig memory config = consensus.config();
        (config.minValidators, config.maxValidators, config.permissioned) = (4, 4, true);
        consensus.configure(config);
        deployCoordinator();
        for (uint256 i = 1; i <= NEWCOMER; ++i) {
            consensus.setAllowed(account(i), true);
            if (i < NEWCOMER) register(i, STAKE);
        }
        successor = account(NEWCOMER);
        submitTo(1);
        pass(1 hours);
    }

    /// R240.
    function test_requestRemoval_onlyByTheOwnerAndForACandidate() external {
        VM.expectRevert(abi.encodeWithSelector(Ownable.OwnableUnauthorizedAccount.selector, USER));
        VM.prank(USER);
        consensus.requestRemoval(TARGET, successor);
        VM.expectRevert(abi.encodeWithSelector(NotRemovable.selector, 9));
        consensus.requestRemoval(9, successor);
        address member = account(1);
        VM.expectRevert(abi.encodeWithSelector(AlreadyRegistered.selector, member));
        consensus.requestRemoval(TARGET, member);

        bytes32 before = untouchable();
        consensus.requestRemoval(TARGET, successor);
        assertEq(untouchable(), before, "a request alone changes nothing");
        RemovalView memory open = consensus.removal();
        assertTrue(open.number == 1 && open.id == TARGET && open.successor == successor, "the request");
        assertTrue(open.deadline == clock + DAY && !open.confirmed && !open.ready, "its state");
    }

    /// R240.
    function test_cancelRemoval_closesTheRequest() external {
        _requestAndWait(successor);
        VM.expectRevert(abi.encodeWithSelector(Ownable.OwnableUnauthorizedAccount.selector, USER));
        VM.prank(USER);
        consensus.cancelRemoval();
        consensus.cancelRemoval();
        _assertClosed();
    }

    /// R240.
    function test_openRegistration_endsAllRemovals() external {
        _requestAndWait(address(0));
        consensus.disablePermissioned();
        _assertClosed();
        VM.expectRevert(abi.encodeWithSelector(NotRemovable.selector, TARGET));
        consensus.requestRemoval(TARGET, address(0));
    }

    /// R241.
    function test_silentValidator_isRemovableWithTheFirstBatchAfterADay() external {
        consensus.requestRemoval(TARGET, successor);
        pass(DAY - 1);
        _postBatch();
        _assertNotReady();
        // Without a batch, all validators may be down, or L1 may be out of their reach.
        pass(12 hours);
        _assertNotReady();
        _postBatch();
        register(NEWCOMER, STAKE);
        assertEq(statusOf(TARGET), uint8(ValidatorStatus.Exiting), "removed");
    }

    /// R241. R92.
    function testFuzz_validatorThatConfirms_isNeverRemovedByTheOwnerAlone(uint256 delay) external {
        consensus.requestRemoval(TARGET, successor);
        // A late confirmation counts too.
        pass(delay % (2 * DAY));
        _postBatch();
        _confirm(TARGET);
        pass(2 * DAY);
        _postBatch();
        assertTrue(consensus.removal().confirmed, "confirmed");
        _assertNotReady();
    }

    /// R241.
    function test_confirmation_isDueOncePerRequestAndOnlyFromItsValidator() external {
        consensus.requestRemoval(TARGET, successor);
        address other = account(1);
        VM.expectRevert(AlreadyLaunched.selector);
        VM.prank(other);
        consensus.confirmPresence(1);
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, other));
        VM.prank(other);
        consensus.confirmPresence(TARGET);
        _confirm(TARGET);
        address target = account(TARGET);
        VM.expectRevert(AlreadyLaunched.selector);
        VM.prank(target);
        consensus.confirmPresence(TARGET);

        pass(1);
        _requestAndWait(successor);
        assertTrue(consensus.removal().ready, "the earlier confirmation does not count");
    }

    /// R242.
    function test_quorum_removesAValidatorThatConfirms() external {
        consensus.requestRemoval(TARGET, successor);
        _confirm(TARGET);
        _approve(1, 1);
        _approve(2, 1);
        _approve(2, 1);
        RemovalView memory open = consensus.removal();
        assertTrue(open.approvedWeight == 2000 && open.neededWeight == 2667, "weights");
        _assertNotReady();
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, address(this)));
        consensus.approveRemoval(3, 1);
        _approve(3, 1);
        register(NEWCOMER, STAKE);
        assertEq(statusOf(TARGET), uint8(ValidatorStatus.Exiting), "removed");
    }

    /// R242.
    function test_approvals_countForOneRequestAndWhileTheirValidatorStays() external {
        consensus.requestRemoval(3, successor);
        _approveByQuorum(1);
        consensus.requestRemoval(TARGET, successor);
        assertEq(consensus.removal().approvedWeight, 0, "approvals of the replaced request");
        address member = account(1);
        VM.expectRevert(RemovalNotOpen.selector);
        VM.prank(member);
        consensus.approveRemoval(1, 1);

        _approveByQuorum(2);
        requestExit(1);
        _assertNotReady();
    }

    /// R241. R242.
    function test_halt_suspendsRemovals() external {
        _requestAndWait(successor);
        _approveByQuorum(1);
        pass(DAY);
        consensus.declareHalt();
        _assertNotReady();
        VM.expectRevert(NotLaunched.selector);
        consensus.requestRemoval(TARGET, successor);
    }

    /// R243.
    function test_successor_takesTheSeatInTheSameEpoch() external {
        _requestAndWait(successor);
        VM.expectRevert(SuccessorNeeded.selector);
        consensus.completeRemoval();
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, address(this)));
        consensus.onSuccessor();
        finishEpoch();
        // The set is full and the stakes are equal, so an eviction would fail.
        uint32 id = register(NEWCOMER, STAKE);
        _assertClosed();
        uint64 first = viewOf(id).joinEpoch;
        assertEq(viewOf(TARGET).lastDutyEpoch + 1, first, "the epoch of both changes");
        finishEpochs(2);
        for (uint64 epoch = 0; epoch <= consensus.lastFrozenEpoch(); ++epoch) {
            SetMember[] memory members = consensus.getValidatorSet(epoch);
            assertEq(members.length, 4, "seats");
            assertEq(members[3].id, epoch < first ? TARGET : id, "the fourth seat");
        }
    }

    /// R243.
    function test_successor_ofAValidatorThatLeft_registersAtOnce() external {
        consensus.requestRemoval(TARGET, successor);
        requestExit(TARGET);
        _assertClosed();
        assertEq(register(NEWCOMER, STAKE), 5, "registered");
    }

    /// R243.
    function test_removalWithoutSuccessor_leavesMinValidators() external {
        _requestAndWait(address(0));
        VM.expectRevert(SuccessorNeeded.selector);
        consensus.completeRemoval();
        consensus.setParam("minValidators", 3);
        finishEpoch();
        consensus.requestRemoval(TARGET, successor);
        _approveByQuorum(2);
        VM.expectRevert(SuccessorNeeded.selector);
        consensus.completeRemoval();
        consensus.requestRemoval(TARGET, address(0));
        VM.expectRevert(abi.encodeWithSelector(RemovalNotReady.selector, TARGET));
        consensus.completeRemoval();
        _approveByQuorum(3);
        VM.prank(USER);
        consensus.completeRemoval();
        finishEpoch();
        assertEq(consensus.getValidatorSet(consensus.lastFrozenEpoch()).length, 3, "seats");
    }

    /// R244.
    function test_removedValidator_getsItsStakeAndNeedsANewPermission() external {
        _requestAndWait(successor);
        register(NEWCOMER, STAKE);
        finishEpochs(3);
        setTime(consensus.unlockTime(TARGET));
        assertEq(consensus.claimExit(TARGET), STAKE, "paid");
        address owner = account(TARGET);
        assertEq(token.balanceOf(owner), STAKE, "the whole stake");
        VM.expectRevert(abi.encodeWithSelector(NotAllowed.selector, owner));
        VM.prank(owner);
        consensus.registerValidator(keccak256("peer"), ENDPOINT, STAKE);
    }

    function _requestAndWait(address successor_) private {
        consensus.requestRemoval(TARGET, successor_);
        pass(DAY);
        _postBatch();
    }

    function _postBatch() private {
        submitTo(coordinator.tip().endHeight + 1);
    }

    function _confirm(uint32 id) private {
        VM.prank(account(id));
        consensus.confirmPresence(id);
    }

    function _approve(uint32 id, uint32 number) private {
        VM.prank(account(id));
        consensus.approveRemoval(id, number);
    }

    function _approveByQuorum(uint32 number) private {
        for (uint32 id = 1; id <= 3; ++id) {
            _approve(id, number);
        }
    }

    function _assertNotReady() private {
        assertTrue(!consensus.removal().ready, "not ready");
        fund(successor, STAKE);
        VM.expectRevert(abi.encodeWithSelector(RemovalNotReady.selector, TARGET));
        VM.prank(successor);
        consensus.registerValidator(keccak256("peer"), ENDPOINT, STAKE);
    }

    function _assertClosed() private {
        assertEq(consensus.removal().id, 0, "no open removal");
        VM.expectRevert(RemovalNotOpen.selector);
        consensus.completeRemoval();
    }
}
