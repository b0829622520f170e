// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";
import {Ownable2Step} from "@openzeppelin/contracts/access/Ownable2Step.sol";
import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {Address} from "@openzeppelin/contracts/utils/Address.sol";

import {IAndeConsensusCore} from "../interfaces/IAndeConsensusCore.sol";
import {IAndeConsensusExtension} from "../interfaces/IAndeConsensusExtension.sol";
import {IQuorumVerifier} from "../interfaces/IQuorumVerifier.sol";
import {ConfigLib} from "../libraries/ConfigLib.sol";
import {PartLib} from "../libraries/PartLib.sol";
import {AlreadyLaunched, ParamOutOfBounds} from "./AndeErrors.sol";
import {ConsensusConfig, RegistryState} from "./AndeTypes.sol";
import {ConsensusExtension} from "./ConsensusExtension.sol";
import {ValidatorRegistry} from "./ValidatorRegistry.sol";

/// @title AndeConsensusBase
/// @notice The consensus contract without a parameter profile. Its whole interface is IAndeConsensus.
/// @dev Registry and epochs are in this contract's code. Administration and reads are in an extension that the
///      constructor finds or creates; exits, slashing and halts are in a second one, the duties, which the first coordinator
///      brings (docs/adr/0001-code-of-the-consensus-contract.md). Nobody can replace either. The fallback runs them on
///      this contract's storage; this keeps all of them below the code size limits.
abstract contract AndeConsensusBase is Ownable2Step, ValidatorRegistry {
    address private immutable EXTENSION;

    /// @param config Parameters; checked against the bounds of the profile.
    /// @param floors Bounds of the profile.
    /// @param token Stake token.
    /// @param verifier Certificate verifier of the first sets.
    /// @param owner_ Owner of the contract.
    /// @param needsCoordinator True when nobody may register before the coordinator is set.
    constructor(
        ConsensusConfig memory config,
        ConfigLib.Floors memory floors,
        IERC20 token,
        IQuorumVerifier verifier,
        address owner_,
        bool needsCoordinator
    ) Ownable(msg.sender) ValidatorRegistry(needsCoordinator) {
        RegistryState memory registry;
        registry.nextId = 1;
        _storeRegistry(registry);
        _token = token;
        _verifier = verifier;
        emit StakeTokenSet(address(token));
        emit VerifierSet(address(verifier));
        address extension = PartLib.make(bytes.concat(type(ConsensusExtension).creationCode, abi.encode(floors)));
        EXTENSION = extension;
        // The check of the parameters is code of the extension only, which takes it from the owner: for now the deployer.
        bytes4 configure = IAndeConsensusExtension.configure.selector;
        Address.functionDelegateCall(extension, bytes.concat(configure, ConfigLib.encode(config)));
        if (owner_ != msg.sender) _transferOwnership(owner_);
    }

    /// @dev Everything that is not in IAndeConsensusCore is answered by the extension; unknown functions revert there.
    fallback() external {
        PartLib.answer(EXTENSION);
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
}
