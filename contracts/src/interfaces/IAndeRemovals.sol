// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity >=0.8.28;

import {RemovalView} from "../consensus/AndeTypes.sol";
import {IAndeConsensusEvents} from "./IAndeConsensusEvents.sol";

/// @title IAndeRemovals
/// @notice Removal and replacement of a validator while registration is permissioned. The validator keeps its stake.
/// @dev A part of IAndeConsensus: call it at the address of the consensus contract.
interface IAndeRemovals is IAndeConsensusEvents {
    /// @notice Requests the removal of a candidate, in place of any earlier request. Only the owner may call.
    /// @dev The removal is ready once a quorum has approved it, or once a batch is accepted a day after the request
    ///      while the candidate has not called `confirmPresence`.
    /// @param id The candidate.
    /// @param successor The account whose registration completes the removal, or zero to leave the seat empty. It needs
    ///                  `setAllowed` like any other account, and cannot register before the removal is ready.
    /// @custom:reverts NotLaunched, NotRemovable, AlreadyRegistered
    function requestRemoval(uint32 id, address successor) external;

    /// @notice Withdraws the request. Only the owner may call.
    function cancelRemoval() external;

    /// @notice Approves the open removal. The approval cannot be withdrawn.
    /// @param id The approving validator, whose owner or signer must call.
    /// @param number The number of the request, so that the approval never counts for a later request.
    /// @custom:reverts UnknownValidator, Unauthorized, RemovalNotOpen
    function approveRemoval(uint32 id, uint32 number) external;

    /// @notice Completes a ready removal that names no successor. Anyone may call.
    /// @custom:reverts RemovalNotOpen, RemovalNotReady, SuccessorNeeded
    function completeRemoval() external;

    /// @notice Completes the removal during its successor's registration. Only the consensus contract itself may call.
    /// @custom:reverts Unauthorized, RemovalNotReady
    function onSuccessor() external;

    /// @notice The open removal. All fields are zero without one.
    function removal() external view returns (RemovalView memory);
}
