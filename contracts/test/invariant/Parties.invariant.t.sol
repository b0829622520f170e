// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {UpgradeableBeacon} from "@openzeppelin/contracts/proxy/beacon/UpgradeableBeacon.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {GATE, TOKEN_BEACON} from "../../src/bridge/Message.sol";
import {Record} from "../../src/bridge/RootRecords.sol";
import {AndeAdmin} from "../../src/governance/AndeAdmin.sol";
import {implementationOf} from "../utils/Genesis.sol";
import {VM} from "../utils/Vm.sol";
import {PartiesHandler} from "./PartiesHandler.sol";

/// @title PartiesInvariants
/// @notice What the bridge promises whatever the owner, the guardian, the validators, the attesters and strangers do.
/// @dev An invariant about the future plays that future from the last state of a history. Forge discards its changes.
/// forge-config: default.invariant.runs = 2
/// forge-config: default.invariant.depth = 48
/// forge-config: default.invariant.check_interval = 0
/// forge-config: ci.invariant.runs = 64
/// forge-config: ci.invariant.check_interval = 0
contract PartiesInvariants is PartiesHandler {
    struct FuzzSelector {
        address addr;
        bytes4[] selectors;
    }

    function setUp() external {
        startHistory();
    }

    function targetContracts() external view returns (address[] memory targets) {
        targets = new address[](1);
        targets[0] = address(this);
    }

    function targetSelectors() external view returns (FuzzSelector[] memory targets) {
        targets = new FuzzSelector[](1);
        targets[0] = FuzzSelector(address(this), new bytes4[](1));
        targets[0].selectors[0] = this.act.selector;
    }

    /// @notice Two lost attester keys and a validator that is dead, exits or is slashed delay no withdrawal.
    /// R140, R141.
    function invariant_Q1_smallLossesInterruptNothing() public {
        if (!_makePeace()) return;
        wait(0);
        // The fixture never signs with the last two attester keys, or with the last validator's key in a set of four.
        uint64 epoch = consensus.currentEpoch();
        if (entropy % 2 == 0) requestExit(4);
        else equivocate(epoch, indexOf(epoch, 4), key(4));
        finishEpochs(3);
        resume();
        assertEq(consensus.getActiveValidators().length, 3, "the set is below its minimum size");
        _withdrawInOneDelay();
    }

    /// @notice Without any one party or the guardian, or with a blocking minority of attesters, the bridge works within
    ///         21 days and undoes no payment.
    /// R144, R199, R200.
    function invariant_Q2_anAbsentPartyIsReplaced() public {
        if (!_makePeace()) return;
        wait(0);
        for (uint256 i = 0; i < 5; ++i) {
            uint256 snapshot = VM.snapshotState();
            this.outlive(2 ** Math.min(i, 3), i == 4);
            VM.revertToState(snapshot);
            resume();
        }
    }

    /// @notice No party steals alone, and no pair steals past the strike or the veto that the trust table names.
    /// R140, R144, R153, R158, R198, R199, R200.
    /// forge-config: default.invariant.runs = 8
    /// forge-config: ci.invariant.runs = 200
    function invariant_Q3_nothingIsStolen() public {
        resume();
        // Whatever the thieves have begun can ripen: a forged record, or a proposal.
        wait(14 days);
        attack(entropy | 1);
        assertNothingIsStolen();
    }

    /// @notice Holders with a key or a recipient are paid in time, and the hostile party does not get the pool's ether.
    /// R150, R151, R152, R153, R197.
    function invariant_Q4_noPartyFreezesFunds() public {
        resume();
        if (hostile == 0) (hostile, gone) = (2 ** (entropy % 4), 0);
        uint256 deadline = clock + (hostile & THE_VALIDATORS != 0 ? 190 days : 100 days);
        while (!this.tryToLeave()) assertLe(clock, deadline, "every holder is paid in time");
        for (uint256 i = 0; i < 3; ++i) {
            attack(_draw());
            wait(15 days);
        }
        assertNothingIsStolen();
    }

    /// @notice Single keys never cause the end. The end pays the balances of the exit block, and nothing later.
    /// R150, R151, R197.
    function invariant_Q5_theEndPaysTheExitBlock() public {
        resume();
        if (isFaultless) {
            assertTrue(clock < bridge.endsAt() && !bridge.hasEnded(), "single keys cannot end the bridge");
        }
        if (!bridge.hasEnded()) {
            wait(DAY);
            if (clock < bridge.endsAt()) {
                setTime(bridge.endsAt() - 1);
                assertTrue(!tryEnd(), "the end is not early");
            }
            // This payment is recorded too late.
            pay(0, 1, holders[0].balance);
            wait(1);
            assertTrue(tryEnd(), "anyone can end the bridge");
        }
        exitAll();
        assertTrue(arePaid(), "the exits pay the balances of the exit block to the wei");
        assertTrue(!tryStep(abi.encodeCall(this.depositEther, (0, holders[0], 1))), "no deposit follows the end");
    }

    /// @notice The three parties repair each broken proxy and keep its state, also during a strike and after the end.
    /// R198, R199, R200, R201, R202.
    function invariant_Q6_thePartiesRepairEveryProxy() public {
        resume();
        asGuardian(address(bridge), abi.encodeCall(bridge.strike, (0)));
        if (!isChainLost && !consensus.launched()) relaunch();
        // The validators cannot approve during a halt, and no party can vote through its own broken contract.
        uint256 delay = consensus.launched() ? 2 days : 14 days;
        _repair(address(bridge), upgrading(drainCode), upgrading(bridgeCode.bridge), delay);
        _repair(address(bridge.exit()), upgrading(drainCode), upgrading(bridgeCode.exit), delay);
        UpgradeableBeacon beacon = tokenFactory.beacon();
        bytes memory fix = abi.encodeCall(beacon.upgradeTo, (beacon.implementation()));
        _repair(address(beacon), abi.encodeCall(beacon.upgradeTo, (drainCode)), fix, delay);
        _repair(address(coordinator), upgrading(drainCode), upgrading(implementationOf(address(coordinator))), delay);
        fix = abi.encodeCall(consensus.setDuties, (consensus.duties()));
        _repair(address(consensus), abi.encodeCall(consensus.setDuties, (drainCode)), fix, delay);
        _repair(address(consensus), upgrading(drainCode), upgrading(implementationOf(address(consensus))), 14 days);
        _repairRollup(delay);
        if (consensus.launched() && bridge.isCurrent()) {
            _repair(address(attesters), upgrading(drainCode), upgrading(bridgeCode.attesters), 14 days);
        }
    }

    /// @notice A withdrawal of any size takes one delay and one transaction, and a rejected deposit comes back.
    /// R112, R114, R117.
    function invariant_Q7_aWithdrawalTakesOneDelay() public {
        if (!_makePeace()) return;
        wait(0);
        bridge.setCap(address(0), type(uint256).max);
        this.depositEther(0, holders[0], entropy % 900_000 ether + 1);
        this.depositTokens(1, entropy % 1e36 + 1);
        this.depositEther(1, REVERTS, 1 ether);
        _withdrawInOneDelay();
    }

    /// @notice Every deadline counts from an L1 event, and no stale batch or block timestamp moves the end.
    /// R117, R150, R199.
    /// forge-config: default.invariant.runs = 4
    /// forge-config: default.invariant.check_interval = 1
    /// forge-config: ci.invariant.runs = 200
    /// forge-config: ci.invariant.check_interval = 1
    function invariant_Q8_deadlinesCountL1Time() public {
        resume();
        (Record memory ready, uint256 start) = (readyRecord(), bridge.endsAt() - 90 days);
        assertEq(ready.readyAt, recordedAt[ready.batchIndex] + DAY, "a record is ready after one delay");
        assertTrue(start == firstDepositAt || hasRecordAt[start], "the end counts from an L1 event");
        assertLe(start, acceptedAt[ready.batchIndex], "the end counts from no later than the batch");
        assertLe(latestEnd, bridge.endsAt(), "the end never comes closer");

        (AndeAdmin.Proposal memory proposal, uint256 dueAt, uint256 lapsesAt) = admin.openProposal();
        if (proposal.id == 0) return;
        bool isUnanimous = proposal.validatorsApproved && proposal.attestersApproved;
        if (dueAt != 0) assertEq(dueAt, proposedAt + (isUnanimous ? 2 days : 14 days), "a proposal's delay");
        assertEq(lapsesAt, proposedAt + 30 days, "a proposal's lifetime");
    }

    /// @notice A few random histories miss some casts, so this test gives each hostile cast one history.
    function test_everyHostileCast_stealsNothingAndFreezesNothing() external {
        uint256 ended = 0;
        for (uint256 number = 0; number < HOSTILE_CASTS; ++number) {
            uint256 snapshot = VM.snapshotState();
            bool hasEnded = this.playCast(number);
            VM.revertToState(snapshot);
            if (hasEnded) ++ended;
        }
        assertTrue(
            ended != 0 && ended != HOSTILE_CASTS, "holders leave by exits in some histories, and by claims in others"
        );
    }

    // Futures -------------------------------------------------------------------------------------

    /// @notice Plays a history with this cast until the holders have left, and returns whether the bridge has ended.
    function playCast(uint256 number) external returns (bool) {
        cast(number);
        for (uint256 step = 0; step < 16; ++step) {
            this.act(number);
            invariant_Q8_deadlinesCountL1Time();
        }
        // The owner may have replaced a hostile guardian, which would leave the choice of a party to chance.
        cast(number);
        invariant_Q4_noPartyFreezesFunds();
        return bridge.hasEnded();
    }

    /// @notice The holders try every way out. Unless that pays them all, the parties act and eight days pass.
    function tryToLeave() external returns (bool isPaid) {
        claimAll();
        if (tryEnd() || bridge.hasEnded()) {
            exitAll();
            assertTrue(arePaid(), "the exits pay every holder to the wei");
        }
        if (arePaid()) return true;
        withdrawAll();
        attack(_draw());
        wait(8 days);
    }

    /// @notice A party disappears, and the others repair the bridge.
    /// @param isMinority Whether only three attesters stop signing, and veto their replacement.
    function outlive(uint256 party, bool isMinority) external {
        (uint256 start, bool hasTime) = (clock, clock + 21 days < bridge.endsAt());
        if (party == THE_GUARDIAN) asGuardian(address(bridge), abi.encodeCall(bridge.strike, (0)));
        gone = party;
        if (party == THE_ATTESTERS) _replaceAttesters(isMinority);
        if (party == THE_VALIDATORS) _replaceValidators();
        do {
            withdrawAll();
            wait(DAY);
            claimAll();
            assertLe(clock - start, 21 days, "withdrawals work within 21 days");
        } while (!arePaid() || bridge.struckAt() != 0);
        // A history that had already used up most of the 90 days cannot promise this.
        if (hasTime) assertTrue(!tryEnd(), "the bridge does not end");
        this.depositEther(0, holders[0], 1 ether);
        postMessages();
        assertEq(holders[0].balance, 1 ether, "deposits work");
    }

    function _replaceAttesters(bool isMinority) private {
        wait(TIMELOCK);
        postMessages();
        propose(address(attesters), abi.encodeCall(attesters.setCommittee, (freshCommittee())));
        castVotes(VALIDATORS, 0, 3, APPROVE);
        if (isMinority) {
            castVotes(ATTESTERS, 0, 4, APPROVE);
            castVotes(ATTESTERS, 4, SEATS, VETO);
        }
        wait(14 days);
        assertTrue(tryExecute(), "the attesters are replaced after 14 days");
        gone = 0;
    }

    /// @dev The halt takes 5 days, in which the owner's admission of the newcomers passes its timelock.
    function _replaceValidators() private {
        wait(5 days);
        if (consensus.launched()) consensus.declareHalt();
        admitValidators(5);
        for (uint32 id = 5; id < 9; ++id) {
            VM.prank(account(id));
            consensus.confirmPresence(id);
        }
        wait(14 days);
        consensus.relaunch();
        gone = 0;
        postMessages();
    }

    function _repair(address target, bytes memory fault, bytes memory fix, uint256 delay) private {
        (bytes32 state, address duties) = (_stateOfProxies(), consensus.duties());
        assertTrue(tryAs(address(admin), target, fault), "the fault is installed");
        uint64 id = propose(target, fix);
        if (target != address(consensus) || implementationOf(target) != drainCode) {
            castVotes(VALIDATORS, 0, 3, APPROVE);
        }
        if (target != address(attesters)) castVotes(ATTESTERS, 0, THRESHOLD, APPROVE);
        pass(delay);
        admin.execute(id);
        assertEq(_stateOfProxies(), state, "a repair keeps the state");
        assertEq(consensus.duties(), duties, "the duties");
    }

    /// @dev The gate and the tokens are broken together.
    function _repairRollup(uint256 delay) private {
        deliver();
        bytes32 state = _stateOfRollup();
        UpgradeableBeacon beacon = UpgradeableBeacon(TOKEN_BEACON);
        AndeAdmin.Call[] memory calls = new AndeAdmin.Call[](2);
        calls[0] = onRollup(TOKEN_BEACON, abi.encodeCall(beacon.upgradeTo, (beacon.implementation())));
        calls[1] = onRollup(GATE, upgrading(implementationOf(GATE)));
        assertTrue(tryAs(GATE, TOKEN_BEACON, abi.encodeCall(beacon.upgradeTo, (drainCode))), "the tokens are broken");
        assertTrue(tryAs(GATE, GATE, upgrading(drainCode)), "the gate is broken");
        uint64 id = admin.propose(calls);
        castVotes(VALIDATORS, 0, 3, APPROVE);
        castVotes(ATTESTERS, 0, THRESHOLD, APPROVE);
        pass(delay);
        assertTrue(executeWith(id, 1 ether), "the repair is queued");
        deliver();
        assertEq(_stateOfRollup(), state, "a repair keeps the rollup's state");
        assertEq(gateProxy.arrivedHash(), bridge.sentHash(bridge.sent()), "the attesters accept the repair");
    }

    function _stateOfRollup() private view returns (bytes32) {
        return keccak256(abi.encode(GATE.balance, gate.root(), gate.undelivered(), tokenGate.totalSupply()));
    }

    function _stateOfProxies() private view returns (bytes32 hash) {
        hash = keccak256(abi.encode(address(bridge).balance, bridge.sentHash(bridge.sent()), bridge.endsAt()));
        hash = keccak256(abi.encode(hash, bridge.struckAt(), bridge.hasEnded(), bridge.otherChainId(), stateOfChain()));
        return keccak256(abi.encode(hash, bridge.exit().stateRoot(), tokenBridge.tokenGate(), attesters.committee()));
    }

    /// @dev All parties become honest. Returns false if no healthy chain can follow this history.
    function _makePeace() private returns (bool) {
        resume();
        if (isChainLost || bridge.hasEnded()) return false;
        (hostile, gone) = (0, 0);
        consensus.unpause(3);
        tryAs(address(this), address(admin), abi.encodeCall(admin.withdraw, (admin.proposalCount())));
        return true;
    }

    function _withdrawInOneDelay() private {
        postMessages();
        withdrawAll();
        wait(DAY);
        claimAll();
        assertTrue(arePaid(), "every holder is paid to the wei after one delay");
    }

    function _draw() private returns (uint256) {
        return entropy = uint256(keccak256(abi.encode(entropy)));
    }
}
