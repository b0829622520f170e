// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Address} from "@openzeppelin/contracts/utils/Address.sol";
import {Memory} from "@openzeppelin/contracts/utils/Memory.sol";
import {RLP} from "@openzeppelin/contracts/utils/RLP.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {BitMaps} from "@openzeppelin/contracts/utils/structs/BitMaps.sol";

import {FeeTooLow, NotLaunched, ParamOutOfBounds, TooEarly, Unauthorized} from "../consensus/AndeErrors.sol";
import {BatchHeader} from "../consensus/AndeTypes.sol";
import {IAndeSequencerCoordinator} from "../interfaces/IAndeSequencerCoordinator.sol";
import {IBridgeSuccessor} from "../interfaces/IBridgeSuccessor.sol";
import {IExitable, IExitableBridge} from "../interfaces/IExitable.sol";
import {RootClaim} from "../interfaces/IRootVerifier.sol";
import {PartLib} from "../libraries/PartLib.sol";
import {AndeAttesters, Committee} from "./AndeAttesters.sol";
import {AndeExit} from "./AndeExit.sol";
import {AndeGate} from "./AndeGate.sol";
import {BridgeGuard} from "./BridgeGuard.sol";
import {DayLimit} from "./DayLimit.sol";
import {Gateway} from "./Gateway.sol";
import {
    AlreadyClaimed,
    BadMessage,
    BadProof,
    COURIER,
    CapReached,
    GATE,
    Message,
    NotAttested,
    UnknownRoot
} from "./Message.sol";
import {RootRecords} from "./RootRecords.sol";

