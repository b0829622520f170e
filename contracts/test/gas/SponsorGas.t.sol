// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {SponsorFixture} from "../utils/SponsorFixture.sol";
import {GasFixture} from "./GasFixture.sol";

/// @title SponsorGasTest
/// @notice Whole `force` transactions with the fewest signatures. The account proof is short; a large state adds to it.
/// forge-config: default.isolate = true
contract SponsorGasTest is SponsorFixture, GasFixture {
    /// R95.
    function test_gas_force_4() external {
        _measure(4, "sponsor_force_n4", 400_000);
    }

    /// R95.
    function test_gas_force_64() external {
        _measure(64, "sponsor_force_n64", 1_200_000);
    }

    function _measure(uint16 size, string memory name, uint256 budget) private {
        setTime(clock);
        launchWith(size);
        deploySponsor();
        force(proofOf(6), MAX_FEE);
        force(proofOf(7), MAX_FEE);
        _report(name, budget);
    }
}
