// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {ERC1967Utils} from "@openzeppelin/contracts/proxy/ERC1967/ERC1967Utils.sol";
import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";

import {IAndeConsensusExtension} from "../interfaces/IAndeConsensusExtension.sol";
import {IAndeSequencerCoordinator} from "../interfaces/IAndeSequencerCoordinator.sol";
import {IRunningChainCoordinator} from "../interfaces/IRunningChainCoordinator.sol";
import {IQuorumVerifier} from "../interfaces/IQuorumVerifier.sol";
import {BatchLib} from "../libraries/BatchLib.sol";
import {CodeStoreLib} from "../libraries/CodeStoreLib.sol";
import {ConfigLib} from "../libraries/ConfigLib.sol";
import {PartLib} from "../libraries/PartLib.sol";
import {ValidatorSetLib} from "../libraries/ValidatorSetLib.sol";
import {AlreadyLaunched, CoordinatorMismatch, NotAllowed, ParamOutOfBounds, Unauthorized} from "./AndeErrors.sol";
import {ConsensusConfig, RegistryState} from "./AndeTypes.sol";
import {ConsensusViews} from "./ConsensusViews.sol";
import {Guardian} from "./Guardian.sol";
import {OwnerSlots} from "./OwnerSlots.sol";
import {Parameters} from "./Parameters.sol";

