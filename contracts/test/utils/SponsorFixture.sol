// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {RLP} from "@openzeppelin/contracts/utils/RLP.sol";

import {Vote} from "../../src/consensus/AndeTypes.sol";
import {AndeSponsor, SponsorTerms} from "../../src/sponsor/AndeSponsor.sol";
import {DelayProof, SignedAcceptance} from "../../src/sponsor/DelayProofs.sol";
import {DutiesFixture} from "./DutiesFixture.sol";
import {Trie} from "./Trie.sol";
import {VM} from "./Vm.sol";

/// @title SponsorFixture
/// @notice A launched chain with a funded sponsor, and proofs of delay that its validators sign.
abstract contract SponsorFixture is DutiesFixture {
    using RLP for RLP.Encoder;

    uint256 internal constant FEE = 0.0001 ether;
    uint32 internal constant DELAY = 300;
    uint32 internal constant DELAY_BLOCKS = 16;
    uint32 internal constant MAX_AGE = 1 hours;
    uint96 internal constant MAX_FEE = 0.0002 ether;
    uint96 internal constant DAILY_LIMIT = 0.0005 ether;
    uint256 internal constant POT = 0.01 ether;
    uint256 internal constant FEE_CAP = 2 gwei;
    uint256 internal constant MAX_COST = 21_000 * FEE_CAP;
    address internal constant SENDER = address(0xA11CE);

    AndeSponsor internal sponsor;

    /// @notice The facts from which `prove` builds a proof. Bit i of a bitmap stands for test validator i + 1.
    struct Delay {
        uint64 nonce;
        uint256 acceptors;
        uint32 acceptedInEra;
        uint64 acceptedAtHeight;
        uint64 acceptedAtMs;
        uint256 voters;
        Vote vote;
        uint64 timestampMs;
        uint256 baseFee;
        uint64 nextNonce;
        uint256 balance;
    }

    function productionTerms() internal pure returns (SponsorTerms memory) {
        return SponsorTerms(DELAY, DELAY_BLOCKS, MAX_AGE, 5000, MAX_FEE, DAILY_LIMIT);
    }

    function deploySponsor() internal {
        VM.deal(address(this), POT);
        sponsor = new AndeSponsor{value: POT}(address(consensus), productionTerms());
    }

    /// @notice A delay that only just meets every condition, with a block of this moment.
    function delayOf(uint64 nonce) internal view returns (Delay memory d) {
        uint256 size = consensus.getActiveValidatorsCount();
        (d.acceptors, d.voters) = (2 ** (size / 3 + 1) - 1, 2 ** (size * 2 / 3 + 1) - 1);
        (d.acceptedInEra, d.acceptedAtHeight) = (consensus.era(), coordinator.tip().endHeight + 1);
        uint64 height = d.acceptedAtHeight + DELAY_BLOCKS;
        d.vote = Vote(coordinator.l2ChainId(), d.acceptedInEra, consensus.epochOf(height), height, 1, 2, 0);
        (d.timestampMs, d.acceptedAtMs) = (uint64(clock * 1000), uint64((clock - DELAY) * 1000));
        (d.nonce, d.nextNonce, d.balance, d.baseFee) = (nonce, nonce, MAX_COST, FEE_CAP);
    }

    function proofOf(uint64 nonce) internal view returns (DelayProof memory) {
        return prove(delayOf(nonce));
    }

    function prove(Delay memory d) internal view returns (DelayProof memory proof) {
        proof.transaction = abi.encodePacked(keccak256(abi.encode(d.nonce)), type(uint256).max, type(uint256).max);
        (proof.sender, proof.nonce, proof.maxFeePerGas, proof.maxCost) = (SENDER, d.nonce, FEE_CAP, MAX_COST);
        bytes32 stateRoot;
        (stateRoot, proof.accountProof) = _state(d);
        proof.execution = _execution(stateRoot, d.baseFee);
        proof.header = _header(d, keccak256(proof.execution));
        proof.round = d.vote.round;
        d.vote.blockHash = keccak256(proof.header);
        proof.votes = _signAll(d.voters, consensus.voteDigest(d.vote));
        bytes[] memory signed = _signAll(d.acceptors, _acceptanceDigest(d, proof));
        proof.acceptances = new SignedAcceptance[](signed.length);
        for (uint256 i = 0; i < signed.length; ++i) {
            proof.acceptances[i] = SignedAcceptance(d.acceptedAtHeight, d.acceptedAtMs, signed[i]);
        }
    }

    /// @notice Sends `force` as a transaction of `USER`, who has nothing but `value`.
    function force(DelayProof memory proof, uint256 value) internal returns (uint64) {
        VM.deal(USER, value);
        VM.prank(USER, USER);
        return sponsor.force{value: value}(proof);
    }

    /// @notice Posts a batch that consumes the whole queue, and pays its fees to test validator 1.
    function consumeQueue() internal {
        (, uint64 tail,,) = coordinator.forcedState();
        Submission memory s = nextBatch(coordinator.tip().endHeight + 1, "data");
        consume(s, tail);
        certify(s, quorum(s.header.epoch));
        submit(s);
    }

    /// @dev A sender without nonce and balance has no account.
    function _state(Delay memory d) private pure returns (bytes32, bytes[] memory) {
        Trie.Item[] memory items = new Trie.Item[](d.nextNonce == 0 && d.balance == 0 ? 3 : 4);
        bytes32 senderKey = keccak256(abi.encodePacked(SENDER));
        for (uint256 i = 0; i < items.length; ++i) {
            RLP.Encoder memory fields = RLP.encoder().push(uint256(d.nextNonce)).push(d.balance);
            bytes memory value = fields.push(keccak256(hex"80")).push(keccak256("")).encode();
            items[i] = Trie.Item(i == 3 ? senderKey : keccak256(abi.encode(i)), value);
        }
        return Trie.prove(items, senderKey);
    }

    /// @dev It has the 21 fields of an Osaka header and about its size.
    function _execution(bytes32 stateRoot, uint256 baseFee) private pure returns (bytes memory) {
        RLP.Encoder memory fields = RLP.encoder();
        for (uint256 i = 0; i < 21; ++i) {
            if (i == 3) fields.push(stateRoot);
            else if (i == 6) fields.push(new bytes(256));
            else if (i == 15) fields.push(baseFee);
            else if (i > 6 && i < 19) fields.push(i);
            else fields.push(keccak256(abi.encode(i)));
        }
        return fields.encode();
    }

    function _header(Delay memory d, bytes32 executionHash) private pure returns (bytes memory) {
        RLP.Encoder memory fields = RLP.encoder().push(uint256(d.vote.l2ChainId)).push(uint256(d.vote.era));
        fields.push(uint256(d.vote.epoch)).push(uint256(d.vote.height)).push(uint256(0));
        fields.push(keccak256("parent")).push(RELAY).push(uint256(d.timestampMs)).push(uint256(0)).push(bytes32(0));
        return bytes.concat(hex"01", fields.push(executionHash).encode());
    }

    function _acceptanceDigest(Delay memory d, DelayProof memory proof) private view returns (bytes32) {
        bytes32 typeHash = keccak256(
            "Acceptance(uint64 l2ChainId,uint32 era,uint64 height,uint64 timestampMs,bytes32 txHash,address sender,uint64 nonce,uint256 maxFeePerGas,uint256 maxCost)"
        );
        bytes memory fields = bytes.concat(
            abi.encode(typeHash, d.vote.l2ChainId, d.acceptedInEra, d.acceptedAtHeight, d.acceptedAtMs),
            abi.encode(keccak256(proof.transaction), SENDER, d.nonce, FEE_CAP, MAX_COST)
        );
        return keccak256(abi.encodePacked(hex"1901", consensus.domainSeparator(), keccak256(fields)));
    }

    function _signAll(uint256 signers, bytes32 digest) private pure returns (bytes[] memory signed) {
        uint256 count = 0;
        for (uint256 bits = signers; bits != 0; bits >>= 1) {
            count += bits & 1;
        }
        signed = new bytes[](count);
        count = 0;
        for (uint256 i = 0; signers >> i != 0; ++i) {
            if ((signers >> i) & 1 == 0) continue;
            (uint8 v, bytes32 r, bytes32 s) = VM.sign(key(i + 1), digest);
            signed[count++] = abi.encodePacked(r, s, v);
        }
    }
}
