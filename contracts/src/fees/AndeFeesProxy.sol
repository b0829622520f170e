// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {GATE} from "../bridge/Message.sol";
import {ProxyBase} from "../governance/AndeProxy.sol";

/// @title AndeFeesProxy
/// @notice The code at the fee fund's address in a new chain's genesis. The gate is its admin.
contract AndeFeesProxy is ProxyBase {
    /// @dev Contracts pay `COINBASE` with 2,300 gas, which is too little to reach `AndeFees`. That contract does nothing
    ///      for such a payment.
    receive() external payable override {
        // slither-disable-next-line tx-origin
        if (msg.sender == GATE || (msg.sender == tx.origin && msg.sender.code.length == 0)) _fallback();
    }
}