/// @title ConsensusExtension
/// @notice Administration and reads of the consensus contract.
/// @dev Runs by delegatecall on the storage of the consensus contract; alone it has no state and no
///      effect. What it does not know it passes on to the duties. The owner can never touch stake, a frozen set, an
///      accepted batch or the choice of a proposer.
contract ConsensusExtension is OwnerSlots, ConsensusViews, Guardian, Parameters {
    uint256 private immutable MIN_EVIDENCE_WINDOW;
    uint256 private immutable UNBONDING_MARGIN;

    /// @param floors Bounds of the deployment profile.
    constructor(ConfigLib.Floors memory floors) {
        MIN_EVIDENCE_WINDOW = floors.minEvidenceWindow;
        UNBONDING_MARGIN = floors.unbondingMargin;
    }

    /// @dev Everything else is answered by the duties; unknown functions revert there.
    fallback() external {
        address duties_ = _duties;
        // A call of no code would succeed.
        require(duties_ != address(0), CoordinatorMismatch(address(0)));
        PartLib.answer(duties_);
    }

    modifier beforeLaunch() {
        _requireNotLaunched();
        _;
    }

    /// @inheritdoc IAndeConsensusExtension
    function configure(ConsensusConfig calldata config_) external onlyOwner beforeLaunch {
        ConsensusConfig memory next = config_;
        if (_live.coordinator != address(0)) {
            _checkEqual("l2ChainId", next.l2ChainId, CodeStoreLib.wordAt(_configPtr, ConfigLib.L2_CHAIN_ID_WORD));
            _checkEqual("l2GenesisHash", uint256(next.l2GenesisHash), _genesisWord());
            _checkEqual("rotationInterval", next.rotationInterval, _hot.rotationInterval);
            _checkEqual("windowsPerEpoch", next.windowsPerEpoch, _hot.windowsPerEpoch);
        }
        RegistryState memory registry = _loadRegistry();
        // Who is registered stays within the rules of the registration.
        uint256 candidates = _active.length;
        if (candidates != 0) {
            require(next.minStake <= _hot.minStake, ParamOutOfBounds("minStake", ConfigLib.MIN_STAKE, _hot.minStake));
            bool room = next.maxValidators >= candidates;
            require(room, ParamOutOfBounds("maxValidators", candidates, ConfigLib.MAX_SET));
            if (next.permissioned && !registry.permissioned) _requireAllowed();
        }
        _setConfig(registry, next, _floors());
    }

    /// @inheritdoc IAndeConsensusExtension
    function setCoordinator(address coordinator_) external onlyOwner {
        require(_live.coordinator == address(0) || !_wasLaunched(), AlreadyLaunched());
        uint256 length = _epochLength();
        uint256 firstEpoch = _ask(coordinator_, IRunningChainCoordinator.firstHeight.selector) / length;
        bool matches = _ask(coordinator_, IAndeSequencerCoordinator.consensus.selector) == uint160(address(this))
            && IAndeSequencerCoordinator(coordinator_).batchHash(0) == _genesisBatchHash()
            && _ask(coordinator_, IAndeSequencerCoordinator.rotationInterval.selector) == _hot.rotationInterval
            && _ask(coordinator_, IAndeSequencerCoordinator.epochLength.selector) == length
            // A chain that was launched without a coordinator began with its genesis.
            && (firstEpoch == 0 || !_wasLaunched())
            // A later epoch could wrap `lastFrozenEpoch` to the 0 of a new contract.
            && firstEpoch <= type(uint24).max;
        require(matches, CoordinatorMismatch(coordinator_));
        if (_duties == address(0)) {
            _setDuties(address(uint160(_ask(coordinator_, IAndeSequencerCoordinator.duties.selector))));
        }
        _live.coordinator = coordinator_;
        // Together with the coordinator: no launch can come between them.
        _live.era = uint24(_ask(coordinator_, IRunningChainCoordinator.firstEra.selector));
        _firstEpoch = uint32(firstEpoch);
        emit CoordinatorSet(coordinator_);
    }

    /// @inheritdoc IAndeConsensusExtension
    function setDuties(address code) external {
        require(msg.sender == ERC1967Utils.getAdmin(), Unauthorized(msg.sender));
        _setDuties(code);
    }

    /// @inheritdoc IAndeConsensusExtension
    function setStakeToken(address token) external onlyOwner {
        require(_loadRegistry().nextId == 1, AlreadyLaunched());
        require(token.code.length != 0, ParamOutOfBounds("stakeToken", 1, type(uint160).max));
        _token = IERC20(token);
        emit StakeTokenSet(token);
    }

    /// @inheritdoc IAndeConsensusExtension
    function setVerifier(address verifier_) external onlyOwner beforeLaunch {
        require(verifier_.code.length != 0, ParamOutOfBounds("verifier", 1, type(uint160).max));
        _verifier = IQuorumVerifier(verifier_);
        emit VerifierSet(verifier_);
    }

    /// @inheritdoc IAndeConsensusExtension
    function setAllowed(address owner_, bool allowed) external onlyOwner {
        _allowed[owner_] = allowed;
        emit AllowedSet(owner_, allowed);
    }

    /// @inheritdoc IAndeConsensusExtension
    function disablePermissioned() external onlyOwner {
        RegistryState memory registry = _loadRegistry();
        registry.permissioned = false;
        // The next set can have strangers in it.
        (, ConsensusConfig memory next) = _nextConfig(registry);
        ConfigLib.check(next, _floors());
        ConfigLib.checkCap(next);
        _storeRegistry(registry);
        emit PermissionedDisabled();
    }

    /// @inheritdoc IAndeConsensusExtension
    function genesisBatchHash() external view returns (bytes32) {
        return _genesisBatchHash();
    }

    function _genesisBatchHash() private view returns (bytes32) {
        uint256 chainId = CodeStoreLib.wordAt(_configPtr, ConfigLib.L2_CHAIN_ID_WORD);
        return BatchLib.genesisHash(uint64(chainId), bytes32(_genesisWord()));
    }

    function _genesisWord() private view returns (uint256) {
        return CodeStoreLib.wordAt(_configPtr, ConfigLib.L2_GENESIS_HASH_WORD);
    }

    /// @dev What a function of the coordinator says that takes nothing; 0 when it has no such function.
    function _ask(address coordinator_, bytes4 selector) private view returns (uint256 answer) {
        assembly ("memory-safe") {
            mstore(0, selector)
            mstore(0x20, 0)
            if staticcall(gas(), coordinator_, 0, 4, 0x20, 0x20) { answer := mload(0x20) }
        }
    }

    function _checkEqual(bytes32 key, uint256 value, uint256 fixedValue) private pure {
        require(value == fixedValue, ParamOutOfBounds(key, fixedValue, fixedValue));
    }

    /// @dev Reverts unless the owner allowed every candidate.
    function _requireAllowed() private view {
        uint256[] memory words = _candidates();
        for (uint256 i = 0; i < words.length; ++i) {
            address owner_ = _validators[ValidatorSetLib.idOf(words[i])].owner;
            require(_allowed[owner_], NotAllowed(owner_));
        }
    }

    function _requireNotLaunched() private view {
        require(!_wasLaunched(), AlreadyLaunched());
    }

    function _floors() internal view override returns (ConfigLib.Floors memory) {
        return ConfigLib.Floors(MIN_EVIDENCE_WINDOW, UNBONDING_MARGIN);
    }
}
