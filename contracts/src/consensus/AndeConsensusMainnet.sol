// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";
import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";

import {ProxyBase} from "../governance/AndeProxy.sol";
import {ConfigLib} from "../libraries/ConfigLib.sol";
import {ParamOutOfBounds} from "./AndeErrors.sol";
import {ConsensusConfig, ScheduleMode} from "./AndeTypes.sol";
import {ConsensusSetUp} from "./ConsensusSetUp.sol";
import {OwnerSlots} from "./OwnerSlots.sol";

/// @notice What this profile asks its owner for; OpenZeppelin's TimelockController answers it.
interface ITimelock {
    /// @notice Seconds between the announcement of an operation and its execution.
    function getMinDelay() external view returns (uint256);
}

/// @title AndeConsensusMainnet
/// @notice The production profile: an existing stake token, a timelock as owner, long windows, weighted schedule.
///         It is a proxy of `ConsensusImplementation`.
/// @dev Epochs of 7,200 blocks; at least four validators, at first only allowed ones; launch by the owner. Chain id and
///      genesis of the L2: `configure`, before the coordinator is deployed. Nobody can register before `setCoordinator`.
contract AndeConsensusMainnet is OwnerSlots, ConsensusSetUp, ProxyBase {
    /// @dev Least delay of the owner's operations.
    uint256 internal constant MIN_TIMELOCK = 48 hours;

    /// @param token Stake token, without fees on transfers.
    /// @param owner_ Timelock with a delay of at least 48 hours.
    /// @param admin The `AndeAdmin` that can upgrade this contract. It can be deployed later.
    /// @param implementation The `ConsensusImplementation`.
    /// @param duties The `ConsensusDuties`.
    constructor(address token, address owner_, address admin, address implementation, address duties) {
        require(token.code.length != 0, ParamOutOfBounds("stakeToken", 1, type(uint160).max));
        uint256 delay = ITimelock(owner_).getMinDelay();
        require(delay >= MIN_TIMELOCK, ParamOutOfBounds("timelock", MIN_TIMELOCK, type(uint256).max));
        _start(admin, implementation, "");
        _setDuties(duties);
        _owner = msg.sender;
        _setUp(
            implementation,
            ConsensusConfig({
                l2ChainId: 6174,
                l2GenesisHash: bytes32(0),
                rotationInterval: 100,
                windowsPerEpoch: 72,
                timeoutBlocks: 10,
                mode: ScheduleMode.Weighted,
                minValidators: 4,
                maxValidators: 64,
                minStake: 1000e18,
                maxWeightBps: 0,
                quorumNum: 2,
                quorumDen: 3,
                permissioned: true,
                autoLaunch: false,
                evidenceWindow: 14 days,
                unbondingDelay: 21 days,
                haltTimeout: 5 days,
                jailDuration: 1,
                baseSlashBps: 500,
                correlationFactor: 3,
                reporterShareBps: 500,
                downtimeSlashBps2: 10,
                downtimeSlashBps3: 100,
                slashSink: ConfigLib.BURN
            }),
            IERC20(token)
        );
        _owner = owner_;
        emit Ownable.OwnershipTransferred(address(0), owner_);
    }

    /// @notice The owner. The proxy answers this itself, so that the owner can propose to replace a broken implementation.
    function owner() external view returns (address) {
        return _owner;
    }
}
