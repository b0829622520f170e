// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {ERC1967Utils} from "@openzeppelin/contracts/proxy/ERC1967/ERC1967Utils.sol";
import {Initializable} from "@openzeppelin/contracts/proxy/utils/Initializable.sol";

import {Unauthorized} from "../consensus/AndeErrors.sol";

/// @title Administered
/// @notice The base of an implementation that runs behind an `AndeProxy`.
/// @dev An implementation has no constructor arguments, so all chains on an L1 share one copy of each release.
abstract contract Administered is Initializable {
    constructor() {
        _disableInitializers();
    }

    modifier onlyAdmin() {
        require(msg.sender == admin(), Unauthorized(msg.sender));
        _;
    }

    /// @notice The `AndeAdmin` that can upgrade this contract.
    function admin() public view returns (address) {
        return ERC1967Utils.getAdmin();
    }
}
