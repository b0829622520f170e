// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IERC20Metadata} from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Metadata.sol";
import {Bytes} from "@openzeppelin/contracts/utils/Bytes.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

/// @title TokenMetadata
/// @notice Reads the optional functions of an ERC-20 token. No response of the token makes these functions revert.
library TokenMetadata {
    /// @dev Tokens of old compilers burn all gas in a function that they lack. A caller cannot starve these calls to get
    ///      other metadata, because the 64th of the gas that it would keep creates no pair.
    uint256 private constant CALL_GAS = 200_000;
    uint256 private constant MAX_TEXT = 64;
    uint8 private constant USUAL_DECIMALS = 18;

    /// @notice The token's decimals, or 18 if it names none.
    function decimals(address token) internal view returns (uint8) {
        bytes memory response = _ask(token, IERC20Metadata.decimals.selector);
        return
            response.length >= 32 && _word(response, 0) <= type(uint8).max ? uint8(_word(response, 0)) : USUAL_DECIMALS;
    }

    /// @notice The longest beginning of a name or symbol that is valid UTF-8 and has at most 64 bytes.
    /// @dev Some old tokens return `bytes32`.
    function text(address token, bytes4 selector) internal view returns (string memory) {
        bytes memory response = _ask(token, selector);
        bytes memory raw;
        if (response.length == 32) {
            raw = Bytes.slice(response, 0, Bytes.indexOf(response, 0x00));
        } else if (response.length > 32 && _word(response, 0) <= response.length - 32) {
            uint256 start = _word(response, 0) + 32;
            raw = Bytes.slice(response, start, start + Math.min(_word(response, start - 32), MAX_TEXT));
        }
        uint256 valid = 0;
        for (uint256 size = _characterAt(raw, 0); size != 0; size = _characterAt(raw, valid)) {
            valid += size;
        }
        return string(Bytes.slice(raw, 0, valid));
    }

    function _ask(address token, bytes4 selector) private view returns (bytes memory) {
        (bool ok, bytes memory response) = token.staticcall{gas: CALL_GAS}(abi.encodePacked(selector));
        return ok ? response : bytes("");
    }

    function _word(bytes memory data, uint256 offset) private pure returns (uint256) {
        return uint256(bytes32(Bytes.slice(data, offset, offset + 32)));
    }

    /// @dev The size of the character at `offset`, or 0 if there is no well-formed one (RFC 3629, section 4).
    function _characterAt(bytes memory data, uint256 offset) private pure returns (uint256 size) {
        if (offset == data.length) return 0;
        bytes1 first = data[offset];
        size = first < 0x80 ? 1 : first < 0xc2 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : first < 0xf5 ? 4 : 0;
        if (offset + size > data.length) return 0;
        uint8 low = first == 0xe0 ? 0xa0 : first == 0xf0 ? 0x90 : 0x80;
        uint8 high = first == 0xed ? 0x9f : first == 0xf4 ? 0x8f : 0xbf;
        for (uint256 i = 1; i < size; ++i) {
            if (uint8(data[offset + i]) < low || uint8(data[offset + i]) > high) return 0;
            (low, high) = (0x80, 0xbf);
        }
    }
}
