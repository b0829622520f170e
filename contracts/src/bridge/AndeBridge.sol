// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IERC5313} from "@openzeppelin/contracts/interfaces/IERC5313.sol";
import {Address} from "@openzeppelin/contracts/utils/Address.sol";
import {Memory} from "@openzeppelin/contracts/utils/Memory.sol";
import {RLP} from "@openzeppelin/contracts/utils/RLP.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {BitMaps} from "@openzeppelin/contracts/utils/structs/BitMaps.sol";

import {
    CoordinatorMismatch,
    FeeTooLow,
    NotLaunched,
    ParamOutOfBounds,
    TooEarly,
    Unauthorized
} from "../consensus/AndeErrors.sol";
import {BatchHeader} from "../consensus/AndeTypes.sol";
import {Administered} from "../governance/Administered.sol";
import {IAndeConsensus} from "../interfaces/IAndeConsensus.sol";
import {IAndeSequencerCoordinator} from "../interfaces/IAndeSequencerCoordinator.sol";
import {IExitable, IExitableBridge} from "../interfaces/IExitable.sol";
import {IRootVerifier, RootClaim} from "../interfaces/IRootVerifier.sol";
import {AndeExit} from "./AndeExit.sol";
import {AndeGateProxy} from "./AndeGateProxy.sol";
import {Gateway} from "./Gateway.sol";
import {
    AlreadyClaimed,
    BadMessage,
    BadProof,
    BridgeEnded,
    BridgeStruck,
    COURIER,
    CapReached,
    GATE,
    Message,
    NotAttested,
    UnknownRoot
} from "./Message.sol";
import {RootRecords} from "./RootRecords.sol";

/// @notice The parameters of a new bridge.
/// @param consensus The consensus contract, which must have a coordinator.
/// @param delay Seconds between `record` and `claim`, in which the guardian can strike the record. At most 7 days.
/// @param cap The balance in wei above which deposits are rejected.
/// @param capsTokens Whether a token can be deposited only up to a cap that the owner sets for it.
/// @param tokenFactory Address at which `AndeTokenFactory` will be deployed. The bridge only publishes it.
struct BridgeTerms {
    address consensus;
    uint64 delay;
    uint256 cap;
    bool capsTokens;
    address tokenFactory;
}

