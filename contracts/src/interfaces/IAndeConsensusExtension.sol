// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity >=0.8.28;

import {
    Checkpoint,
    ConsensusConfig,
    OpenTerm,
    ScheduleMode,
    SetInfo,
    SetMember,
    SignerKey,
    ValidatorView,
    Vote
} from "../consensus/AndeTypes.sol";
import {IAndeConsensusEvents} from "./IAndeConsensusEvents.sol";

/// @title IAndeConsensusExtension
/// @notice Administration and reads: the part of IAndeConsensus whose code is in a second contract (code size limit).
///         Call it at the address of the consensus contract.
interface IAndeConsensusExtension is IAndeConsensusEvents {
    // Admin ---------------------------------------------------------------------------------------

    /// @notice Sets all parameters; before launch only.
    /// @dev Chain id, genesis, rotationInterval and windowsPerEpoch are fixed once a coordinator is set, since the
    ///      coordinator holds them as immutables. Registration becomes permissioned only when all who are registered are
    ///      allowed.
    /// @custom:reverts AlreadyLaunched, ParamOutOfBounds, NotAllowed
    function configure(ConsensusConfig calldata config_) external;

    /// @notice Sets the coordinator; possible before launch, and once after launch when none was set.
    /// @dev In the test profile, the first one also brings the code of exits, slashing and halts: see `duties`.
    /// @custom:reverts CoordinatorMismatch when it was built for another consensus contract or other parameters
    function setCoordinator(address coordinator_) external;

    /// @notice Replaces the code of exits, slashing and halts. Only the admin of the production profile's proxy may call.
    /// @param code A `ConsensusDuties`.
    function setDuties(address code) external;

    /// @notice Replaces the stake token; before the first registration only.
    function setStakeToken(address token) external;

    /// @notice Replaces the certificate verifier; before launch only.
    function setVerifier(address verifier_) external;

    /// @notice Allows or disallows an owner to register while the contract is permissioned.
    function setAllowed(address owner_, bool allowed) external;

    /// @notice Opens registration for everybody; after the launch it cannot be undone.
    /// @custom:reverts ParamOutOfBounds with "mode" or "quorumNum" while the next set would have the schedule or the quorum of
    ///                 one operator's nodes, and with "maxWeightBps" while it would have a cap: change it before, by configure
    ///                 or, after the launch, by setParam
    function disablePermissioned() external;

    /// @notice Changes one parameter from the next frozen epoch on, inside its hard bounds. Owner only, after launch.
    /// @param key Name of a field of ConsensusConfig as bytes32: timeoutBlocks, mode, minValidators, maxValidators,
    ///            minStake, maxWeightBps, quorum (quorumNum << 16 | quorumDen), evidenceWindow, unbondingDelay (can only grow),
    ///            haltTimeout, jailDuration, baseSlashBps, correlationFactor, reporterShareBps, downtimeSlashBps2,
    ///            downtimeSlashBps3.
    ///            The sizes of windows and epochs cannot be changed after the launch. The quorum is two
    ///            thirds. Only from the rules for nodes of one operator, while registration is permissioned, can it
    ///            become a half, and the mode another one. maxValidators can only grow, and maxWeightBps can only grow or
    ///            become 0, which is final.
    /// @param value The new value. It is compared with one that is still pending, if there is one.
    /// @custom:reverts NotLaunched, ParamOutOfBounds (with min > max for a key that cannot be changed)
    function setParam(bytes32 key, uint256 value) external;

    /// @notice Names the account that may pause; zero for none. Owner only.
    function setGuardian(address guardian) external;

    /// @notice Pauses registrations (1), batches (2) or both (3) for three days. Guardian only; again only when nothing
    ///         was paused for seven days. Exits, evidence, forced inclusion, escape and halt cannot be paused.
    /// @custom:reverts Unauthorized, ParamOutOfBounds, TooEarly
    function pause(uint8 mask) external;

    /// @notice Lifts the pause of what is in `mask`. Guardian or owner.
    /// @custom:reverts Unauthorized
    function unpause(uint8 mask) external;

    /// @notice The account that may pause.
    function guardian() external view returns (address);

    /// @notice End of the last pause of batches; 0 when there was none. Time before it does not count against deadlines of
    ///         forced transactions, nor towards an escape or a halt.
    function batchPauseEnd() external view returns (uint64);

    /// @notice What is paused now, and until when.
    function paused() external view returns (uint8 mask, uint64 until);

    // Reads: validators ---------------------------------------------------------------------------

    /// @notice Signers of the current epoch in set order; while not launched the candidates.
    function getActiveValidators() external view returns (address[] memory);

    /// @notice Members of the set of `epoch` in set order.
    /// @custom:reverts EpochNotFrozen
    function getValidatorSet(uint64 epoch) external view returns (SetMember[] memory);

    /// @notice Members of the set of `epoch` that were in jail when it was frozen, bit i for member i: they vote like the
    ///         others and have no turns to propose. When all are in jail, all have turns.
    /// @custom:reverts EpochNotFrozen
    function jailedMembers(uint64 epoch) external view returns (uint256 bitmap);

    /// @notice Id of the set of `epoch`; 0 when the epoch is not frozen.
    function setIdOf(uint64 epoch) external view returns (uint32);

    /// @notice Set by id, also one that a halt made void. The low 24 bits of an id are 1 + the first epoch that uses the
    ///         set, the bits above count relaunches; so ids grow but are not dense.
    function setInfo(uint32 setId) external view returns (SetInfo memory);

