// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Committee} from "../../src/bridge/AndeAttesters.sol";
import {CoordinatorMismatch, ParamOutOfBounds, TooEarly, Unauthorized} from "../../src/consensus/AndeErrors.sol";
import {AndeSequencerCoordinator} from "../../src/consensus/AndeSequencerCoordinator.sol";
import {ConsensusDuties} from "../../src/consensus/ConsensusDuties.sol";
import {ConsensusExtension} from "../../src/consensus/ConsensusExtension.sol";
import {ConsensusImplementation} from "../../src/consensus/ConsensusImplementation.sol";
import {RunningChainCoordinator} from "../../src/consensus/RunningChainCoordinator.sol";
import {AndeAdmin} from "../../src/governance/AndeAdmin.sol";
import {ConfigLib} from "../../src/libraries/ConfigLib.sol";
import {TypedDataLib} from "../../src/libraries/TypedDataLib.sol";
import {implementationOf} from "../utils/Genesis.sol";
import {RepairFixture} from "../utils/RepairFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @notice The consensus contract of a later release, which has a new function.
contract LaterConsensus is ConsensusImplementation {
    constructor(address extension) ConsensusImplementation(extension) {}

    function nextId() external view returns (uint32) {
        return _loadRegistry().nextId;
    }
}

/// @title ChainUpgradesTest
/// @notice Upgrades of the consensus contract, its duties and the coordinator.
contract ChainUpgradesTest is RepairFixture {
    /// @dev An implementation that reverts every call.
    address private constant BROKEN = address(0xBAD);

    function setUp() external {
        deployChain();
        VM.etch(BROKEN, hex"5f5ffd");
    }

    function _postUpTo(uint64 forced) private {
        Submission memory s = nextBatch(coordinator.tip().endHeight + 1, "data");
        consume(s, forced);
        certify(s, quorum(s.header.epoch));
        submit(s);
    }

    /// @dev Upgrades all three while a validator exits, one forced transaction is consumed, and two wait.
    function _assertUpgradeKeepsEverything(address coordinatorCode) private {
        enqueueMany(3);
        _postUpTo(1);
        requestExit(4);
        (bytes32 before, uint256 fees) = (stateOfChain(), address(coordinator).balance);
        address code = address(new LaterConsensus(address(new ConsensusExtension(ConfigLib.mainnetFloors()))));
        address duties = address(new ConsensusDuties());
        AndeAdmin.Call[] memory calls = new AndeAdmin.Call[](3);
        calls[0] = AndeAdmin.Call(address(consensus), upgrading(code));
        calls[1] = AndeAdmin.Call(address(consensus), abi.encodeCall(consensus.setDuties, (duties)));
        calls[2] = AndeAdmin.Call(address(coordinator), upgrading(coordinatorCode));
        enact(admin.propose(calls));
        assertTrue(implementationOf(address(consensus)) == code && consensus.duties() == duties, "consensus code");
        assertEq(implementationOf(address(coordinator)), coordinatorCode, "the coordinator's code");
        assertEq(stateOfChain(), before, "the state");
        assertEq(LaterConsensus(address(consensus)).nextId(), 5, "the new function");

        _postUpTo(3);
        VM.prank(account(1));
        coordinator.claimFees(OUTSIDE);
        assertEq(OUTSIDE.balance, fees / 2, "half of the queue's fees");
        finishEpochs(3);
        pass(21 days);
        assertEq(consensus.claimExit(4), STAKE, "the exit");
        assertEq(token.balanceOf(address(consensus)), 3 * STAKE, "the other stakes");
    }

    /// R198.
    function test_upgrade_keepsStakeBatchesAndTheQueue() external {
        _assertUpgradeKeepsEverything(address(new AndeSequencerCoordinator(address(consensus))));
    }

    /// R107, R198.
    function test_upgrade_ofARunningChain_keepsStakeBatchesAndTheQueue() external {
        deployConsensus(nextBridgeAdmin());
        launch(coordinatorProxy(address(new RunningChainCoordinator(address(consensus), 14_400, 7))));
        addBridge();
        assertTrue(coordinator.tip().endHeight == 14_400 && consensus.era() == 7, "the first height and era");
        _assertNobodyInitializes(address(coordinator));
        _assertUpgradeKeepsEverything(address(new RunningChainCoordinator(address(consensus), 14_400, 7)));
    }

    /// R92, R198.
    function test_upgrade_onlyByTheAdmin_andOnlyToCode() external {
        address[4] memory others = [address(this), GUARDIAN, account(1), attester(0)];
        bytes memory input = abi.encodeCall(consensus.setDuties, (BROKEN));
        for (uint256 i = 0; i < others.length; ++i) {
            assertEq(errorAs(others[i], address(consensus), upgrading(BROKEN)), Unauthorized.selector, "consensus");
            assertEq(errorAs(others[i], address(coordinator), upgrading(BROKEN)), Unauthorized.selector, "coordinator");
            assertEq(errorAs(others[i], address(consensus), input), Unauthorized.selector, "duties");
        }
        input = abi.encodeCall(consensus.setDuties, (USER));
        assertEq(errorAs(address(admin), address(consensus), input), ParamOutOfBounds.selector, "duties without code");
    }

    /// R198.
    function test_coordinator_isInitializedOnce() external {
        _assertNobodyInitializes(address(coordinator));
        _assertNobodyInitializes(implementationOf(address(coordinator)));
    }

    function _assertNobodyInitializes(address target) private {
        bytes memory input = abi.encodeCall(AndeSequencerCoordinator.initialize, ());
        assertEq(errorOf(target, input), Unauthorized.selector, "the owner");
        assertEq(errorAs(address(admin), target, input), Unauthorized.selector, "the admin");
    }

    /// R53.
    function test_coordinatorsImplementation_queuesNothing() external {
        address code = implementationOf(address(coordinator));
        VM.expectRevert(abi.encodeWithSelector(CoordinatorMismatch.selector, code));
        AndeSequencerCoordinator(code).enqueueForced{value: 1 ether}("lost");
    }

    /// R198, R199.
    function test_brokenConsensus_isRepairedByTheOwnerAndTheAttesters() external {
        (bytes32 before, address code) = (stateOfChain(), implementationOf(address(consensus)));
        enact(propose(address(consensus), upgrading(BROKEN)));
        uint64 id = propose(address(consensus), upgrading(code));
        bytes memory approving = abi.encodeCall(admin.vote, (id, VALIDATORS, APPROVE));
        assertTrue(errorAs(account(1), address(admin), approving) != 0, "the validators cannot vote");
        decide(id, ATTESTERS, APPROVE);
        pass(14 days);
        admin.execute(id);
        assertEq(stateOfChain(), before, "the state");
        submitTo(2);
    }

    function _deployWithoutABridge() private {
        address deployer = address(0xD0);
        deployConsensus(VM.computeCreateAddress(deployer, 0));
        launch(newCoordinator());
        Committee memory nobody;
        VM.prank(deployer);
        admin = new AndeAdmin(address(consensus), address(0), nobody);
        assertTrue(address(admin.bridge()) == address(0) && address(admin.attesters()) == address(0), "no bridge");
    }

    function _assertValidatorsUpgradeAfter(uint256 delay, address proxy, address code) private {
        uint64 id = propose(proxy, upgrading(code));
        (,, uint256 lapsesAt) = admin.openProposal();
        assertEq(lapsesAt, clock + delay + 28 days, "the lapse");
        (bool ok,) = address(admin).call(abi.encodeCall(admin.vote, (id, ATTESTERS, APPROVE)));
        assertTrue(!ok, "there are no attesters");
        pass(delay - 1);
        assertEq(executionError(id), AndeAdmin.ProposalNotApproved.selector, "the owner alone");
        decide(id, VALIDATORS, APPROVE);
        assertEq(executionError(id), TooEarly.selector, "early");
        pass(1);
        admin.execute(id);
        assertEq(implementationOf(proxy), code, "upgraded");
    }

    /// R203.
    function test_withoutABridge_theValidatorsApprove_andStakeCanLeaveFirst() external {
        _deployWithoutABridge();
        address code = address(new AndeSequencerCoordinator(address(consensus)));
        _assertValidatorsUpgradeAfter(2 days, address(coordinator), code);
        _assertValidatorsUpgradeAfter(93 days, address(consensus), newConsensusCode());
    }

    /// R203.
    function test_withoutABridge_noUpgradeBreaksTheVote() external {
        _deployWithoutABridge();
        uint256 state = VM.snapshotState();
        uint64 id = propose(address(consensus), upgrading(BROKEN));
        decide(id, VALIDATORS, APPROVE);
        pass(93 days);
        assertTrue(executionError(id) != 0, "nobody could repair this");
        VM.revertToState(state);
        id = propose(address(consensus), abi.encodeCall(consensus.setDuties, (BROKEN)));
        decide(id, VALIDATORS, APPROVE);
        pass(93 days);
        assertEq(executionError(id), 0, "the vote does not need the duties");
    }

    /// R52.
    function test_domainSeparator_isThatOfTheProxy() external view {
        bytes32 domain = TypedDataLib.domainSeparator(address(consensus));
        assertEq(consensus.quorumContext(0).domainSeparator, domain, "certificates");
        assertEq(consensus.voteDigest(vote(0, "a")), TypedDataLib.voteDigest(domain, vote(0, "a")), "votes");
    }
}
