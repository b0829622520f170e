// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {ConfigLib} from "../libraries/ConfigLib.sol";
import {PartLib} from "../libraries/PartLib.sol";
import {AndeToken} from "../token/AndeToken.sol";
import {AndeConsensusBase} from "./AndeConsensusBase.sol";
import {ConsensusConfig, ScheduleMode} from "./AndeTypes.sol";
import {ConsensusExtension} from "./ConsensusExtension.sol";
import {ConsensusSetUp} from "./ConsensusSetUp.sol";

/// @title AndeConsensus
/// @notice The test network profile: deployable without arguments, brings its own stake token.
/// @dev The deployer owns the contract and receives the whole token supply. Epochs of 600 blocks, open registration,
///      launch by the third registration. Other parameters: `configure` before the first registration. Nobody can
///      upgrade it.
contract AndeConsensus is AndeConsensusBase, ConsensusSetUp {
    uint256 internal constant INITIAL_SUPPLY = 1_000_000_000e18;

    address private immutable EXTENSION;

    constructor() AndeConsensusBase(false) {
        // The token comes first, so that its address does not depend on whether the extension exists.
        AndeToken token = new AndeToken(msg.sender, INITIAL_SUPPLY);
        bytes memory floors = abi.encode(ConfigLib.testnetFloors());
        EXTENSION = PartLib.make(bytes.concat(type(ConsensusExtension).creationCode, floors));
        _setUp(
            EXTENSION,
            ConsensusConfig({
                l2ChainId: 6174,
                l2GenesisHash: bytes32(0),
                rotationInterval: 100,
                windowsPerEpoch: 6,
                timeoutBlocks: 10,
                mode: ScheduleMode.RoundRobin,
                minValidators: 3,
                maxValidators: 64,
                minStake: 1000e18,
                maxWeightBps: 0,
                quorumNum: 2,
                quorumDen: 3,
                permissioned: false,
                autoLaunch: true,
                evidenceWindow: 1 days,
                unbondingDelay: 2 days,
                haltTimeout: 1 days,
                jailDuration: 1,
                baseSlashBps: 500,
                correlationFactor: 0,
                reporterShareBps: 500,
                downtimeSlashBps2: 10,
                downtimeSlashBps3: 100,
                slashSink: ConfigLib.BURN
            }),
            token
        );
    }

    function _extension() internal view override returns (address) {
        return EXTENSION;
    }
}
