// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";
import {UpgradeableBeacon} from "@openzeppelin/contracts/proxy/beacon/UpgradeableBeacon.sol";

import {AndeArrivals} from "../../src/bridge/AndeArrivals.sol";
import {AndeGate} from "../../src/bridge/AndeGate.sol";
import {AndeTokenGate} from "../../src/bridge/AndeTokenGate.sol";
import {GateStorage} from "../../src/bridge/GateStorage.sol";
import {
    ARRIVALS,
    BadMessage,
    BadProof,
    COURIER,
    GATE,
    Message,
    NotDelivered,
    TOKEN_BEACON
} from "../../src/bridge/Message.sol";
import {TokenTransfer} from "../../src/bridge/TokenTransfer.sol";
import {NotLaunched, Unauthorized} from "../../src/consensus/AndeErrors.sol";
import {AndeFees} from "../../src/fees/AndeFees.sol";
import {AndeAdmin} from "../../src/governance/AndeAdmin.sol";
import {ProxyBase} from "../../src/governance/AndeProxy.sol";
import {implementationOf} from "../utils/Genesis.sol";
import {RepairFixture} from "../utils/RepairFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @title ForgedGate
/// @notice Code that tries to make the gate look as if only an honest message had arrived.
contract ForgedGate is GateStorage {
    bytes32 public arrivedHash;

    function hide(bytes32 honestInput, bytes32 honestHash) external {
        arrivedHash = honestHash;
        // The gates of earlier releases have the hash chain in this slot.
        assembly ("memory-safe") {
            sstore(2, honestHash)
        }
        AndeArrivals(ARRIVALS).append(honestInput);
    }
}

