// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {AndeAdmin} from "../governance/AndeAdmin.sol";
import {AndeProxy, ProxyBase} from "../governance/AndeProxy.sol";
import {IExitableBridge} from "../interfaces/IExitable.sol";
import {Committee} from "./AndeAttesters.sol";
import {AndeBridge, BridgeTerms} from "./AndeBridge.sol";
import {AndeExit} from "./AndeExit.sol";

/// @notice The implementations that a new bridge starts with.
struct BridgeCode {
    address bridge;
    address attesters;
    address exit;
}

/// @title AndeBridgeProxy
/// @notice The address of the bridge. Its constructor also creates the admin, the attester committee and the exit contract.
contract AndeBridgeProxy is ProxyBase {
    /// @param code The implementations.
    /// @param terms The bridge's parameters.
    /// @param committee The first attester committee.
    constructor(BridgeCode memory code, BridgeTerms memory terms, Committee memory committee) {
        AndeAdmin admin = new AndeAdmin(terms.consensus, code.attesters, committee);
        bytes memory initializer = abi.encodeCall(AndeExit.initialize, (IExitableBridge(address(this))));
        AndeExit exit = AndeExit(address(new AndeProxy(address(admin), code.exit, initializer)));
        _start(address(admin), code.bridge, abi.encodeCall(AndeBridge.initialize, (terms, admin.attesters(), exit)));
    }
}
