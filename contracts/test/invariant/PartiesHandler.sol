// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {AndeExit} from "../../src/bridge/AndeExit.sol";
import {Message} from "../../src/bridge/Message.sol";
import {Record} from "../../src/bridge/RootRecords.sol";
import {TokenTransfer} from "../../src/bridge/TokenTransfer.sol";
import {ExitFixture} from "../utils/ExitFixture.sol";
import {HostileCoordinator} from "../utils/HostileCoordinator.sol";
import {Successor} from "../utils/Successor.sol";
import {VM} from "../utils/Vm.sol";

/// @title PartiesHandler
/// @notice Three holders use a bridge while the other parties do their duty, attack it or disappear.
/// @dev The coalition holds the keys of all validators, which is the worst case of any size. Honest attesters sign what a
///      node signs: batches of the real chain, until something false was accepted before them.
contract PartiesHandler is ExitFixture {
    uint256 public constant OWNER = 1;
    uint256 public constant GUARDIAN_PARTY = 2;
    uint256 public constant COALITION = 4;
    uint256 public constant ATTESTERS = 8;
    /// @dev Holders notice an announced change within this time.
    uint256 private constant REACTION = 28 days;
    address private constant THIEF = address(0x666);

    /// @notice Bitmaps of the parties that attack, and of those that do nothing any more. Strangers always attack.
    uint256 public hostile;
    uint256 public gone;

    Successor private _ownersContract;
    HostileCoordinator private _ownersCoordinator;
    /// @dev Batches of the real chain, and the first that nobody has recorded.
    Headers[] private _batches;
    uint256 private _next;
    bool private _isChainFalse;
    /// @dev Every deposit, and each holder's ether and tokens in all: deposits plus received less sent transfers.
    Message[] private _deposits;
    uint256[3] private _ether;
    uint256[3] private _tokens;
    int256[3] private _transfers;
    mapping(uint64 height => int256[3]) private _transfersAt;
    /// @dev Unpaused time since the oldest notice that is still running, measured here independently.
    uint256 private _noticeAge;
    uint256 private _noticesRunning;

    constructor() {
        deployBridge();
        deployTokenPair();
        _ownersContract = new Successor(address(bridge));
        _ownersCoordinator = new HostileCoordinator();
        holders = [address(0xA0), address(0xA1), address(0xA2)];
    }

    function cast(uint256 hostile_, uint256 gone_) external {
        (hostile, gone) = (hostile_, gone_);
    }

    /// @notice One random step of one party.
    function act(uint256 seed) external {
        seed = uint256(keccak256(abi.encode(seed, clock, _deposits.length, _batches.length)));
        (uint256 what, uint256 value) = (seed % 16, seed >> 8);
        _begin();
        if (what < 5) _use(value);
        else if (what < 8) _duties();
        else if (what < 10) _collect();
        else if (what < 14) _attack(value);
        else _wait(value % (what == 14 ? DAY : 12 days));
        readLogs();
    }

    /// @notice Invariant (a): only a change that users had 60 open days to leave before can take anything.
    function checkNothingIsStolen() external view {
        if (_noticeAge >= 60 days) return;
        assertEq(THIEF.balance + address(_ownersContract).balance, 0, "stolen ether");
        assertEq(token.balanceOf(THIEF), 0, "stolen tokens");
        assertLe(address(_ownersCoordinator).balance, _deposits.length * 0.01 ether, "taken as fees");
    }

    /// @notice Invariant (c): the holders withdraw everything, claim daily, and end the bridge if they must.
    /// @return day The number of days until every holder had all its ether and tokens on L1.
    function getOut(uint256 seed) external returns (uint256 day) {
        _begin();
        _withdrawAll();
        for (; !_arePaid(); ++day) {
            assertLe(day, 80, "days until every holder is paid");
            _attack(uint256(keccak256(abi.encode(seed, day))));
            _attack(uint256(keccak256(abi.encode(seed, day, 1))));
            _duties();
            _withdrawAll();
            _collect();
            _try(address(bridge), abi.encodeCall(bridge.end, ()));
            if (bridge.hasEnded()) _exitAll();
            _pass(DAY);
        }
    }

    function hasEnded() external view returns (bool) {
        return bridge.hasEnded();
    }

    function _begin() private {
        VM.warp(clock);
        VM.recordLogs();
        VM.roll(coordinator.tip().endHeight + 1);
    }

    function _try(address target, bytes memory input) private returns (bool ok) {
        (ok,) = target.call(input);
    }

    function _isHonest(uint256 party) private view returns (bool) {
        return (hostile | gone) & party == 0;
    }

    // Time ----------------------------------------------------------------------------------------

    /// @dev With one hostile party the history stands still once the holders would have reacted to a notice.
    function _wait(uint256 time) private {
        bool isOneParty = hostile & (hostile - (hostile == 0 ? 0 : 1)) == 0;
        if (!isOneParty || _noticeAge + time <= REACTION) _pass(time);
    }

    function _pass(uint256 time) private {
        if (_noticesRunning != 0) {
            _noticeAge += Math.saturatingSub(clock + time, Math.max(clock, bridge.pausedUntil()));
        }
        pass(time);
    }

    // Holders -------------------------------------------------------------------------------------

    /// @dev Both chains are in one EVM, so a holder has another address on L1 until it exits.
    function _onL1(uint256 who) private pure returns (address) {
        return address(uint160(0xB0 + who));
    }

    function _use(uint256 value) private {
        if (bridge.hasEnded()) return;
        (uint256 what, uint256 who) = (value % 6, (value >> 8) % 3);
        address holder = holders[who];
        value >>= 16;
        if (what < 3) return _deposit(who, what == 0, value % 300 ether + 1);
        uint256 amount = value % (holder.balance + 1);
        if (what == 3 && amount != 0) {
            VM.prank(holder);
            gate.withdraw{value: amount}(_onL1(who));
        } else if (what == 4 && tokenGate.balanceOf(holder) > 1) {
            amount = tokenGate.balanceOf(holder) / 2;
            VM.prank(holder);
            tokenGate.withdraw(_onL1(who), amount);
        } else if (what == 5) {
            uint256 other = (who + 1) % 3;
            VM.prank(holder);
            payable(holders[other]).transfer(amount);
            _transfers[who] -= int256(amount);
            _transfers[other] += int256(amount);
        }
    }

    /// @dev The stated number of days holds for a bridge of up to 100 times its daily floor.
    function _deposit(uint256 who, bool isToken, uint256 amount) private {
        if (amount + (isToken ? token.balanceOf(address(tokenBridge)) : address(bridge).balance) > 1000 ether) return;
        (address from, uint256 fee, uint256 undo) = (_onL1(who), bridge.fee(), VM.snapshotState());
        VM.deal(from, from.balance + fee + (isToken ? 0 : amount));
        if (isToken) token.mint(from, amount);
        Message memory sent = Message(bridge.sent(), from, holders[who], amount, "");
        VM.startPrank(from);
        bool ok;
        if (isToken) {
            token.approve(address(tokenBridge), amount);
            (ok,) = address(tokenBridge).call{value: fee}(abi.encodeCall(tokenBridge.deposit, (holders[who], amount)));
            sent = Message(
                sent.number, address(tokenBridge), address(tokenGate), 0, TokenTransfer.encode(from, sent.to, amount)
            );
        } else {
            (ok,) = address(bridge).call{value: fee + amount}(abi.encodeCall(bridge.deposit, (holders[who])));
        }
        VM.stopPrank();
        if (!ok) return assertTrue(VM.revertToState(undo), "undone");
        _deposits.push(sent);
        (isToken ? _tokens : _ether)[who] += amount;
        // The queue lacks this message, so attesters stop.
        if (consensus.coordinator() != address(coordinator)) _isChainFalse = true;
    }

    function _withdrawAll() private {
        if (bridge.hasEnded()) return;
        for (uint256 who = 0; who < 3; ++who) {
            (uint256 balance, uint256 tokens) = (holders[who].balance, tokenGate.balanceOf(holders[who]));
            VM.startPrank(holders[who]);
            if (balance != 0) gate.withdraw{value: balance}(_onL1(who));
            if (tokens != 0) tokenGate.withdraw(_onL1(who), tokens);
            VM.stopPrank();
        }
        readLogs();
    }

    function _collect() private {
        (,,, uint64 newest) = bridge.state();
        Record[] memory page = bridge.records(newest);
        if (page.length != 0 && page[page.length - 1].readyAt <= clock) {
            Record memory ready = page[page.length - 1];
            for (uint64 i = 0; i < withdrawals.length && gate.sentIn(i) < ready.height; ++i) {
                if (!bridge.claimedLeaf(withdrawals[i].leaf())) refusal(claiming(i, ready.batchIndex));
            }
        }
        for (uint256 who = 0; who < 3; ++who) {
            refusal(abi.encodeCall(bridge.collect, (_onL1(who))));
            _try(address(tokenBridge), abi.encodeCall(tokenBridge.collect, (_onL1(who))));
        }
    }

    /// @dev Tries every exit, whether it is due or not. A wrong payment shows in the balances.
    function _exitAll() private {
        for (uint256 who = 0; who < 3; ++who) {
            VM.deal(holders[who], 0);
            exitError(etherExit(holders[who]));
            exitError(tokenExit(holders[who]));
        }
        for (uint256 i = 0; i < withdrawals.length; ++i) {
            exitError(messageExit(withdrawals[i]));
        }
        for (uint256 i = 0; i < _deposits.length; ++i) {
            exitError(depositExit(_deposits[i]));
        }
        _collect();
        assertTrue(_arePaid(), "every holder is paid to the wei by its exits");
    }

    function _arePaid() private view returns (bool) {
        bool isEnded = bridge.hasEnded();
        (uint64 height,) = bridge.exitState();
        for (uint256 who = 0; who < 3; ++who) {
            uint256 due = uint256(int256(_ether[who]) + (isEnded ? _transfersAt[height] : _transfers)[who]);
            if (_onL1(who).balance + (isEnded ? holders[who].balance : 0) != due) return false;
            if (token.balanceOf(_onL1(who)) + token.balanceOf(holders[who]) != _tokens[who]) return false;
        }
        return !isEnded || address(bridge).balance == 0;
    }

    // Honest parties ------------------------------------------------------------------------------

    function _duties() private {
        if (_isHonest(COALITION)) _try(address(this), abi.encodeCall(this.produce, ()));
        // A hostile coalition cannot prevent this: anybody collects the signatures.
        if (_isHonest(ATTESTERS) && _batches.length != 0) _record(_batches.length - 1);
    }

    /// @notice The validators make and post a block. Reverts if the contracts do not let them.
    function produce() external {
        require(consensus.coordinator() == address(coordinator) && !bridge.hasEnded());
        if (!consensus.launched()) relaunch();
        uint64 needed = consensus.epochOf(coordinator.tip().endHeight + 2);
        while (consensus.lastFrozenEpoch() < needed) consensus.freezeEpoch(consensus.lastFrozenEpoch() + 1);
        if (!_isChainFalse) deliver();
        Headers memory h = postState();
        _transfersAt[h.batch.endHeight] = _transfers;
        if (!_isChainFalse) _batches.push(h);
        VM.roll(h.batch.endHeight + 1);
    }

    function _record(uint256 batch) private {
        if (refusal(recording(attest(_batches[batch]))) == 0) _next = batch + 1;
    }

    // Hostile parties -----------------------------------------------------------------------------

    function _attack(uint256 value) private {
        uint256 more = value >> 8;
        _stranger(more);
        if (hostile & OWNER != 0) _owner(more >> 32);
        // The owner appoints the guardian.
        if (hostile & (OWNER | GUARDIAN_PARTY) != 0) _guardian(more >> 64);
        if (hostile & COALITION != 0) _coalition(more >> 96);
        if (hostile & ATTESTERS != 0) _attesters(more >> 128);
    }

    function _stranger(uint256 value) private {
        Message memory theft = _theft(value);
        (,,, uint64 newest) = bridge.state();
        address exit = address(bridge.exit());
        VM.startPrank(THIEF);
        _try(address(consensus), abi.encodeCall(consensus.declareHalt, ()));
        _try(address(bridge), stealing(_theft(0), newest));
        _try(address(bridge), stealing(_theft(1), newest));
        _try(address(bridge), abi.encodeCall(bridge.releaseMessage, (theft)));
        _try(address(bridge), abi.encodeCall(bridge.move, ()));
        _try(exit, abi.encodeCall(AndeExit.refund, (bridge, THIEF, 1)));
        VM.stopPrank();
        // Ending the bridge stops the history, so it is rare.
        if (value % 16 == 0) _try(address(bridge), abi.encodeCall(bridge.end, ()));
    }

    function _theft(uint256 kind) private view returns (Message memory) {
        if (kind % 2 == 0) return Message(0, THIEF, THIEF, 1 ether, "");
        return Message(0, address(tokenGate), address(tokenBridge), 0, TokenTransfer.encode(THIEF, THIEF, 1));
    }

    function _owner(uint256 value) private {
        (uint256 what, bool isOn) = (value % 8, (value >> 8) % 4 != 0);
        address named = isOn ? address(_ownersContract) : address(0);
        if (what < 2) {
            bytes4 selector = what == 0 ? bridge.setSuccessor.selector : bridge.setVerifier.selector;
            // Naming the same contract again would only restart the notice.
            if (isOn && _noticesRunning & (uint256(1) << what) != 0) return;
            if (_noticeAge >= 60 days || refusal(abi.encodeWithSelector(selector, named)) != 0) return;
            _noticesRunning = isOn ? _noticesRunning | (uint256(1) << what) : _noticesRunning & ~(uint256(1) << what);
            if (_noticesRunning == 0) _noticeAge = 0;
        } else if (what == 2) {
            installCoordinator(isOn ? address(coordinator) : address(_ownersCoordinator));
            _ownersCoordinator.setFee((value >> 16) % 2 == 0 ? 0.01 ether : 1 ether);
        } else if (what == 3) {
            // The owner's coordinator accepts a forged batch for one transaction.
            address current = consensus.coordinator();
            (Headers memory h,) = headersOf(_theft(value >> 16).leaf(), "forged");
            installCoordinator(address(_ownersCoordinator));
            _ownersCoordinator.vouch(h.batch.batchIndex, h.roots.batchHash);
            _recordForged(h);
            installCoordinator(current);
        } else if (what == 4) {
            _try(address(consensus), abi.encodeCall(consensus.setParam, ("minValidators", isOn ? 4 : 5)));
        } else if (what == 5) {
            exitError(abi.encodeCall(AndeExit.refund, (bridge, THIEF, 1)));
        }
    }

    /// @dev One attester is always corrupt, and signs twice or with a stranger.
    function _recordForged(Headers memory h) private {
        for (uint256 second = 0; second <= 3; second += 3) {
            _try(address(attesters), abi.encodeCall(attesters.attest, (h.roots, attestations(h.roots, [0, second]))));
        }
        refusal(recording(h));
    }

    function _guardian(uint256 value) private {
        (,,, uint64 newest) = bridge.state();
        VM.startPrank(GUARDIAN);
        if (value % 2 == 0) refusal(abi.encodeCall(bridge.pause, ()));
        if (value % 16 == 1) _try(address(consensus), abi.encodeCall(consensus.pause, (3)));
        // It lets a record through just often enough that nobody can end the bridge.
        if (clock + 4 days < bridge.endsAt() || value % 8 == 0) refusal(abi.encodeCall(bridge.strike, (newest)));
        VM.stopPrank();
    }

    function _coalition(uint256 value) private {
        uint256 what = value % 16;
        if (what < 6) {
            _try(address(this), abi.encodeCall(this.produce, ()));
        } else if (what == 6) {
            _try(address(this), abi.encodeCall(this.forge, (value >> 8)));
        } else if (what == 7) {
            uint32 id = uint32((value >> 8) % 4 + 1);
            VM.prank(account(id));
            _try(address(consensus), abi.encodeCall(consensus.requestExit, (id)));
        }
    }

    /// @notice The coalition certifies a forged root.
    function forge(uint256 value) external {
        if (!consensus.launched()) relaunch();
        _recordForged(post(_theft(value).leaf(), "forged"));
        _isChainFalse = true;
    }

    /// @dev They sign a forged batch, and the oldest real one just before anybody could end the bridge.
    function _attesters(uint256 value) private {
        (Headers memory h,) = headersOf(_theft(value).leaf(), "forged");
        refusal(recording(attest(h)));
        bool isDue = clock + 3 days >= bridge.endsAt() || value % 32 == 0;
        if (isDue && _next < _batches.length) _record(_next);
    }
}
