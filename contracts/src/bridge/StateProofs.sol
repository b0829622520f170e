// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Memory} from "@openzeppelin/contracts/utils/Memory.sol";
import {RLP} from "@openzeppelin/contracts/utils/RLP.sol";
import {TrieProof} from "@openzeppelin/contracts/utils/cryptography/TrieProof.sol";

import {BadProof} from "./Message.sol";

/// @title StateProofs
/// @notice Reads accounts and storage of the rollup from the proofs of `eth_getProof`, including proofs of absence.
abstract contract StateProofs {
    /// @notice Proof of one storage slot.
    /// @param account The contract's `accountProof`.
    /// @param slot The slot's `storageProof[0].proof`.
    struct SlotProof {
        bytes[] account;
        bytes[] slot;
    }

    /// @dev An account that does not exist has zero in all fields.
    struct Account {
        uint256 nonce;
        uint256 balance;
        bytes32 storageRoot;
        bool hasCode;
    }

    bytes32 private constant EMPTY_TRIE = keccak256(hex"80");

    /// @notice Looks a key up in a Merkle-Patricia trie. It is external only so that this contract can catch its revert.
    /// @dev Reverts with `RLPInvalidEncoding` if the key's path ends at an empty child of a branch node.
    /// @param root The trie's root.
    /// @param key The hashed key.
    /// @param proof The nodes on the key's path.
    /// @return value The value, or nothing if the key's path diverges from a leaf or an extension node.
    function traverse(bytes32 root, bytes32 key, bytes[] calldata proof) external pure returns (bytes memory value) {
        TrieProof.ProofError result;
        (value, result) = TrieProof.tryTraverse(root, bytes.concat(key), proof);
        require(
            result == TrieProof.ProofError.NO_ERROR || result == TrieProof.ProofError.INVALID_PATH_REMAINDER,
            TrieProof.TrieProofTraversalError(result)
        );
    }

    /// @dev Reads a storage slot of a contract.
    function _slot(bytes32 stateRoot, address who, bytes32 slot, SlotProof calldata proof)
        internal
        view
        returns (uint256)
    {
        bytes32 storageRoot = _account(stateRoot, who, proof.account).storageRoot;
        bytes memory value = _read(storageRoot, keccak256(abi.encode(slot)), proof.slot);
        return value.length == 0 ? 0 : RLP.decodeUint256(value);
    }

    function _account(bytes32 stateRoot, address who, bytes[] calldata proof)
        internal
        view
        returns (Account memory account)
    {
        bytes memory value = _read(stateRoot, keccak256(abi.encodePacked(who)), proof);
        if (value.length == 0) return account;
        Memory.Slice[] memory fields = RLP.decodeList(value);
        bool hasCode = RLP.readBytes32(fields[3]) != keccak256("");
        return Account(RLP.readUint256(fields[0]), RLP.readUint256(fields[1]), RLP.readBytes32(fields[2]), hasCode);
    }

    /// @dev Returns nothing for an absent key. A root of zero stands for an empty trie. `TrieProof` decodes a node only
    ///      after it has checked the node's hash, so in a valid trie only an empty child causes an RLP error. Any other
    ///      failure, including a lack of gas, rejects the proof.
    function _read(bytes32 root, bytes32 key, bytes[] calldata proof) internal view returns (bytes memory value) {
        if (root == 0 || root == EMPTY_TRIE) return value;
        try this.traverse(root, key, proof) returns (bytes memory found) {
            return found;
        } catch (bytes memory reason) {
            require(bytes4(reason) == RLP.RLPInvalidEncoding.selector, BadProof());
        }
    }
}
