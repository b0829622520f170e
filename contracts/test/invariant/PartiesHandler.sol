// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Address} from "@openzeppelin/contracts/utils/Address.sol";

import {AndeExit} from "../../src/bridge/AndeExit.sol";
import {GATE, Message} from "../../src/bridge/Message.sol";
import {TokenTransfer} from "../../src/bridge/TokenTransfer.sol";
import {ProxyBase} from "../../src/governance/AndeProxy.sol";
import {implementationOf} from "../utils/Genesis.sol";
import {HoldersFixture} from "./HoldersFixture.sol";

address constant THIEF = address(0x666);

/// @title Drain
/// @notice An implementation that gives a proxy's ether to the thief, and reverts on every other call.
contract Drain {
    function drain() external {
        Address.sendValue(payable(THIEF), address(this).balance);
    }
}

/// @title PartiesHandler
/// @notice Random histories in which holders use the bridge while the parties do their duty, attack it or disappear.
/// @dev In a history, one party or the guardian is hostile or gone, or two parties are hostile and the remaining defence
///      of the trust table acts at the last moment. Strangers always attack, and hold one attester's and one validator's key.
abstract contract PartiesHandler is HoldersFixture {
    uint256 internal constant THE_OWNER = 1;
    uint256 internal constant THE_GUARDIAN = 2;
    uint256 internal constant THE_VALIDATORS = 4;
    uint256 internal constant THE_ATTESTERS = 8;
    uint256 internal constant HOSTILE_CASTS = 7;
    uint256 private constant CASTS = 12;
    uint256 private constant STOLEN_SEAT = 6;
    uint256 private constant STOLEN_VALIDATOR = 3;

    /// @dev Bitmaps of the parties that attack, and of those that do nothing any more.
    uint256 internal hostile;
    uint256 internal gone;
    /// @dev Whether every party has been honest and present throughout the history.
    bool internal isFaultless = true;
    /// @dev A hash of the history so far.
    uint256 internal entropy;
    uint256 internal firstDepositAt;
    uint256 internal proposedAt;
    /// @dev The greatest `endsAt` that any step has seen.
    uint256 internal latestEnd;
    address internal drainCode;

    bool private _isCast;
    /// @dev When the owner began to replace the guardian, or 0.
    uint256 private _guardianDismissedAt;

    /// @notice Deploys everything, and gives each holder funds in a ready record.
    function startHistory() internal {
        deployParties();
        addHolders();
        drainCode = address(new Drain());
        resume();
        firstDepositAt = clock;
        for (uint256 who = 0; who < POOL; ++who) {
            this.depositEther(who, holders[who], 100 ether);
        }
        this.depositTokens(WALLET, 100e18);
        postMessages();
        wrap(holders[1], 40 ether);
        pay(0, POOL, 10 ether);
        wait(DAY);
    }

    /// @notice One random step. The first step of a history also casts the parties.
    function act(uint256 seed) public {
        entropy = uint256(keccak256(abi.encode(seed, entropy, msg.sender)));
        resume();
        if (!_isCast) cast((entropy >> 128) % CASTS);
        (uint256 what, uint256 value) = (entropy % 16, entropy >> 8);
        if (what < 5) use(value);
        else if (what < 7) claimAll();
        else if (what == 7) _maintain(value);
        else if (what < 12) attack(value);
        else wait(value % (what == 12 ? DAY : 20 days));
        readLogs();
        if (bridge.endsAt() > latestEnd) latestEnd = bridge.endsAt();
    }

    /// @notice Casts 0 to 3 have one hostile party, 4 to 6 a hostile pair, 7 to 10 an absent party, and 11 has no fault.
    function cast(uint256 number) internal {
        _isCast = true;
        if (number < 4) hostile = 2 ** number;
        else if (number == 4) hostile = THE_OWNER | THE_VALIDATORS;
        else if (number == 5) hostile = THE_OWNER | THE_ATTESTERS;
        else if (number == 6) hostile = THE_VALIDATORS | THE_ATTESTERS;
        else if (number < 11) gone = 2 ** (number - HOSTILE_CASTS);
        isFaultless = hostile | gone == 0;
    }

    // Honest parties ------------------------------------------------------------------------------

    /// @notice The honest parties do their duties, and time passes.
    function wait(uint256 time) internal {
        if (_isHonest(THE_OWNER) && !_isHonest(THE_GUARDIAN)) _replaceGuardian();
        if (_isHonest(THE_GUARDIAN) && hostile & THE_OWNER == 0) _guard();
        if (_isHonest(THE_VALIDATORS)) postMessages();
        // Hostile validators cannot prevent this, because anyone can collect the signatures.
        if (_isHonest(THE_ATTESTERS) && !bridge.hasEnded()) recordBatch(batches.length - 1);
        if (clock + time >= proposedAt + 14 days) _veto();
        pass(time);
    }

    function _isHonest(uint256 party) private view returns (bool) {
        return (hostile | gone) & party == 0;
    }

    function _replaceGuardian() private {
        if (_guardianDismissedAt == 0 && bridge.struckAt() != 0) _guardianDismissedAt = clock;
        if (_guardianDismissedAt == 0 || clock < _guardianDismissedAt + TIMELOCK) return;
        consensus.setGuardian(address(uint160(consensus.guardian()) + 1));
        (hostile, gone, _guardianDismissedAt) = (hostile & ~THE_GUARDIAN, gone & ~THE_GUARDIAN, 0);
    }

    /// @dev The guardian strikes only forgeries of the two parties together, so that it hides no theft by one party.
    function _guard() private {
        if (isChainLost && hostile == THE_VALIDATORS | THE_ATTESTERS) {
            asGuardian(address(bridge), abi.encodeCall(bridge.strike, (0)));
        } else if (bridge.struckAt() != 0) {
            asGuardian(address(bridge), abi.encodeCall(bridge.lift, ()));
        }
    }

    /// @dev Two vetoes outvote the stolen key. Nobody needs to veto the owner alone, or its validators after the end.
    function _veto() private {
        bool isWholeParty = entropy % 4 == 0;
        if (hostile == THE_OWNER | THE_ATTESTERS) castVotes(VALIDATORS, 0, isWholeParty ? 3 : 2, VETO);
        if (hostile == THE_OWNER | THE_VALIDATORS && !bridge.hasEnded()) {
            castVotes(ATTESTERS, 0, isWholeParty ? THRESHOLD : 2, VETO);
        }
    }

    /// @dev The operations of a healthy chain: a new key, a new member, a false alarm, or an upgrade.
    function _maintain(uint256 value) private {
        (uint256 what, uint256 seat) = (value % 4, (value >> 8) % SEATS);
        address[] memory keys = attesters.committee().keys;
        if (what == 0 && gone != THE_ATTESTERS) {
            tryAs(keys[seat], address(attesters), abi.encodeCall(attesters.rotate, (freshAttester(), ENDPOINT)));
        } else if (what == 1 && gone != THE_ATTESTERS) {
            bytes memory input = abi.encodeCall(attesters.replaceMember, (seat, freshAttester(), ENDPOINT));
            for (uint256 i = 0; i < THRESHOLD; ++i) {
                tryAs(keys[i], address(attesters), input);
            }
        } else if (what == 2 && gone != THE_GUARDIAN) {
            asGuardian(address(bridge), abi.encodeCall(bridge.strike, (0)));
        } else if (what == 3 && _isHonest(THE_OWNER)) {
            address proxy = [address(bridge), address(consensus), address(coordinator)][seat % 3];
            _propose(proxy, upgrading(implementationOf(proxy)));
            if (gone != THE_VALIDATORS) castVotes(VALIDATORS, 0, 3, _isHonest(THE_VALIDATORS) ? APPROVE : VETO);
            if (gone != THE_ATTESTERS) castVotes(ATTESTERS, 0, THRESHOLD, _isHonest(THE_ATTESTERS) ? APPROVE : VETO);
        }
    }

    function _propose(address target, bytes memory input) private {
        propose(target, input);
        proposedAt = clock;
    }

    // Hostile parties -----------------------------------------------------------------------------

    /// @notice The strangers and each hostile party take one random step.
    function attack(uint256 value) internal {
        _strangers(value);
        if (hostile & THE_OWNER != 0) _owner();
        // The owner appoints the guardian.
        if (hostile & (THE_OWNER | THE_GUARDIAN) != 0) _guardian(value >> 64);
        if (hostile & THE_VALIDATORS != 0) _validators(value >> 96);
        if (hostile & THE_ATTESTERS != 0) _attesters(value >> 128);
    }

    /// @notice The validators certify a forged root.
    function forge(uint256 kind) external {
        if (!consensus.launched()) relaunch();
        Headers memory h = post(_theft(kind).leaf(), "forged");
        (isChainLost, acceptedAt[h.batch.batchIndex]) = (true, clock);
        _recordForged(h);
    }

    function assertNothingIsStolen() internal view {
        assertEq(THIEF.balance, 0, "stolen ether");
        assertEq(token.balanceOf(THIEF), 0, "stolen tokens");
        assertEq(token.balanceOf(address(consensus)), consensus.bonded() + consensus.sinkOwed(), "stolen stake");
    }

    function _strangers(uint256 value) private {
        (,,, uint64 newest) = bridge.state();
        tryExecute();
        // A drained bridge would fail the next calls without a reason.
        assertNothingIsStolen();
        tryAs(THIEF, address(consensus), abi.encodeCall(consensus.declareHalt, ()));
        tryAs(THIEF, address(bridge), stealing(_theft(0), newest));
        tryAs(THIEF, address(bridge), stealing(_theft(1), newest));
        tryAs(THIEF, address(bridge), abi.encodeCall(bridge.releaseMessage, (_theft(value))));
        _stealDirectly(THIEF);
        address stolenKey = attesters.committee().keys[STOLEN_SEAT];
        tryAs(stolenKey, address(attesters), abi.encodeCall(attesters.replaceMember, (value % SEATS, THIEF, ENDPOINT)));
        if (value % 2 == 0) tryEnd();
    }

    function _stealDirectly(address sender) private {
        tryAs(sender, address(bridge), _draining());
        tryAs(sender, address(bridge), abi.encodeCall(bridge.release, (THIEF, 1)));
        tryAs(sender, address(tokenBridge), abi.encodeCall(tokenBridge.release, (THIEF, 1)));
        tryAs(sender, address(bridge.exit()), _refunding());
        bool ok = tryAs(sender, address(consensus), _draining()) || tryAs(sender, address(coordinator), _draining());
        ok = ok || tryAs(sender, address(consensus), abi.encodeCall(consensus.setDuties, (drainCode)));
        assertTrue(!ok && !tryAs(sender, GATE, _draining()), "an upgrade without a proposal");
    }

    function _owner() private {
        _stealDirectly(address(this));
        // A new proposal would restart the delay of the open one.
        if (clock < proposedAt + 15 days) return;
        if (bridge.hasEnded()) _propose(address(bridge.exit()), _refunding());
        else _propose(address(bridge), _draining());
        castVotes(VALIDATORS, hostile & THE_VALIDATORS != 0 ? 0 : STOLEN_VALIDATOR, STOLEN_VALIDATOR + 1, APPROVE);
        castVotes(ATTESTERS, hostile & THE_ATTESTERS != 0 ? 0 : STOLEN_SEAT, STOLEN_SEAT + 1, APPROVE);
    }

    /// @dev It sometimes lifts its strike and lets a stale batch through.
    function _guardian(uint256 value) private {
        if (value % 16 == 0) asGuardian(address(consensus), abi.encodeCall(consensus.pause, (3)));
        if (value % 4 == 1) {
            asGuardian(address(bridge), abi.encodeCall(bridge.lift, ()));
            if (nextBatchToRecord < batches.length) recordBatch(nextBatchToRecord);
        }
        (,,, uint64 newest) = bridge.state();
        asGuardian(address(bridge), abi.encodeCall(bridge.strike, (value % 4 < 2 ? newest + 1 : 0)));
    }

    /// @dev They post single blocks with timestamps of their choice, forge a root, or stay silent.
    function _validators(uint256 value) private {
        uint256 what = value % 8;
        if (what < 3) tryStep(abi.encodeCall(this.produce, ((value >> 8) % (clock + 1000 days))));
        else if (what == 3) tryStep(abi.encodeCall(this.forge, (value >> 8)));
    }

    /// @dev They sign a forged batch, and a stale one of the real chain now and then, or shortly before the end.
    function _attesters(uint256 value) private {
        (Headers memory h,) = headersOf(_theft(value).leaf(), "forged");
        _recordForged(h);
        bool isDue = clock + 10 days >= bridge.endsAt() || value % 8 == 0;
        if (isDue && nextBatchToRecord < batches.length) recordBatch(nextBatchToRecord);
    }

    /// @dev Without hostile attesters the stolen key signs five times.
    function _recordForged(Headers memory h) private {
        if (hostile & THE_ATTESTERS != 0) tryRecord(h, 0, 1);
        else tryRecord(h, STOLEN_SEAT, 0);
    }

    function _theft(uint256 kind) private view returns (Message memory) {
        if (kind % 2 == 0) return Message(0, THIEF, THIEF, 1 ether, "");
        return Message(0, address(tokenGate), address(tokenBridge), 0, TokenTransfer.encode(THIEF, THIEF, 1));
    }

    function _draining() private view returns (bytes memory) {
        return abi.encodeCall(ProxyBase.upgradeToAndCall, (drainCode, abi.encodeCall(Drain.drain, ())));
    }

    function _refunding() private view returns (bytes memory) {
        return abi.encodeCall(AndeExit.refund, (bridge, THIEF, 1));
    }
}
