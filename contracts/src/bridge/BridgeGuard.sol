// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";

import {TooEarly, Unauthorized} from "../consensus/AndeErrors.sol";
import {IAndeConsensus} from "../interfaces/IAndeConsensus.sol";
import {BridgeMoved, BridgePaused} from "./Message.sol";

/// @title BridgeGuard
/// @notice What guardian and owner of the consensus contract may do to the bridge: a pause that ends, and a successor
///         with notice.
abstract contract BridgeGuard {
    uint64 internal constant PAUSE = 7 days;
    /// @dev Longer than the notice, so that a successor can take over before a forged root pays.
    uint64 internal constant LONG_PAUSE = 70 days;
    uint64 internal constant NOTICE = 60 days;
    /// @dev After a pause the way out stays open at least so many times as long as it was closed.
    uint64 internal constant REST = 3;
    /// @dev Otherwise a pause around each claim, within its block, would close the bridge for ever.
    uint64 internal constant MIN_REST = 10 minutes;

    IAndeConsensus internal immutable CONSENSUS;

    /// @notice The contract that takes over at `movesAt`.
    address public successor;
    uint48 private _pausedAt;
    /// @notice End of the last pause.
    uint64 public pausedUntil;
    /// @notice From when on only the successor pays and sends; 0 without one.
    uint64 public movesAt;

    event PausedUntil(uint64 until);
    event SuccessorSet(address successor, uint64 movesAt);

    constructor(address consensus) {
        CONSENSUS = IAndeConsensus(consensus);
    }

    /// @notice The guardian closes the bridge for 7 days; meanwhile the owner can make that 70 in all.
    function pause() external {
        if (block.timestamp < pausedUntil) {
            _requireOwner();
            pausedUntil = _pausedAt + LONG_PAUSE;
        } else {
            require(msg.sender == CONSENSUS.guardian(), Unauthorized(msg.sender));
            uint64 rest = REST * (pausedUntil - _pausedAt);
            uint64 next = pausedUntil + (rest < MIN_REST ? MIN_REST : rest);
            require(block.timestamp >= next, TooEarly(next));
            _pausedAt = uint48(block.timestamp);
            pausedUntil = _pausedAt + PAUSE;
        }
        emit PausedUntil(pausedUntil);
    }

    /// @notice Guardian or owner end a pause; only the owner one that it made longer.
    function unpause() external {
        if (msg.sender != CONSENSUS.guardian() || pausedUntil > _pausedAt + PAUSE) _requireOwner();
        if (block.timestamp < pausedUntil) pausedUntil = uint64(block.timestamp);
        emit PausedUntil(pausedUntil);
    }

    /// @notice The owner names the contract that takes over in 60 days; zero takes it back.
    // slither-disable-next-line missing-zero-check
    function setSuccessor(address next) external {
        _requireOwner();
        require(!hasMoved(), BridgeMoved(successor));
        require(next == address(0) || next.code.length != 0, Unauthorized(next));
        (successor, movesAt) = (next, next == address(0) ? 0 : uint64(block.timestamp) + NOTICE);
        emit SuccessorSet(next, movesAt);
    }

    /// @notice Whether the successor has taken over.
    function hasMoved() public view returns (bool) {
        return movesAt != 0 && block.timestamp >= movesAt;
    }

    function _requireOpen() internal view {
        require(block.timestamp >= pausedUntil, BridgePaused(pausedUntil));
        if (hasMoved()) revert BridgeMoved(successor);
    }

    function _requireOwner() internal view {
        require(msg.sender == Ownable(address(CONSENSUS)).owner(), Unauthorized(msg.sender));
    }

    function _requireSuccessor() internal view {
        require(msg.sender == successor && hasMoved(), Unauthorized(msg.sender));
    }
}
