// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";
import {InteroperableAddress} from "@openzeppelin/contracts/utils/draft-InteroperableAddress.sol";

import {TooEarly, Unauthorized} from "../consensus/AndeErrors.sol";
import {IExitable, IExitableBridge, IExitableToken} from "../interfaces/IExitable.sol";
import {AndeGate} from "./AndeGate.sol";
import {AlreadyExited, BadMessage, BadProof, BridgeNotEnded, GATE, Message} from "./Message.sol";
import {StateProofs} from "./StateProofs.sol";
import {TokenTransfer} from "./TokenTransfer.sol";

/// @title AndeExit
/// @notice Pays holders by Merkle proof against the rollup's last ready state, once the bridge has ended.
/// @dev The bridge's constructor finds or creates this contract. Funds stay in the bridge and the token bridges until paid.
///      Anyone may submit an exit, because each one pays the address that the proof names. Only the ether that deposits
///      back can leave: on a chain whose genesis allocates ether, the last exits revert.
contract AndeExit is StateProofs {
    /// @dev Storage slots of `AndeGate`.
    bytes32 private constant MESSAGE_ROOT_SLOT = bytes32(uint256(1));
    bytes32 private constant ARRIVED_SLOT = bytes32(uint256(3));
    uint256 private constant WAITING_SLOT = 4;
    /// @dev Storage slot of the balances in `AndeTokenGate`.
    uint256 private constant BALANCES_SLOT = 0;
    /// @dev Time after the end in which only proofs move funds.
    uint256 private constant REFUND_DELAY = 365 days;

    IExitableBridge private immutable BRIDGE;
    Ownable private immutable CONSENSUS;

    /// @notice The state root that exits are proven against. It is zero if no record ever became ready.
    bytes32 public stateRoot;
    /// @notice The time at which the bridge ended, or 0.
    uint256 public endedAt;
    /// @notice Whether an account's balance has been paid, by the contract that held it: the bridge or a token bridge.
    mapping(address source => mapping(address account => bool)) public exited;
    /// @notice Whether the message to the rollup with this number has been returned to its sender.
    mapping(uint64 number => bool) public returned;

    /// @notice An account's final balance was paid by `source`, the bridge or a token bridge.
    event Exited(address indexed source, address indexed account, uint256 amount);
    /// @notice A deposit that never arrived was paid back by `source`.
    event Returned(uint64 indexed number, address indexed source, address indexed to, uint256 amount);
    /// @notice The owner paid out funds that nobody had proven within a year.
    event Refunded(address indexed source, address indexed to, uint256 amount);

    /// @param bridge The bridge.
    /// @param consensus The consensus contract, whose owner may name refunds.
    constructor(IExitableBridge bridge, Ownable consensus) {
        (BRIDGE, CONSENSUS) = (bridge, consensus);
    }

    modifier whenEnded() {
        require(endedAt != 0, BridgeNotEnded());
        _;
    }

    /// @notice Starts the exits. Only the bridge may call, which it does once.
    /// @param stateRoot_ State root of the last ready record, or zero.
    function open(bytes32 stateRoot_) external {
        require(msg.sender == address(BRIDGE), Unauthorized(msg.sender));
        (stateRoot, endedAt) = (stateRoot_, block.timestamp);
    }

    /// @notice Pays an account its ether.
    /// @param account The holder. If it has code on the rollup, it must send this transaction itself.
    /// @param accountProof The account's proof.
    function exitEther(address account, bytes[] calldata accountProof) external whenEnded {
        _exit(BRIDGE, account, _holder(stateRoot, account, accountProof).balance);
    }

    /// @notice Pays an account its tokens of one pair.
    /// @param tokenBridge The pair's contract on L1. Any other contract affects only itself.
    /// @param account The holder. If it has code on the rollup, it must send this transaction itself.
    /// @param accountProof The account's proof, which may show that it does not exist.
    /// @param balanceProof Proof of the slot `keccak256(abi.encode(account, 0))` in the pair's contract on the rollup.
    function exitTokens(
        IExitableToken tokenBridge,
        address account,
        bytes[] calldata accountProof,
        SlotProof calldata balanceProof
    ) external whenEnded {
        _holder(stateRoot, account, accountProof);
        bytes32 slot = keccak256(abi.encode(account, BALANCES_SLOT));
        _exit(tokenBridge, account, _slot(stateRoot, tokenBridge.tokenGate(), slot, balanceProof));
    }

    /// @notice Lets a withdrawal or another message of the rollup take effect that has not been claimed.
    /// @dev The gate's storage includes the messages of the last block, which the recorded message root lacks.
    /// @param message The message, as the gate's `Sent` event shows it.
    /// @param proof Result of the gate's `prove` for the height after the final block.
    /// @param rootProof Proof of slot 1 of the gate.
    function exitMessage(Message calldata message, bytes32[] calldata proof, SlotProof calldata rootProof)
        external
        whenEnded
    {
        require(message.isIn(bytes32(_slot(stateRoot, GATE, MESSAGE_ROOT_SLOT, rootProof)), proof), BadProof());
        BRIDGE.releaseMessage(message);
    }

    /// @notice Pays back a deposit of ether or tokens that had not arrived in the final state, or that its recipient had
    ///         rejected. The depositor on L1 receives it, without the queue's fee.
    /// @param message The message that the bridge sent.
    /// @param arrivedProof Proof of slot 3 of the gate.
    /// @param waitingProof Proof of the slot `keccak256(abi.encode(message.number, 4))` in the gate. It is read only if
    ///        the message had arrived.
    function exitDeposit(Message calldata message, SlotProof calldata arrivedProof, SlotProof calldata waitingProof)
        external
        whenEnded
    {
        uint64 number = message.number;
        bytes32 input = keccak256(abi.encodeCall(AndeGate.deliver, (message)));
        require(keccak256(abi.encode(BRIDGE.sentHash(number), input)) == BRIDGE.sentHash(number + 1), BadMessage());
        if (number < uint64(_slot(stateRoot, GATE, ARRIVED_SLOT, arrivedProof))) {
            bytes32 slot = keccak256(abi.encode(number, WAITING_SLOT));
            require(_slot(stateRoot, GATE, slot, waitingProof) != 0, BadProof());
        }
        require(!returned[number], AlreadyExited());
        returned[number] = true;

        (IExitable source, address to, uint256 amount) = _depositOf(message);
        emit Returned(number, address(source), to, amount);
        source.release(to, amount);
    }

    /// @notice Pays out funds that no proof can assign, such as those of contracts. Only the owner may call, and only a
    ///         year after the end.
    /// @dev This can also take the funds of holders who have not exited by then.
    /// @param source The bridge or a token bridge.
    /// @param to The recipient.
    /// @param amount The amount in wei or in the token's smallest unit.
    function refund(IExitable source, address to, uint256 amount) external whenEnded {
        require(msg.sender == CONSENSUS.owner(), Unauthorized(msg.sender));
        require(block.timestamp >= endedAt + REFUND_DELAY, TooEarly(endedAt + REFUND_DELAY));
        emit Refunded(address(source), to, amount);
        source.release(to, amount);
    }

    function _exit(IExitable source, address account, uint256 amount) private {
        require(amount != 0, BadProof());
        require(!exited[address(source)][account], AlreadyExited());
        exited[address(source)][account] = true;
        emit Exited(address(source), account, amount);
        source.release(account, amount);
    }

    /// @dev Data is treated as a token deposit, which its sender must pay back. The bridge never sends data itself.
    function _depositOf(Message calldata message) private view returns (IExitable source, address to, uint256 amount) {
        if (message.amount != 0) return (BRIDGE, message.from, message.amount);
        bytes memory depositor;
        // slither-disable-next-line unused-return
        (depositor,, amount) = TokenTransfer.decode(message.payload);
        // slither-disable-next-line unused-return
        (, to) = InteroperableAddress.parseEvmV1(depositor);
        source = IExitable(message.from);
    }
}
