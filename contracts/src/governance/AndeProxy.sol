// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {ERC1967Utils} from "@openzeppelin/contracts/proxy/ERC1967/ERC1967Utils.sol";
import {Proxy} from "@openzeppelin/contracts/proxy/Proxy.sol";

import {Unauthorized} from "../consensus/AndeErrors.sol";

/// @title ProxyBase
/// @notice An ERC-1967 proxy whose admin can replace the implementation.
/// @dev The upgrade is code of the proxy, so a broken implementation cannot prevent it.
abstract contract ProxyBase is Proxy {
    /// @dev The implementation decides whether it accepts ether without a call.
    receive() external payable virtual {
        _fallback();
    }

    /// @notice Replaces the implementation. Only the admin may call.
    /// @param implementation The new code.
    /// @param data A call that the new code runs at once, such as a migration, or nothing.
    function upgradeToAndCall(address implementation, bytes calldata data) external {
        require(msg.sender == ERC1967Utils.getAdmin(), Unauthorized(msg.sender));
        ERC1967Utils.upgradeToAndCall(implementation, data);
    }

    function _start(address admin, address implementation, bytes memory initializer) internal {
        ERC1967Utils.changeAdmin(admin);
        ERC1967Utils.upgradeToAndCall(implementation, initializer);
    }

    function _implementation() internal view override returns (address) {
        return ERC1967Utils.getImplementation();
    }
}

/// @title AndeProxy
/// @notice The proxy of the coordinator, of the attester committee and of the exit contract.
contract AndeProxy is ProxyBase {
    /// @param admin The only account that can upgrade.
    /// @param implementation The first code.
    /// @param initializer The call that initializes the storage.
    constructor(address admin, address implementation, bytes memory initializer) {
        _start(admin, implementation, initializer);
    }
}
