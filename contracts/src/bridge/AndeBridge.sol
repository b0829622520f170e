// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Address} from "@openzeppelin/contracts/utils/Address.sol";
import {RLP} from "@openzeppelin/contracts/utils/RLP.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {BitMaps} from "@openzeppelin/contracts/utils/structs/BitMaps.sol";

import {FeeTooLow, NotLaunched, ParamOutOfBounds, TooEarly} from "../consensus/AndeErrors.sol";
import {BatchHeader} from "../consensus/AndeTypes.sol";
import {IAndeSequencerCoordinator} from "../interfaces/IAndeSequencerCoordinator.sol";
import {AndeGate} from "./AndeGate.sol";
import {BridgeGuard} from "./BridgeGuard.sol";
import {DayLimit} from "./DayLimit.sol";
import {Gateway} from "./Gateway.sol";
import {AlreadyClaimed, BadMessage, BadProof, COURIER, CapReached, GATE, Message, UnknownRoot} from "./Message.sol";

/// @title AndeBridge
/// @notice The settlement chain's end of the bridge. Holds the ether that is on the rollup.
/// @dev Believes what a quorum certified. Delay, day limit, cap and pause slow a theft down; no proof prevents it.
contract AndeBridge is Gateway, DayLimit, BridgeGuard {
    using BitMaps for BitMaps.BitMap;

    /// @notice Root of the messages that the rollup sent before the last block of a batch.
    struct Record {
        bytes32 root;
        uint48 batchIndex;
        /// Batch of the record before; 0 for the first.
        uint48 previous;
        /// Of that block.
        uint64 height;
        uint32 era;
        /// From when on it pays.
        uint64 readyAt;
    }

    /// @dev Place of `mixHash` in an execution header.
    uint256 internal constant MIX_HASH = 13;
    uint256 internal constant MAX_DELAY = 30 days;
    uint256 internal constant PAGE = 256;

    uint64 internal immutable DELAY;
    uint64 internal immutable L2_CHAIN_ID;

    /// @notice Number of the next message to the rollup.
    uint64 public sent;
    uint48 private _lastRecorded;
    /// @notice Most ether held for each staked token, wei; more is not taken in.
    uint256 public weiPerToken;
    mapping(uint64 batchIndex => Record) private _records;
    BitMaps.BitMap private _claimed;

    event Sent(uint64 indexed number, address indexed from, address indexed to, uint256 amount, uint64 entry);
    event Recorded(uint64 indexed batchIndex, bytes32 root, uint64 readyAt);
    event Claimed(uint64 indexed number, address indexed to, uint256 amount);
    event WeiPerTokenSet(uint256 value);

    /// @param delay Seconds between `record` and `claim`: the time that the guardian has.
    constructor(address consensus, uint64 delay, uint256 weiPerToken_) DayLimit(10 ether) BridgeGuard(consensus) {
        require(delay != 0 && delay <= MAX_DELAY, ParamOutOfBounds("delay", 1, MAX_DELAY));
        (DELAY, L2_CHAIN_ID, weiPerToken) = (delay, _coordinator().l2ChainId(), weiPerToken_);
    }

    // To the rollup -------------------------------------------------------------------------------

    /// @notice Sends the value, less `fee()`, to an account of the rollup.
    function deposit(address to) external payable returns (uint64 number) {
        _requireOpen();
        require(to != address(0) && to != GATE && to != COURIER, BadMessage());
        (uint256 price, uint256 most) = (fee(), cap());
        require(msg.value > price, FeeTooLow(price + 1));
        require(address(this).balance - price <= most, CapReached(most));
        return _send(price, to, msg.value - price, "");
    }

    /// @notice What the forced queue takes for a message now. Of `sendMessage` it keeps the whole value.
    function fee() public view returns (uint256 price) {
        // slither-disable-next-line unused-return
        (,,, price) = _coordinator().forcedState();
    }

    /// @notice Most ether that deposits may bring the bridge to. Reverts while the chain is halted.
    function cap() public view returns (uint256) {
        return Math.saturatingMul(weiPerToken, CONSENSUS.quorumContext(CONSENSUS.currentEpoch()).totalWeight);
    }

    /// @notice The owner changes the cap. Only deposits heed it.
    function setWeiPerToken(uint256 value) external {
        _requireOwner();
        weiPerToken = value;
        emit WeiPerTokenSet(value);
    }

    // From the rollup -----------------------------------------------------------------------------

    /// @notice Anyone brings a new root, out of the headers of the last block of an accepted batch. The delay begins.
    function record(BatchHeader calldata batch, bytes calldata consensusHeader, bytes memory executionHeader) external {
        _requireOpen();
        (uint64 index, uint48 last) = (batch.batchIndex, _lastRecorded);
        require(index > last && _coordinator().batchHash(index) == keccak256(abi.encode(batch)), UnknownRoot(index));
        require(keccak256(consensusHeader) == batch.lastBlockHash, BadProof());
        // The last field of the consensus header.
        require(keccak256(executionHeader) == bytes32(consensusHeader[consensusHeader.length - 32:]), BadProof());
        bytes32 root = RLP.readBytes32(RLP.decodeList(executionHeader)[MIX_HASH]);
        require(root != 0 && root != _records[last].root, UnknownRoot(index));
        uint64 readyAt = uint64(block.timestamp) + DELAY;
        _records[index] = Record(root, uint48(index), last, batch.endHeight, batch.era, readyAt);
        _lastRecorded = uint48(index);
        emit Recorded(index, root, readyAt);
    }

    /// @notice Anyone lets a message of the rollup act, once. A call that fails reverts, and can be claimed again.
    function claim(Message calldata message, uint64 batchIndex, bytes32[] calldata proof) external {
        _requireOpen();
        Record storage recorded = _records[batchIndex];
        require(recorded.readyAt != 0, UnknownRoot(batchIndex));
        require(block.timestamp >= recorded.readyAt, TooEarly(recorded.readyAt));
        require(!claimed(message.number), AlreadyClaimed(message.number));
        require(message.isIn(recorded.root, proof), BadProof());
        _claimed.set(message.number);
        emit Claimed(message.number, message.to, message.amount);
        if (message.amount == 0) _handData(message);
        else _pay(message.to, message.amount);
    }

    /// @notice Anyone pays an account what earlier days left over.
    function collect(address to) external {
        _requireOpen();
        _pay(to, 0);
    }

    /// @notice Whether a message of the rollup has acted.
    function claimed(uint64 number) public view returns (bool) {
        return _claimed.get(number);
    }

    /// @notice Whose bridge it is, its delay, the end of its last pause, and the batch of its newest record.
    function state() external view returns (address consensus, uint64 delay, uint64 pauseEnd, uint64 lastRecorded) {
        return (address(CONSENSUS), DELAY, pausedUntil, _lastRecorded);
    }

    /// @notice Records from that of a batch backwards, up to the first that is ready: its root has all older messages.
    ///         At most 256.
    function records(uint64 batchIndex) external view returns (Record[] memory page) {
        page = new Record[](PAGE);
        uint256 count = 0;
        while (count < PAGE && _records[batchIndex].readyAt != 0) {
            Record memory next = _records[batchIndex];
            page[count++] = next;
            batchIndex = next.readyAt > block.timestamp ? next.previous : 0;
        }
        assembly ("memory-safe") {
            mstore(page, count)
        }
    }

    /// @inheritdoc Gateway
    function otherChainId() public view override returns (uint64) {
        return L2_CHAIN_ID;
    }

    // The successor -------------------------------------------------------------------------------

    /// @notice Anyone hands all ether over after the notice, in a pause too.
    function move() external {
        require(hasMoved(), TooEarly(movesAt));
        Address.sendValue(payable(successor), address(this).balance);
    }

    /// @notice A message of the successor to the rollup. The value is the fee.
    function relay(address to, uint256 amount, bytes calldata payload) external payable returns (uint64 number) {
        _requireSuccessor();
        require((amount == 0) != (payload.length == 0) && payload.length <= MAX_PAYLOAD, BadMessage());
        return _send(msg.value, to, amount, payload);
    }

    /// @notice Data of the rollup that the successor vouches for: so locked tokens get out too.
    function handOn(Message calldata message) external {
        _requireSuccessor();
        _handData(message);
    }

    // ---------------------------------------------------------------------------------------------

    function _sendData(address to, bytes calldata payload) internal override returns (uint64) {
        _requireOpen();
        require(CONSENSUS.launched(), NotLaunched());
        return _send(msg.value, to, 0, payload);
    }

    function _held() internal view override returns (uint256) {
        return address(this).balance;
    }

    function _send(uint256 price, address to, uint256 amount, bytes memory payload) private returns (uint64 number) {
        number = sent++;
        bytes memory input = abi.encodeCall(AndeGate.deliver, (Message(number, msg.sender, to, amount, payload)));
        // slither-disable-next-line arbitrary-send-eth
        uint64 entry = _coordinator().enqueueForced{value: price}(input);
        emit Sent(number, msg.sender, to, amount, entry);
    }

    function _pay(address to, uint256 amount) private {
        uint256 paid = _grant(to, amount);
        if (paid != 0) Address.sendValue(payable(to), paid);
    }

    function _coordinator() private view returns (IAndeSequencerCoordinator) {
        return IAndeSequencerCoordinator(CONSENSUS.coordinator());
    }
}
