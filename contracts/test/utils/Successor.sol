// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IBridgeSuccessor} from "../../src/interfaces/IBridgeSuccessor.sol";
import {IRootVerifier, RootClaim} from "../../src/interfaces/IRootVerifier.sol";

/// @title Successor
/// @notice Whatever an owner may name: a successor that keeps the ether, and a verifier that accepts every root.
contract Successor is IBridgeSuccessor, IRootVerifier {
    address public bridge;
    bool public forwardsMessages;
    bool private _rejectsEther;

    constructor(address bridge_) {
        bridge = bridge_;
    }

    receive() external payable {
        require(!_rejectsEther);
    }

    function behave(bool rejectsEther, bool forwardsMessages_) external {
        (_rejectsEther, forwardsMessages) = (rejectsEther, forwardsMessages_);
    }

    function accepts(bytes32, RootClaim calldata) external pure returns (bool) {
        return true;
    }
}