/// @title AndeBridge
/// @notice The L1 end of the bridge, behind `AndeBridgeProxy`. It holds the ether that circulates on the rollup.
/// @dev A root pays only if the coordinator accepted its batch, the verifier accepted the root, and the guardian did not
///      strike it within the delay. If roots stop, anyone can `end` the bridge, and holders leave through `AndeExit`.
contract AndeBridge is IExitableBridge, Gateway, RootRecords, Administered {
    using BitMaps for BitMaps.BitMap;

    /// @dev Indices of fields in an execution header.
    uint256 internal constant STATE_ROOT = 3;
    uint256 internal constant MIX_HASH = 13;
    /// @dev Age of the newest ready record's batch at which anyone can end the bridge. Every repair takes far less.
    uint256 internal constant END_AFTER = 90 days;
    uint256 internal constant MAX_DELAY = 7 days;
    /// @dev The most that a flood of the queue can cost a deposit. The queue charges this much when 6,336 entries wait.
    uint256 internal constant MAX_FEE = 0.01 ether;

    IAndeConsensus private _consensus;
    /// @notice Number of the next message to the rollup.
    uint64 public sent;
    /// @notice Whether the bridge has ended, so that funds leave through `exit()`.
    bool public hasEnded;
    bool private _capsTokens;
    uint64 private _l2ChainId;
    uint64 private _delay;
    uint64 private _firstSentAt;
    /// @notice The time of the strike that holds, or 0.
    uint64 public struckAt;
    /// @notice The coordinator whose batches and queue the bridge uses.
    IAndeSequencerCoordinator public coordinator;
    /// @notice The verifier that must accept each new record.
    IRootVerifier public verifier;
    /// @notice The contract through which holders leave once the bridge has ended.
    AndeExit public exit;
    /// @notice The `AndeTokenFactory` of this bridge.
    address public tokenFactory;
    /// @notice The balance in wei above which deposits are rejected.
    uint256 public cap;
    /// @notice Hash chain over the first `count` messages to the rollup. The gate's `arrivedHash` must equal it, so a
    ///         coordinator cannot invent or drop a deposit without the attesters noticing.
    mapping(uint64 count => bytes32) public sentHash;
    /// @notice Whether the message of the rollup with this leaf has taken effect.
    mapping(bytes32 leaf => bool) public claimedLeaf;
    BitMaps.BitMap private _claimedNumbers;
    mapping(address token => uint256) private _tokenCaps;

    /// @notice A message to the rollup was queued as forced queue entry `entry`.
    event Sent(uint64 indexed number, address indexed from, address indexed to, uint256 amount, uint64 entry);
    /// @notice A root was recorded, and pays from `readyAt` on.
    event Recorded(uint64 indexed batchIndex, bytes32 root, uint64 readyAt);
    /// @notice The guardian stopped records and deposits, and removed the unready records from this batch on.
    event Struck(uint64 indexed batchIndex);
    /// @notice The guardian lifted the strike.
    event Lifted();
    /// @notice A message of the rollup took effect.
    event Claimed(uint64 indexed number, address indexed to, uint256 amount);
    /// @notice The owner changed the deposit cap of a token, or that of ether if `token` is zero.
    event CapSet(address indexed token, uint256 cap);
    /// @notice The bridge ended. Exits are proven against the state after block `height`.
    event Ended(uint64 height, bytes32 stateRoot);

    /// @notice Initializes the proxy's storage. The proxy's constructor calls it.
    /// @param terms The bridge's parameters.
    /// @param verifier_ The attester committee.
    /// @param exit_ The exit contract.
    function initialize(BridgeTerms calldata terms, IRootVerifier verifier_, AndeExit exit_) external initializer {
        require(terms.delay != 0 && terms.delay <= MAX_DELAY, ParamOutOfBounds("delay", 1, MAX_DELAY));
        (_consensus, _delay, cap) = (IAndeConsensus(terms.consensus), terms.delay, terms.cap);
        (_capsTokens, tokenFactory, verifier, exit) = (terms.capsTokens, terms.tokenFactory, verifier_, exit_);
        coordinator = IAndeSequencerCoordinator(_consensus.coordinator());
        _l2ChainId = coordinator.l2ChainId();
        emit CapSet(address(0), terms.cap);
    }

    // To the rollup -------------------------------------------------------------------------------

    /// @notice Sends the value, less `fee()`, to an account on the rollup.
    /// @param to The recipient. If it rejects the ether, the gate sends it back as a withdrawal to the caller, so a
    ///        contract that deposits for others must be able to receive ether and to pass it on.
    /// @return number The message's number.
    function deposit(address to) external payable returns (uint64 number) {
        require(to != address(0) && to != GATE && to != COURIER, BadMessage());
        uint256 price = fee();
        require(msg.value > price, FeeTooLow(price + 1));
        require(address(this).balance - price <= cap, CapReached(cap));
        return _send(price, to, msg.value - price, "");
    }

    /// @inheritdoc IExitableBridge
    function callOnRollup(address to, bytes calldata input) external payable onlyAdmin {
        require(input.length <= MAX_PAYLOAD, BadMessage());
        _requireLaunchedOnce();
        _enqueue(msg.value, address(0), to, 0, input);
    }

    /// @inheritdoc IExitableBridge
    function fee() public view returns (uint256 price) {
        // slither-disable-next-line unused-return
        (,,, price) = coordinator.forcedState();
        price = Math.min(price, MAX_FEE);
    }

    /// @notice The balance of a token's pair above which deposits are rejected, in the token's smallest unit.
    /// @param token The token on L1.
    function tokenCap(address token) external view returns (uint256) {
        return _capsTokens ? _tokenCaps[token] : type(uint256).max;
    }

    /// @notice Changes a deposit cap. Only the owner may call. No cap limits withdrawals.
    /// @param token A token on L1, or zero for ether. A bridge that does not cap tokens accepts only zero.
    /// @param value The cap, in wei or in the token's smallest unit.
    function setCap(address token, uint256 value) external {
        require(msg.sender == IERC5313(address(_consensus)).owner(), Unauthorized(msg.sender));
        require(token == address(0) || _capsTokens, ParamOutOfBounds("token", 0, 0));
        if (token == address(0)) cap = value;
        else _tokenCaps[token] = value;
        emit CapSet(token, value);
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
        _requireLaunchedOnce();
        (uint64 index, bytes32 batchHash) = (batch.batchIndex, keccak256(abi.encode(batch)));
        bool isNext = index > _newest().batchIndex && index <= type(uint48).max;
        require(isNext && coordinator.batchHash(index) == batchHash, UnknownRoot(index));
        require(keccak256(consensusHeader) == batch.lastBlockHash, BadProof());
        // The execution hash is the last field of the consensus header.
        require(keccak256(executionHeader) == bytes32(consensusHeader[consensusHeader.length - 32:]), BadProof());

        Entry memory entry = _entryOf(batch, RLP.decodeList(executionHeader));
        RootClaim memory roots = RootClaim(batchHash, entry.stateRoot, entry.root);
        require(verifier.accepts(_newest().stateRoot, roots), NotAttested(index));
        _append(entry, coordinator.tip().batchIndex);
        emit Recorded(index, entry.root, entry.readyAt);
    }

    /// @notice Stops records and messages to the rollup until `lift`. Only the guardian may call, at any time.
    /// @dev Ready records go on paying. If nobody lifts the strike, the bridge can be ended at the last of them.
    /// @param batchIndex The records of this batch and all later ones are removed, unless they are ready. With 0, every
    ///        record that is not ready is removed.
    function strike(uint64 batchIndex) external {
        _requireGuardian();
        _removeUnreadyFrom(batchIndex);
        if (struckAt == 0) struckAt = uint64(block.timestamp);
        emit Struck(batchIndex);
    }

    /// @notice Lifts the strike. Only the guardian may call. Anyone can then record the removed roots again.
    function lift() external {
        _requireGuardian();
        struckAt = 0;
        emit Lifted();
    }

    /// @notice Lets a message of the rollup take effect, once. Anyone may call, also during a strike and after
    ///         the end.
    /// @dev If the recipient reverts, so does the claim, and it can be repeated.
    /// @param message The message, as the gate's `Sent` event shows it.
    /// @param batchIndex Batch of a ready record whose root contains the message.
    /// @param proof Result of the gate's `prove` for that record's height.
    function claim(Message calldata message, uint64 batchIndex, bytes32[] calldata proof) external {
        Entry storage recorded = _recordOf(batchIndex);
        require(recorded.readyAt != 0, UnknownRoot(batchIndex));
        require(block.timestamp >= recorded.readyAt, TooEarly(recorded.readyAt));
        require(message.isIn(recorded.root, proof), BadProof());
        _execute(message);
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
    /// @return strikeTime The time of the strike that holds, or 0.
    /// @return lastRecorded Batch of the newest record, or 0.
    function state() external view returns (address consensus, uint64 delay, uint64 strikeTime, uint64 lastRecorded) {
        return (address(_consensus), _delay, struckAt, _newest().batchIndex);
    }

    /// @inheritdoc IExitableBridge
    function isCurrent() external view returns (bool) {
        return !hasEnded && _newest().era == _consensus.era();
    }

    /// @inheritdoc Gateway
    function otherChainId() public view override returns (uint64) {
        return _l2ChainId;
    }

    // The end -------------------------------------------------------------------------------------

    /// @notice Ends the bridge permanently, from `endsAt()` on. Anyone may call, also during a strike.
    /// @dev No deposit or record follows. Records that are not ready are removed, and everything that happened on the rollup
    ///      after `exitState()` is disregarded.
    function end() external {
        require(!hasEnded, BridgeEnded());
        uint256 due = endsAt();
        require(due != 0 && block.timestamp >= due, TooEarly(due));
        hasEnded = true;
        _removeUnreadyFrom(0);
        emit Ended(_newest().height, _newest().stateRoot);
        exit.open(_newest().stateRoot);
    }

    /// @notice The time from which anyone can `end` the bridge, or 0 if it has never sent a message.
    /// @dev The 90 days count from the *batch* of the newest ready record. Otherwise attesters could keep the bridge open
    ///      by letting one old batch through each month, and never reach a new withdrawal.
    function endsAt() public view returns (uint256) {
        return sent == 0 ? 0 : Math.max(_firstSentAt, _lastReady().acceptedAfter) + END_AFTER;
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

    // ---------------------------------------------------------------------------------------------

    function _sendData(address to, bytes calldata payload) internal override returns (uint64) {
        return _send(msg.value, to, 0, payload);
    }

    function _send(uint256 price, address to, uint256 amount, bytes memory payload) private returns (uint64 number) {
        _requireOpen();
        require(_consensus.launched(), NotLaunched());
        return _enqueue(price, msg.sender, to, amount, payload);
    }

    function _enqueue(uint256 price, address from, address to, uint256 amount, bytes memory payload)
        private
        returns (uint64 number)
    {
        number = sent++;
        if (number == 0) {
            // Before the launch, the owner can bind another coordinator.
            require(address(coordinator) == _consensus.coordinator(), CoordinatorMismatch(address(coordinator)));
            _firstSentAt = uint64(block.timestamp);
        }
        bytes memory input = abi.encodeCall(AndeGateProxy.deliver, (Message(number, from, to, amount, payload)));
        sentHash[number + 1] = keccak256(abi.encode(sentHash[number], keccak256(input)));
        // slither-disable-next-line arbitrary-send-eth
        uint64 entry = coordinator.enqueueForced{value: price}(input);
        emit Sent(number, from, to, amount, entry);
    }

    function _entryOf(BatchHeader calldata batch, Memory.Slice[] memory fields) private view returns (Entry memory) {
        return Entry({
            root: RLP.readBytes32(fields[MIX_HASH]),
            stateRoot: RLP.readBytes32(fields[STATE_ROOT]),
            batchIndex: uint48(batch.batchIndex),
            height: batch.endHeight,
            era: batch.era,
            readyAt: uint48(block.timestamp + _delay),
            acceptedAfter: 0
        });
    }

    function _execute(Message calldata message) private {
        bytes32 leaf = message.leaf();
        require(!claimedLeaf[leaf], AlreadyClaimed(message.number));
        claimedLeaf[leaf] = true;
        _claimedNumbers.set(message.number);
        emit Claimed(message.number, message.to, message.amount);
        if (message.amount == 0) _handData(message);
        else Address.sendValue(payable(message.to), message.amount);
    }

    function _requireOpen() private view {
        require(!hasEnded, BridgeEnded());
        require(struckAt == 0, BridgeStruck(struckAt));
    }

    /// @dev A sent message implies an earlier launch, so this passes during a halt.
    function _requireLaunchedOnce() private view {
        require(sent != 0 || _consensus.launched(), NotLaunched());
    }

    function _requireGuardian() private view {
        require(msg.sender == _consensus.guardian(), Unauthorized(msg.sender));
    }

    function _requireExit() private view {
        require(msg.sender == address(exit), Unauthorized(msg.sender));
    }
}