/// @title AndeBridge
/// @notice The L1 end of the bridge. It holds the ether that circulates on the rollup.
/// @dev A root pays only if the coordinator accepted its batch, the verifier accepted the root, and the guardian did not
///      strike it within the delay. If roots stop, anyone can `end` the bridge, and holders leave through `AndeExit`.
contract AndeBridge is IExitableBridge, Gateway, DayLimit, RootRecords, BridgeGuard {
    using BitMaps for BitMaps.BitMap;

    /// @dev Indices of fields in an execution header.
    uint256 internal constant STATE_ROOT = 3;
    uint256 internal constant TIMESTAMP = 11;
    uint256 internal constant MIX_HASH = 13;
    /// @dev Age of the newest ready record's block at which anyone can end the bridge.
    uint256 internal constant END_AFTER = 30 days;
    /// @dev Leaves most of `END_AFTER` for halts and pauses.
    uint256 internal constant MAX_DELAY = 7 days;
    /// @dev The coordinator names the fee, and the owner can replace the coordinator, which could otherwise take a whole
    ///      deposit as its fee. The standard queue charges this much when 6,336 entries wait.
    uint256 internal constant MAX_FEE = 0.01 ether;

    uint64 internal immutable DELAY;
    uint64 internal immutable L2_CHAIN_ID;
    AndeExit private immutable EXIT;
    address private immutable TOKEN_FACTORY;

    /// @notice Number of the next message to the rollup.
    uint64 public sent;
    uint64 private _firstSentAt;
    /// @notice The deposit cap, in wei per whole staked token.
    uint256 public weiPerToken;
    /// @notice Hash chain over the first `count` messages to the rollup. The gate's `arrivedHash` must equal it, so a
    ///         coordinator cannot invent or drop a deposit without the attesters noticing.
    mapping(uint64 count => bytes32) public sentHash;
    /// @notice Whether the message of the rollup with this leaf has taken effect.
    mapping(bytes32 leaf => bool) public claimedLeaf;
    BitMaps.BitMap private _claimedNumbers;

    /// @notice A message to the rollup was queued as forced queue entry `entry`.
    event Sent(uint64 indexed number, address indexed from, address indexed to, uint256 amount, uint64 entry);
    /// @notice A root was recorded, and pays from `readyAt` on.
    event Recorded(uint64 indexed batchIndex, bytes32 root, uint64 readyAt);
    /// @notice The guardian removed the record of this batch and all later ones.
    event Struck(uint64 indexed batchIndex);
    /// @notice A message of the rollup took effect. `Paid` shows how much the daily limit allowed.
    event Claimed(uint64 indexed number, address indexed to, uint256 amount);
    /// @notice The owner changed the deposit cap.
    event WeiPerTokenSet(uint256 value);
    /// @notice The bridge ended. Exits are proven against the state after block `height`.
    event Ended(uint64 height, bytes32 stateRoot);
    /// @notice The successor took over, or received ether that arrived later.
    event Moved(address indexed successor, uint256 amount);

    /// @param consensus The consensus contract, which must have a coordinator.
    /// @param delay Seconds between `record` and `claim`, in which the guardian can strike the record. At most 7 days.
    /// @param weiPerToken_ The deposit cap, in wei per whole staked token.
    /// @param attesters The first attester committee.
    /// @param tokenFactory_ Address at which `AndeTokenFactory` will be deployed. The bridge only publishes it.
    constructor(
        address consensus,
        uint64 delay,
        uint256 weiPerToken_,
        Committee memory attesters,
        address tokenFactory_
    ) DayLimit(10 ether) BridgeGuard(consensus, new AndeAttesters(attesters)) {
        require(delay != 0 && delay <= MAX_DELAY, ParamOutOfBounds("delay", 1, MAX_DELAY));
        (DELAY, L2_CHAIN_ID, weiPerToken) = (delay, _coordinator().l2ChainId(), weiPerToken_);
        EXIT = AndeExit(PartLib.make(bytes.concat(type(AndeExit).creationCode, abi.encode(this, consensus))));
        TOKEN_FACTORY = tokenFactory_;
    }

    // To the rollup -------------------------------------------------------------------------------

    /// @notice Sends the value, less `fee()`, to an account on the rollup.
    /// @param to The recipient. If it rejects the ether, the deposit waits at the gate for `retry`.
    /// @return number The message's number.
    function deposit(address to) external payable returns (uint64 number) {
        _requireOpen();
        require(to != address(0) && to != GATE && to != COURIER, BadMessage());
        (uint256 price, uint256 most) = (fee(), cap());
        require(msg.value > price, FeeTooLow(price + 1));
        require(address(this).balance - price <= most, CapReached(most));
        return _send(price, to, msg.value - price, "");
    }

    /// @notice The forced queue's current fee for a message. The queue keeps the whole value of `sendMessage`.
    /// @return price The fee, but at most 0.01 ether. While the queue demands more, it rejects deposits.
    function fee() public view returns (uint256 price) {
        // slither-disable-next-line unused-return
        (,,, price) = _coordinator().forcedState();
        price = Math.min(price, MAX_FEE);
    }

    /// @notice The balance above which deposits are rejected. Reverts before the launch and while the chain is halted.
    function cap() public view returns (uint256) {
        return Math.saturatingMul(weiPerToken, CONSENSUS.quorumContext(CONSENSUS.currentEpoch()).totalWeight);
    }

    /// @notice Changes the deposit cap, which affects only deposits of ether. Only the owner may call.
    /// @param value The cap, in wei per whole staked token.
    function setWeiPerToken(uint256 value) external {
        _requireOwner();
        weiPerToken = value;
        emit WeiPerTokenSet(value);
    }

    // From the rollup -----------------------------------------------------------------------------

    /// @notice Records the roots of an accepted batch's last block, and starts the delay. Anyone may call.
    /// @dev The verifier must already have its evidence. The message root may equal the previous one: an idle chain must
    ///      record too, or anyone can `end` the bridge.
    /// @param batch Header of a batch after that of the newest record.
    /// @param consensusHeader The canonical consensus header of the batch's last block.
    /// @param executionHeader The RLP-encoded execution header of that block.
    function record(BatchHeader calldata batch, bytes calldata consensusHeader, bytes memory executionHeader) external {
        _requireOpen();
        _requireValidators();
        (uint64 index, bytes32 batchHash) = (batch.batchIndex, keccak256(abi.encode(batch)));
        bool isNext = index > _newest().batchIndex && index <= type(uint48).max;
        require(isNext && _coordinator().batchHash(index) == batchHash, UnknownRoot(index));
        require(keccak256(consensusHeader) == batch.lastBlockHash, BadProof());
        // The execution hash is the last field of the consensus header.
        require(keccak256(executionHeader) == bytes32(consensusHeader[consensusHeader.length - 32:]), BadProof());

        Entry memory entry = _entryOf(batch, RLP.decodeList(executionHeader));
        RootClaim memory roots = RootClaim(batchHash, entry.stateRoot, entry.root);
        require(verifier().accepts(_newest().stateRoot, roots), NotAttested(index));
        _append(entry);
        emit Recorded(index, entry.root, entry.readyAt);
    }

    /// @notice Removes a record that is not ready yet, and all later ones. Only the guardian may call, at any time.
    /// @dev Anyone can record the batch again, which restarts the delay. If the guardian strikes every record, the bridge
    ///      can be ended at the last record that became ready.
    /// @param batchIndex Batch of the oldest record to remove.
    function strike(uint64 batchIndex) external {
        _requireGuardian();
        _removeFrom(batchIndex);
        emit Struck(batchIndex);
    }

    /// @notice Lets a message of the rollup take effect, once. Anyone may call, also after the bridge has ended.
    /// @dev If the recipient reverts, so does the claim, and it can be repeated. Ether above the daily limit is `owed`.
    /// @param message The message, as the gate's `Sent` event shows it.
    /// @param batchIndex Batch of a ready record whose root contains the message.
    /// @param proof Result of the gate's `prove` for that record's height.
    function claim(Message calldata message, uint64 batchIndex, bytes32[] calldata proof) external {
        _requireNotPaused();
        _requireNotMoved();
        Entry storage recorded = _recordOf(batchIndex);
        require(recorded.readyAt != 0, UnknownRoot(batchIndex));
        require(block.timestamp >= recorded.readyAt, TooEarly(recorded.readyAt));
        require(message.isIn(recorded.root, proof), BadProof());
        _execute(message);
    }

    /// @notice Applies today's limit to the debts, and pays an account its `collectable` amount. Anyone may call.
    /// @dev Debts stay payable after the bridge has ended or moved.
    /// @param to The creditor.
    function collect(address to) external {
        _requireNotPaused();
        _pay(to, 0);
    }

    /// @notice Whether a message of the rollup with this number has taken effect.
    /// @dev A forged message can have the number of an honest one, so payments depend on `claimedLeaf` instead.
    /// @param number The message's number.
    function claimed(uint64 number) external view returns (bool) {
        return _claimedNumbers.get(number);
    }

    /// @notice The values that nodes read in every poll.
    /// @return consensus The consensus contract.
    /// @return delay Seconds between `record` and `claim`.
    /// @return pauseEnd End of the last pause.
    /// @return lastRecorded Batch of the newest record, or 0.
    function state() external view returns (address consensus, uint64 delay, uint64 pauseEnd, uint64 lastRecorded) {
        return (address(CONSENSUS), DELAY, pausedUntil, _newest().batchIndex);
    }

    /// @notice The `AndeTokenFactory` of this bridge.
    function tokenFactory() external view returns (address) {
        return TOKEN_FACTORY;
    }

    /// @inheritdoc Gateway
    function otherChainId() public view override returns (uint64) {
        return L2_CHAIN_ID;
    }

    // The end -------------------------------------------------------------------------------------

    /// @notice Ends the bridge permanently, from `endsAt()` on. Anyone may call, also during a pause.
    /// @dev No deposit, record, pause or successor follows, and the daily limit is lifted. Records that are not ready are
    ///      removed. Everything that happened on the rollup after `exitState()` is disregarded.
    function end() external {
        uint256 due = endsAt();
        require(due != 0 && block.timestamp >= due, TooEarly(due));
        _markEnded();
        _removeUnready();
        emit Ended(_newest().height, _newest().stateRoot);
        EXIT.open(_newest().stateRoot);
    }

    /// @notice The time from which anyone can `end` the bridge, or 0 if it has never sent a message.
    /// @dev The 30 days count from the *block* of the newest ready record. Otherwise attesters or a coordinator could keep
    ///      the bridge open by letting one old batch through each month, and never reach a new withdrawal.
    function endsAt() public view returns (uint256) {
        return sent == 0 ? 0 : Math.max(_firstSentAt, _lastReady().blockTime) + END_AFTER;
    }

    /// @notice The contract through which holders leave once the bridge has ended.
    function exit() external view returns (AndeExit) {
        return EXIT;
    }

    /// @inheritdoc IExitable
    function release(address to, uint256 amount) external {
        _requireExit();
        Address.sendValue(payable(to), amount);
    }

    /// @inheritdoc IExitableBridge
    function releaseMessage(Message calldata message) external {
        _requireExit();
        _execute(message);
    }

    // The successor -------------------------------------------------------------------------------

    /// @notice Hands over to the successor once its notice has ended, with all ether that is not owed. Anyone may call.
    /// @dev If the successor rejects the ether, nothing changes and the bridge stays open.
    function move() external {
        if (!hasMoved) _markMoved();
        uint256 amount = Math.saturatingSub(address(this).balance, totalOwed());
        emit Moved(successor, amount);
        Address.sendValue(payable(successor), amount);
    }

    /// @notice Sends a message to the rollup without locking ether. Only the successor may call, after the takeover.
    /// @dev The value is the forced queue's fee.
    /// @param to The recipient.
    /// @param amount Wei that the gate pays. It must be 0 if and only if there is a payload.
    /// @param payload Data of at most 8,192 bytes.
    /// @return number The message's number.
    function relay(address to, uint256 amount, bytes calldata payload) external payable returns (uint64 number) {
        _requireSuccessor();
        require((amount == 0) != (payload.length == 0) && payload.length <= MAX_PAYLOAD, BadMessage());
        return _send(msg.value, to, amount, payload);
    }

    /// @notice Delivers data as a message of the rollup, without proof. Only the successor may call, after the takeover.
    /// @dev This is how locked tokens leave after a takeover. The successor must prevent replays.
    /// @param message The message.
    function handOn(Message calldata message) external {
        _requireSuccessor();
        _handData(message);
    }

    // ---------------------------------------------------------------------------------------------

    function _sendData(address to, bytes calldata payload) internal override returns (uint64) {
        if (!hasMoved || !IBridgeSuccessor(successor).forwardsMessages()) _requireOpen();
        require(CONSENSUS.launched(), NotLaunched());
        return _send(msg.value, to, 0, payload);
    }

    function _held() internal view override returns (uint256) {
        return address(this).balance;
    }

    function _isUnlimited() internal view override returns (bool) {
        return hasEnded;
    }

    function _send(uint256 price, address to, uint256 amount, bytes memory payload) private returns (uint64 number) {
        number = sent++;
        if (number == 0) _firstSentAt = uint64(block.timestamp);
        bytes memory input = abi.encodeCall(AndeGate.deliver, (Message(number, msg.sender, to, amount, payload)));
        sentHash[number + 1] = keccak256(abi.encode(sentHash[number], keccak256(input)));
        // slither-disable-next-line arbitrary-send-eth
        uint64 entry = _coordinator().enqueueForced{value: price}(input);
        emit Sent(number, msg.sender, to, amount, entry);
    }

    function _entryOf(BatchHeader calldata batch, Memory.Slice[] memory fields) private view returns (Entry memory) {
        return Entry({
            root: RLP.readBytes32(fields[MIX_HASH]),
            stateRoot: RLP.readBytes32(fields[STATE_ROOT]),
            batchIndex: uint48(batch.batchIndex),
            height: batch.endHeight,
            era: batch.era,
            readyAt: uint48(block.timestamp + DELAY),
            blockTime: uint48(Math.min(RLP.readUint256(fields[TIMESTAMP]), block.timestamp))
        });
    }

    function _execute(Message calldata message) private {
        bytes32 leaf = message.leaf();
        require(!claimedLeaf[leaf], AlreadyClaimed(message.number));
        claimedLeaf[leaf] = true;
        _claimedNumbers.set(message.number);
        emit Claimed(message.number, message.to, message.amount);
        if (message.amount == 0) _handData(message);
        else _pay(message.to, message.amount);
    }

    function _pay(address to, uint256 amount) private {
        uint256 paid = _grant(to, amount);
        if (paid != 0) Address.sendValue(payable(to), paid);
    }

    /// @dev Before the launch the owner can swap coordinators without notice. A sent message implies an earlier launch,
    ///      which keeps records possible during a halt.
    function _requireValidators() private view {
        require(sent != 0 || CONSENSUS.launched(), NotLaunched());
        (uint256 count, uint256 least) = (CONSENSUS.getActiveValidatorsCount(), CONSENSUS.config().minValidators);
        require(count >= least, ParamOutOfBounds("minValidators", least, count));
    }

    function _requireExit() private view {
        require(msg.sender == address(EXIT), Unauthorized(msg.sender));
    }

    function _coordinator() private view returns (IAndeSequencerCoordinator) {
        return IAndeSequencerCoordinator(CONSENSUS.coordinator());
    }
}
