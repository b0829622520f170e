// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {Address} from "@openzeppelin/contracts/utils/Address.sol";

import {IAndeConsensusExtension} from "../interfaces/IAndeConsensusExtension.sol";
import {ConfigLib} from "../libraries/ConfigLib.sol";
import {EcdsaQuorumVerifier} from "../verifiers/EcdsaQuorumVerifier.sol";
import {ConsensusConfig, RegistryState} from "./AndeTypes.sol";
import {ConsensusStorage} from "./ConsensusStorage.sol";

/// @title ConsensusSetUp
/// @notice Initializes the consensus contract's storage in the constructor of a profile.
abstract contract ConsensusSetUp is ConsensusStorage {
    /// @dev The caller must be the owner, because `code` checks and stores the parameters with `configure`.
    function _setUp(address code, ConsensusConfig memory config, IERC20 token) internal {
        RegistryState memory registry;
        registry.nextId = 1;
        _storeRegistry(registry);
        (_token, _verifier) = (token, new EcdsaQuorumVerifier());
        emit StakeTokenSet(address(token));
        emit VerifierSet(address(_verifier));
        bytes4 configure = IAndeConsensusExtension.configure.selector;
        Address.functionDelegateCall(code, bytes.concat(configure, ConfigLib.encode(config)));
    }
}
