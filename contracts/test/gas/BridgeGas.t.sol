// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {COURIER, Message} from "../../src/bridge/Message.sol";
import {AndeRewards} from "../../src/rewards/AndeRewards.sol";
import {ExitFixture} from "../utils/ExitFixture.sol";
import {VM} from "../utils/Vm.sol";
import {GasFixture} from "./GasFixture.sol";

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
        gate.deliver(m);
        _report("gate_deliver", 84_000);
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 1e18);
        _report("bridge_depositToken", 220_000);
        withdraw(OUTSIDE, 1 ether);
        _report("gate_withdraw", 106_000);
        withdraw(OUTSIDE, 1 ether);
        _report("gate_withdraw_fourth", 150_000);
        VM.prank(INSIDE);
        tokenGate.withdraw(OUTSIDE, 1e18);
        withdraw(OUTSIDE, 50 ether);
        Headers memory h = attest(post(gate.root()));
        _report("attesters_attest_2", 75_000);
        bridge.record(h.batch, h.consensus, h.execution);
        _report("bridge_record", 260_000);
        uint64 index = h.batch.batchIndex;
        pass(DAY);
        claim(2, index);
        _report("bridge_claim_firstOfDay_newAccount", 160_000);
        claim(3, index);
        _report("bridge_claim", 125_000);
        claim(4, index);
        _report("bridge_claimToken", 185_000);
        claim(5, index);
        _report("bridge_claim_firstDebt", 225_000);
    }

    /// R95.
    function test_gas_endAndExit() external {
        holders.push(INSIDE);
        record(postState());
        pass(30 days);
        bridge.end();
        _report("bridge_end", 130_000);
        assertEq(exitError(etherExit(INSIDE)), 0, "ether");
        _report("exit_ether_3accounts", 150_000);
        assertEq(exitError(tokenExit(INSIDE)), 0, "tokens");
        _report("exit_tokens_3accounts", 260_000);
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