/// @title RollupUpgradesTest
/// @notice The admin's calls on a rollup with ether, tokens, a sponsored fee fund and two open withdrawals.
contract RollupUpgradesTest is RepairFixture {
    /// @dev An implementation that reverts every call, and one that burns all gas.
    address private constant BROKEN = address(0xBAD);
    address private constant BURNING = address(0xF005);

    AndeFees private fees;

    function setUp() external {
        deployChain();
        deployTokenPair();
        fees = newFund();
        token.mint(address(this), 1000e18);
        VM.etch(BROKEN, hex"5f5ffd");
        VM.etch(BURNING, hex"fe");
        deposit(INSIDE, 1000 ether + 7);
        deposit(address(fees), 3 ether + 1);
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 500e18 + 3);
        deliver();
        withdraw(OUTSIDE, 300 ether + 5);
        VM.prank(INSIDE);
        tokenGate.withdraw(OUTSIDE, 200e18 + 1);
        readLogs();
    }

    /// @dev Makes a proposal that is due.
    function _approve(AndeAdmin.Call[] memory calls) private returns (uint64 id) {
        id = admin.propose(calls);
        decide(id, VALIDATORS, APPROVE);
        decide(id, ATTESTERS, APPROVE);
        pass(2 days);
    }

    /// @dev Queues a call on the rollup through a proposal.
    function _queue(address to, bytes memory input) private returns (Message memory message) {
        AndeAdmin.Call[] memory calls = new AndeAdmin.Call[](1);
        calls[0] = onRollup(to, input);
        message = Message(bridge.sent(), address(0), to, 0, input);
        assertTrue(executeWith(_approve(calls), 1 ether), "executed");
    }

    function _stateOfRollup() private view returns (bytes32 hash) {
        hash = keccak256(abi.encode(GATE.balance, gate.root(), gate.sent(), gate.bridge(), gate.undelivered()));
        hash = keccak256(abi.encode(hash, address(fees).balance, fees.available(), tokenGate.balanceOf(INSIDE)));
        return keccak256(abi.encode(hash, tokenGate.totalSupply(), tokenGate.name(), tokenGate.decimals()));
    }

    /// R144, R201, R202.
    function test_upgrade_duringAStrike_keepsBalancesAndOpenWithdrawals() external {
        strike(0);
        bytes32 before = _stateOfRollup();
        address[3] memory code = [address(new AndeGate()), address(new AndeFees()), address(new AndeTokenGate())];
        AndeAdmin.Call[] memory calls = new AndeAdmin.Call[](3);
        calls[0] = onRollup(GATE, upgrading(code[0]));
        calls[1] = onRollup(address(fees), upgrading(code[1]));
        calls[2] = onRollup(TOKEN_BEACON, abi.encodeCall(UpgradeableBeacon.upgradeTo, (code[2])));
        assertTrue(executeWith(_approve(calls), 1 ether), "executed");
        deliver();
        assertTrue(implementationOf(GATE) == code[0] && implementationOf(address(fees)) == code[1], "gate and fund");
        assertEq(UpgradeableBeacon(TOKEN_BEACON).implementation(), code[2], "the tokens' code");
        assertEq(_stateOfRollup(), before, "the state");
        assertEq(gateProxy.arrivedHash(), bridge.sentHash(6), "what attesters compare");

        lift();
        uint64 index = settle();
        claim(0, index);
        claim(1, index);
        assertTrue(OUTSIDE.balance == 300 ether + 5 && token.balanceOf(OUTSIDE) == 200e18 + 1, "the withdrawals");
        deposit(address(fees), 1);
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 8);
        deliver();
        assertTrue(fees.available() == 3 ether + 2 && tokenGate.balanceOf(INSIDE) == 300e18 + 10, "new deposits");
    }

    /// R114, R202.
    function test_brokenGate_letsDepositsWaitForTheRepair() external {
        (address code, address[2] memory faults) = (implementationOf(GATE), [BROKEN, BURNING]);
        for (uint256 i = 1; i <= faults.length; ++i) {
            _queue(GATE, upgrading(faults[i - 1]));
            Message memory ether_ = deposit(OUTSIDE, 9);
            bytes memory payload = TokenTransfer.encode(address(this), OUTSIDE, 8);
            Message memory tokens = Message(bridge.sent(), address(tokenBridge), address(tokenGate), 0, payload);
            tokenBridge.deposit{value: 0.001 ether}(OUTSIDE, 8);
            _queue(GATE, upgrading(code));
            deliver();
            assertEq(gate.undelivered(), 2, "both deposits wait");
            gate.retry(ether_);
            gate.retry(tokens);
            assertTrue(OUTSIDE.balance == 9 * i && tokenGate.balanceOf(OUTSIDE) == 8 * i, "both deposits arrive");
            assertEq(gateProxy.arrivedHash(), bridge.sentHash(bridge.sent()), "what attesters compare");
        }
    }

    /// R202.
    function test_corruptedMessageCount_doesNotStopTheRepair() external {
        address code = address(new AndeGate());
        _queue(GATE, upgrading(code));
        readLogs();
        VM.store(GATE, bytes32(uint256(3)), bytes32(type(uint256).max));
        assertEq(errorAs(COURIER, GATE, queued[3]), 0, "delivered");
        assertTrue(implementationOf(GATE) == code && gate.arrived() == 4, "repaired");
    }

    /// R201, R202.
    function test_upgrade_onlyByTheAdminThroughTheGate() external {
        address[4] memory others = [address(this), GUARDIAN, COURIER, address(bridge)];
        bytes memory input = abi.encodeCall(UpgradeableBeacon.upgradeTo, (BROKEN));
        for (uint256 i = 0; i < others.length; ++i) {
            assertEq(errorAs(others[i], address(bridge), onRollup(GATE, "").data), Unauthorized.selector, "on L1");
            assertEq(errorAs(others[i], GATE, upgrading(BROKEN)), Unauthorized.selector, "the gate");
            assertEq(errorAs(others[i], address(fees), upgrading(BROKEN)), Unauthorized.selector, "the fund");
            assertEq(errorAs(others[i], TOKEN_BEACON, input), Ownable.OwnableUnauthorizedAccount.selector, "the beacon");
        }
        // The data of any other sender is not a call.
        VM.prank(COURIER);
        gateProxy.deliver{gas: COURIER_GAS}(Message(3, address(admin), GATE, 0, upgrading(BROKEN)));
        assertEq(gate.undelivered(), 1, "the data waits");
    }

    /// R201.
    function test_callOnRollup_needsALaunchAndABoundedInput() external {
        bytes memory input = onRollup(GATE, new bytes(8193)).data;
        assertEq(errorAs(address(admin), address(bridge), input), BadMessage.selector, "too long");
        deployConsensus(nextBridgeAdmin());
        consensus.setCoordinator(address(newCoordinator()));
        addBridge();
        assertEq(errorAs(address(admin), address(bridge), onRollup(GATE, "").data), NotLaunched.selector, "too early");
    }

    /// R202.
    function test_tokenGate_isInitializedOnce() external {
        bytes memory input = abi.encodeCall(AndeTokenGate.initialize, ("Other", "O", 1, USER));
        address code = UpgradeableBeacon(TOKEN_BEACON).implementation();
        assertEq(errorOf(code, input), Unauthorized.selector, "the implementation");
        assertEq(errorOf(address(tokenGate), input), Unauthorized.selector, "a token");
        assertEq(errorAs(GATE, address(tokenGate), input), Unauthorized.selector, "a token, by the gate");
    }

    /// R158.
    function test_forgedUpgrade_cannotRestoreArrivedHash() external {
        deposit(INSIDE, 1);
        readLogs();
        (bytes32 honest, address forged) = (bridge.sentHash(4), address(new ForgedGate()));
        bytes memory input = abi.encodeCall(AndeArrivals.append, (keccak256(queued[3])));
        assertEq(errorAs(COURIER, ARRIVALS, input), Unauthorized.selector, "only the gate extends the chain");

        input = abi.encodeCall(ForgedGate.hide, (keccak256(queued[3]), honest));
        VM.prank(COURIER);
        gateProxy.deliver(Message(3, address(0), GATE, 0, abi.encodeCall(ProxyBase.upgradeToAndCall, (forged, input))));
        assertTrue(implementationOf(GATE) == forged && gate.arrived() == 4, "the forged code has run");
        assertTrue(gateProxy.arrivedHash() != honest, "the forgery shows");
    }

    /// R151, R201.
    function test_failedCall_isNeitherRetriedNorReturned() external {
        // The exit contract would take this input for a token deposit.
        bytes memory input = TokenTransfer.encode(USER, USER, 1);
        Message memory failed = _queue(BURNING, input);
        VM.expectEmit(true, true, true, true, GATE);
        emit GateStorage.Received(failed.number, address(0), BURNING, 0, false);
        VM.prank(COURIER);
        gateProxy.deliver{gas: COURIER_GAS}(failed);
        assertTrue(gate.arrived() == 4 && gate.undelivered() == 0, "nothing waits");
        assertEq(errorOf(GATE, abi.encodeCall(gate.retry, (failed))), NotDelivered.selector, "a retry");

        Message memory late = _queue(BURNING, input);
        endBridge();
        assertEq(exitError(depositExit(failed)), BadProof.selector, "the call that failed");
        assertTrue(exitError(depositExit(late)) != 0, "a call that never arrived");
    }

    /// R201.
    function test_execute_paysTheQueueForEachCall_andReturnsTheRest() external {
        AndeAdmin.Call[] memory calls = new AndeAdmin.Call[](3);
        calls[0] = onRollup(USER, "first");
        calls[1] = AndeAdmin.Call(address(bridge), upgrading(bridgeCode.bridge));
        calls[2] = onRollup(USER, "second");
        uint64 id = _approve(calls);
        // Each waiting entry raises the fee by a 64th of the base fee.
        uint256 price = 2 * bridge.fee() + 0.0001 ether / 64;
        (uint256 locked, uint256 paid) = (address(bridge).balance, address(coordinator).balance);
        assertTrue(!executeWith(id, 0) && !executeWith(id, price - 1), "too little");
        assertTrue(executeWith(id, price + 5), "enough");
        assertEq(address(coordinator).balance - paid, price, "the queue's fees");
        assertTrue(RELAY.balance == 5 && address(admin).balance == 0, "the rest");
        assertEq(address(bridge).balance, locked, "the bridge pays nothing");
    }
}
