// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {GATE, Message} from "../../src/bridge/Message.sol";
import {AndeRewards} from "../../src/rewards/AndeRewards.sol";
import {BridgeFixture} from "../utils/BridgeFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @title BridgeHandler
/// @notice Users, validators, guardian and owner of a bridge in any order.
contract BridgeHandler is BridgeFixture {
    uint96 private constant PER_EPOCH = 1_000_003;

    AndeRewards private _rewards;
    mapping(uint64 epoch => uint256) private _paid;
    uint256 private _validators = 4;
    uint256 private _deposited;
    /// @dev Batch of the first record with each message.
    uint64[] private _recordedIn;

    constructor() {
        deployBridge();
        _rewards = new AndeRewards(address(consensus));
        token.approve(address(_rewards), type(uint256).max);
        _rewards.fund(token, 1, 1000, PER_EPOCH);
    }

    function _isOpen() private view returns (bool) {
        return bridge.struckAt() == 0;
    }

    function act(uint256 seed) external {
        seed = uint256(keccak256(abi.encode(seed, clock, queued.length, withdrawals.length)));
        (uint256 what, uint256 value) = (seed % 24, seed >> 8);
        VM.warp(clock);
        VM.recordLogs();
        if (what < 4) _deposit(bound(value, 1, 200 ether));
        else if (what < 9) _batch(value);
        else if (what < 14) _claim(value);
        else if (what < 16) pass(value % (2 * DAY));
        else if (what == 16) _strikeOrLift();
        else if (what == 17) _escape();
        else if (what == 18) _halt();
        else if (what < 22) _endEpoch(uint32(value % 3));
        else if (what == 22) _reward(uint64(value % (consensus.currentEpoch() + 1)));
        else join(STAKE + value % STAKE);
        readLogs();
    }

    function join(uint256 stake) public {
        register(++_validators, stake);
    }

    function _deposit(uint256 amount) private {
        if (!_isOpen() || !consensus.launched() || address(bridge).balance + amount > bridge.cap()) return;
        deposit(INSIDE, amount);
        _deposited += amount;
    }

    function _batch(uint256 value) private {
        if (!consensus.launched()) relaunch();
        _freeze();
        VM.roll(coordinator.tip().endHeight);
        deliver();
        assertEq(gate.arrived(), bridge.sent(), "I3");
        if (INSIDE.balance != 0) withdraw(OUTSIDE, bound(value, 1, INSIDE.balance));
        Headers memory h = post(gate.root());
        if (!_isOpen() || _recordedIn.length == withdrawals.length) return;
        uint64 index = record(h);
        assertEq(bridge.records(index)[0].root, gate.rootIn(h.batch.endHeight), "I5");
        while (_recordedIn.length < withdrawals.length) _recordedIn.push(index);
    }

    /// @dev The contract leaves large sets to the nodes.
    function _freeze() private {
        // This batch and the one that ends an epoch after it.
        uint64 needed = consensus.epochOf(coordinator.tip().endHeight + 2);
        while (consensus.lastFrozenEpoch() < needed) consensus.freezeEpoch(consensus.lastFrozenEpoch() + 1);
    }

    function _claim(uint256 value) private {
        if (_recordedIn.length == 0) return;
        uint64 number = uint64(value % _recordedIn.length);
        uint64 index = _recordedIn[bound(value >> 64, number, _recordedIn.length - 1)];
        bool due = !bridge.claimed(number) && clock >= bridge.records(index)[0].readyAt;
        assertTrue((refusal(claiming(number, index)) == 0) == due, "I2");
    }

    function _strikeOrLift() private {
        if (!_isOpen()) return lift();
        strike(0);
        while (_recordedIn.length != 0 && bridge.records(_recordedIn[_recordedIn.length - 1]).length == 0) {
            _recordedIn.pop();
        }
    }

    function _escape() private {
        if (coordinator.escapableAt() == 0) return;
        for (uint32 era = consensus.era(); consensus.era() == era;) {
            setTime(Math.max(clock, coordinator.escapableAt()));
            coordinator.escapeBatch();
        }
    }

    function _halt() private {
        pass(DAY);
        if (consensus.launched()) consensus.declareHalt();
    }

    /// @dev In its last window so many proposers are passed over.
    function _endEpoch(uint32 skip) private {
        _batch(0);
        pass(10 minutes);
        uint64 length = coordinator.epochLength();
        Submission memory s = nextBatch(((coordinator.tip().endHeight + 1) / length + 1) * length - 1, "data");
        uint64 window = consensus.windowOf(s.header.endHeight);
        s.header.term = (window << 16) | skip;
        if (skip != 0) setSkips(s, abi.encodePacked(window, skip));
        certify(s, quorum(s.header.epoch));
        submit(s);
    }

    /// @dev Every validator tries every place, whether the epoch is closed or was claimed or not.
    function _reward(uint64 epoch) private {
        uint256 before = token.balanceOf(address(_rewards));
        (uint64[] memory epochs, uint8[] memory places) = (new uint64[](1), new uint8[](1));
        epochs[0] = epoch;
        for (uint32 id = 1; id <= _validators; ++id) {
            for (places[0] = 0; places[0] < _validators; ++places[0]) {
                try _rewards.claim(1, id, epochs, places) {} catch {}
            }
        }
        _paid[epoch] += before - token.balanceOf(address(_rewards));
        assertLe(_paid[epoch], PER_EPOCH, "I8");
    }

    function check() external view {
        uint256 leaving = 0;
        for (uint64 i = 0; i < withdrawals.length; ++i) {
            if (!bridge.claimed(i)) leaving += withdrawals[i].amount;
        }
        uint256 arriving = 0;
        for (uint256 i = gate.arrived(); i < queued.length; ++i) {
            arriving += this.amountOf(queued[i]);
        }
        assertEq(address(bridge).balance, RESERVE - GATE.balance + arriving + leaving, "I1");
        assertEq(INSIDE.balance + OUTSIDE.balance + arriving + leaving, _deposited, "what users have");
    }

    function amountOf(bytes calldata input) external pure returns (uint256) {
        return abi.decode(input[4:], (Message)).amount;
    }

    /// @notice Whatever happened, every wei gets out.
    function takeAllOut() external {
        VM.recordLogs();
        lift();
        pass(70 days);
        deliver();
        _batch(INSIDE.balance);
        pass(DAY);
        for (uint64 i = 0; i < withdrawals.length; ++i) {
            if (!bridge.claimed(i)) claim(i, _recordedIn[i]);
        }
        assertEq(OUTSIDE.balance, _deposited, "I7");
        for (uint64 epoch = 1; epoch < consensus.currentEpoch(); ++epoch) {
            _reward(epoch);
            assertTrue(_paid[epoch] != 0, "a closed epoch pays");
        }
    }
}

