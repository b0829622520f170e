// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {RLP} from "@openzeppelin/contracts/utils/RLP.sol";

/// @title Trie
/// @notice Builds a small Merkle-Patricia trie with 32-byte keys, and the proof that `eth_getProof` would give for a key.
library Trie {
    struct Item {
        bytes32 key;
        bytes value;
    }

    /// @dev The key to prove, and the nodes on its path from the deepest upwards.
    struct Path {
        bytes32 key;
        bytes[] nodes;
        uint256 count;
    }

    function prove(Item[] memory items, bytes32 key) internal pure returns (bytes32 root, bytes[] memory proof) {
        if (items.length == 0) return (keccak256(hex"80"), proof);
        Path memory path = Path(key, new bytes[](65), 0);
        root = keccak256(_node(items, 0, path));
        proof = new bytes[](path.count);
        for (uint256 i = 0; i < proof.length; ++i) {
            proof[i] = path.nodes[proof.length - 1 - i];
        }
    }

    /// @dev The node for items whose keys share their first `depth` nibbles.
    function _node(Item[] memory items, uint256 depth, Path memory path) private pure returns (bytes memory node) {
        uint256 end = 64;
        for (uint256 i = 1; i < items.length; ++i) {
            while (!_sharePrefix(items[0].key, items[i].key, end)) --end;
        }
        bytes[] memory fields = new bytes[](end == depth && items.length > 1 ? 17 : 2);
        if (fields.length == 17) {
            for (uint256 nibble = 0; nibble < 17; ++nibble) {
                Item[] memory below = _withNibble(items, depth, nibble);
                fields[nibble] = below.length == 0 ? bytes(hex"80") : _reference(_node(below, depth + 1, path));
            }
        } else {
            fields[0] = RLP.encode(_hexPrefix(items[0].key, depth, end));
            fields[1] = end == 64 ? RLP.encode(items[0].value) : _reference(_node(items, end, path));
        }
        node = RLP.encode(fields);
        bool isListed = depth == 0 || node.length >= 32;
        if (isListed && _sharePrefix(items[0].key, path.key, depth)) path.nodes[path.count++] = node;
    }

    function _reference(bytes memory node) private pure returns (bytes memory) {
        return node.length < 32 ? node : RLP.encode(keccak256(node));
    }

    function _hexPrefix(bytes32 key, uint256 from, uint256 end) private pure returns (bytes memory packed) {
        packed = new bytes((end - from) / 2 + 1);
        packed[0] = end == 64 ? bytes1(0x20) : bytes1(0);
        if ((end - from) % 2 == 1) packed[0] |= bytes1(0x10 | _nibble(key, from++));
        for (uint256 i = 1; i < packed.length; (i, from) = (i + 1, from + 2)) {
            packed[i] = bytes1(_nibble(key, from) << 4 | _nibble(key, from + 1));
        }
    }

    function _withNibble(Item[] memory items, uint256 depth, uint256 nibble) private pure returns (Item[] memory some) {
        some = new Item[](items.length);
        uint256 count = 0;
        for (uint256 i = 0; i < items.length; ++i) {
            if (_nibble(items[i].key, depth) == nibble) some[count++] = items[i];
        }
        assembly ("memory-safe") {
            mstore(some, count)
        }
    }

    function _nibble(bytes32 key, uint256 index) private pure returns (uint8) {
        return uint8(uint256(key) >> (252 - 4 * index)) & 0x0f;
    }

    function _sharePrefix(bytes32 a, bytes32 b, uint256 nibbles) private pure returns (bool) {
        return (a ^ b) >> (256 - 4 * nibbles) == 0;
    }
}
