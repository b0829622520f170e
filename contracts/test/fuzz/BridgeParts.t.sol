// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {RLP} from "@openzeppelin/contracts/utils/RLP.sol";

import {StateProofs} from "../../src/bridge/StateProofs.sol";
import {TestBase} from "../utils/TestBase.sol";
import {Trie} from "../utils/Trie.sol";

contract TrieReader is StateProofs {
    function read(bytes32 root, bytes32 key, bytes[] calldata proof) external view returns (bytes memory) {
        return _read(root, key, proof);
    }
}

/// @title BridgePartsTest
/// @notice Trie proofs, against a plain reference model.
contract BridgePartsTest is TestBase {
    /// @dev Keys with few distinct nibbles, which give extension nodes, embedded nodes and empty children.
    function _key(uint256 bits) private pure returns (bytes32) {
        return bytes32((bits & 3) << 252 | (bits >> 2 & 1) << 244 | (bits >> 3 & 1) << 200 | bits >> 4 & 3);
    }

    /// R151.
    function testFuzz_trieProofs_showPresenceAndAbsence_andNothingElse(uint64 members, uint8 wanted, uint8 other)
        external
    {
        members &= uint64(uint256(keccak256(abi.encode(members))));
        (wanted, other) = (wanted % 64, other % 64);
        Trie.Item[] memory items = new Trie.Item[](64);
        uint256 count = 0;
        for (uint256 i = 0; i < 64; ++i) {
            if (members >> i & 1 == 1) items[count++] = Trie.Item(_key(i), RLP.encode(i + 1));
        }
        assembly ("memory-safe") {
            mstore(items, count)
        }
        bytes32 expected = keccak256(members >> wanted & 1 == 1 ? RLP.encode(uint256(wanted) + 1) : bytes(""));
        TrieReader reader = new TrieReader();
        (bytes32 root, bytes[] memory proof) = Trie.prove(items, _key(wanted));
        assertEq(keccak256(reader.read(root, _key(wanted), proof)), expected, "the right proof");

        // Another key's proof, cut at any length or with any node replaced, may fail but never gives a wrong value.
        (, proof) = Trie.prove(items, _key(other));
        for (uint256 length = proof.length; length != 0; --length) {
            for (uint256 variant = 0; variant < 3; ++variant) {
                if (variant != 0) proof[length - 1] = variant == 1 ? bytes(hex"80") : bytes(hex"c0");
                try reader.read(root, _key(wanted), proof) returns (bytes memory value) {
                    assertEq(keccak256(value), expected, "a wrong proof");
                } catch {}
            }
            assembly ("memory-safe") {
                mstore(proof, sub(length, 1))
            }
        }
    }

    /// R151.
    function test_trieProof_withTooLittleGas_neverShowsAbsence() external {
        Trie.Item[] memory items = new Trie.Item[](2);
        (items[0], items[1]) = (Trie.Item(_key(0), "zero"), Trie.Item(_key(1), "one"));
        (bytes32 root, bytes[] memory proof) = Trie.prove(items, _key(1));
        (TrieReader reader, uint256 successes) = (new TrieReader(), 0);
        for (uint256 gas = 5000; gas < 200_000; gas += 1000) {
            try reader.read{gas: gas}(root, _key(1), proof) returns (bytes memory value) {
                assertEq(keccak256(value), keccak256("one"), "the value");
                ++successes;
            } catch {}
        }
        assertGt(successes, 0, "enough gas was tried");
    }
}
