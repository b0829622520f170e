// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {AndeConsensus} from "../src/consensus/AndeConsensus.sol";
import {ConsensusConfig, ScheduleMode} from "../src/consensus/AndeTypes.sol";
import {IAndeConsensus} from "../src/interfaces/IAndeConsensus.sol";
import {ConfigLib} from "../src/libraries/ConfigLib.sol";
import {Parts} from "./Parts.sol";
import {SCRIPT_VM} from "./ScriptVm.sol";

/// @title Deploy
/// @notice Deploys a test network: consensus contract with its token, coordinator, and the link between them.
/// @dev forge script contracts/script/Deploy.s.sol --broadcast --skip-simulation --rpc-url URL --private-key KEY
///      Environment: ANDE_L2_GENESIS_HASH and, each optional, ANDE_L2_CHAIN_ID (default 6174), ANDE_ROTATION_INTERVAL,
///      ANDE_WINDOWS_PER_EPOCH, ANDE_TIMEOUT_BLOCKS, ANDE_SCHEDULE (round_robin, weighted, ranked, wheel or standing; or
///      ANDE_SCHEDULE_WEIGHTED), ANDE_QUORUM (2/3 or 1/2), ANDE_PERMISSIONED, ANDE_MIN_VALIDATORS, ANDE_MAX_VALIDATORS,
///      ANDE_MIN_STAKE, ANDE_MAX_WEIGHT_BPS, ANDE_AUTO_LAUNCH; for a chain that runs already ANDE_FIRST_HEIGHT and
///      ANDE_FIRST_ERA.
contract Deploy is Parts {
    using SafeCast for uint256;

    /// @notice Tells `forge build --sizes` that the size of this contract does not matter.
    bool public constant IS_SCRIPT = true;

    event Deployed(address consensus, address coordinator, address token);

    /// @notice The variable cannot be `value`.
    error UnknownValue(string variable, string value);
    /// @notice Nodes would reject contracts with these values. Nothing was sent.
    error Refused(string reason);

    /// @notice Only what `AndeConsensus` and the first coordinator find instead of creating it.
    function parts() external {
        SCRIPT_VM.startBroadcast();
        _putExtension(ConfigLib.testnetFloors());
        _putDuties();
        SCRIPT_VM.stopBroadcast();
    }

    function run() external returns (address consensus, address coordinator, address token) {
        return runFrom(SCRIPT_VM.envOr("ANDE_FIRST_HEIGHT", uint256(0)), SCRIPT_VM.envOr("ANDE_FIRST_ERA", uint256(0)));
    }

    /// @notice `run` for a chain that others made up to the height before the first one; 0 and 0 for a new chain.
    function runFrom(uint256 firstHeight, uint256 firstEra)
        public
        returns (address consensus, address coordinator, address token)
    {
        return deploy(_genesisHash(), firstHeight, firstEra);
    }

    /// @notice `runFrom` with the genesis hash as an argument.
    function deploy(bytes32 genesisHash, uint256 firstHeight, uint256 firstEra)
        public
        returns (address consensus, address coordinator, address token)
    {
        SCRIPT_VM.startBroadcast();
        _putExtension(ConfigLib.testnetFloors());
        _putDuties();
        IAndeConsensus deployed = IAndeConsensus(address(new AndeConsensus()));
        _configure(deployed, genesisHash);
        consensus = address(deployed);
        coordinator = _newCoordinator(consensus, firstHeight, firstEra);
        deployed.setCoordinator(coordinator);
        token = deployed.stakeToken();
        SCRIPT_VM.stopBroadcast();
        emit Deployed(consensus, coordinator, token);
    }

    /// @notice Configures a consensus contract that was deployed by hand and has no coordinator yet.
    function configure(IAndeConsensus consensus) external {
        SCRIPT_VM.startBroadcast();
        _configure(consensus, _genesisHash());
        SCRIPT_VM.stopBroadcast();
    }

    /// @notice Rejects a configuration that no node would start with.
    function check(ConsensusConfig memory c) public view {
        require(c.l2GenesisHash != 0, Refused("set ANDE_L2_GENESIS_HASH to the hash of block 0; it is permanent"));
        require(
            c.l2ChainId != block.chainid, Refused("ANDE_L2_CHAIN_ID is the chain ID of --rpc-url, which must be L1")
        );
        require(c.permissioned || c.maxWeightBps == 0, Refused("ANDE_MAX_WEIGHT_BPS must be 0 with open registration"));
    }

    /// @notice Value of ANDE_SCHEDULE.
    function scheduleOf(string memory name) public pure returns (ScheduleMode) {
        string[5] memory names = ["round_robin", "weighted", "ranked", "wheel", "standing"];
        for (uint8 mode = 0; mode < names.length; ++mode) {
            if (_equal(name, names[mode])) return ScheduleMode(mode);
        }
        revert UnknownValue("ANDE_SCHEDULE", name);
    }

    /// @notice Value of ANDE_QUORUM.
    function quorumOf(string memory fraction) public pure returns (uint16 num, uint16 den) {
        if (_equal(fraction, "1/2")) return (1, 2);
        require(_equal(fraction, "2/3"), UnknownValue("ANDE_QUORUM", fraction));
        return (2, 3);
    }

    function _configure(IAndeConsensus consensus, bytes32 genesisHash) private {
        ConsensusConfig memory config = _fromEnvironment(consensus.config());
        config.l2GenesisHash = genesisHash;
        check(config);
        consensus.configure(config);
    }

    function _genesisHash() private view returns (bytes32) {
        return SCRIPT_VM.envOr("ANDE_L2_GENESIS_HASH", bytes32(0));
    }

    function _equal(string memory a, string memory b) private pure returns (bool) {
        return keccak256(bytes(a)) == keccak256(bytes(b));
    }

    function _fromEnvironment(ConsensusConfig memory c) private view returns (ConsensusConfig memory) {
        c.l2ChainId = SCRIPT_VM.envOr("ANDE_L2_CHAIN_ID", uint256(c.l2ChainId)).toUint64();
        c.rotationInterval = SCRIPT_VM.envOr("ANDE_ROTATION_INTERVAL", uint256(c.rotationInterval)).toUint32();
        c.windowsPerEpoch = SCRIPT_VM.envOr("ANDE_WINDOWS_PER_EPOCH", uint256(c.windowsPerEpoch)).toUint32();
        c.timeoutBlocks = SCRIPT_VM.envOr("ANDE_TIMEOUT_BLOCKS", uint256(c.timeoutBlocks)).toUint16();
        bool weighted = SCRIPT_VM.envOr("ANDE_SCHEDULE_WEIGHTED", c.mode == ScheduleMode.Weighted);
        c.mode = scheduleOf(SCRIPT_VM.envOr("ANDE_SCHEDULE", weighted ? "weighted" : "round_robin"));
        (c.quorumNum, c.quorumDen) = quorumOf(SCRIPT_VM.envOr("ANDE_QUORUM", string("2/3")));
        c.permissioned = SCRIPT_VM.envOr("ANDE_PERMISSIONED", c.permissioned);
        c.minValidators = SCRIPT_VM.envOr("ANDE_MIN_VALIDATORS", uint256(c.minValidators)).toUint16();
        c.maxValidators = SCRIPT_VM.envOr("ANDE_MAX_VALIDATORS", uint256(c.maxValidators)).toUint16();
        c.minStake = SCRIPT_VM.envOr("ANDE_MIN_STAKE", uint256(c.minStake)).toUint96();
        c.maxWeightBps = SCRIPT_VM.envOr("ANDE_MAX_WEIGHT_BPS", uint256(c.maxWeightBps)).toUint16();
        c.autoLaunch = SCRIPT_VM.envOr("ANDE_AUTO_LAUNCH", c.autoLaunch);
        return c;
    }
}
