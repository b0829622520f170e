// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {AndeExit} from "../../src/bridge/AndeExit.sol";
import {GATE, Message} from "../../src/bridge/Message.sol";
import {ProposalFixture} from "./ProposalFixture.sol";
import {RollupState} from "./RollupState.sol";
import {VM} from "./Vm.sol";

/// @title ExitFixture
/// @notice Batches with real state roots, and the inputs of exits from them.
abstract contract ExitFixture is ProposalFixture {
    address internal constant WETH = 0x4200000000000000000000000000000000000006;

    /// @dev The accounts whose ether and tokens are in the state.
    address[] internal holders;
    /// @dev Holders that have never sent a transaction on the rollup.
    mapping(address holder => bool) internal isUnused;
    mapping(uint64 height => RollupState) internal stateAt;

    /// @notice Posts a batch whose last block has sent all messages since the previous batch.
    function postState() internal returns (Headers memory h) {
        RollupState state = new RollupState();
        state.copyAccount(GATE, 1);
        state.copyAccount(WETH, 1);
        state.copyAccount(address(tokenGate), 1);
        for (uint256 slot = 0; slot < 4; ++slot) {
            state.copy(GATE, bytes32(slot));
        }
        for (uint64 number = 0; gate.undelivered() != 0 && number < gate.arrived(); ++number) {
            state.copy(GATE, keccak256(abi.encode(number, 4)));
        }
        for (uint256 i = 0; i < holders.length; ++i) {
            state.copyAccount(holders[i], isUnused[holders[i]] ? 0 : 1);
            state.copy(GATE, keccak256(abi.encode(holders[i], 7)));
            state.copy(WETH, keccak256(abi.encode(holders[i], 3)));
            state.copy(address(tokenGate), keccak256(abi.encode(holders[i], 0)));
        }
        uint64 height = coordinator.tip().endHeight + 1;
        h = post(gate.rootIn(height), state.root());
        stateAt[height] = state;
    }

    /// @notice Moves a holder's ether into WETH9's balance and storage, as its `deposit` does.
    function wrap(address who, uint256 amount) internal {
        bytes32 slot = keccak256(abi.encode(who, 3));
        VM.deal(who, who.balance - amount);
        VM.deal(WETH, WETH.balance + amount);
        VM.store(WETH, slot, bytes32(uint256(VM.load(WETH, slot)) + amount));
    }

    /// @notice Records the present state, and ends the bridge as soon as that is possible.
    function endBridge() internal {
        record(postState());
        pass(DAY);
        setTime(bridge.endsAt());
        bridge.end();
    }

    /// @notice The state that exits are proven against. Without a ready record it is empty.
    function finalState() internal returns (RollupState) {
        (uint64 height,) = bridge.exitState();
        return height == 0 ? new RollupState() : stateAt[height];
    }

    function etherExit(address who) internal returns (bytes memory) {
        return abi.encodeCall(AndeExit.exitEther, (who, finalState().proofOf(who)));
    }

    function wrappedExit(address who) internal returns (bytes memory) {
        RollupState state = finalState();
        bytes32 slot = keccak256(abi.encode(who, 3));
        return abi.encodeCall(AndeExit.exitWrappedEther, (who, state.proofOf(who), state.proofOf(WETH, slot)));
    }

    function recipientProof(address who) internal returns (bytes memory) {
        return abi.encodeCall(AndeExit.proveRecipient, (who, finalState().proofOf(GATE, keccak256(abi.encode(who, 7)))));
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
        return errorOf(address(bridge.exit()), input);
    }

    /// @notice The same for a call of `sender` in a transaction of `origin`.
    function exitErrorAs(address sender, address origin, bytes memory input) internal returns (bytes4) {
        address exit = address(bridge.exit());
        VM.prank(sender, origin);
        return errorOf(exit, input);
    }
}
