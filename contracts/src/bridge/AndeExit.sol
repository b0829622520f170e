// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {InteroperableAddress} from "@openzeppelin/contracts/utils/draft-InteroperableAddress.sol";

import {Unauthorized} from "../consensus/AndeErrors.sol";
import {Administered} from "../governance/Administered.sol";
import {IExitable, IExitableBridge, IExitableToken} from "../interfaces/IExitable.sol";
import {AndeGateProxy} from "./AndeGateProxy.sol";
import {AlreadyExited, BadMessage, BadProof, BridgeNotEnded, COURIER, GATE, Message} from "./Message.sol";
import {StateProofs} from "./StateProofs.sol";
import {TokenTransfer} from "./TokenTransfer.sol";

/// @title AndeExit
/// @notice Pays holders by Merkle proof against the rollup's last ready state, once the bridge has ended.
/// @dev Funds stay in the bridge and the token bridges until paid. Only the ether that deposits back can leave: on a chain
///      whose genesis allocates ether, the last exits revert.
contract AndeExit is StateProofs, Administered {
    /// @dev Storage slots of `AndeGate`.
    bytes32 private constant MESSAGE_ROOT_SLOT = bytes32(uint256(1));
    bytes32 private constant ARRIVED_SLOT = bytes32(uint256(3));
    uint256 private constant WAITING_SLOT = 4;
    uint256 private constant RECIPIENTS_SLOT = 7;
    /// @dev Storage slot of the balances in `AndeTokenGate`.
    uint256 private constant BALANCES_SLOT = 0;
    /// @dev The genesis file's WETH9, and the storage slot of its balances.
    address private constant WETH = 0x4200000000000000000000000000000000000006;
    uint256 private constant WETH_BALANCES_SLOT = 3;

    IExitableBridge private _bridge;
    /// @notice The state root that exits are proven against. It is zero if no record ever became ready.
    bytes32 public stateRoot;
    /// @notice The time at which the bridge ended, or 0.
    uint256 public endedAt;
    /// @notice Whether an account's balance has been paid, by the contract that held it: the bridge or a token bridge.
    mapping(address source => mapping(address account => bool)) public exited;
    /// @notice Whether the message to the rollup with this number has been returned to its sender.
    mapping(uint64 number => bool) public returned;
    /// @notice Whether an account's WETH has been paid.
    mapping(address account => bool) public exitedWrapped;
    /// @notice The L1 recipient that an account had named in the final state, once `proveRecipient` has shown it.
    mapping(address account => address) public recipientOf;

    /// @notice An account's final balance was paid by `source`, the bridge or a token bridge.
    event Exited(address indexed source, address indexed account, uint256 amount);
    /// @notice A deposit that never arrived was paid back by `source`.
    event Returned(uint64 indexed number, address indexed source, address indexed to, uint256 amount);
    /// @notice The parties paid out funds that no proof assigns.
    event Refunded(address indexed source, address indexed to, uint256 amount);
    /// @notice An account's exits will pay this recipient.
    event RecipientProven(address indexed account, address indexed recipient);

    modifier whenEnded() {
        require(endedAt != 0, BridgeNotEnded());
        _;
    }

    /// @notice Initializes the proxy's storage. The proxy's constructor calls it.
    /// @param bridge The bridge.
    function initialize(IExitableBridge bridge) external initializer {
        _bridge = bridge;
    }

    /// @notice Starts the exits. Only the bridge may call, which it does once.
    /// @param stateRoot_ State root of the last ready record, or zero.
    function open(bytes32 stateRoot_) external {
        require(msg.sender == address(_bridge), Unauthorized(msg.sender));
        (stateRoot, endedAt) = (stateRoot_, block.timestamp);
    }

    /// @notice Shows which L1 recipient an account had named in the gate. Anyone may call, and anyone can then send the
    ///         account's exits.
    /// @param account The holder.
    /// @param proof Proof of the slot `keccak256(abi.encode(account, 7))` in the gate.
    function proveRecipient(address account, SlotProof calldata proof) external whenEnded {
        uint256 recipient = _slot(stateRoot, GATE, keccak256(abi.encode(account, RECIPIENTS_SLOT)), proof);
        require(recipient != 0, BadProof());
        recipientOf[account] = address(uint160(recipient));
        emit RecipientProven(account, address(uint160(recipient)));
    }

    /// @notice Pays an account its ether.
    /// @param account The holder. Without a proven recipient it must send this transaction itself, unless it has no code
    ///        and has sent a transaction on the rollup.
    /// @param accountProof The account's proof.
    function exitEther(address account, bytes[] calldata accountProof) external whenEnded {
        Account memory holder = _account(stateRoot, account, accountProof);
        _markExited(_bridge, account);
        _pay(_bridge, account, holder, holder.balance);
    }

    /// @notice Pays an account its WETH, as ether.
    /// @param account The holder, as for `exitEther`.
    /// @param accountProof The account's proof, which may show that it does not exist.
    /// @param balanceProof Proof of the slot `keccak256(abi.encode(account, 3))` in the WETH contract.
    function exitWrappedEther(address account, bytes[] calldata accountProof, SlotProof calldata balanceProof)
        external
        whenEnded
    {
        require(!exitedWrapped[account], AlreadyExited());
        exitedWrapped[account] = true;
        uint256 amount = _slot(stateRoot, WETH, keccak256(abi.encode(account, WETH_BALANCES_SLOT)), balanceProof);
        _pay(_bridge, account, _account(stateRoot, account, accountProof), amount);
    }

    /// @notice Pays an account its tokens of one pair.
    /// @param tokenBridge The pair's contract on L1. Any other contract affects only itself.
    /// @param account The holder, as for `exitEther`.
    /// @param accountProof The account's proof, which may show that it does not exist.
    /// @param balanceProof Proof of the slot `keccak256(abi.encode(account, 0))` in the pair's contract on the rollup.
    function exitTokens(
        IExitableToken tokenBridge,
        address account,
        bytes[] calldata accountProof,
        SlotProof calldata balanceProof
    ) external whenEnded {
        _markExited(tokenBridge, account);
        bytes32 slot = keccak256(abi.encode(account, BALANCES_SLOT));
        uint256 amount = _slot(stateRoot, tokenBridge.tokenGate(), slot, balanceProof);
        _pay(tokenBridge, account, _account(stateRoot, account, accountProof), amount);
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
        _bridge.releaseMessage(message);
    }

    /// @notice Pays back a deposit of ether or tokens that had not arrived in the final state, or that its recipient had
    ///         rejected. The depositor on L1 receives it, without the queue's fee.
    /// @dev A depositor with code may be a router that cannot pass funds on. It must therefore call itself, and the holder
    ///      of the recipient's key may take the deposit instead.
    /// @param message The message that the bridge sent.
    /// @param arrivedProof Proof of slot 3 of the gate.
    /// @param waitingProof Proof of the slot `keccak256(abi.encode(message.number, 4))` in the gate. It is read only if
    ///        the message had arrived.
    function exitDeposit(Message calldata message, SlotProof calldata arrivedProof, SlotProof calldata waitingProof)
        external
        whenEnded
    {
        uint64 number = message.number;
        bytes32 input = keccak256(abi.encodeCall(AndeGateProxy.deliver, (message)));
        require(keccak256(abi.encode(_bridge.sentHash(number), input)) == _bridge.sentHash(number + 1), BadMessage());
        if (number < uint64(_slot(stateRoot, GATE, ARRIVED_SLOT, arrivedProof))) {
            bytes32 slot = keccak256(abi.encode(number, WAITING_SLOT));
            require(_slot(stateRoot, GATE, slot, waitingProof) != 0, BadProof());
        }
        require(!returned[number], AlreadyExited());
        returned[number] = true;

        _return(message);
    }

    /// @notice Pays out funds that no proof can assign, such as those of liquidity pools. Only the admin may call.
    /// @dev This can also take the funds of holders who have not exited yet.
    /// @param source The bridge or a token bridge.
    /// @param to The recipient.
    /// @param amount The amount in wei or in the token's smallest unit.
    function refund(IExitable source, address to, uint256 amount) external whenEnded onlyAdmin {
        emit Refunded(address(source), to, amount);
        source.release(to, amount);
    }

    function _markExited(IExitable source, address account) private {
        require(!exited[address(source)][account], AlreadyExited());
        exited[address(source)][account] = true;
    }

    /// @dev The bridge system account has a public key and unbacked ether.
    function _pay(IExitable source, address account, Account memory holder, uint256 amount) private {
        require(amount != 0, BadProof());
        address to = recipientOf[account];
        require(account != COURIER && (to != address(0) || _controlsOnL1(account, holder)), Unauthorized(account));
        emit Exited(address(source), account, amount);
        source.release(to == address(0) ? account : to, amount);
    }

    /// @dev Somebody else may control the L1 address of a contract, so an account with code must show that it has a key, as
    ///      an EIP-7702 account does, by sending the transaction. An unused account may be a smart account that is not
    ///      deployed yet, and that L1 cannot deploy.
    function _controlsOnL1(address account, Account memory holder) private view returns (bool) {
        if (holder.hasCode) return _isKeyHolder(account);
        return holder.nonce != 0 || account == msg.sender;
    }

    function _isKeyHolder(address account) private view returns (bool) {
        // slither-disable-next-line tx-origin
        return account == msg.sender && account == tx.origin;
    }

    /// @dev Data is treated as a token deposit, which its sender must pay back. The bridge never sends data itself.
    function _return(Message calldata message) private {
        (IExitable source, address payee) = (_bridge, message.from);
        (address recipient, uint256 amount) = (message.to, message.amount);
        if (amount == 0) {
            bytes memory depositor;
            (depositor, recipient, amount) = TokenTransfer.decode(message.payload);
            // slither-disable-next-line unused-return
            (, payee) = InteroperableAddress.parseEvmV1(depositor);
            source = IExitable(message.from);
        }
        if (payee.code.length != 0 && msg.sender != payee) {
            require(_isKeyHolder(recipient), Unauthorized(msg.sender));
            payee = recipient;
        }
        emit Returned(message.number, address(source), payee, amount);
        source.release(payee, amount);
    }
}
