// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {TooEarly, Unauthorized} from "../consensus/AndeErrors.sol";
import {IAndeConsensus} from "../interfaces/IAndeConsensus.sol";
import {IBridgeSuccessor} from "../interfaces/IBridgeSuccessor.sol";
import {IRootVerifier} from "../interfaces/IRootVerifier.sol";
import {BridgeEnded, BridgeMoved, BridgePaused} from "./Message.sol";

/// @title BridgeGuard
/// @notice The powers that the guardian and the owner of the consensus contract have over the bridge: a limited pause,
///         and a change of verifier or a successor after a notice.
/// @dev Notices are measured in *open time*, a clock that stops while the bridge is paused. Ending the bridge or moving it
///      to a successor cancels all pauses and notices permanently.
abstract contract BridgeGuard {
    uint64 internal constant PAUSE = 7 days;
    /// @dev Twice the time after which a bridge without records can be ended, so an owner who obstructs records during a
    ///      notice cannot keep users in.
    uint64 internal constant NOTICE = 60 days;
    /// @dev After a pause, the bridge stays open at least this many times as long as it was paused.
    uint64 internal constant REST = 3;
    /// @dev Without a minimum, a pause around each claim, within the claim's block, would close the bridge permanently.
    uint64 internal constant MIN_REST = 10 minutes;

    IAndeConsensus internal immutable CONSENSUS;

    /// @notice End of the last pause.
    uint64 public pausedUntil;
    uint64 private _pausedAt;
    /// @dev Total length of all pauses before the last one.
    uint64 private _pausedBefore;
    /// @notice Whether the successor has taken over.
    bool public hasMoved;
    /// @notice Whether the bridge has ended, so that funds leave through `exit()`.
    bool public hasEnded;
    /// @notice The contract that may take over from `movesAt()` on, or zero.
    address public successor;
    /// @dev Open time at which the successor's notice ends.
    uint64 private _successorDue;
    IRootVerifier private _verifier;
    IRootVerifier private _nextVerifier;
    /// @dev Open time at which `_nextVerifier` replaces `_verifier`.
    uint64 private _verifierDue;

    /// @notice The bridge was paused or unpaused.
    event PausedUntil(uint64 until);
    /// @notice The owner named a successor, or withdrew it. Later pauses postpone `movesAt`.
    event SuccessorSet(address successor, uint64 movesAt);
    /// @notice The owner named the next verifier, or withdrew it. Later pauses postpone `changesAt`.
    event VerifierSet(IRootVerifier verifier, uint64 changesAt);

    /// @param consensus The consensus contract, which names the owner and the guardian.
    /// @param verifier_ The first verifier.
    constructor(address consensus, IRootVerifier verifier_) {
        (CONSENSUS, _verifier) = (IAndeConsensus(consensus), verifier_);
        emit VerifierSet(verifier_, uint64(block.timestamp));
    }

    /// @notice Stops deposits, records and payments for 7 days. Only the guardian may call.
    /// @dev Nobody can extend a pause, and the delay of a record keeps running. To stop a record, use `strike`.
    function pause() external {
        _requireGuardian();
        _requireNotClosed();
        uint64 length = pausedUntil - _pausedAt;
        uint256 next = pausedUntil + Math.max(REST * length, MIN_REST);
        require(block.timestamp >= next, TooEarly(next));
        _pausedBefore += length;
        _pausedAt = uint64(block.timestamp);
        pausedUntil = _pausedAt + PAUSE;
        emit PausedUntil(pausedUntil);
    }

    /// @notice Ends a pause. The guardian or the owner may call.
    function unpause() external {
        if (msg.sender != CONSENSUS.guardian()) _requireOwner();
        _unpause();
    }

    /// @notice Names the contract that may take over all funds after 60 days of open time. Only the owner may call.
    /// @param next An `IBridgeSuccessor` of this bridge, or zero to withdraw the notice. Every call restarts the notice.
    function setSuccessor(address next) external {
        _requireOwner();
        _requireNotClosed();
        bool matches = next.code.length != 0 && IBridgeSuccessor(next).bridge() == address(this);
        require(matches || next == address(0), Unauthorized(next));
        (successor, _successorDue) = (next, matches ? _openTime() + NOTICE : 0);
        emit SuccessorSet(next, movesAt());
    }

    /// @notice Names the verifier that replaces the current one after 60 days of open time. Only the owner may call.
    /// @param next A contract, or zero to withdraw the notice. Every call restarts the notice.
    function setVerifier(IRootVerifier next) external {
        _requireOwner();
        _requireNotClosed();
        bool isSet = address(next) != address(0);
        require(!isSet || address(next).code.length != 0, Unauthorized(address(next)));
        _verifier = verifier();
        (_nextVerifier, _verifierDue) = (next, isSet ? _openTime() + NOTICE : 0);
        emit VerifierSet(next, _timeOf(_verifierDue));
    }

    /// @notice The verifier that must accept each new record.
    function verifier() public view returns (IRootVerifier) {
        return _isDue(_verifierDue) ? _nextVerifier : _verifier;
    }

    /// @notice The verifier whose notice is running.
    /// @return next That verifier, or zero.
    /// @return changesAt The time at which it takes effect unless another pause comes first, or 0.
    function pendingVerifier() external view returns (IRootVerifier next, uint64 changesAt) {
        if (!_isDue(_verifierDue)) return (_nextVerifier, _timeOf(_verifierDue));
    }

    /// @notice The time from which the successor may take over unless another pause comes first, or 0 without one.
    function movesAt() public view returns (uint64) {
        return _timeOf(_successorDue);
    }

    /// @dev Reverts unless the successor's notice has ended.
    function _markMoved() internal {
        require(_isDue(_successorDue), TooEarly(movesAt()));
        hasMoved = true;
        _close();
    }

    function _markEnded() internal {
        _requireNotClosed();
        (hasEnded, successor, _successorDue) = (true, address(0), 0);
        _close();
    }

    function _requireOpen() internal view {
        _requireNotPaused();
        _requireNotClosed();
    }

    function _requireNotPaused() internal view {
        require(block.timestamp >= pausedUntil, BridgePaused(pausedUntil));
    }

    function _requireNotMoved() internal view {
        if (hasMoved) revert BridgeMoved(successor);
    }

    function _requireOwner() internal view {
        require(msg.sender == Ownable(address(CONSENSUS)).owner(), Unauthorized(msg.sender));
    }

    function _requireGuardian() internal view {
        require(msg.sender == CONSENSUS.guardian(), Unauthorized(msg.sender));
    }

    function _requireSuccessor() internal view {
        require(msg.sender == successor && hasMoved, Unauthorized(msg.sender));
    }

    function _requireNotClosed() private view {
        _requireNotMoved();
        require(!hasEnded, BridgeEnded());
    }

    function _close() private {
        (_verifier, _nextVerifier, _verifierDue) = (verifier(), IRootVerifier(address(0)), 0);
        _unpause();
    }

    function _unpause() private {
        if (block.timestamp < pausedUntil) pausedUntil = uint64(block.timestamp);
        emit PausedUntil(pausedUntil);
    }

    /// @dev The block's timestamp, less all time that has passed in pauses.
    function _openTime() private view returns (uint64) {
        return uint64(block.timestamp - _pausedBefore - (Math.min(block.timestamp, pausedUntil) - _pausedAt));
    }

    /// @dev Whether a notice that ends at this open time exists and has ended.
    function _isDue(uint64 due) private view returns (bool) {
        return due != 0 && _openTime() >= due;
    }

    /// @dev The timestamp at which a notice ends if no further pause begins. It is not in the future once the notice has
    ///      ended.
    function _timeOf(uint64 due) private view returns (uint64 time) {
        if (due == 0) return 0;
        time = due + _pausedBefore + (pausedUntil - _pausedAt);
        if (_isDue(due)) time = uint64(Math.min(time, block.timestamp));
    }
}
