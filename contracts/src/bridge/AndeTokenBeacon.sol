// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {UpgradeableBeacon} from "@openzeppelin/contracts/proxy/beacon/UpgradeableBeacon.sol";

import {GATE} from "./Message.sol";

/// @title AndeTokenBeacon
/// @notice Names the `AndeTokenGate` of all token pairs on the rollup. It lies in the genesis, and the gate owns it.
contract AndeTokenBeacon is UpgradeableBeacon {
    /// @param tokenGate The first implementation.
    constructor(address tokenGate) UpgradeableBeacon(tokenGate, GATE) {}
}
