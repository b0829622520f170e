// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {ConsensusConfig, QuorumContext, SetMember} from "../../src/consensus/AndeTypes.sol";
import {ProductionFixture} from "../utils/ProductionFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @title CoalitionHandler
/// @notice Random histories of the production profile with short epochs. Owner, guardian and a coalition of any size do whatever
///         the contracts accept. The other validators answer in the last second, unless chance makes them answer sooner.
/// @dev The 64 seats are never all taken, so the eviction of R11 is never legitimate here.
contract CoalitionHandler is ProductionFixture {
    enum Action {
        Epoch,
        Settle,
        Halt,
        Relaunch,
        Answer,
        RemoveAbsent,
        Register,
        TopUp,
        Exit,
        Equivocate,
        Parameter,
        Open,
        Pause
    }

    uint256 public constant ACTIONS = uint256(type(Action).max) + 1;
    uint256 private constant STEPS = 5;
    uint32 private constant MAX_VALIDATORS = 12;
    uint256 private constant CONFIRM_WITHIN = 14 days - 1;
    uint256 private constant UNJAIL_WITHIN = 7 days - 1;
    address private constant GUARDIAN = address(0x6A);

    /// @notice Number of sets in which the coalition had a quorum although it had at most two thirds of the stake.
    uint256 public takeovers;
    /// @notice Number of times that the contracts accepted each action.
    mapping(Action => uint256) public accepted;

    uint32 private count;
    mapping(uint32 id => bool) private hostile;
    /// @dev Whole tokens of each validator that has neither chosen to leave nor equivocated, with or without a seat.
    mapping(uint32 id => uint256) private staked;
    /// @dev Time by which an honest validator confirms its presence; 0 when it has answered every halt.
    mapping(uint32 id => uint256) private confirmBy;
    /// @dev Next time at which the honest validators try to leave jail.
    uint256 private unjailAt;
    uint32 private checkedSet;

    constructor() {
        deployProduction();
    }

    /// @notice Takes a few steps. The first call of a history draws stakes and coalition.
    function act(uint256 seed) external {
        if (count == 0) _begin(_draw(seed, 0));
        for (uint256 i = 0; i < STEPS; ++i) {
            seed = _draw(seed, clock + i);
            // Time and epochs drive all other actions.
            if (seed % 6 < 2) _wait(_draw(seed, 1) % 9 days);
            else if (seed % 6 == 2) _try(Action.Epoch, _draw(seed, 2));
            else _try(Action(_draw(seed, 1) % ACTIONS), _draw(seed, 2));
        }
    }

    /// @notice One action, which reverts when the contracts reject it. Only for `_try`.
    function perform(Action action, uint256 r) external {
        uint32 id = uint32(1 + r % count);
        r >>= 8;
        if (action == Action.Epoch) _epoch(id, r);
        else if (action == Action.Settle) consensus.settleDowntime(uint64(consensus.currentEpoch() - r % 2));
        else if (action == Action.Halt) _halt(r);
        else if (action == Action.Relaunch) consensus.relaunch();
        else if (action == Action.Answer) _answer(id, r);
        else if (action == Action.RemoveAbsent) consensus.removeAbsent(id);
        else if (action == Action.Register) _register(r);
        else if (action == Action.TopUp) _topUp(id, 1 + r % 3000);
        else if (action == Action.Exit || action == Action.Equivocate) _leave(id, action == Action.Equivocate, r);
        else if (action == Action.Parameter) _parameter(r);
        else if (action == Action.Open) asOwner(abi.encodeCall(consensus.disablePermissioned, ()));
        else _pause(uint8(1 + r % 3));
    }

    function _begin(uint256 r) private {
        ConsensusConfig memory config = consensus.config();
        (config.rotationInterval, config.windowsPerEpoch) = (2, 12);
        assertTrue(tryConfigure(config), "configured");
        asOwner(abi.encodeCall(consensus.setGuardian, (GUARDIAN)));
        count = uint32(5 + r % 4);
        uint256 total = 0;
        for (uint32 id = 1; id <= count; ++id) {
            staked[id] = 1000 + _draw(r, id) % 4000;
            stakes.push(staked[id]);
            total += staked[id];
        }
        // Half of the histories start with a coalition of any size, the others with one just short of a quorum.
        uint256 room = _draw(r, 0) % 2 == 0 ? total * 2 / 3 : _draw(r, total) % (total + 1);
        for (uint32 id = 1; id <= count; ++id) {
            hostile[id] = staked[id] <= room;
            if (hostile[id]) room -= staked[id];
        }
        launchProduction();
        unjailAt = clock + UNJAIL_WITHIN;
    }

    function _try(Action action, uint256 r) private {
        try this.perform(action, r) {
            ++accepted[action];
        } catch {}
        _check();
    }

    /// @dev Every action freezes sets from one state of the stakes, so the newest set stands for all that it froze.
    function _check() private {
        if (!consensus.launched()) return;
        uint64 epoch = consensus.lastFrozenEpoch();
        if (consensus.setIdOf(epoch) == checkedSet) return;
        checkedSet = consensus.setIdOf(epoch);
        (uint256 weight, uint256 stake, uint256 allStake) = (0, 0, 0);
        SetMember[] memory members = consensus.getValidatorSet(epoch);
        for (uint256 i = 0; i < members.length; ++i) {
            if (hostile[members[i].id]) weight += members[i].weight;
        }
        for (uint32 id = 1; id <= count; ++id) {
            allStake += staked[id];
            if (hostile[id]) stake += staked[id];
        }
        QuorumContext memory rules = consensus.quorumContext(epoch);
        bool hasQuorum = weight * rules.quorumDen > uint256(rules.totalWeight) * rules.quorumNum;
        if (hasQuorum && stake * 3 <= allStake * 2) ++takeovers;
    }

    // Time ----------------------------------------------------------------------------------------

    /// @dev Stops at each deadline of the honest validators. The coalition moves first there.
    function _wait(uint256 time) private {
        uint256 end = clock + time;
        while (clock < end) {
            uint256 next = unjailAt < end ? unjailAt : end;
            for (uint32 id = 1; id <= count; ++id) {
                if (confirmBy[id] != 0 && confirmBy[id] < next) next = confirmBy[id];
            }
            setTime(next);
            _unseat();
            for (uint32 id = 1; id <= count; ++id) {
                if (confirmBy[id] == clock) _confirm(id);
                if (unjailAt == clock && !hostile[id]) attempt(account(id), abi.encodeCall(consensus.unjail, (id)));
            }
            if (unjailAt == clock) unjailAt += UNJAIL_WITHIN;
        }
    }

    /// @dev The coalition tries every call that could take a seat.
    function _unseat() private {
        _try(Action.Settle, 0);
        for (uint32 id = 1; id <= count; ++id) {
            _try(Action.RemoveAbsent, id - 1);
        }
        _try(Action.Relaunch, 0);
    }

    // Actions -------------------------------------------------------------------------------------

    /// @dev The coalition has the windows of one member skipped, and may withhold the first batch of the next epoch.
    function _epoch(uint32 victim, uint256 r) private {
        postEpochWithout(victim, r % 5);
        if ((r >> 8) % 3 == 0) return;
        uint64 epoch = consensus.currentEpoch();
        submitTo(coordinator.tip().endHeight + 1);
        attempt(RELAY, abi.encodeCall(consensus.settleDowntime, (epoch)));
    }

    /// @dev The coalition confirms at once, or stays away. In half of the halts the others confirm until it can relaunch.
    function _halt(uint256 r) private {
        consensus.declareHalt();
        for (uint32 id = 1; id <= count; ++id) {
            if (hostile[id] && r % 4 != 0) tryConfirm(id);
            if (!hostile[id] && confirmBy[id] == 0) confirmBy[id] = clock + CONFIRM_WITHIN;
        }
        if ((r >> 8) % 2 == 0) return;
        for (uint32 id = 1; id <= count && !consensus.launched(); ++id) {
            if (!hostile[id]) _answer(id, 1);
        }
    }

    /// @dev A validator answers early, and the coalition relaunches right behind it.
    function _answer(uint32 id, uint256 r) private {
        _confirm(id);
        if (r % 2 == 0) attempt(account(id), abi.encodeCall(consensus.unjail, (id)));
        tryRelaunch();
    }

    function _confirm(uint32 id) private {
        tryConfirm(id);
        confirmBy[id] = 0;
    }

    function _register(uint256 r) private {
        require(count < MAX_VALIDATORS, "enough validators");
        uint32 id = ++count;
        (hostile[id], staked[id]) = (r % 4 != 0, 1000 + (r >> 8) % 5000);
        if (consensus.config().permissioned) admit(id, staked[id]);
        else register(id, staked[id] * 1e18);
    }

    function _topUp(uint32 id, uint256 tokens) private {
        fund(account(id), tokens * 1e18);
        VM.prank(account(id));
        consensus.topUp(id, tokens * 1e18);
        staked[id] += tokens;
    }

    /// @dev Exits are rare, so that most histories keep enough validators to relaunch.
    function _leave(uint32 id, bool equivocates, uint256 r) private {
        require(equivocates ? hostile[id] : r % 4 == 0, "stays");
        uint64 epoch = consensus.currentEpoch();
        if (equivocates) equivocate(epoch, indexOf(epoch, id), key(id));
        else requestExit(id);
        staked[id] = 0;
    }

    /// @dev Extreme values of each parameter that bears on weights, seats or timing.
    function _parameter(uint256 r) private {
        bytes32[8] memory names = [
            bytes32("maxWeightBps"),
            "maxValidators",
            "minValidators",
            "minStake",
            "quorum",
            "mode",
            "haltTimeout",
            "jailDuration"
        ];
        uint256[8] memory low = [uint256(1), 4, 1, 1e18, (1 << 16) | 2, 0, 1 hours, 1];
        uint256[8] memory high = [uint256(3300), 256, 5, 5000e18, (4 << 16) | 6, 2, 14 days, 100];
        assertTrue(trySetParam(names[r % 8], (r >> 8) % 2 == 0 ? low[r % 8] : high[r % 8]), "rejected");
    }

    function _pause(uint8 mask) private {
        VM.prank(GUARDIAN);
        consensus.pause(mask);
    }

    function _draw(uint256 seed, uint256 salt) private pure returns (uint256) {
        return uint256(keccak256(abi.encode(seed, salt)));
    }
}
