// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";
import {Ownable2Step} from "@openzeppelin/contracts/access/Ownable2Step.sol";

import {IAndeConsensusCore} from "../interfaces/IAndeConsensusCore.sol";
import {PartLib} from "../libraries/PartLib.sol";
import {AlreadyLaunched, ParamOutOfBounds} from "./AndeErrors.sol";
import {ValidatorRegistry} from "./ValidatorRegistry.sol";

/// @title AndeConsensusBase
/// @notice The consensus contract without a parameter profile. Its whole interface is IAndeConsensus.
/// @dev This contract has the code of the registry and the epochs. An extension has the administration and the reads, and
///      the duties have exits, slashing and halts. The fallback runs both on this contract's storage, which keeps each part
///      below the code size limit (docs/adr/0001-code-of-the-consensus-contract.md).
abstract contract AndeConsensusBase is Ownable2Step, ValidatorRegistry {
    /// @param needsCoordinator True when nobody may register before the coordinator is set.
    constructor(bool needsCoordinator) Ownable(msg.sender) ValidatorRegistry(needsCoordinator) {}

    /// @dev Everything that is not in IAndeConsensusCore is answered by the extension; unknown functions revert there.
    fallback() external {
        PartLib.answer(_extension());
    }

    /// @inheritdoc IAndeConsensusCore
    function launch() external onlyOwner {
        uint256 candidates = _active.length;
        require(candidates >= _hot.minValidators, ParamOutOfBounds("minValidators", _hot.minValidators, candidates));
        require(!_wasLaunched(), AlreadyLaunched());
        _launch();
    }

    /// @notice Ownership can be renounced only after launch: before it the contract would be stuck. The guardian goes with the
    ///         owner, because nobody could take its power back.
    function renounceOwnership() public override(Ownable) onlyOwner whenLaunched {
        _guardian = address(0);
        emit GuardianSet(address(0));
        super.renounceOwnership();
    }

    /// @dev The `ConsensusExtension` with the profile's bounds.
    function _extension() internal view virtual returns (address);
}
