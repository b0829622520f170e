// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";
import {ERC1967Utils} from "@openzeppelin/contracts/proxy/ERC1967/ERC1967Utils.sol";
import {UpgradeableBeacon} from "@openzeppelin/contracts/proxy/beacon/UpgradeableBeacon.sol";
import {Initializable} from "@openzeppelin/contracts/proxy/utils/Initializable.sol";

import {AndeAttesters} from "../../src/bridge/AndeAttesters.sol";
import {AndeBridge} from "../../src/bridge/AndeBridge.sol";
import {AndeExit} from "../../src/bridge/AndeExit.sol";
import {AndeTokenBridge} from "../../src/bridge/AndeTokenBridge.sol";
import {AlreadyClaimed, AlreadyExited, BridgeStruck} from "../../src/bridge/Message.sol";
import {Unauthorized} from "../../src/consensus/AndeErrors.sol";
import {Administered} from "../../src/governance/Administered.sol";
import {AndeAdmin} from "../../src/governance/AndeAdmin.sol";
import {ProxyBase} from "../../src/governance/AndeProxy.sol";
import {ExitFixture} from "../utils/ExitFixture.sol";
import {implementationOf} from "../utils/Genesis.sol";
import {VM} from "../utils/Vm.sol";

/// @title NextBridge
/// @notice A later release of the bridge, with a new variable and a migration that fills it.
contract NextBridge is AndeBridge {
    uint256 public balanceAtUpgrade;

    function migrate() external onlyAdmin reinitializer(2) {
        balanceAtUpgrade = address(this).balance;
    }
}

