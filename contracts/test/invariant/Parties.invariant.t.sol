// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {TestBase} from "../utils/TestBase.sol";
import {PartiesHandler} from "./PartiesHandler.sol";

/// @title PartiesInvariants
/// @notice What the bridge promises whatever the owner, the guardian, the validators, the attesters and strangers do.
/// @dev Each fuzz run is one history, drawn from its seed. It begins with honest parties, so that there are funds to take.
contract PartiesInvariants is TestBase {
    PartiesHandler private handler;

    function setUp() external {
        handler = new PartiesHandler();
    }

    function _run(uint256 seed, uint256 steps) private {
        for (uint256 step = 0; step < steps; ++step) {
            handler.act(uint256(keccak256(abi.encode(seed, step))));
            handler.checkNothingIsStolen();
        }
    }

    function _leave(uint256 seed, uint256 hostile, uint256 gone) private {
        _run(seed, 24);
        handler.cast(hostile, gone);
        _run(~seed, 40);
        handler.getOut(seed);
    }

    /// R140, R146, R158.
    /// forge-config: default.fuzz.runs = 12
    /// forge-config: ci.fuzz.runs = 200
    /// forge-config: quick.fuzz.runs = 12
    function testFuzz_withoutTheAttesters_everybodyTogetherStealsNothing(uint256 seed) external {
        _run(seed, 24);
        handler.cast(handler.OWNER() | handler.GUARDIAN_PARTY() | handler.COALITION(), 0);
        _run(~seed, 128);
    }

    /// R120, R146, R150, R151, R154.
    /// forge-config: default.fuzz.runs = 6
    /// forge-config: ci.fuzz.runs = 100
    /// forge-config: quick.fuzz.runs = 6
    function testFuzz_hostileOwner_everyHolderGetsOut(uint256 seed) external {
        _leave(seed, handler.OWNER(), 0);
    }

    /// R119, R144, R150, R151.
    /// forge-config: default.fuzz.runs = 4
    /// forge-config: ci.fuzz.runs = 100
    /// forge-config: quick.fuzz.runs = 4
    function testFuzz_hostileGuardian_everyHolderGetsOut(uint256 seed) external {
        _leave(seed, handler.GUARDIAN_PARTY(), 0);
    }

    /// R140, R150, R151.
    /// forge-config: default.fuzz.runs = 4
    /// forge-config: ci.fuzz.runs = 100
    /// forge-config: quick.fuzz.runs = 4
    function testFuzz_hostileValidators_everyHolderGetsOut(uint256 seed) external {
        _leave(seed, handler.COALITION(), 0);
    }

    /// R116, R150, R151.
    /// forge-config: default.fuzz.runs = 4
    /// forge-config: ci.fuzz.runs = 100
    /// forge-config: quick.fuzz.runs = 4
    function testFuzz_hostileAttesters_everyHolderGetsOut(uint256 seed) external {
        _leave(seed, handler.ATTESTERS(), 0);
    }

    /// R150, R151.
    /// forge-config: default.fuzz.runs = 4
    /// forge-config: ci.fuzz.runs = 100
    /// forge-config: quick.fuzz.runs = 4
    function testFuzz_validatorsOrAttestersGone_everyHolderGetsOut(uint256 seed) external {
        _leave(seed, 0, seed % 2 == 0 ? handler.COALITION() : handler.ATTESTERS());
    }

    /// @notice Owner and guardian have no duties, so this is also the case in which they are gone.
    function test_withHonestParties_everyHolderGetsOutByClaims() external {
        _run(1, 64);
        assertGt(handler.getOut(1), 1, "there were funds");
        assertTrue(!handler.hasEnded(), "the bridge stays open");
    }
}
