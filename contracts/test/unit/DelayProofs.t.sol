// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {BadProof} from "../../src/bridge/Message.sol";
import {EpochNotFrozen, NotLaunched, QuorumNotReached, WrongEra} from "../../src/consensus/AndeErrors.sol";
import {DelayProof, DelayProofs, SignedAcceptance} from "../../src/sponsor/DelayProofs.sol";
import {Signers} from "../utils/Signers.sol";
import {SponsorFixture} from "../utils/SponsorFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @title DelayProofsTest
/// @notice `verify`, on a chain with stakes of 1,000, 2,000, 3,000 and 6,000 tokens.
contract DelayProofsTest is SponsorFixture {
    uint256[4] private _weights = [1000, 2000, 3000, 6000];

    function setUp() external {
        setTime(clock);
        configureWith(4);
        for (uint256 i = 0; i < 4; ++i) {
            register(i + 1, _weights[i] * 1e18);
        }
        deploySponsor();
    }

    /// R183, R185, R186, R187, R188.
    /// @dev Another library, viem, has encoded and signed this proof.
    function test_vector_isValid() external {
        string memory json = VM.readFile(testFile("vectors/delay-proof.json"));
        assertEq(VM.parseJsonAddress(json, ".proof.consensus"), address(consensus), "the domain");
        setTime(VM.parseJsonUint(json, ".l1Time"));
        DelayProof memory proof;
        proof.transaction = VM.parseJsonBytes(json, ".proof.transaction");
        proof.sender = VM.parseJsonAddress(json, ".proof.acceptances[0].sender");
        proof.nonce = uint64(VM.parseJsonUint(json, ".proof.acceptances[0].nonce"));
        proof.maxFeePerGas = VM.parseJsonUint(json, ".proof.acceptances[0].maxFeePerGas");
        proof.maxCost = VM.parseJsonUint(json, ".proof.acceptances[0].maxCost");
        proof.acceptances = new SignedAcceptance[](2);
        for (uint256 i = 0; i < 2; ++i) {
            string memory entry = string.concat(".proof.acceptances[", VM.toString(i), "].");
            proof.acceptances[i].height = uint64(VM.parseJsonUint(json, string.concat(entry, "height")));
            proof.acceptances[i].timestampMs = uint64(VM.parseJsonUint(json, string.concat(entry, "timestampMs")));
            proof.acceptances[i].signature = VM.parseJsonBytes(json, string.concat(entry, "signature"));
        }
        proof.header = VM.parseJsonBytes(json, ".proof.header");
        proof.execution = VM.parseJsonBytes(json, ".proof.execution");
        proof.round = uint32(VM.parseJsonUint(json, ".proof.round"));
        proof.votes = VM.parseJsonBytesArray(json, ".proof.votes");
        proof.accountProof = VM.parseJsonBytesArray(json, ".proof.accountProof");
        sponsor.verify(proof);
    }

    /// R183.
    function test_block_mustBeOfThisChainAndCommitToItsState() external {
        DelayProof memory proof = prove(_valid());
        sponsor.verify(proof);
        proof.header[0] = 0x02;
        _rejects(proof, abi.encodeWithSelector(DelayProofs.BadBlock.selector));

        Delay memory d = _valid();
        d.vote.l2ChainId += 1;
        _rejects(prove(d), abi.encodeWithSelector(DelayProofs.BadBlock.selector));

        // The transaction was included, and the proof brings the state from before.
        d = _valid();
        d.nextNonce += 1;
        (DelayProof memory included, DelayProof memory before) = (prove(d), prove(_valid()));
        (included.execution, included.accountProof) = (before.execution, before.accountProof);
        _rejects(included, abi.encodeWithSelector(DelayProofs.BadBlock.selector));

        d = _valid();
        d.vote.epoch = 2;
        _rejects(prove(d), abi.encodeWithSelector(EpochNotFrozen.selector, 2));
    }

    /// R183, R186.
    function test_halt_invalidatesBlocksAndAcceptances() external {
        pass(DAY);
        Delay memory d = _valid();
        DelayProof memory proof = prove(d);
        consensus.declareHalt();
        _rejects(proof, abi.encodeWithSelector(NotLaunched.selector));
        relaunch();
        _rejects(proof, abi.encodeWithSelector(WrongEra.selector, 1, 0));
        d.vote.era = 1;
        _rejects(prove(d), abi.encodeWithSelector(DelayProofs.BadAcceptance.selector, 0));
        d.acceptedInEra = 1;
        sponsor.verify(prove(d));
    }

    /// R184.
    function test_proof_expiresWithItsBlock() external {
        Delay memory d = _valid();
        DelayProof memory proof = prove(d);
        pass(MAX_AGE);
        sponsor.verify(proof);
        pass(1);
        _rejects(proof, abi.encodeWithSelector(DelayProofs.ProofExpired.selector, clock - 1));
        d.timestampMs += 1000;
        sponsor.verify(prove(d));
    }

    /// R184.
    function test_setOfAnOldEpoch_cannotSignFreshBlocks() external {
        Delay memory d = _valid();
        finishEpoch();
        d.timestampMs = type(uint64).max;
        DelayProof memory proof = prove(d);
        pass(MAX_AGE);
        sponsor.verify(proof);
        pass(1);
        _rejects(proof, abi.encodeWithSelector(DelayProofs.ProofExpired.selector, clock - 1));
    }

    /// R185, R186.
    /// @dev The set has subsets with exactly a third and exactly two thirds of the weight.
    function test_signatures_countByWeight() external {
        for (uint256 signers = 0; signers < 16; ++signers) {
            uint256 weight = 0;
            for (uint256 i = 0; i < 4; ++i) {
                weight += ((signers >> i) & 1) * _weights[i];
            }
            Delay memory d = _valid();
            d.voters = signers;
            if (weight > 8000) sponsor.verify(prove(d));
            else _rejects(prove(d), abi.encodeWithSelector(QuorumNotReached.selector, weight, 12_000));
            d = _valid();
            d.acceptors = signers;
            if (weight > 4000) sponsor.verify(prove(d));
            else _rejects(prove(d), abi.encodeWithSelector(DelayProofs.TooFewAcceptances.selector, weight, 12_000));
        }
    }

    /// R185.
    function test_votes_mustBePrecommitsOfDistinctMembers() external {
        bytes memory firstIsBad = abi.encodeWithSelector(DelayProofs.BadVote.selector, 0);
        Delay memory d = _valid();
        d.vote.kind = 1;
        _rejects(prove(d), firstIsBad);
        d = _valid();
        d.voters |= 1 << 4;
        _rejects(prove(d), abi.encodeWithSelector(DelayProofs.BadVote.selector, 2));

        DelayProof memory proof = prove(_valid());
        (proof.votes[0], proof.votes[1]) = (proof.votes[1], proof.votes[0]);
        sponsor.verify(proof);
        proof.votes[1] = proof.votes[0];
        _rejects(proof, abi.encodeWithSelector(DelayProofs.BadVote.selector, 1));
        proof.votes[0] = _withHighS(proof.votes[0]);
        _rejects(proof, firstIsBad);
        proof.votes[0] = "";
        _rejects(proof, firstIsBad);
    }

    /// R186.
    function test_acceptances_mustBeOfDistinctMembers() external {
        Delay memory d = _valid();
        d.acceptors |= 1 << 4;
        _rejects(prove(d), abi.encodeWithSelector(DelayProofs.BadAcceptance.selector, 2));
        DelayProof memory proof = prove(_valid());
        proof.acceptances[0] = proof.acceptances[1];
        _rejects(proof, abi.encodeWithSelector(DelayProofs.BadAcceptance.selector, 1));
    }

    /// R186.
    function test_acceptances_bindEveryField() external {
        for (uint256 field = 0; field < 7; ++field) {
            DelayProof memory proof = prove(_valid());
            if (field == 0) proof.transaction = "another transaction";
            if (field == 1) proof.sender = USER;
            if (field == 2) proof.nonce += 1;
            if (field == 3) proof.maxFeePerGas += 1;
            if (field == 4) proof.maxCost -= 1;
            if (field == 5) proof.acceptances[0].height -= 1;
            if (field == 6) proof.acceptances[0].timestampMs -= 1;
            _rejects(proof, abi.encodeWithSelector(DelayProofs.BadAcceptance.selector, 0));
        }
    }

    /// R187.
    function test_delay_holdsInTimeAndHeightForEachAcceptance() external {
        for (uint256 isHeight = 0; isHeight < 2; ++isHeight) {
            Delay memory d = _valid();
            if (isHeight == 1) d.acceptedAtHeight += 1;
            else d.acceptedAtMs += 1;
            DelayProof memory proof = prove(_valid());
            proof.acceptances[1] = prove(d).acceptances[1];
            _rejects(proof, abi.encodeWithSelector(DelayProofs.Premature.selector, 1));
        }
    }

    /// R188.
    function testFuzz_state_mustLetTheTransactionExecute(uint8 next, uint256 balance, uint256 baseFee) external {
        Delay memory d = _valid();
        d.nextNonce = d.nonce - 1 + next % 3;
        d.balance = bound(balance, MAX_COST - 1, MAX_COST + 1);
        d.baseFee = bound(baseFee, FEE_CAP - 1, FEE_CAP + 1);
        if (d.nextNonce != d.nonce) {
            _rejects(prove(d), abi.encodeWithSelector(DelayProofs.NonceNotNext.selector, d.nextNonce));
        } else if (d.balance < MAX_COST || d.baseFee > FEE_CAP) {
            _rejects(prove(d), abi.encodeWithSelector(DelayProofs.CannotPay.selector, d.balance, d.baseFee));
        } else {
            sponsor.verify(prove(d));
        }
    }

    /// R188.
    function test_state_needsATrueAccountProof() external {
        Delay memory d = _valid();
        (d.nonce, d.nextNonce, d.balance) = (0, 0, 0);
        DelayProof memory absent = prove(d);
        _rejects(absent, abi.encodeWithSelector(DelayProofs.CannotPay.selector, 0, FEE_CAP));
        d.balance = MAX_COST;
        absent.accountProof = prove(d).accountProof;
        _rejects(absent, abi.encodeWithSelector(BadProof.selector));
    }

    /// R183, R185, R188.
    function testFuzz_anyChangedBit_invalidatesTheProof(uint8 part, uint256 position) external {
        DelayProof memory proof = prove(_valid());
        bytes[] memory nodes = proof.accountProof;
        bytes[4] memory parts = [proof.header, proof.execution, proof.votes[0], nodes[position % nodes.length]];
        bytes memory changed = parts[part % 4];
        changed[(position >> 3) % changed.length] ^= bytes1(uint8(2 ** (position & 7)));
        VM.expectRevert();
        sponsor.verify(proof);
    }

    /// @dev Validators 2 and 3 accept, and validators 3 and 4 vote.
    function _valid() private view returns (Delay memory d) {
        d = delayOf(7);
        (d.acceptors, d.voters) = (0x6, 0xc);
    }

    function _rejects(DelayProof memory proof, bytes memory reason) private {
        VM.expectRevert(reason);
        sponsor.verify(proof);
    }

    function _withHighS(bytes memory signature) private pure returns (bytes memory) {
        (bytes32 r, uint256 s) = abi.decode(signature, (bytes32, uint256));
        return abi.encodePacked(r, Signers.GROUP_ORDER - s, uint8(55 - uint8(signature[64])));
    }
}
