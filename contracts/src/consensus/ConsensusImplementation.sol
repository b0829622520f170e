// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {AndeConsensusBase} from "./AndeConsensusBase.sol";
import {ParamOutOfBounds} from "./AndeErrors.sol";

/// @title ConsensusImplementation
/// @notice The code behind `AndeConsensusMainnet`. All chains on an L1 share one copy of each release.
contract ConsensusImplementation is AndeConsensusBase {
    address private immutable EXTENSION;

    /// @param extension A `ConsensusExtension` with the bounds of the production profile.
    constructor(address extension) AndeConsensusBase(true) {
        require(extension.code.length != 0, ParamOutOfBounds("extension", 1, type(uint160).max));
        EXTENSION = extension;
    }

    function _extension() internal view override returns (address) {
        return EXTENSION;
    }
}
