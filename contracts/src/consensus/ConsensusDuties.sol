// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Downtime} from "./Downtime.sol";
import {OwnerSlots} from "./OwnerSlots.sol";
import {Removals} from "./Removals.sol";
import {ValidatorExits} from "./ValidatorExits.sol";

/// @title ConsensusDuties
/// @notice Exits, removals, penalties and halts of the consensus contract.
/// @dev Runs by delegatecall on the storage of the consensus contract; alone it has no state and no effect. In the test
///      profile, the first coordinator's constructor finds or creates it.
contract ConsensusDuties is OwnerSlots, ValidatorExits, Downtime, Removals {}
