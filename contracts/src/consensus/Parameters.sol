// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IAndeConsensusExtension} from "../interfaces/IAndeConsensusExtension.sol";
import {CodeStoreLib} from "../libraries/CodeStoreLib.sol";
import {ConfigLib} from "../libraries/ConfigLib.sol";
import {ScheduleLib} from "../libraries/ScheduleLib.sol";
import {ParamOutOfBounds} from "./AndeErrors.sol";
import {ConsensusConfig, RegistryState, ScheduleMode} from "./AndeTypes.sol";
import {ConfigStore} from "./ConfigStore.sol";
import {OwnerSlots} from "./OwnerSlots.sol";

/// @title Parameters
/// @notice Changes of parameters after the launch, which act from the next frozen epoch on.
abstract contract Parameters is OwnerSlots, ConfigStore, IAndeConsensusExtension {
    /// @dev The denominator is the next word.
    uint256 private constant QUORUM_NUM_WORD = 10;

    /// @inheritdoc IAndeConsensusExtension
    function setParam(bytes32 key, uint256 value) external onlyOwner whenLaunchedOnce {
        uint256 index = _paramIndex(key);
        RegistryState memory registry = _loadRegistry();
        (uint256[] memory words, ConsensusConfig memory config) = _nextConfig(registry);
        uint256 old = words[index];
        // Both parts at once: no epoch must be frozen with a fraction in between.
        if (index == QUORUM_NUM_WORD) {
            require(value >> 32 == 0, ParamOutOfBounds(key, 0, type(uint32).max));
            old = (old << 16) | words[index + 1];
            words[index] = value >> 16;
            words[index + 1] = uint16(value);
        } else {
            words[index] = value;
        }
        // Stake that leaves is locked as long as was promised when its duties began.
        if (index == ConfigLib.UNBONDING_WORD) {
            require(value >= old, ParamOutOfBounds(key, old, ConfigLib.MAX_UNBONDING));
        }
        // With fewer seats the owner's newcomers could evict the members one by one.
        if (index == ConfigLib.MAX_VALIDATORS_WORD) {
            require(value >= old, ParamOutOfBounds(key, old, ConfigLib.MAX_SET));
        }
        // A tighter cap would move weight from stake to seats, which the owner hands out. Zero is the loosest cap.
        if (index == ConfigLib.MAX_WEIGHT_WORD && value != 0) {
            require(old != 0 && value >= old, ParamOutOfBounds(key, old, old == 0 ? 0 : ConfigLib.BPS));
        }
        // Members who do not trust each other keep the quorum and the schedule that they came for.
        (uint256 first, uint256 last) = (0, uint8(type(ScheduleMode).max));
        if (!_isForOneOperator()) {
            words[ConfigLib.PERMISSIONED_WORD] = 0;
            (first, last) = (old, old);
        }
        // Solidity panics when it meets a value that is none of an enum.
        if (index == ConfigLib.MODE_WORD) {
            require(value >= first && value <= last, ParamOutOfBounds(key, first, last));
        }
        // A value that is too wide for its field would be cut.
        bytes memory encoded = ConfigLib.encode(config);
        require(keccak256(encoded) == keccak256(abi.encode(config)), ParamOutOfBounds(key, 0, 0));
        ConfigLib.check(config, _floors());
        _pendingConfigPtr = CodeStoreLib.write(encoded);
        registry.configPending = true;
        registry.setDirty = true;
        _storeRegistry(registry);
        emit ParamUpdated(key, old, value, uint64(_live.lastFrozenEpoch) + 1);
    }

    /// @dev Parameters of the next set, with registration as it is now: as words and, in the same memory, as a struct.
    function _nextConfig(RegistryState memory registry)
        internal
        view
        returns (uint256[] memory words, ConsensusConfig memory config)
    {
        words = CodeStoreLib.words(registry.configPending ? _pendingConfigPtr : _configPtr, ConfigLib.WORDS);
        words[ConfigLib.PERMISSIONED_WORD] = registry.permissioned ? 1 : 0;
        assembly ("memory-safe") {
            config := add(words, 0x20)
        }
    }

    /// @dev Whether the parameters of the last frozen set are for nodes of one operator.
    function _isForOneOperator() private view returns (bool) {
        return _hot.mode > ScheduleLib.LAST_FOR_STRANGERS || uint256(_hot.quorumNum) * 2 == _hot.quorumDen;
    }

    /// @dev Bounds of the deployment profile.
    function _floors() internal view virtual returns (ConfigLib.Floors memory);

    /// @dev Word of a parameter that can be changed after the launch.
    function _paramIndex(bytes32 key) private pure returns (uint256) {
        if (key == "timeoutBlocks") return 4;
        if (key == "mode") return ConfigLib.MODE_WORD;
        if (key == "minValidators") return 6;
        if (key == "maxValidators") return ConfigLib.MAX_VALIDATORS_WORD;
        if (key == "minStake") return 8;
        if (key == "maxWeightBps") return ConfigLib.MAX_WEIGHT_WORD;
        if (key == "quorum") return QUORUM_NUM_WORD;
        if (key == "evidenceWindow") return 14;
        if (key == "unbondingDelay") return ConfigLib.UNBONDING_WORD;
        if (key == "haltTimeout") return ConfigLib.HALT_TIMEOUT_WORD;
        if (key == "jailDuration") return ConfigLib.JAIL_DURATION_WORD;
        if (key == "baseSlashBps") return ConfigLib.BASE_SLASH_WORD;
        if (key == "correlationFactor") return 19;
        if (key == "reporterShareBps") return ConfigLib.REPORTER_SHARE_WORD;
        if (key == "downtimeSlashBps2") return ConfigLib.DOWNTIME_SLASH_2_WORD;
        if (key == "downtimeSlashBps3") return ConfigLib.DOWNTIME_SLASH_3_WORD;
        revert ParamOutOfBounds(key, 1, 0);
    }
}
