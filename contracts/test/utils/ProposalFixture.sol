// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {AndeAdmin} from "../../src/governance/AndeAdmin.sol";
import {ProxyBase} from "../../src/governance/AndeProxy.sol";
import {BridgeFixture} from "./BridgeFixture.sol";
import {VM} from "./Vm.sol";

/// @title ProposalFixture
/// @notice Proposals of the owner, which is the test contract, and the votes of the two other parties.
abstract contract ProposalFixture is BridgeFixture {
    AndeAdmin.Party internal constant VALIDATORS = AndeAdmin.Party.Validators;
    AndeAdmin.Party internal constant ATTESTERS = AndeAdmin.Party.Attesters;
    AndeAdmin.Vote internal constant APPROVE = AndeAdmin.Vote.Approve;
    AndeAdmin.Vote internal constant VETO = AndeAdmin.Vote.Veto;

    /// @notice Proposes one call.
    function propose(address target, bytes memory data) internal returns (uint64 id) {
        AndeAdmin.Call[] memory calls = new AndeAdmin.Call[](1);
        calls[0] = AndeAdmin.Call(target, data);
        return admin.propose(calls);
    }

    function voteAs(address voter, uint64 id, AndeAdmin.Party party, AndeAdmin.Vote choice) internal {
        VM.prank(voter);
        admin.vote(id, party, choice);
    }

    /// @notice Lets the members of a party vote in their order, until the party has decided.
    function decide(uint64 id, AndeAdmin.Party party, AndeAdmin.Vote choice) internal {
        address[] memory members = party == VALIDATORS ? consensus.getActiveValidators() : attesters.committee().keys;
        for (uint256 i = 0; i < members.length; ++i) {
            voteAs(members[i], id, party, choice);
            (uint256 count, uint256 needed) = admin.tally(id, party, choice);
            if (count >= needed) return;
        }
    }

    /// @notice Lets both parties approve a proposal, and executes it two days later.
    function enact(uint64 id) internal {
        decide(id, VALIDATORS, APPROVE);
        decide(id, ATTESTERS, APPROVE);
        pass(2 days);
        admin.execute(id);
    }

    /// @notice The error with which the execution of a proposal reverts, or zero.
    function executionError(uint64 id) internal returns (bytes4) {
        return errorOf(address(admin), abi.encodeCall(admin.execute, (id)));
    }

    /// @notice The call that gives a proxy this implementation.
    function upgrading(address implementation) internal pure returns (bytes memory) {
        return abi.encodeCall(ProxyBase.upgradeToAndCall, (implementation, ""));
    }
}
