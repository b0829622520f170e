// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {AndeArrivals} from "../../src/bridge/AndeArrivals.sol";
import {AndeGate} from "../../src/bridge/AndeGate.sol";
import {AndeGateProxy} from "../../src/bridge/AndeGateProxy.sol";
import {AndeTokenBeacon} from "../../src/bridge/AndeTokenBeacon.sol";
import {AndeTokenGate} from "../../src/bridge/AndeTokenGate.sol";
import {ARRIVALS, GATE, TOKEN_BEACON} from "../../src/bridge/Message.sol";
import {AndeFees} from "../../src/fees/AndeFees.sol";
import {AndeFeesProxy} from "../../src/fees/AndeFeesProxy.sol";
import {VM} from "./Vm.sol";

bytes32 constant IMPLEMENTATION_SLOT = bytes32(uint256(keccak256("eip1967.proxy.implementation")) - 1);
bytes32 constant ADMIN_SLOT = bytes32(uint256(keccak256("eip1967.proxy.admin")) - 1);

/// @notice The code behind an ERC-1967 proxy.
function implementationOf(address proxy) view returns (address) {
    return address(uint160(uint256(VM.load(proxy, IMPLEMENTATION_SLOT))));
}

/// @title Genesis
/// @notice The rollup's contracts, with the code and the storage that a genesis gives them.
abstract contract Genesis {
    function addGate(address l1Bridge) internal {
        VM.etch(GATE, address(new AndeGateProxy()).code);
        VM.etch(ARRIVALS, address(new AndeArrivals()).code);
        VM.store(GATE, 0, bytes32((block.chainid << 160) | uint160(l1Bridge)));
        _startProxy(GATE, address(new AndeGate()));
    }

    function addTokenBeacon() internal {
        address code = address(new AndeTokenGate());
        VM.etch(TOKEN_BEACON, address(new AndeTokenBeacon(code)).code);
        VM.store(TOKEN_BEACON, 0, _word(GATE));
        VM.store(TOKEN_BEACON, bytes32(uint256(1)), _word(code));
    }

    function newFund() internal returns (AndeFees) {
        address payable proxy = payable(new AndeFeesProxy());
        _startProxy(proxy, address(new AndeFees()));
        return AndeFees(proxy);
    }

    function _startProxy(address proxy, address implementation) private {
        VM.store(proxy, ADMIN_SLOT, _word(GATE));
        VM.store(proxy, IMPLEMENTATION_SLOT, _word(implementation));
    }

    function _word(address value) private pure returns (bytes32) {
        return bytes32(uint256(uint160(value)));
    }
}
