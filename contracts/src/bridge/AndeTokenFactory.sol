// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IERC20Metadata} from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Metadata.sol";
import {Bytes} from "@openzeppelin/contracts/utils/Bytes.sol";
import {RLP} from "@openzeppelin/contracts/utils/RLP.sol";

import {AlreadyRegistered, ParamOutOfBounds} from "../consensus/AndeErrors.sol";
import {CodeStoreLib} from "../libraries/CodeStoreLib.sol";
import {PartLib} from "../libraries/PartLib.sol";
import {AndeBridge} from "./AndeBridge.sol";
import {AndeTokenBridge} from "./AndeTokenBridge.sol";
import {AndeTokenGate} from "./AndeTokenGate.sol";

/// @title AndeTokenFactory
/// @notice Creates the one canonical pair of `AndeTokenBridge` and `AndeTokenGate` for each L1 token.
/// @dev The pair's rollup contract has a CREATE2 address of the deterministic deployer, so only the right code can ever be
///      there. Anyone deploys it by sending `gateDeployment` to that deployer. Until then deposits wait for `retry`.
contract AndeTokenFactory {
    using RLP for RLP.Encoder;

    /// @notice The contracts of a token.
    /// @param tokenBridge The contract that locks the token on L1.
    /// @param tokenGate The token on the rollup.
    struct Pair {
        address tokenBridge;
        address tokenGate;
    }

    uint256 private constant MAX_DECIMALS = 36;
    /// @dev Longer names and symbols are cut.
    uint256 private constant MAX_TEXT = 64;

    AndeBridge private immutable BRIDGE;
    /// @dev Holds the creation code of `AndeTokenGate`, which does not fit into this contract.
    address private immutable GATE_CODE;

    /// @notice The tokens that have a pair, in the order of creation.
    IERC20Metadata[] public tokens;
    /// @notice The pair of a token, or zeros.
    mapping(IERC20Metadata token => Pair) public pairOf;
    mapping(IERC20Metadata token => bytes) private _gateArguments;

    /// @notice A pair was created.
    event PairCreated(IERC20Metadata indexed token, address tokenBridge, address tokenGate);

    /// @param bridge_ The bridge that carries the pairs' messages.
    constructor(AndeBridge bridge_) {
        (BRIDGE, GATE_CODE) = (bridge_, CodeStoreLib.write(type(AndeTokenGate).creationCode));
    }

    /// @notice Creates a token's pair with the token's own name, symbol and decimals. Anyone may call, once per token.
    /// @dev The floor of the pair's daily limit is one whole token. The factory does not vouch for the token itself.
    /// @param token An ERC-20 token that has `decimals()`, with at most 36.
    /// @return pair The new pair.
    function createPair(IERC20Metadata token) external returns (Pair memory pair) {
        uint8 decimals = token.decimals();
        require(decimals <= MAX_DECIMALS, ParamOutOfBounds("decimals", 0, MAX_DECIMALS));
        require(pairOf[token].tokenBridge == address(0), AlreadyRegistered(address(token)));

        // Each contract names the other, so the L1 address is predicted. Nonce 1 created `GATE_CODE`.
        bytes memory creation = RLP.encoder().push(address(this)).push(tokens.length + 2).encode();
        pair.tokenBridge = address(uint160(uint256(keccak256(creation))));
        _gateArguments[token] = abi.encode(
            _text(token, token.name.selector), _text(token, token.symbol.selector), decimals, pair.tokenBridge
        );
        pair.tokenGate = PartLib.place(_gateInitcode(token));
        pairOf[token] = pair;
        tokens.push(token);
        emit PairCreated(token, pair.tokenBridge, pair.tokenGate);
        assert(address(new AndeTokenBridge(BRIDGE, token, pair.tokenGate, 10 ** decimals)) == pair.tokenBridge);
    }

    /// @notice The transaction that deploys a pair's contract on the rollup.
    /// @param token A token that has a pair.
    /// @return to The deterministic deployer.
    /// @return input The transaction's input.
    function gateDeployment(IERC20Metadata token) external view returns (address to, bytes memory input) {
        require(pairOf[token].tokenBridge != address(0), ParamOutOfBounds("token", 1, 0));
        return (PartLib.FACTORY, bytes.concat(bytes32(0), _gateInitcode(token)));
    }

    /// @notice The number of `tokens`.
    function tokenCount() external view returns (uint256) {
        return tokens.length;
    }

    /// @notice The bridge that carries the pairs' messages.
    function bridge() external view returns (AndeBridge) {
        return BRIDGE;
    }

    function _gateInitcode(IERC20Metadata token) private view returns (bytes memory) {
        return bytes.concat(Bytes.slice(GATE_CODE.code, CodeStoreLib.DATA_OFFSET), _gateArguments[token]);
    }

    /// @dev Reads a name or symbol. Both are optional in ERC-20, and some old tokens return `bytes32`.
    function _text(IERC20Metadata token, bytes4 selector) private view returns (bytes memory text) {
        (bool ok, bytes memory response) = address(token).staticcall(abi.encodePacked(selector));
        if (!ok || response.length < 32) return text;
        if (response.length == 32) return Bytes.slice(response, 0, Bytes.indexOf(response, 0x00));
        return Bytes.slice(abi.decode(response, (bytes)), 0, MAX_TEXT);
    }
}
