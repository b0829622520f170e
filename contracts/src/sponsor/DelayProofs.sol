// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Memory} from "@openzeppelin/contracts/utils/Memory.sol";
import {RLP} from "@openzeppelin/contracts/utils/RLP.sol";
import {ECDSA} from "@openzeppelin/contracts/utils/cryptography/ECDSA.sol";
import {MessageHashUtils} from "@openzeppelin/contracts/utils/cryptography/MessageHashUtils.sol";

import {StateProofs} from "../bridge/StateProofs.sol";
import {QuorumNotReached, WrongEra} from "../consensus/AndeErrors.sol";
import {QuorumContext, Vote} from "../consensus/AndeTypes.sol";
import {IAndeConsensus} from "../interfaces/IAndeConsensus.sol";
import {IAndeSequencerCoordinator} from "../interfaces/IAndeSequencerCoordinator.sol";
import {TypedDataLib} from "../libraries/TypedDataLib.sol";
import {ValidatorSetLib} from "../libraries/ValidatorSetLib.sol";

/// @notice The fields of an acceptance that differ between validators.
/// @param height The validator's latest certified block when it signed.
/// @param timestampMs The validator's clock when it signed.
/// @param signature 65 bytes, with a low s.
struct SignedAcceptance {
    uint64 height;
    uint64 timestampMs;
    bytes signature;
}

/// @notice A transaction that validators accepted, and a later certified block that has not included it.
/// @param transaction The signed transaction. The contract only hashes it; the acceptances vouch for the next four fields.
/// @param maxCost The gas limit times `maxFeePerGas`, plus the value.
/// @param header The bytes whose keccak256 is the later block's hash.
/// @param execution The RLP of that block's Ethereum header.
/// @param round The round of the block's certificate.
/// @param votes The certificate's 65-byte signatures, in any order.
/// @param accountProof The sender's account in the block's state, from `eth_getProof`.
struct DelayProof {
    bytes transaction;
    address sender;
    uint64 nonce;
    uint256 maxFeePerGas;
    uint256 maxCost;
    SignedAcceptance[] acceptances;
    bytes header;
    bytes execution;
    uint32 round;
    bytes[] votes;
    bytes[] accountProof;
}

