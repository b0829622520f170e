// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {LowLevelCall} from "@openzeppelin/contracts/utils/LowLevelCall.sol";

import {Unauthorized} from "../consensus/AndeErrors.sol";
import {ProxyBase} from "../governance/AndeProxy.sol";
import {AndeArrivals} from "./AndeArrivals.sol";
import {AndeGate} from "./AndeGate.sol";
import {GateStorage} from "./GateStorage.sol";
import {ARRIVALS, COURIER, Message} from "./Message.sol";

/// @title AndeGateProxy
/// @notice The code at the gate's address in a rollup's genesis. It receives the messages from L1, and leaves all else to
///         `AndeGate`. It is the admin of itself, of the fee fund and of the token pairs' beacon.
/// @dev With a broken `AndeGate`, deposits wait for `retry`, and the repair still arrives.
contract AndeGateProxy is GateStorage, ProxyBase {
    /// @dev Kept back to remember a message whose recipient burns all gas. It covers a new storage slot at the prices of
    ///      EIP-8037.
    uint256 private constant RESERVED_GAS = 154_000;

    /// @notice Receives a message from L1. Only the bridge system account may call. No recipient can make it revert,
    ///         and nothing in the storage, which a faulty `AndeGate` could have corrupted. `arrivedHash` exposes a replay.
    /// @param message The message. If it has no sender, it is a call of `AndeAdmin`, which is made once, as the gate.
    function deliver(Message calldata message) external {
        require(msg.sender == COURIER, Unauthorized(msg.sender));
        arrived = message.number + 1;
        AndeArrivals(ARRIVALS).append(keccak256(msg.data));
        if (message.from == address(0)) {
            bool ok = LowLevelCall.callNoReturn(message.to, message.payload);
            emit Received(message.number, address(0), message.to, 0, ok);
            return;
        }
        try AndeGate(address(this)).hand{gas: gasleft() - RESERVED_GAS}(message) {}
        catch {
            waiting[message.number] = message.leaf();
            unchecked {
                ++undelivered;
            }
            emit Received(message.number, message.from, message.to, message.amount, false);
            // This fails for data, and if the recipient has burnt too much gas. The message then waits.
            // slither-disable-next-line unused-return
            LowLevelCall.callNoReturn(address(this), abi.encodeCall(AndeGate.sendBack, (message)));
        }
    }

    /// @notice Hash chain over the inputs of all calls of `deliver`.
    function arrivedHash() external view returns (bytes32) {
        return AndeArrivals(ARRIVALS).head();
    }
}
