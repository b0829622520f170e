// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ERC20Permit} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Permit.sol";

/// @title AndeStakeToken
/// @notice A stake token for production: an ERC-20 with permit and a fixed supply. It has no owner.
contract AndeStakeToken is ERC20, ERC20Permit {
    /// @param to The recipient.
    /// @param amount Token wei.
    struct Grant {
        address to;
        uint256 amount;
    }

    /// @param name_ The token's name, of at most 31 bytes.
    /// @param symbol_ The token's symbol.
    /// @param grants The recipients of the whole supply.
    constructor(string memory name_, string memory symbol_, Grant[] memory grants)
        ERC20(name_, symbol_)
        ERC20Permit(name_)
    {
        for (uint256 i = 0; i < grants.length; ++i) {
            _mint(grants[i].to, grants[i].amount);
        }
    }
}