/// @title DelayProofs
/// @notice Verifies proofs of delay, as docs/spec/delay-proofs.md specifies them.
abstract contract DelayProofs is StateProofs {
    /// @dev The later block of a proof. `vote` is the precommit that its certificate signs.
    struct LaterBlock {
        Vote vote;
        uint256 timestampMs;
        bytes32 stateRoot;
        uint256 baseFee;
    }

    bytes32 private constant ACCEPTANCE_TYPE = keccak256(
        "Acceptance(uint64 l2ChainId,uint32 era,uint64 height,uint64 timestampMs,bytes32 txHash,address sender,uint64 nonce,uint256 maxFeePerGas,uint256 maxCost)"
    );
    bytes1 private constant HEADER_VERSION = 0x01;
    uint8 private constant PRECOMMIT = 2;

    IAndeConsensus internal immutable CONSENSUS;
    uint32 internal immutable DELAY;
    uint32 internal immutable DELAY_BLOCKS;
    uint32 internal immutable MAX_AGE;

    /// @notice The header has another version or chain id, or does not commit to the execution header.
    error BadBlock();
    /// @notice The block, or the end of its epoch, is too old. A proof with a newer block can use the same acceptances.
    error ProofExpired(uint256 expiredAt);
    /// @notice This vote is not a member's precommit for the block, or that member has an earlier vote in the list.
    error BadVote(uint256 index);
    /// @notice This acceptance is not a member's for the transaction, or that member has an earlier one in the list.
    error BadAcceptance(uint256 index);
    /// @notice The acceptances have at most a third of the weight.
    error TooFewAcceptances(uint256 signed, uint256 total);
    /// @notice The block follows this acceptance too soon.
    error Premature(uint256 index);
    /// @notice The sender's next nonce at the block is not that of the transaction.
    error NonceNotNext(uint256 next);
    /// @notice At the block, the sender's balance or the transaction's fee cap is too low.
    error CannotPay(uint256 balance, uint256 baseFee);

    constructor(address consensus_, uint32 delay, uint32 delayBlocks, uint32 maxAge) {
        (CONSENSUS, DELAY, DELAY_BLOCKS, MAX_AGE) = (IAndeConsensus(consensus_), delay, delayBlocks, maxAge);
    }

    /// @notice Reverts unless the proof is valid now. A proof stays valid after it has been sponsored.
    /// @param proof The proof of delay.
    function verify(DelayProof calldata proof) public view {
        LaterBlock memory later = _decodeBlock(proof);
        // This call reverts while the chain is halted.
        QuorumContext memory set = CONSENSUS.quorumContext(later.vote.epoch);
        require(later.vote.era == set.era, WrongEra(set.era, later.vote.era));
        _checkAge(later);
        uint256[] memory members = ValidatorSetLib.load(set.setPtr, set.size);
        _checkCertificate(proof.votes, later.vote, set, members);
        _checkAcceptances(proof, later, set, members);
        _checkState(proof, later);
    }

    /// @notice The consensus contract whose validators sign the proofs.
    function consensus() external view returns (address) {
        return address(CONSENSUS);
    }

    function _coordinator() internal view returns (IAndeSequencerCoordinator) {
        return IAndeSequencerCoordinator(CONSENSUS.coordinator());
    }

    /// @dev The positions of the header's fields are in docs/spec/formats.md. The certificate covers all of its bytes, so
    ///      the casts cut nothing off a header that validators have signed.
    function _decodeBlock(DelayProof calldata proof) private view returns (LaterBlock memory later) {
        require(bytes1(proof.header) == HEADER_VERSION, BadBlock());
        Memory.Slice[] memory header = RLP.decodeList(proof.header[1:]);
        require(RLP.readUint256(header[0]) == _coordinator().l2ChainId(), BadBlock());
        require(RLP.readBytes32(header[10]) == keccak256(proof.execution), BadBlock());
        later.vote = Vote({
            l2ChainId: uint64(RLP.readUint256(header[0])),
            era: uint32(RLP.readUint256(header[1])),
            epoch: uint64(RLP.readUint256(header[2])),
            height: uint64(RLP.readUint256(header[3])),
            round: proof.round,
            kind: PRECOMMIT,
            blockHash: keccak256(proof.header)
        });
        later.timestampMs = RLP.readUint256(header[7]);
        Memory.Slice[] memory execution = RLP.decodeList(proof.execution);
        later.stateRoot = RLP.readBytes32(execution[3]);
        later.baseFee = RLP.readUint256(execution[15]);
    }

    /// @dev Former validators could sign a block with any timestamp, so L1's time of the epoch's end is a second limit.
    function _checkAge(LaterBlock memory later) private view {
        uint256 since = later.timestampMs / 1000;
        uint256 closedAt = CONSENSUS.epochClosedAt(later.vote.epoch);
        if (closedAt != 0 && closedAt < since) since = closedAt;
        require(block.timestamp <= since + MAX_AGE, ProofExpired(since + MAX_AGE));
    }

    function _checkCertificate(
        bytes[] calldata votes,
        Vote memory vote,
        QuorumContext memory set,
        uint256[] memory members
    ) private pure {
        bytes32 digest = TypedDataLib.voteDigest(set.domainSeparator, vote);
        uint256 signers = 0;
        for (uint256 i = 0; i < votes.length; ++i) {
            uint256 bit = _signerBit(members, digest, votes[i]);
            require(bit & ~signers != 0, BadVote(i));
            signers |= bit;
        }
        uint256 signed = _weightOf(members, signers);
        require(
            signed * set.quorumDen > uint256(set.totalWeight) * set.quorumNum, QuorumNotReached(signed, set.totalWeight)
        );
    }

    function _checkAcceptances(
        DelayProof calldata proof,
        LaterBlock memory later,
        QuorumContext memory set,
        uint256[] memory members
    ) private view {
        bytes memory shared = abi.encode(
            keccak256(proof.transaction), proof.sender, proof.nonce, proof.maxFeePerGas, proof.maxCost
        );
        uint256 signers = 0;
        for (uint256 i = 0; i < proof.acceptances.length; ++i) {
            SignedAcceptance calldata acceptance = proof.acceptances[i];
            bytes32 digest = _acceptanceDigest(set.domainSeparator, later.vote, acceptance, shared);
            uint256 bit = _signerBit(members, digest, acceptance.signature);
            require(bit & ~signers != 0, BadAcceptance(i));
            signers |= bit;
            require(later.timestampMs >= acceptance.timestampMs + uint256(DELAY) * 1000, Premature(i));
            require(later.vote.height >= acceptance.height + uint256(DELAY_BLOCKS), Premature(i));
        }
        uint256 signed = _weightOf(members, signers);
        require(signed * 3 > set.totalWeight, TooFewAcceptances(signed, set.totalWeight));
    }

    /// @dev An account that does not exist has nonce 0 and no ether.
    function _checkState(DelayProof calldata proof, LaterBlock memory later) private view {
        bytes memory account = _read(later.stateRoot, keccak256(abi.encodePacked(proof.sender)), proof.accountProof);
        (uint256 next, uint256 balance) = (0, 0);
        if (account.length != 0) {
            Memory.Slice[] memory fields = RLP.decodeList(account);
            (next, balance) = (RLP.readUint256(fields[0]), RLP.readUint256(fields[1]));
        }
        require(next == proof.nonce, NonceNotNext(next));
        require(balance >= proof.maxCost && proof.maxFeePerGas >= later.baseFee, CannotPay(balance, later.baseFee));
    }

    /// @param shared The encoding of the last five fields, which all acceptances of a proof have in common.
    function _acceptanceDigest(bytes32 domain, Vote memory vote, SignedAcceptance calldata own, bytes memory shared)
        private
        pure
        returns (bytes32)
    {
        bytes memory head = abi.encode(ACCEPTANCE_TYPE, vote.l2ChainId, vote.era, own.height, own.timestampMs);
        return MessageHashUtils.toTypedDataHash(domain, keccak256(bytes.concat(head, shared)));
    }

    /// @dev Returns the bit of the member that signed, or zero. An invalid signature recovers zero, which is no member.
    function _signerBit(uint256[] memory members, bytes32 digest, bytes calldata signature)
        private
        pure
        returns (uint256)
    {
        // slither-disable-next-line unused-return
        (address signer,,) = ECDSA.tryRecoverCalldata(digest, signature);
        for (uint256 i = 0; i < members.length; ++i) {
            if (ValidatorSetLib.signerOf(members[i]) == signer) return uint256(1) << i;
        }
        return 0;
    }

    function _weightOf(uint256[] memory members, uint256 signers) private pure returns (uint256 weight) {
        for (uint256 i = 0; i < members.length; ++i) {
            if ((signers >> i) & 1 != 0) weight += ValidatorSetLib.memberWeight(members, i);
        }
    }
}
