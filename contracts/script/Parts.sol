// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {AndeSequencerCoordinator} from "../src/consensus/AndeSequencerCoordinator.sol";
import {ConsensusDuties} from "../src/consensus/ConsensusDuties.sol";
import {ConsensusExtension} from "../src/consensus/ConsensusExtension.sol";
import {RunningChainCoordinator} from "../src/consensus/RunningChainCoordinator.sol";
import {ConfigLib} from "../src/libraries/ConfigLib.sol";
import {PartLib} from "../src/libraries/PartLib.sol";

/// @title Parts
/// @notice Puts what the contracts would create themselves on the chain beforehand, each part in a transaction of its own.
abstract contract Parts {
    using SafeCast for uint256;

    /// @notice The factory ran and the part is not there: the chain refuses so much code.
    error PartMissing(address part);
    /// @notice ANDE_FIRST_ERA is for a chain that ran before, which needs ANDE_FIRST_HEIGHT too.
    error FirstHeightMissing();

    /// @dev What the consensus contract looks for.
    function _putExtension(ConfigLib.Floors memory floors) internal {
        _put(bytes.concat(type(ConsensusExtension).creationCode, abi.encode(floors)));
    }

    /// @dev What the first coordinator looks for.
    function _putDuties() internal {
        _put(type(ConsensusDuties).creationCode);
    }

    /// @dev The chain is one from its genesis when its first height is 0 or 1.
    function _newCoordinator(address consensus, uint256 firstHeight, uint256 firstEra) internal returns (address) {
        if (firstHeight > 1) {
            return address(new RunningChainCoordinator(consensus, firstHeight.toUint64(), firstEra.toUint32()));
        }
        require(firstEra == 0, FirstHeightMissing());
        return address(new AndeSequencerCoordinator(consensus));
    }

    function _put(bytes memory initcode) internal {
        address part = PartLib.place(initcode);
        // Without a factory the contracts create their parts.
        if (part.code.length != 0 || PartLib.FACTORY.code.length == 0) return;
        (bool ok,) = PartLib.FACTORY.call(bytes.concat(bytes32(0), initcode));
        require(ok && part.code.length != 0, PartMissing(part));
    }
}