/// @title UpgradesTest
/// @notice Upgrades of a bridge that holds funds, has paid one withdrawal, and has two that are open.
contract UpgradesTest is ExitFixture {
    /// @dev An implementation that reverts every call.
    address private constant BROKEN = address(0xBAD);

    UpgradeableBeacon private beacon;
    /// @dev The bridge, the attesters and the exit contract.
    address[3] private proxies;
    uint64 private recorded;

    function setUp() external {
        deployBridge();
        deployTokenPair();
        (beacon, proxies) = (tokenFactory.beacon(), [address(bridge), address(attesters), address(bridge.exit())]);
        VM.etch(BROKEN, hex"5f5ffd");
        holders.push(INSIDE);
        deposit(INSIDE, 1000 ether + 7);
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 500e18 + 3);
        deliver();
        withdraw(OUTSIDE, 1 ether);
        withdraw(OUTSIDE, 300 ether + 5);
        VM.prank(INSIDE);
        tokenGate.withdraw(OUTSIDE, 200e18 + 1);
        recorded = settle();
        claim(0, recorded);
    }

    /// @dev Fresh implementations for the three proxies and the beacon.
    function _release() private returns (address[4] memory) {
        return [
            address(new NextBridge()),
            address(new AndeAttesters()),
            address(new AndeExit()),
            address(new AndeTokenBridge())
        ];
    }

    function _upgradeAll(address[4] memory code) private {
        AndeAdmin.Call[] memory calls = new AndeAdmin.Call[](4);
        for (uint256 i = 0; i < 3; ++i) {
            calls[i] = AndeAdmin.Call(proxies[i], upgrading(code[i]));
        }
        calls[3] = AndeAdmin.Call(address(beacon), abi.encodeCall(beacon.upgradeTo, (code[3])));
        enact(admin.propose(calls));
        for (uint256 i = 0; i < 3; ++i) {
            assertEq(implementationOf(proxies[i]), code[i], "a proxy's code");
        }
        assertEq(beacon.implementation(), code[3], "the pairs' code");
    }

    function _fingerprint() private view returns (bytes32 hash) {
        hash = keccak256(abi.encode(address(bridge).balance, token.balanceOf(address(tokenBridge)), bridge.cap()));
        hash = keccak256(abi.encode(hash, bridge.records(recorded), bridge.sentHash(bridge.sent()), bridge.endsAt()));
        hash = keccak256(abi.encode(hash, bridge.struckAt(), bridge.exit(), bridge.verifier(), bridge.admin()));
        return keccak256(abi.encode(hash, attesters.committee(), tokenBridge.token(), tokenBridge.tokenGate()));
    }

    function _assertOpenWithdrawalsArePaid() private {
        assertEq(refusal(claiming(0, recorded)), AlreadyClaimed.selector, "the paid withdrawal");
        claim(1, recorded);
        claim(2, recorded);
        assertTrue(OUTSIDE.balance == 301 ether + 5 && address(bridge).balance == 699 ether + 2, "ether");
        assertEq(token.balanceOf(OUTSIDE), 200e18 + 1, "tokens paid");
        assertEq(token.balanceOf(address(tokenBridge)), 300e18 + 2, "tokens left");
    }

    function _assertBothDirectionsWork() private {
        deposit(USER, 9);
        tokenBridge.deposit{value: 0.001 ether}(USER, 8);
        deliver();
        assertTrue(USER.balance == 9 && tokenGate.balanceOf(USER) == 8, "deposits");
        withdraw(USER, 2);
        claim(3, settle());
        assertEq(USER.balance, 11, "a withdrawal");
    }

    /// R198.
    function test_upgrade_keepsBalancesClaimsAndOpenWithdrawals() external {
        Headers memory attested = attest(post(gate.root()));
        bytes32 before = _fingerprint();
        _upgradeAll(_release());
        assertEq(_fingerprint(), before, "the state");
        _assertOpenWithdrawalsArePaid();
        assertEq(refusal(recording(attested)), 0, "a claim that was attested before");
        _assertBothDirectionsWork();
    }

    /// R144, R198.
    function test_upgrade_duringAStrike_leavesTheStrike() external {
        strike(0);
        bytes32 before = _fingerprint();
        _upgradeAll(_release());
        assertEq(_fingerprint(), before, "the state");
        assertEq(refusal(recording(attest(post(0)))), BridgeStruck.selector, "the strike holds");
        _assertOpenWithdrawalsArePaid();
        lift();
        _assertBothDirectionsWork();
    }

    /// R198.
    function test_upgrade_repairsABrokenBridgeExitAndPair() external {
        (bytes32 before, bytes memory open) = (_fingerprint(), claiming(1, recorded));
        _upgradeAll([BROKEN, bridgeCode.attesters, BROKEN, BROKEN]);
        assertTrue(refusal(open) != 0, "the bridge is broken");
        assertTrue(errorOf(address(tokenBridge), abi.encodeCall(tokenBridge.token, ())) != 0, "the pair is broken");
        _upgradeAll(_release());
        assertEq(_fingerprint(), before, "the state");
        _assertOpenWithdrawalsArePaid();
        _assertBothDirectionsWork();
    }

    /// R198, R199.
    function test_upgrade_repairsBrokenAttesters_withTheValidatorsAlone() external {
        bytes32 before = _fingerprint();
        enact(propose(address(attesters), upgrading(BROKEN)));
        uint64 id = propose(address(attesters), upgrading(bridgeCode.attesters));
        bytes memory approving = abi.encodeCall(admin.vote, (id, ATTESTERS, APPROVE));
        assertTrue(errorAs(attester(0), address(admin), approving) != 0, "the attesters cannot vote");
        decide(id, VALIDATORS, APPROVE);
        pass(14 days);
        admin.execute(id);
        assertEq(_fingerprint(), before, "the state");
        _assertOpenWithdrawalsArePaid();
        _assertBothDirectionsWork();
    }

    /// R198, R199.
    function test_upgrade_ofABrokenBridge_needsTheAttesters() external {
        enact(propose(address(bridge), upgrading(BROKEN)));
        uint64 id = propose(address(bridge), upgrading(bridgeCode.bridge));
        uint256 state = VM.snapshotState();
        decide(id, VALIDATORS, APPROVE);
        pass(14 days);
        assertEq(executionError(id), AndeAdmin.ProposalNotApproved.selector, "the validators alone");
        (AndeAdmin.Proposal memory open,,) = admin.openProposal();
        assertEq(open.id, id, "the attesters can still read the proposal");
        VM.revertToState(state);
        decide(id, ATTESTERS, APPROVE);
        pass(14 days);
        assertEq(executionError(id), 0, "the attesters alone");
        _assertOpenWithdrawalsArePaid();
    }

    /// R151, R198.
    function test_upgrade_afterTheEnd_keepsPaidAndOpenExits() external {
        endBridge();
        VM.deal(INSIDE, 0);
        assertEq(exitError(etherExit(INSIDE)), 0, "an exit before the upgrade");
        _upgradeAll([bridgeCode.bridge, bridgeCode.attesters, BROKEN, BROKEN]);
        assertTrue(exitError(tokenExit(INSIDE)) != 0, "the exit is broken");
        _upgradeAll(_release());
        assertEq(exitError(etherExit(INSIDE)), AlreadyExited.selector, "the same exit again");
        assertEq(exitError(tokenExit(INSIDE)), 0, "an exit after the upgrade");
        claim(1, recorded);
        claim(2, recorded);
        assertTrue(INSIDE.balance == 699 ether + 2 && token.balanceOf(INSIDE) == 300e18 + 2, "the holder");
        assertEq(address(bridge).balance + token.balanceOf(address(tokenBridge)), 0, "nothing is left");
    }

    /// R198.
    function test_upgrade_runsItsMigration() external {
        bytes memory migration = abi.encodeCall(NextBridge.migrate, ());
        address next = address(new NextBridge());
        enact(propose(address(bridge), abi.encodeCall(ProxyBase.upgradeToAndCall, (next, migration))));
        assertEq(NextBridge(address(bridge)).balanceAtUpgrade(), 999 ether + 7, "migrated");
        _assertOpenWithdrawalsArePaid();
    }

    /// R198.
    function test_upgrade_onlyByTheAdmin_andOnlyToCode() external {
        address[4] memory others = [address(this), GUARDIAN, account(1), attester(0)];
        for (uint256 who = 0; who < others.length; ++who) {
            for (uint256 i = 0; i < 3; ++i) {
                assertEq(errorAs(others[who], proxies[i], upgrading(BROKEN)), Unauthorized.selector, "a proxy");
            }
            bytes4 reason = errorAs(others[who], address(beacon), abi.encodeCall(beacon.upgradeTo, (BROKEN)));
            assertEq(reason, Ownable.OwnableUnauthorizedAccount.selector, "the beacon");
        }
        for (uint256 i = 0; i < 3; ++i) {
            assertEq(Administered(proxies[i]).admin(), address(admin), "one admin");
            bytes4 reason = errorAs(address(admin), proxies[i], upgrading(USER));
            assertEq(reason, ERC1967Utils.ERC1967InvalidImplementation.selector, "an account without code");
        }
    }

    /// R198.
    function test_nobodyInitializesAnImplementation_orAProxyAgain() external {
        bytes[4] memory initializers = [
            abi.encodeCall(AndeBridge.initialize, (bridgeTerms(), attesters, AndeExit(USER))),
            abi.encodeCall(AndeAttesters.initialize, (committee())),
            abi.encodeCall(AndeExit.initialize, (AndeBridge(USER))),
            abi.encodeCall(AndeTokenBridge.initialize, (bridge, token, USER))
        ];
        address[4] memory code = [bridgeCode.bridge, bridgeCode.attesters, bridgeCode.exit, beacon.implementation()];
        bytes4 expected = Initializable.InvalidInitialization.selector;
        for (uint256 i = 0; i < 4; ++i) {
            address proxy = i < 3 ? proxies[i] : address(tokenBridge);
            assertEq(errorOf(code[i], initializers[i]), expected, "an implementation");
            assertEq(errorOf(proxy, initializers[i]), expected, "a proxy");
            assertEq(errorAs(address(admin), proxy, initializers[i]), expected, "a proxy, by its admin");
        }
    }

    /// R198.
    function test_proxies_rejectEtherWithoutACall() external {
        for (uint256 i = 0; i < 3; ++i) {
            (bool ok,) = proxies[i].call{value: 1}("");
            assertTrue(!ok, "the ether would be lost");
        }
    }
}
