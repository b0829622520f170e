// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity >=0.8.28;

import {Checkpoint, Vote} from "../consensus/AndeTypes.sol";
import {IAndeConsensusEvents} from "./IAndeConsensusEvents.sol";

/// @title IAndeSlashing
/// @notice Evidence, downtime and halt. Permissionless, and nothing here can be paused.
/// @dev A part of IAndeConsensus: call it at the address of the consensus contract.
///      Not punished, because this chain cannot judge it: amnesia (breaking a lock) and wrong state roots.
interface IAndeSlashing is IAndeConsensusEvents {
    /// @notice Punishes two votes of one key for the same era, epoch, height, round and kind with different hashes; no
    ///         block (zero) counts as a hash.
    /// @dev The validator loses baseSlashBps of its stake at once, of which the caller gets reporterShareBps, and is
    ///      tombstoned for ever; the rest stays locked as in an exit and is judged again by claimExit. One slash per id.
    /// @param a The one vote.
    /// @param otherBlockHash Hash of the other vote, which is the same otherwise.
    /// @param setIndex Index of the signer in the set that served the vote's epoch in the vote's era.
    /// @param sigA Signature over `a`, 64 (r||vs) or 65 (r||s||v) bytes.
    /// @param sigB Signature over the other vote.
    /// @custom:reverts InvalidEvidence, EpochNotFrozen, NotInSet, EvidenceExpired, AlreadyTombstoned, WrongStatus
    function submitVoteEvidence(
        Vote calldata a,
        bytes32 otherBlockHash,
        uint256 setIndex,
        bytes calldata sigA,
        bytes calldata sigB
    ) external;

    /// @notice Punishes two checkpoints of one key for the same era, batch index and parent with different content, or
    ///         with the same attempt and different data.
    /// @dev The parent is part of the rule: after a reorganization of the settlement chain an honest validator may have
    ///      to sign other content on another parent. Two chains that conflict share a last common parent.
    /// @param setIndex Index of the signer in the set of `a`'s epoch and era.
    /// @custom:reverts Those of submitVoteEvidence
    function submitCheckpointEvidence(
        Checkpoint calldata a,
        Checkpoint calldata b,
        uint256 setIndex,
        bytes calldata sigA,
        bytes calldata sigB
    ) external;

    /// @notice Judges the missed windows of a closed epoch, once, before its evidence window is over.
    /// @dev Who missed at least 2 windows and at least half as many as it was assigned is jailed: from the next frozen set on
    ///      it has no turns to propose. It keeps vote and stake. Nobody is jailed when more than a third of the windows were
    ///      skipped, when more than a third of the members would be, or when the epoch met a halt. Those in jail never have
    ///      more than a third of the weight, and two candidates always stay. Nobody is jailed while the chain is halted.
    ///      A member that missed its only window of two epochs is jailed too, if it could expect at most four windows from
    ///      the one epoch to the other.
    /// @param epoch A closed epoch.
    /// @custom:reverts EpochNotFrozen, EpochNotClosed, AlreadySettled, EvidenceExpired
    function settleDowntime(uint64 epoch) external;

    /// @notice Ends the era when no batch was certified for haltTimeout: duties end now, unused frozen sets become void.
    ///         Also, whatever batches come, when a set that may still certify has no quorum without members who left
    ///         30 days ago: their stake unbonds.
    /// @dev The time begins anew after a pause; all pauses together put a halt off by at most haltTimeout and three days.
    ///      Anyone may call. After it stake unbonds without the chain; relaunch starts it again.
    /// @custom:reverts NotLaunched, TooEarly
    function declareHalt() external;

    /// @notice Confirms after a halt that a candidate is present. Its owner or its signer must do so within 14 days of the
    ///         halt, even if the chain was relaunched meanwhile. A registration or `unjail` after the halt counts as well.
    ///         A candidate confirms in the same way after the owner has requested its removal.
    /// @param id The candidate.
    /// @custom:reverts AlreadyLaunched when the chain runs and no confirmation is due, UnknownValidator, Unauthorized,
    ///                 WrongStatus
    function confirmPresence(uint32 id) external;

    /// @notice After a halt: freezes fresh sets for the epoch of the next height and the one after. Anyone may call.
    /// @dev For 14 days after the halt a quorum of the halted set must have confirmed its presence, and the others keep their
    ///      seats. After that any `minValidators` candidates suffice, including newcomers. A candidate that left a halt
    ///      unconfirmed for 14 days loses its seat, and comes back with `unjail`. A candidate that confirmed is always seated,
    ///      even if it never votes.
    /// @custom:reverts NotLaunched, AlreadyLaunched, QuorumNotReached, ParamOutOfBounds with fewer than minValidators
    function relaunch() external;

    /// @notice Sends all slashed stake to the sink.
    function sweepSlashed() external returns (uint256 amount);

    /// @notice True while evidence about a set of `epoch` is accepted.
    function isEvidenceOpen(uint64 epoch) external view returns (bool);

    /// @notice Slashed stake that was not yet sent to the sink, token wei.
    function sinkOwed() external view returns (uint256);

    /// @notice Weight of the members that were slashed for equivocation in `epoch`.
    function slashedWeight(uint64 epoch) external view returns (uint256);
}
