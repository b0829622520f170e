// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity >=0.8.28;

import {QuorumCert} from "../consensus/AndeTypes.sol";
import {IAndeConsensusEvents} from "./IAndeConsensusEvents.sol";

/// @title IAndeGovernance
/// @notice Replacement of the coordinator.
/// @dev A part of IAndeConsensus: call it at the address of the consensus contract. The owner can never touch stake, an
///      accepted batch, a frozen set or the choice of a proposer, nor remove a validator or shorten an unbonding.
interface IAndeGovernance is IAndeConsensusEvents {
    /// @notice Announces a new coordinator. Owner only, after launch; a new proposal replaces the one before.
    /// @dev It can take over COORDINATOR_MARGIN (3 days) after everyone who leaves now has its stake.
    /// @custom:reverts NotLaunched, CoordinatorMismatch when it belongs to another consensus contract
    function proposeCoordinator(address coordinator) external;

    /// @notice Withdraws the proposal, and its approval with it. Owner only.
    /// @custom:reverts CoordinatorMismatch without a proposal
    function withdrawCoordinator() external;

    /// @notice Shortens the delay of the proposal to two days, with a certificate of the running epoch's set: the way out when
    ///         the present coordinator is stuck. Anyone may call; the owner's proposal is needed too.
    /// @dev Only signers on duty count: after a halt, candidates that still have the same key. The approval expires 30 days
    ///      after that address was first proposed, and the full delay applies again. Proposing the address again does not
    ///      renew it: deploy another coordinator.
    /// @param qc Certificate over `coordinatorApprovalDigest`; `attempt` must be 0.
    /// @custom:reverts CoordinatorMismatch without a proposal or when it is approved, ParamOutOfBounds, QuorumNotReached,
    ///                 Expired when the two days would not end before the approval expires
    function approveCoordinator(QuorumCert calldata qc) external;

    /// @notice EIP-712 digest that validators sign to agree to a coordinator in this era.
    function coordinatorApprovalDigest(address coordinator) external view returns (bytes32);

    /// @notice Lets the proposed coordinator take over. Owner only. It must continue the chain of batches: its tip and
    ///         the hash of it are those of the present coordinator. It must show the same forced queue, too, and the
    ///         replaced coordinator accepts no more entries.
    /// @dev The checks catch mistakes. They cannot tell what the successor's code does later.
    /// @custom:reverts TooEarly, CoordinatorMismatch
    function acceptCoordinator() external;

    /// @notice Proposed coordinator, and the latest time from which it can take over; zero for none.
    function pendingCoordinator() external view returns (address coordinator, uint256 readyAt);
}
