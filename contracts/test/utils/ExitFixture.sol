// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {AndeExit} from "../../src/bridge/AndeExit.sol";
import {COURIER, GATE, Message} from "../../src/bridge/Message.sol";
import {BridgeFixture} from "./BridgeFixture.sol";
import {RollupState} from "./RollupState.sol";

/// @title ExitFixture
/// @notice Batches with real state roots, and the inputs of exits from them.
abstract contract ExitFixture is BridgeFixture {
    /// @dev The accounts whose ether and tokens are in the state.
    address[] internal holders;
    mapping(uint64 height => RollupState) internal stateAt;

    /// @notice Posts a batch whose last block has sent all messages since the previous batch.
    function postState() internal returns (Headers memory h) {
        RollupState state = new RollupState();
        state.copy(GATE);
        state.copy(COURIER);
        state.copy(address(tokenGate));
        for (uint256 slot = 0; slot < 4; ++slot) {
            state.copy(GATE, bytes32(slot));
        }
        for (uint64 number = 0; gate.undelivered() != 0 && number < gate.arrived(); ++number) {
            state.copy(GATE, keccak256(abi.encode(number, 4)));
        }
        for (uint256 i = 0; i < holders.length; ++i) {
            state.copy(holders[i]);
            state.copy(address(tokenGate), keccak256(abi.encode(holders[i], 0)));
        }
        uint64 height = coordinator.tip().endHeight + 1;
        h = post(gate.rootIn(height), state.root());
        stateAt[height] = state;
    }

    /// @notice The state that exits are proven against. Without a ready record it is empty.
    function finalState() internal returns (RollupState) {
        (uint64 height,) = bridge.exitState();
        return height == 0 ? new RollupState() : stateAt[height];
    }

    function etherExit(address who) internal returns (bytes memory) {
        return abi.encodeCall(AndeExit.exitEther, (who, finalState().proofOf(who)));
    }

    function tokenExit(address who) internal returns (bytes memory) {
        RollupState state = finalState();
        bytes32 slot = keccak256(abi.encode(who, 0));
        return abi.encodeCall(
            AndeExit.exitTokens, (tokenBridge, who, state.proofOf(who), state.proofOf(address(tokenGate), slot))
        );
    }

    function messageExit(Message memory message) internal returns (bytes memory) {
        (uint64 height,) = bridge.exitState();
        bytes32[] memory proof;
        if (gate.sentIn(message.number) <= height) proof = gate.prove(message.number, height + 1);
        return abi.encodeCall(AndeExit.exitMessage, (message, proof, finalState().proofOf(GATE, bytes32(uint256(1)))));
    }

    function depositExit(Message memory message) internal returns (bytes memory) {
        RollupState state = finalState();
        bytes32 waiting = keccak256(abi.encode(message.number, 4));
        return abi.encodeCall(
            AndeExit.exitDeposit, (message, state.proofOf(GATE, bytes32(uint256(3))), state.proofOf(GATE, waiting))
        );
    }

    /// @notice The error with which the exit contract reverts, or zero.
    function exitError(bytes memory input) internal returns (bytes4) {
        (bool ok, bytes memory reason) = address(bridge.exit()).call(input);
        if (ok) return 0;
        return reason.length == 0 ? bytes4(type(uint32).max) : bytes4(reason);
    }
}
