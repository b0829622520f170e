// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {RLP} from "@openzeppelin/contracts/utils/RLP.sol";

import {StateProofs} from "../../src/bridge/StateProofs.sol";
import {Trie} from "./Trie.sol";
import {VM} from "./Vm.sol";

/// @title RollupState
/// @notice A copy of some accounts and slots of the test's EVM, which serves their proofs as a node would.
contract RollupState {
    using RLP for RLP.Encoder;

    struct Account {
        address who;
        uint256 nonce;
        uint256 balance;
        bytes32 codeHash;
    }

    Account[] private _accounts;
    mapping(address who => Trie.Item[]) private _slots;

    /// @notice Copies an account with this nonce, unless it has neither ether nor code.
    function copyAccount(address who, uint256 nonce) external {
        if (who.balance == 0 && who.code.length == 0) return;
        _accounts.push(Account(who, nonce, who.balance, keccak256(who.code)));
    }

    /// @notice Copies a slot, unless it is zero.
    function copy(address who, bytes32 slot) external {
        uint256 value = uint256(VM.load(who, slot));
        if (value != 0) _slots[who].push(Trie.Item(keccak256(abi.encode(slot)), RLP.encode(value)));
    }

    function root() external view returns (bytes32 hash) {
        (hash,) = Trie.prove(_items(), 0);
    }

    function proofOf(address who) public view returns (bytes[] memory proof) {
        (, proof) = Trie.prove(_items(), keccak256(abi.encodePacked(who)));
    }

    function proofOf(address who, bytes32 slot) external view returns (StateProofs.SlotProof memory proof) {
        proof.account = proofOf(who);
        (, proof.slot) = Trie.prove(_slots[who], keccak256(abi.encode(slot)));
    }

    function _items() private view returns (Trie.Item[] memory items) {
        items = new Trie.Item[](_accounts.length);
        for (uint256 i = 0; i < items.length; ++i) {
            Account memory it = _accounts[i];
            (bytes32 storageRoot,) = Trie.prove(_slots[it.who], 0);
            RLP.Encoder memory fields = RLP.encoder().push(it.nonce).push(it.balance).push(storageRoot);
            items[i] = Trie.Item(keccak256(abi.encodePacked(it.who)), fields.push(it.codeHash).encode());
        }
    }
}
