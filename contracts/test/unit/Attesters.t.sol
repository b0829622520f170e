// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {AndeAttesters, Committee} from "../../src/bridge/AndeAttesters.sol";
import {NotAttested} from "../../src/bridge/Message.sol";
import {
    BadSigner,
    InvalidEndpoint,
    ParamOutOfBounds,
    QuorumNotReached,
    SignerInUse,
    Unauthorized
} from "../../src/consensus/AndeErrors.sol";
import {AndeProxy} from "../../src/governance/AndeProxy.sol";
import {ProposalFixture} from "../utils/ProposalFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @title AttestersTest
/// @notice The attester committee: its signatures, and the three ways in which its members change.
contract AttestersTest is ProposalFixture {
    function setUp() external {
        deployBridge();
    }

    function deployWith(Committee memory members) public returns (AndeAttesters) {
        bytes memory initializer = abi.encodeCall(AndeAttesters.initialize, (members));
        return AndeAttesters(address(new AndeProxy(address(admin), bridgeCode.attesters, initializer)));
    }

    function _committeeOf(uint256 first, uint256 size) private pure returns (Committee memory members) {
        members = Committee(new address[](size), new string[](size), size / 2 + 1);
        for (uint256 i = 0; i < size; ++i) {
            (members.keys[i], members.endpoints[i]) = (attester(first + i), ENDPOINT);
        }
    }

    function _attestError(Headers memory h, uint256 one, uint256 other) private returns (bytes4) {
        bytes[] memory list = attestations(h.roots, [one, other]);
        return errorOf(address(attesters), abi.encodeCall(attesters.attest, (h.roots, list)));
    }

    function _rotate(uint256 member, address next, string memory endpoint) private returns (bytes4) {
        return errorAs(attester(member), address(attesters), abi.encodeCall(attesters.rotate, (next, endpoint)));
    }

    function _support(uint256 member, uint256 seat, address next, string memory endpoint) private returns (bytes4) {
        bytes memory input = abi.encodeCall(attesters.replaceMember, (seat, next, endpoint));
        return errorAs(attester(member), address(attesters), input);
    }

    function _assertSeat(uint256 seat, uint256 member, string memory endpoint) private view {
        Committee memory members = attesters.committee();
        assertEq(members.keys[seat], attester(member), "the seat's key");
        assertEq(keccak256(bytes(members.endpoints[seat])), keccak256(bytes(endpoint)), "the seat's endpoint");
    }

    /// R141.
    function test_attest_needsDistinctMembers() external {
        Headers memory h = post("root");
        assertEq(_attestError(h, 1, 1), BadSigner.selector, "one member twice");
        assertEq(_attestError(h, 1, 3), BadSigner.selector, "a stranger");
        VM.expectRevert(abi.encodeWithSelector(BadSigner.selector, 0));
        attesters.attest(h.roots, new bytes[](2));
        bytes[] memory both = attestations(h.roots, [uint256(0), 1]);
        AndeAttesters sharingTheCode = deployWith(committee());
        VM.expectRevert(abi.encodeWithSelector(BadSigner.selector, 0));
        sharingTheCode.attest(h.roots, both);
        bytes[] memory one = new bytes[](1);
        one[0] = both[0];
        VM.expectRevert(abi.encodeWithSelector(QuorumNotReached.selector, 1, 2));
        attesters.attest(h.roots, one);
    }

    /// R141.
    function test_committee_needsAMajorityOfDistinctKeysWithEndpoints() external {
        for (uint256 fault = 0; fault < 10; ++fault) {
            Committee memory members = committee();
            if (fault == 0) members.threshold = 1;
            if (fault == 1) members.threshold = 4;
            if (fault == 2) members.keys = new address[](0);
            if (fault == 3) members.endpoints = new string[](2);
            if (fault == 4) members = _committeeOf(0, 33);
            if (fault == 5) (members = _committeeOf(0, 4)).threshold = 2;
            if (fault == 6) members.keys[2] = members.keys[0];
            if (fault == 7) members.keys[2] = address(0);
            if (fault == 8) members.endpoints[1] = string(new bytes(257));
            if (fault == 9) members.endpoints[1] = "";
            bytes4 expected =
                fault < 6 ? ParamOutOfBounds.selector : fault < 8 ? SignerInUse.selector : InvalidEndpoint.selector;
            assertEq(errorOf(address(this), abi.encodeCall(this.deployWith, (members))), expected, "reason");
        }
        assertEq(deployWith(_committeeOf(0, 1)).committee().threshold, 1, "the smallest committee");
        assertEq(deployWith(_committeeOf(0, 32)).committee().threshold, 17, "the largest committee");
    }

    /// R141.
    function test_setEndpoint_changesOnlyTheCallersEndpoint() external {
        VM.expectRevert(abi.encodeWithSelector(Unauthorized.selector, address(this)));
        attesters.setEndpoint("http://owner");
        VM.prank(attester(1));
        attesters.setEndpoint("http://moved");
        _assertSeat(0, 0, ENDPOINT);
        _assertSeat(1, 1, "http://moved");
    }

    /// R141.
    function test_rotate_givesTheSeatToAnotherKey() external {
        Headers memory earlier = attest(post("earlier"));
        assertEq(_rotate(3, attester(4), ENDPOINT), Unauthorized.selector, "a stranger");
        assertEq(_rotate(2, attester(1), ENDPOINT), SignerInUse.selector, "to another member");
        assertEq(_rotate(2, address(0), ENDPOINT), SignerInUse.selector, "to nobody");
        assertEq(_rotate(2, attester(3), ""), InvalidEndpoint.selector, "without an endpoint");
        VM.expectEmit(true, true, true, true, address(attesters));
        emit AndeAttesters.MemberSet(2, attester(3));
        assertEq(_rotate(2, attester(3), "http://new"), 0, "rotated");
        _assertSeat(2, 3, "http://new");
        assertEq(_rotate(2, attester(4), ENDPOINT), Unauthorized.selector, "the old key");
        assertEq(refusal(recording(earlier)), 0, "a claim from before stays valid");
        Headers memory h = post("root");
        assertEq(_attestError(h, 2, 3), BadSigner.selector, "both keys of one seat");
        assertEq(_attestError(h, 0, 3), 0, "the new key");
    }

    /// R141.
    function test_replaceMember_needsTheThreshold_forExactlyOneReplacement() external {
        assertEq(_support(3, 2, attester(3), ENDPOINT), Unauthorized.selector, "a stranger");
        assertEq(_support(0, 3, attester(3), ENDPOINT), ParamOutOfBounds.selector, "no such seat");
        assertEq(_support(0, 2, attester(0), ENDPOINT), SignerInUse.selector, "a second seat");
        assertEq(_support(0, 2, attester(3), ""), InvalidEndpoint.selector, "without an endpoint");
        for (uint256 i = 0; i < 2; ++i) {
            VM.expectEmit(true, true, true, true, address(attesters));
            emit AndeAttesters.ReplacementSupported(attester(0), 2, attester(3), 1);
            assertEq(_support(0, 2, attester(3), "http://new"), 0, "a member counts once");
        }
        assertEq(_support(1, 1, attester(3), "http://new"), 0, "another seat");
        assertEq(_support(1, 2, attester(4), "http://new"), 0, "another key");
        assertEq(_support(1, 2, attester(3), "http://other"), 0, "another endpoint");
        assertEq(_support(2, 2, attester(4), "http://new"), 0, "what a member no longer supports");
        assertEq(keccak256(abi.encode(attesters.committee())), keccak256(abi.encode(committee())), "unchanged");
        assertEq(_support(1, 2, attester(3), "http://new"), 0, "the threshold");
        _assertSeat(2, 3, "http://new");
        Headers memory h = post("root");
        assertEq(_attestError(h, 0, 2), BadSigner.selector, "the old key");
        assertEq(_attestError(h, 0, 3), 0, "the new key");
    }

    /// R141.
    function test_replaceMember_isNotEvadedByRotation_andClearsAllSupport() external {
        _support(0, 2, attester(3), ENDPOINT);
        assertEq(_rotate(2, attester(5), ENDPOINT), 0, "the thief rotates");
        _support(1, 2, attester(3), ENDPOINT);
        _assertSeat(2, 3, ENDPOINT);
        _rotate(3, attester(4), ENDPOINT);
        assertEq(_support(1, 2, attester(3), ENDPOINT), 0, "the same replacement again");
        _assertSeat(2, 4, ENDPOINT);
    }

    /// R141.
    function test_replaceMember_countsNoSupportOfAFormerKey() external {
        _support(0, 2, attester(3), ENDPOINT);
        _rotate(0, attester(4), ENDPOINT);
        assertEq(_support(4, 2, attester(3), ENDPOINT), 0, "the same seat with its new key");
        _assertSeat(2, 2, ENDPOINT);
        _rotate(4, attester(5), ENDPOINT);
        assertEq(_support(1, 2, attester(3), ENDPOINT), 0, "what a former key had supported");
        _assertSeat(2, 2, ENDPOINT);
    }

    /// R141.
    function test_setCommittee_onlyByTheAdmin_voidsClaimsThatAreNotRecorded() external {
        deposit(INSIDE, 1 ether);
        deliver();
        withdraw(OUTSIDE, 1 ether);
        uint64 recorded = record(post(gate.root()));
        Headers memory h = attest(post("root"));
        _support(0, 1, attester(5), ENDPOINT);
        bytes memory input = abi.encodeCall(attesters.setCommittee, (_committeeOf(2, 2)));
        assertEq(errorOf(address(attesters), input), Unauthorized.selector, "the owner");
        assertEq(errorAs(attester(0), address(attesters), input), Unauthorized.selector, "a member");

        enact(propose(address(attesters), input));
        assertEq(keccak256(abi.encode(attesters.committee())), keccak256(abi.encode(_committeeOf(2, 2))), "replaced");
        assertEq(refusal(recording(h)), NotAttested.selector, "a claim of the old committee");
        assertEq(_attestError(h, 1, 2), BadSigner.selector, "a former member");
        assertEq(_attestError(h, 2, 3), 0, "a member that changed its seat, and a new one");
        assertEq(refusal(recording(h)), 0, "recorded");
        claim(0, recorded);
        assertEq(_support(3, 1, attester(5), ENDPOINT), 0, "what the old committee had supported");
        _assertSeat(1, 3, ENDPOINT);
    }
}
