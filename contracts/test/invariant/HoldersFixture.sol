// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Address} from "@openzeppelin/contracts/utils/Address.sol";

import {GATE, Message} from "../../src/bridge/Message.sol";
import {Record} from "../../src/bridge/RootRecords.sol";
import {TokenTransfer} from "../../src/bridge/TokenTransfer.sol";
import {VM} from "../utils/Vm.sol";
import {PartiesFixture} from "./PartiesFixture.sol";

/// @title HoldersFixture
/// @notice Four holders of ether, WETH and tokens, and the books of what the bridge owes each.
/// @dev The first two holders have keys. Both chains are in one EVM, so a holder has another address on L1 until it exits.
abstract contract HoldersFixture is PartiesFixture {
    /// @dev A contract wallet that has named an exit recipient, and a contract that has not and never withdraws.
    uint256 internal constant WALLET = 2;
    uint256 internal constant POOL = 3;
    /// @dev Contracts on the rollup that reject ether: one reverts, and one burns all gas.
    address internal constant REVERTS = address(0xC0);
    address internal constant BURNS = address(0xC1);

    Message[] private _deposits;
    uint256[4] private _ether;
    uint256[4] private _tokens;

    function addHolders() internal {
        holders = [address(0xA0), address(0xA1), address(0xA2), address(0xA3)];
        VM.etch(holders[WALLET], hex"00");
        VM.etch(holders[POOL], hex"00");
        VM.etch(REVERTS, hex"5f5ffd");
        VM.etch(BURNS, hex"fe");
        VM.prank(holders[WALLET]);
        gate.setExitRecipient(_onL1(WALLET));
    }

    /// @notice One random action of a holder.
    function use(uint256 value) internal {
        if (bridge.hasEnded()) return;
        (uint256 what, uint256 who) = (value % 8, (value >> 8) % POOL);
        (address holder, uint256 amount) = (holders[who], (value >> 32) % 300 ether + 1);
        if (what < 3) {
            address to = what < 2 ? holder : (value >> 16) % 2 == 0 ? REVERTS : BURNS;
            tryStep(abi.encodeCall(this.depositEther, (who, to, amount)));
        } else if (what == 3) {
            tryStep(abi.encodeCall(this.depositTokens, (who, amount)));
        } else if (what == 4) {
            _withdraw(who, amount % (holder.balance + 1), amount % (tokenGate.balanceOf(holder) + 1));
        } else if (what == 5) {
            wrap(holder, amount % (holder.balance + 1));
            ++balanceChanges;
        } else {
            pay(who, (value >> 16) % 4, amount % (holder.balance + 1));
        }
    }

    function depositEther(uint256 who, address to, uint256 amount) external {
        (address from, uint256 value) = (_onL1(who), amount + bridge.fee());
        Address.sendValue(payable(from), value);
        VM.prank(from);
        _deposits.push(Message(bridge.deposit{value: value}(to), from, to, amount, ""));
        _ether[who] += amount;
    }

    function depositTokens(uint256 who, uint256 amount) external {
        (address from, uint256 fee) = (_onL1(who), bridge.fee());
        bytes memory payload = TokenTransfer.encode(from, holders[who], amount);
        _deposits.push(Message(bridge.sent(), address(tokenBridge), address(tokenGate), 0, payload));
        _tokens[who] += amount;
        token.mint(from, amount);
        Address.sendValue(payable(from), fee);
        VM.prank(from);
        token.approve(address(tokenBridge), amount);
        VM.prank(from);
        tokenBridge.deposit{value: fee}(holders[who], amount);
    }

    /// @notice One holder pays another on the rollup.
    function pay(uint256 from, uint256 to, uint256 amount) internal {
        VM.deal(holders[from], holders[from].balance - amount);
        VM.deal(holders[to], holders[to].balance + amount);
        transfers[from] -= int256(amount);
        transfers[to] += int256(amount);
        ++balanceChanges;
    }

    /// @notice Every holder but the pool unwraps and withdraws all that it has, and sends back its deposits that wait.
    function withdrawAll() internal {
        if (bridge.hasEnded()) return;
        for (uint256 who = 0; who < POOL; ++who) {
            bytes32 slot = keccak256(abi.encode(holders[who], 3));
            uint256 wrapped = uint256(VM.load(WETH, slot));
            VM.store(WETH, slot, 0);
            VM.deal(WETH, WETH.balance - wrapped);
            VM.deal(holders[who], holders[who].balance + wrapped);
            _withdraw(who, holders[who].balance, tokenGate.balanceOf(holders[who]));
        }
        for (uint256 i = 0; gate.undelivered() != 0 && i < _deposits.length; ++i) {
            if (_deposits[i].to == BURNS) tryAs(RELAY, GATE, abi.encodeCall(gate.sendBack, (_deposits[i])));
        }
    }

    /// @notice Claims each message of the newest ready record, with one transaction that must succeed.
    function claimAll() internal {
        readLogs();
        Record memory ready = readyRecord();
        for (uint64 i = 0; i < withdrawals.length && gate.sentIn(i) < ready.height; ++i) {
            if (!bridge.claimedLeaf(withdrawals[i].leaf())) claim(i, ready.batchIndex);
        }
    }

    /// @notice The newest ready record, or zeros.
    function readyRecord() internal view returns (Record memory ready) {
        (,,, uint64 newest) = bridge.state();
        Record[] memory page = bridge.records(newest);
        if (page.length != 0 && page[page.length - 1].readyAt <= clock) ready = page[page.length - 1];
    }

    /// @notice Tries to end the bridge. From then on the holders' addresses stand for their accounts on L1.
    function tryEnd() internal returns (bool ok) {
        ok = tryAs(RELAY, address(bridge), abi.encodeCall(bridge.end, ()));
        for (uint256 who = 0; ok && who < holders.length; ++who) {
            VM.deal(holders[who], 0);
        }
    }

    /// @notice Sends every exit that may be due twice. A wrong payment shows in the balances.
    function exitAll() internal {
        (uint64 height,) = bridge.exitState();
        _exit(RELAY, recipientProof(holders[WALLET]));
        for (uint256 who = 0; who < holders.length; ++who) {
            // A contract cannot send a transaction on L1.
            address sender = who < WALLET ? holders[who] : RELAY;
            _exit(sender, etherExit(holders[who]));
            if (who == POOL) break;
            _exit(sender, wrappedExit(holders[who]));
            if (_tokens[who] != 0) _exit(sender, tokenExit(holders[who]));
        }
        for (uint256 i = 0; i < withdrawals.length; ++i) {
            if (!bridge.claimedLeaf(withdrawals[i].leaf())) _exit(RELAY, messageExit(withdrawals[i]));
        }
        for (uint256 i = 0; i < _deposits.length; ++i) {
            bool wasRejected = _deposits[i].to == REVERTS || _deposits[i].to == BURNS;
            if (wasRejected || _deposits[i].number >= arrivedAt[height]) _exit(RELAY, depositExit(_deposits[i]));
        }
    }

    /// @notice Whether each holder but the pool has exactly its ether and tokens on L1, and the bridge has the pool's ether.
    /// @dev After the end, only the payments up to the exit block count.
    function arePaid() internal view returns (bool) {
        bool hasEnded = bridge.hasEnded();
        (uint64 height,) = bridge.exitState();
        int256[4] memory paid = hasEnded ? transfersAt[height] : transfers;
        for (uint256 who = 0; who < POOL; ++who) {
            uint256 exited = hasEnded && who != WALLET ? holders[who].balance : 0;
            if (_onL1(who).balance + exited != uint256(int256(_ether[who]) + paid[who])) return false;
            exited = who != WALLET ? token.balanceOf(holders[who]) : 0;
            if (token.balanceOf(_onL1(who)) + exited != _tokens[who]) return false;
        }
        return address(bridge).balance == uint256(paid[POOL]);
    }

    function _withdraw(uint256 who, uint256 amount, uint256 tokens) private {
        VM.startPrank(holders[who]);
        if (amount != 0) gate.withdraw{value: amount}(_onL1(who));
        if (tokens != 0) tokenGate.withdraw(_onL1(who), tokens);
        VM.stopPrank();
    }

    function _exit(address sender, bytes memory input) private {
        exitErrorAs(sender, sender, input);
        exitErrorAs(sender, sender, input);
    }

    function _onL1(uint256 who) private pure returns (address) {
        return address(uint160(0xB0 + who));
    }
}
