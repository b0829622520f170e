// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {ConsensusFixture} from "./ConsensusFixture.sol";
import {VM} from "./Vm.sol";

/// @title ForcedFixture
/// @notice A launched chain with the times and the fee of its forced queue.
abstract contract ForcedFixture is ConsensusFixture {
    uint256 internal constant FEE = 0.0001 ether;
    uint64 internal constant START = 1_000_000;
    uint64 internal constant DELAY = 1 hours;
    uint64 internal constant ESCAPE = 24 hours;
    uint64 internal constant RECOVERY = 7 days;

    function setUp() external {
        VM.warp(START);
        launchWith(4);
    }
}
