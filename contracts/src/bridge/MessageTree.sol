// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Hashes} from "@openzeppelin/contracts/utils/cryptography/Hashes.sol";

import {DEPTH} from "./Message.sol";

/// @title MessageTree
/// @notice A Merkle tree that only grows, with sorted pairs. It keeps the root of every full subtree, so that it proves
///         any leaf against any of its earlier roots: nodes need no index, and no history.
library MessageTree {
    struct Tree {
        mapping(uint256 level => mapping(uint256 index => bytes32)) full;
    }

    /// @notice Adds the leaf after `count` others.
    function push(Tree storage self, uint256 count, bytes32 node) internal returns (bytes32 root) {
        self.full[0][count] = node;
        for (uint256 level = 0; (count >> level) & 1 == 1; ++level) {
            node = Hashes.commutativeKeccak256(self.full[level][(count >> level) - 1], node);
            self.full[level + 1][count >> (level + 1)] = node;
        }
        return edge(self, count + 1, DEPTH);
    }

    /// @notice The first node of a level that `count` leaves do not fill; at `DEPTH` that is their root.
    function edge(Tree storage self, uint256 count, uint256 top) internal view returns (bytes32 node) {
        bytes32 empty = 0;
        for (uint256 level = 0; level < top; ++level) {
            uint256 index = count >> level;
            node = Hashes.commutativeKeccak256(node, index & 1 == 1 ? self.full[level][index - 1] : empty);
            empty = Hashes.efficientKeccak256(empty, empty);
        }
    }

    /// @notice Proof of a leaf against the root of the first `count` leaves.
    function prove(Tree storage self, uint256 index, uint256 count) internal view returns (bytes32[] memory proof) {
        proof = new bytes32[](DEPTH);
        for (uint256 level = 0; level < DEPTH; ++level) {
            (uint256 sibling, uint256 open) = ((index >> level) ^ 1, count >> level);
            proof[level] = sibling < open ? self.full[level][sibling] : edge(self, sibling == open ? count : 0, level);
        }
    }
}