/// @title BridgeInvariants
/// @notice The invariants of docs/spec/bridge.md that the contracts keep, after any sequence of actions.
contract BridgeInvariants {
    bool public constant IS_TEST = true;

    BridgeHandler private handler;

    struct FuzzSelector {
        address addr;
        bytes4[] selectors;
    }

    function setUp() external {
        handler = new BridgeHandler();
    }

    function targetContracts() external view returns (address[] memory targets) {
        targets = new address[](1);
        targets[0] = address(handler);
    }

    function targetSelectors() external view returns (FuzzSelector[] memory targets) {
        targets = new FuzzSelector[](1);
        targets[0] = FuzzSelector(address(handler), new bytes4[](1));
        targets[0].selectors[0] = handler.act.selector;
    }

    /// R111, R117, R124, R144.
    function invariant_noWeiIsMadeOrLost() external view {
        handler.check();
    }

    function afterInvariant() external {
        handler.takeAllOut();
    }

    /// @notice Few random histories get to a set that the contract does not freeze by itself.
    function test_seventeenValidators_makeAndLoseNoWei() external {
        for (uint256 i = 0; i < 13; ++i) {
            handler.join(1000e18);
        }
        for (uint256 seed = 0; seed < 64; ++seed) {
            handler.act(seed);
            handler.check();
        }
        handler.takeAllOut();
    }
}
