// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {COURIER, GATE, Message} from "../../src/bridge/Message.sol";
import {AndeRewards} from "../../src/rewards/AndeRewards.sol";
import {BridgeFixture} from "../utils/BridgeFixture.sol";
import {ExitFixture} from "../utils/ExitFixture.sol";
import {VM} from "../utils/Vm.sol";
import {GasFixture} from "./GasFixture.sol";

/// @title GasMeter
/// @notice A recipient of data that notes the gas with which it was called.
contract GasMeter {
    uint256 public received;

    function receiveMessage(bytes32, bytes calldata, bytes calldata) external returns (bytes4) {
        received = gasleft();
        return msg.sig;
    }
}

/// @title BridgeGasTest
/// @notice Whole transactions of bridge and rewards, each when it is not the first of its kind.
/// forge-config: default.isolate = true
contract BridgeGasTest is ExitFixture, GasFixture {
    function setUp() external {
        deployBridge();
        deployTokenPair();
        deposit(INSIDE, 100 ether);
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 1000e18);
        deliver();
        withdraw(USER, 1 ether);
        VM.prank(INSIDE);
        tokenGate.withdraw(USER, 1e18);
        uint64 index = settle();
        claim(0, index);
        claim(1, index);
    }

    /// R95.
    function test_gas_bridge() external {
        Message memory m = deposit(INSIDE, 1 ether);
        _report("bridge_deposit", 165_000);
        VM.prank(COURIER);
        gateProxy.deliver(m);
        _report("gate_deliver", 84_000);
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 1e18);
        _report("bridge_depositToken", 235_000);
        withdraw(OUTSIDE, 1 ether);
        _report("gate_withdraw", 106_000);
        withdraw(OUTSIDE, 1 ether);
        _report("gate_withdraw_fourth", 150_000);
        VM.prank(INSIDE);
        tokenGate.withdraw(OUTSIDE, 1e18);
        Headers memory h = attest(post(gate.root()));
        _report("attesters_attest_2", 75_000);
        bridge.record(h.batch, h.consensus, h.execution);
        _report("bridge_record", 260_000);
        uint64 index = h.batch.batchIndex;
        pass(DAY);
        claim(2, index);
        _report("bridge_claim_newAccount", 160_000);
        claim(3, index);
        _report("bridge_claim", 125_000);
        claim(4, index);
        _report("bridge_claimToken", 185_000);
    }

    /// R95.
    function test_gas_endAndExit() external {
        holders.push(INSIDE);
        record(postState());
        pass(90 days);
        bridge.end();
        _report("bridge_end", 130_000);
        assertEq(exitError(etherExit(INSIDE)), 0, "ether");
        _report("exit_ether_3accounts", 168_000);
        assertEq(exitError(tokenExit(INSIDE)), 0, "tokens");
        _report("exit_tokens_3accounts", 295_000);
    }

    /// R95.
    function test_gas_strikeAndProposal() external {
        record(post(0));
        strike(0);
        _report("bridge_strike", 60_000);
        uint64 id = propose(address(bridge), upgrading(bridgeCode.bridge));
        _report("admin_propose_1upgrade", 230_000);
        voteAs(account(1), id, VALIDATORS, APPROVE);
        _report("admin_vote_4validators", 175_000);
        voteAs(attester(0), id, ATTESTERS, APPROVE);
        _report("admin_vote_3attesters", 105_000);
        enact(id);
        _report("admin_execute_1upgrade", 65_000);
    }

    /// R95.
    function test_gas_rewards() external {
        AndeRewards rewards = new AndeRewards(address(consensus));
        token.approve(address(rewards), type(uint256).max);
        rewards.fund(token, 1, 8, 600e18);
        for (uint256 i = 0; i < 9; ++i) {
            pass(10 minutes);
            finishEpoch();
        }
        uint64[] memory epochs = new uint64[](1);
        epochs[0] = 8;
        rewards.claim(1, 1, epochs, new uint8[](1));
        _report("rewards_claim_1epoch", 155_000);
        epochs = new uint64[](7);
        for (uint64 i = 0; i < 7; ++i) {
            epochs[i] = i + 1;
        }
        rewards.claim(1, 1, epochs, new uint8[](7));
        _report("rewards_claim_7epochs", 255_000);
    }
}

/// @title GateGasTest
/// @notice The first deposit transaction of a chain, which is the most expensive one, with the gas limit that nodes use.
/// forge-config: default.isolate = true
contract GateGasTest is BridgeFixture {
    /// @dev Forge adds the 21,000 gas of a transaction to this, and charges the input.
    uint256 private constant CALL_GAS = 1_000_000 - 21_000;
    /// @dev What `docs/explanation/bridge.md` promises.
    uint256 private constant RECIPIENT_GAS = 600_000;
    address private constant BURNER = address(0xF005);

    function setUp() external {
        deployBridge();
        VM.etch(BURNER, hex"5b5f56");
    }

    function _deliver(address to, uint256 amount, uint256 size) private {
        bytes memory payload = new bytes(size);
        for (uint256 i = 0; i < size; ++i) {
            payload[i] = 0xff;
        }
        VM.prank(COURIER);
        gateProxy.deliver{gas: CALL_GAS}(Message(0, OUTSIDE, to, amount, payload));
        assertEq(gate.arrived(), 1, "arrived");
    }

    /// R114.
    function test_gas_ofARecipient_withTheLongestPayload() external {
        GasMeter meter = new GasMeter();
        _deliver(address(meter), 0, 8192);
        assertLe(RECIPIENT_GAS, meter.received(), "the recipient's gas");
    }

    /// R114.
    function test_gas_burntByARecipientOfTheLongestPayload() external {
        _deliver(BURNER, 0, 8192);
        assertEq(gate.undelivered(), 1, "waits");
    }

    /// R114.
    /// @notice Sending ether back fills from 0 to 31 levels of the gate's tree, and runs out of gas with most of them.
    function test_gas_burntByARecipientOfEther() external {
        for (uint256 levels = 0; levels < 32; ++levels) {
            uint256 state = VM.snapshotState();
            uint256 earlier = 2 ** levels - 1;
            VM.store(GATE, bytes32(uint256(5)), bytes32(earlier));
            _deliver(BURNER, 1 ether, 0);
            assertEq(gate.undelivered() + gate.sent() - earlier, 1, "waits or is sent back");
            VM.revertToState(state);
        }
    }
}
