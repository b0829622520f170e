// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {TimelockController} from "@openzeppelin/contracts/governance/TimelockController.sol";

import {ConsensusConfig, SetMember} from "../../src/consensus/AndeTypes.sol";
import {AndeToken} from "../../src/token/AndeToken.sol";
import {ProxyFixture} from "./ProxyFixture.sol";
import {VM} from "./Vm.sol";

/// @title ProductionFixture
/// @notice A chain with the production profile. The owner's calls skip the timelock's delay, which only helps the owner.
abstract contract ProductionFixture is ProxyFixture {
    address internal timelock;
    /// @dev Stakes in whole tokens of the validators that `launchProduction` registers, with ids from 1.
    uint256[] internal stakes;

    function deployProduction() internal {
        setTime(clock);
        timelock = address(new TimelockController(48 hours, new address[](0), new address[](0), address(0)));
        token = new AndeToken(address(this), 0);
        deployMainnet(timelock);
    }

    function addStakes(uint256 count, uint256 tokens) internal {
        for (uint256 i = 0; i < count; ++i) {
            stakes.push(tokens);
        }
    }

    function launchProduction() internal {
        coordinator = newCoordinator();
        asOwner(abi.encodeCall(consensus.setCoordinator, (address(coordinator))));
        for (uint256 i = 0; i < stakes.length; ++i) {
            admit(i + 1, stakes[i]);
        }
        asOwner(abi.encodeCall(consensus.launch, ()));
        submitTo(1);
    }

    /// @notice The owner allows test account `i`, which registers.
    function admit(uint256 i, uint256 tokens) internal {
        asOwner(abi.encodeCall(consensus.setAllowed, (account(i), true)));
        register(i, tokens * 1e18);
    }

    /// @notice Calls the consensus contract as `sender`, and returns whether it accepted the call.
    function attempt(address sender, bytes memory input) internal returns (bool ok) {
        VM.prank(sender);
        (ok,) = address(consensus).call(input);
    }

    function asOwner(bytes memory input) internal {
        assertTrue(attempt(timelock, input), "the owner's call");
    }

    function trySetParam(bytes32 name, uint256 value) internal returns (bool) {
        return attempt(timelock, abi.encodeCall(consensus.setParam, (name, value)));
    }

    function tryConfigure(ConsensusConfig memory config) internal returns (bool) {
        return attempt(timelock, abi.encodeCall(consensus.configure, (config)));
    }

    function tryRelaunch() internal returns (bool) {
        return attempt(RELAY, abi.encodeCall(consensus.relaunch, ()));
    }

    function tryConfirm(uint32 id) internal returns (bool) {
        return attempt(account(id), abi.encodeCall(consensus.confirmPresence, (id)));
    }

    function confirm(uint32 from, uint32 to) internal {
        for (uint32 id = from; id <= to; ++id) {
            assertTrue(tryConfirm(id), "presence confirmed");
        }
    }

    function halt() internal {
        pass(5 days);
        consensus.declareHalt();
    }

    /// @notice Share of the ids `from` to `to` in the last frozen set, in basis points.
    function shareOf(uint32 from, uint32 to) internal view returns (uint256) {
        uint64 epoch = consensus.lastFrozenEpoch();
        SetMember[] memory members = consensus.getValidatorSet(epoch);
        uint256 weight = 0;
        for (uint256 i = 0; i < members.length; ++i) {
            if (members[i].id >= from && members[i].id <= to) weight += members[i].weight;
        }
        return weight * 10_000 / consensus.totalWeight(epoch);
    }

    /// @notice Posts the rest of the running epoch, in which up to `most` windows of validator `id` are skipped.
    /// @return skipped Number of skipped windows.
    function postEpochWithout(uint32 id, uint256 most) internal returns (uint256 skipped) {
        uint64 next = coordinator.tip().endHeight + 1;
        uint64 rotation = coordinator.rotationInterval();
        uint64 end = (consensus.epochOf(next) + 1) * coordinator.epochLength();
        for (uint64 last = (next / rotation + 1) * rotation - 1; last < end && skipped < most; last += rotation) {
            (, uint32 proposer) = consensus.proposerIndexAt(last, 0);
            if (proposer != id) continue;
            submitSkipped(last, 1);
            ++skipped;
        }
        if (coordinator.tip().endHeight < end - 1) submitTo(end - 1);
    }
}
