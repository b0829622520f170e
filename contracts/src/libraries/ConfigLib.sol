// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {ParamOutOfBounds} from "../consensus/AndeErrors.sol";
import {ConsensusConfig, ScheduleMode} from "../consensus/AndeTypes.sol";
import {ScheduleLib} from "./ScheduleLib.sol";

/// @title ConfigLib
/// @notice Hard bounds of every parameter. They hold for the constructor and for every later change.
library ConfigLib {
    /// @dev Words of the ABI encoding, and those that are read or replaced one by one.
    uint256 internal constant WORDS = 24;
    uint256 internal constant L2_CHAIN_ID_WORD = 0;
    uint256 internal constant L2_GENESIS_HASH_WORD = 1;
    uint256 internal constant MODE_WORD = 5;
    uint256 internal constant MAX_VALIDATORS_WORD = 7;
    uint256 internal constant MAX_WEIGHT_WORD = 9;
    uint256 internal constant PERMISSIONED_WORD = 12;
    uint256 internal constant UNBONDING_WORD = 15;
    uint256 internal constant HALT_TIMEOUT_WORD = 16;
    uint256 internal constant JAIL_DURATION_WORD = 17;
    uint256 internal constant BASE_SLASH_WORD = 18;
    uint256 internal constant REPORTER_SHARE_WORD = 20;
    uint256 internal constant DOWNTIME_SLASH_2_WORD = 21;
    uint256 internal constant DOWNTIME_SLASH_3_WORD = 22;

    /// @dev Slashed stake goes here. Any other recipient would gain from an offence of its own pool.
    address internal constant BURN = 0x000000000000000000000000000000000000dEaD;
    uint256 internal constant BPS = 10_000;
    /// @dev Width of a certificate bitmap.
    uint256 internal constant MAX_SET = 256;
    /// @dev The window of the highest height must fit above the 16 skip bits of a term for all practical heights, and
    ///      the search for the window step stays short.
    uint256 internal constant MAX_ROTATION = 1_000_000;
    uint256 internal constant MAX_WINDOWS = 10_000;
    /// @dev One weight unit, so that no member has weight zero.
    uint256 internal constant MIN_STAKE = 1e18;
    /// @dev What a validator can live with: an owner who is in no hurry gets everything that is inside.
    uint256 internal constant MAX_UNBONDING = 60 days;
    uint256 internal constant MAX_HALT_TIMEOUT = 14 days;
    uint256 internal constant MAX_JAIL = 100;
    uint256 internal constant MAX_REPORTER_SHARE = 2000;

    /// @notice Bounds that differ between deployment profiles.
    struct Floors {
        /// Shortest evidence window, seconds.
        uint256 minEvidenceWindow;
        /// Least time that stake stays locked after the evidence window, seconds.
        uint256 unbondingMargin;
    }

    /// @notice Bounds of test networks.
    function testnetFloors() internal pure returns (Floors memory) {
        return Floors({minEvidenceWindow: 1 hours, unbondingMargin: 1 hours});
    }

    /// @notice Bounds in production.
    function mainnetFloors() internal pure returns (Floors memory) {
        return Floors({minEvidenceWindow: 7 days, unbondingMargin: 7 days});
    }

    /// @notice Reverts unless all values are inside their bounds.
    function check(ConsensusConfig memory c, Floors memory floors) internal pure {
        _in("l2ChainId", c.l2ChainId, 1, type(uint64).max);
        _in("rotationInterval", c.rotationInterval, 1, MAX_ROTATION);
        _in("windowsPerEpoch", c.windowsPerEpoch, 1, MAX_WINDOWS);
        // Height 0 is genesis: the first epoch must have room for a block.
        _in("epochLength", uint256(c.rotationInterval) * c.windowsPerEpoch, 2, type(uint64).max);
        _in("timeoutBlocks", c.timeoutBlocks, 1, type(uint16).max);
        _in("maxValidators", c.maxValidators, 1, MAX_SET);
        _in("minValidators", c.minValidators, 1, c.maxValidators);
        _in("minStake", c.minStake, MIN_STAKE, type(uint96).max);
        _in("maxWeightBps", c.maxWeightBps, 0, BPS);
        // Only while the owner chooses the members can they be nodes of one operator.
        _in("mode", uint8(c.mode), 0, uint8(c.permissioned ? type(ScheduleMode).max : ScheduleLib.LAST_FOR_STRANGERS));
        // Two thirds, in any terms. Less lets a third and a few certify contradictions, and no node decides by more. Nodes of
        // one operator fail but do not cheat: for them more than half is enough.
        _in("quorumDen", c.quorumDen, 2, BPS);
        if (!c.permissioned || uint256(c.quorumNum) * 2 != c.quorumDen) {
            _in("quorumNum", uint256(c.quorumNum) * 3, uint256(c.quorumDen) * 2, uint256(c.quorumDen) * 2);
        }
        _in("evidenceWindow", c.evidenceWindow, floors.minEvidenceWindow, MAX_UNBONDING);
        _in("unbondingDelay", c.unbondingDelay, c.evidenceWindow + floors.unbondingMargin, MAX_UNBONDING);
        _in("haltTimeout", c.haltTimeout, 1 hours, MAX_HALT_TIMEOUT);
        _in("jailDuration", c.jailDuration, 1, MAX_JAIL);
        _in("baseSlashBps", c.baseSlashBps, 0, BPS);
        _in("correlationFactor", c.correlationFactor, 0, 10);
        _in("reporterShareBps", c.reporterShareBps, 0, MAX_REPORTER_SHARE);
        _in("downtimeSlashBps2", c.downtimeSlashBps2, 0, BPS);
        _in("downtimeSlashBps3", c.downtimeSlashBps3, c.downtimeSlashBps2, BPS);
        _in("slashSink", uint160(c.slashSink), uint160(BURN), uint160(BURN));
    }

    /// @notice Reverts when registration is open and weights are capped: a party that splits its stake over many seats would
    ///         gain weight.
    /// @param c Parameters, with `permissioned` as it will be for the next set.
    function checkCap(ConsensusConfig memory c) internal pure {
        if (!c.permissioned) _in("maxWeightBps", c.maxWeightBps, 0, 0);
    }

    /// @notice ABI encoding of the parameters. All of them are static, so it is what lies in memory.
    function encode(ConsensusConfig memory c) internal pure returns (bytes memory data) {
        data = new bytes(WORDS * 32);
        assembly ("memory-safe") {
            mcopy(add(data, 0x20), c, mload(data))
        }
    }

    function _in(bytes32 key, uint256 value, uint256 min, uint256 max) private pure {
        require(value >= min && value <= max, ParamOutOfBounds(key, min, max));
    }
}