    /// @custom:reverts UnknownValidator
    function getValidator(uint32 id) external view returns (ValidatorView memory);

    /// @notice Up to `count` validators with ids from `from` (at least 1).
    function getValidators(uint32 from, uint32 count) external view returns (ValidatorView[] memory);

    /// @notice Id that the key belongs to, for ever; 0 when it was never used.
    function idOfSigner(address signer) external view returns (uint32);

    /// @notice Id that the account owns now; 0 when it owns none.
    function idOfOwner(address owner_) external view returns (uint32);

    /// @notice True for a signer of the current epoch's set; while not launched for a candidate.
    function isActiveSigner(address signer) external view returns (bool);

    /// @notice True when the account may register or take over a validator as far as the list of allowed ones goes.
    function isAllowed(address owner_) external view returns (bool);

    /// @notice Nonce of the owner's next SignerKey message.
    function nonces(address owner_) external view returns (uint256);

    // Reads: schedule -----------------------------------------------------------------------------

    /// @notice Signer whose turn it is for the height after the last accepted batch.
    function currentProposer() external view returns (address);

    /// @notice Scheduled proposer of a height, nobody skipped.
    function proposerAt(uint64 height) external view returns (address);

    /// @notice Proposer of a height after `skip` proposers of its window were passed over.
    function proposerAt(uint64 height, uint32 skip) external view returns (address);

    /// @notice The same as index in the set of the epoch and as id.
    function proposerIndexAt(uint64 height, uint32 skip) external view returns (uint256 index, uint32 id);

    /// @notice Epoch of an L2 height.
    function epochOf(uint64 height) external view returns (uint64);

    /// @notice Window of an L2 height.
    function windowOf(uint64 height) external view returns (uint64);

    /// @notice Epoch of the last accepted batch; before the first one after launch or relaunch, the first epoch.
    function currentEpoch() external view returns (uint64);

    /// @notice Highest epoch whose set is frozen.
    /// @custom:reverts NotLaunched
    function lastFrozenEpoch() external view returns (uint64);

    /// @notice seed(e) = keccak256(abi.encode(seed(e-1), e, setId(e))), seed(-1) = 0. Zero when not frozen.
    function seedOf(uint64 epoch) external view returns (bytes32);

    /// @notice Schedule of the set of `epoch`; `config` has only that of the last frozen one.
    /// @custom:reverts EpochNotFrozen
    function scheduleModeOf(uint64 epoch) external view returns (ScheduleMode);

    /// @notice Era of the messages that count now; it grows with every halt and every escape batch.
    function era() external view returns (uint32);

    /// @notice False before the launch and from a halt to the relaunch.
    function launched() external view returns (bool);

    /// @notice Weight of all members of the set of `epoch`.
    /// @custom:reverts EpochNotFrozen
    function totalWeight(uint64 epoch) external view returns (uint256);

    /// @notice Settlement time at which the first batch of the next epoch was accepted, or at which a halt found all of
    ///         its heights in batches; 0 before.
    function epochClosedAt(uint64 epoch) external view returns (uint64);

    /// @notice Windows of `epoch` in which the validator was skipped, as certified by accepted batches.
    function missedWindows(uint64 epoch, uint32 id) external view returns (uint32);

    /// @notice Windows of `epoch` in which at least one proposer was skipped.
    function skippedWindows(uint64 epoch) external view returns (uint32);

    // Reads: contract -----------------------------------------------------------------------------

    /// @notice Parameters that are effective now.
    function config() external view returns (ConsensusConfig memory);

    /// @notice Token of the stake.
    function stakeToken() external view returns (address);

    /// @notice The coordinator; zero before the first one.
    function coordinator() external view returns (address);

    /// @notice Contract with the code of exits, slashing, downtime and halts. In the test profile it is zero before the
    ///         first coordinator.
    function duties() external view returns (address);

    /// @notice Verifier that the next stored set will use.
    function verifier() external view returns (address);

    /// @notice Sum of all stakes, token wei.
    function bonded() external view returns (uint256);

    /// @notice Version of the contracts.
    function version() external pure returns (string memory);

    /// @notice Hash that stands for batch 0: keccak256(abi.encode("ANDE_GENESIS", l2ChainId, l2GenesisHash)).
    function genesisBatchHash() external view returns (bytes32);

    /// @notice What a validator signs for a vote.
    function voteDigest(Vote calldata vote) external view returns (bytes32);

    /// @notice What a validator signs for a batch.
    function checkpointDigest(Checkpoint calldata checkpoint) external view returns (bytes32);

    /// @notice What a validator signs to open a term.
    function openTermDigest(OpenTerm calldata openTerm_) external view returns (bytes32);

    /// @notice What a signer key signs to be bound to an owner.
    function signerKeyDigest(SignerKey calldata signerKey) external view returns (bytes32);

    // Read aliases for existing tooling -----------------------------------------------------------

    /// @notice currentProposer.
    function getCurrentProposer() external view returns (address);

    /// @notice Window of the height after the last accepted batch.
    function getCurrentRotation() external view returns (uint64);

    /// @notice isActiveSigner.
    function isValidator(address signer) external view returns (bool);

    /// @notice Weight of the current set; while not launched, of the candidates.
    function totalVotingPower() external view returns (uint256);

    /// @notice Number of getActiveValidators.
    function getActiveValidatorsCount() external view returns (uint256);
}
