// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IERC20Metadata} from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Metadata.sol";
import {Bytes} from "@openzeppelin/contracts/utils/Bytes.sol";

import {AndeTokenFactory} from "../../src/bridge/AndeTokenFactory.sol";
import {AndeTokenGate} from "../../src/bridge/AndeTokenGate.sol";
import {TokenMetadata} from "../../src/libraries/TokenMetadata.sol";
import {BridgeFixture} from "../utils/BridgeFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @title CostlyToken
/// @notice A token whose metadata needs most of the gas that the factory allows.
contract CostlyToken {
    /// @dev Whether it rejects a call with too little gas at once, which leaves that gas to the caller.
    bool private immutable IS_THRIFTY;

    constructor(bool isThrifty) {
        IS_THRIFTY = isThrifty;
    }

    function name() external view returns (string memory) {
        _work();
        return "Costly";
    }

    function decimals() external view returns (uint8) {
        _work();
        return 6;
    }

    function _work() private view {
        uint256 start = gasleft();
        require(!IS_THRIFTY || start > 195_000);
        while (!IS_THRIFTY && start - gasleft() < 190_000) {}
    }
}

/// @title TokenMetadataTest
/// @notice Tokens whose `name`, `symbol` and `decimals` are missing, malformed or hostile.
contract TokenMetadataTest is BridgeFixture {
    address private constant ODD = address(0x0DD);

    function setUp() external {
        deployBridge();
        deployTokenPair();
        VM.etch(ODD, hex"00");
    }

    /// @dev Lets all functions of the odd token give this response, and reads it as a text.
    function _textOf(bytes memory response) private returns (bytes memory) {
        VM.mockCall(ODD, "", response);
        return bytes(TokenMetadata.text(ODD, IERC20Metadata.name.selector));
    }

    function _decimalsOf(bytes memory response) private returns (uint8) {
        VM.mockCall(ODD, "", response);
        return TokenMetadata.decimals(ODD);
    }

    function _assertText(bytes memory response, bytes memory expected, string memory what) private {
        assertEq(keccak256(_textOf(response)), keccak256(expected), what);
    }

    /// @dev The reference model decodes code points, where the library compares ranges of bytes.
    /// @return valid The length of the longest beginning that is valid UTF-8.
    function _validLength(bytes memory text) private pure returns (uint256 valid) {
        uint24[5] memory least = [0, 0, 0x80, 0x800, 0x10000];
        while (valid < text.length) {
            uint256 point = uint8(text[valid]);
            uint256 size = 0;
            while (point & (uint256(0x80) >> size) != 0) ++size;
            if (size == 1 || size > 4) return valid;
            point &= uint256(0x7f) >> size;
            for (uint256 i = 1; i < size; ++i) {
                if (valid + i >= text.length || uint8(text[valid + i]) >> 6 != 2) return valid;
                point = point << 6 | uint8(text[valid + i]) & 0x3f;
            }
            if (point < least[size] || point > 0x10ffff || (point >= 0xd800 && point <= 0xdfff)) return valid;
            valid += size == 0 ? 1 : size;
        }
    }

    function _assertCutLikeTheModel(bytes memory text) private {
        _assertText(abi.encode(text), Bytes.slice(text, 0, _validLength(Bytes.slice(text, 0, 64))), "the model's text");
    }

    /// R157.
    function test_tokenThatBurnsGasRevertsOrReturnsMuch_getsAPair() external {
        bytes[7] memory codes = [
            bytes(hex"fe"), // INVALID
            hex"5b5f56", // an endless loop
            hex"5f5ffd", // a revert without data
            hex"00", // no response
            hex"60015f55", // a write to storage
            hex"620445c05ffd", // a revert with 280,000 bytes
            hex"5f195f52620445c05ff3" // a response of 280,000 bytes that starts with the largest word
        ];
        for (uint160 i = 0; i < codes.length; ++i) {
            address odd = address(uint160(ODD) + i);
            VM.etch(odd, codes[i]);
            uint256 before = gasleft();
            tokenFactory.createPair(IERC20Metadata(odd));
            assertLe(before - gasleft(), 5_000_000, "the pair's transaction fits into a block");
            AndeTokenGate paired = deployTokenGate(odd);
            assertEq(bytes(paired.name()).length + bytes(paired.symbol()).length, 0, "no texts");
            assertEq(paired.decimals(), 18, "the usual decimals");
        }
    }

    /// R157.
    function test_decimals_areEighteenUnlessTheyFitAByte() external {
        assertEq(_decimalsOf(abi.encode(0)), 0, "zero");
        assertEq(_decimalsOf(abi.encode(255)), 255, "the largest");
        assertEq(_decimalsOf(abi.encode(6, 7)), 6, "with a second word");
        assertEq(_decimalsOf(abi.encode(256)), 18, "too large");
        assertEq(_decimalsOf(new bytes(31)), 18, "less than a word");
    }

    /// R157.
    function test_malformedResponses_giveWhatTheyHold() external {
        _assertText("short", "", "less than a word");
        _assertText(abi.encode(bytes32("MKR")), "MKR", "a padded word");
        _assertText("A word that is filled to its end", "A word that is filled to its end", "a full word");
        _assertText(abi.encode(type(uint256).max, 3, bytes32("abc")), "", "the largest offset");
        _assertText(abi.encode(65, 3, bytes32("abc")), "", "an offset that leaves no length");
        _assertText(abi.encode(64, 0, 3, bytes32("abc")), "abc", "an unusual offset");
        _assertText(abi.encode(32, 3), "", "a length without data");
        _assertText(bytes.concat(abi.encode(32, type(uint256).max), "abc"), "abc", "the largest length");
        _assertText(abi.encode(new bytes(50_000)), new bytes(64), "a long text");
    }

    /// R157.
    function test_text_isCutBeforeACharacterThatDoesNotFit() external {
        bytes[4] memory characters = [bytes("a"), bytes(unicode"é"), bytes(unicode"€"), bytes(unicode"𝄞")];
        for (uint256 size = 1; size <= 4; ++size) {
            for (uint256 before = 60; before <= 64; ++before) {
                bytes memory text = bytes.concat(new bytes(before), characters[size - 1]);
                _assertText(abi.encode(text), before + size <= 64 ? text : new bytes(before), "at the 64th byte");
            }
        }
        _assertText(bytes.concat("Thirty-one bytes, then a half: ", hex"c3"), "Thirty-one bytes, then a half: ", "word");
    }

    /// R157.
    function test_text_endsAtEveryKindOfIllFormedCharacter() external {
        bytes memory firsts = hex"7f80bfc0c1c2dfe0e1ecedeeeff0f1f3f4f5f8ff";
        bytes memory seconds_ = hex"7f808f909fa0bfc0";
        bytes2[5] memory tails = [bytes2(0x8080), 0xbfbf, 0x7f80, 0xc080, 0x80c0];
        for (uint256 i = 0; i < firsts.length * seconds_.length; ++i) {
            for (uint256 j = 0; j < tails.length; ++j) {
                _assertCutLikeTheModel(bytes.concat("a", firsts[i / 8], seconds_[i % 8], tails[j], "z"));
            }
        }
    }

    /// R157.
    function testFuzz_text_isTheLongestValidBeginning(uint8 length, uint8 position, bytes1 damage) external {
        bytes memory text = bytes(unicode"aé€𝄞bñ中😀cß한𐍈dø₿🜚eü√𝔸fç♥🚀gåあ𠀀");
        text[position % text.length] = damage;
        _assertCutLikeTheModel(Bytes.slice(text, 0, length));
    }

    /// R157.
    function testFuzz_anyResponse_givesValidText(uint8 offset, uint8 length, bytes memory rest) external {
        bytes[3] memory responses =
            [rest, bytes.concat(abi.encode(offset, length), rest), bytes.concat(abi.encode(32, length), rest)];
        for (uint256 i = 0; i < responses.length; ++i) {
            bytes memory text = _textOf(responses[i]);
            assertLe(text.length, 64, "short");
            assertEq(_validLength(text), text.length, "valid UTF-8");
        }
    }

    /// R157.
    function testFuzz_lowGas_cannotChangeTheMetadata(uint256 gas, bool isThrifty) external {
        IERC20Metadata costly = IERC20Metadata(address(new CostlyToken(isThrifty)));
        bytes memory input = abi.encodeCall(AndeTokenFactory.createPair, (costly));
        // The first gas limit that creates the pair is the one that leaves the least for the token.
        bool ok;
        for (gas = bound(gas, 100_000, 150_000); !ok; gas += 50_000) {
            assertLe(gas, 5_000_000, "enough gas creates the pair");
            (ok,) = address(tokenFactory).call{gas: gas}(input);
        }
        AndeTokenGate paired = deployTokenGate(address(costly));
        assertEq(keccak256(bytes(paired.name())), keccak256("Costly"), "name");
        assertEq(paired.decimals(), 6, "decimals");
    }
}
