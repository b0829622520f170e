// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {BeaconProxy} from "@openzeppelin/contracts/proxy/beacon/BeaconProxy.sol";
import {UpgradeableBeacon} from "@openzeppelin/contracts/proxy/beacon/UpgradeableBeacon.sol";
import {IERC20Metadata} from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Metadata.sol";

import {AlreadyRegistered, ParamOutOfBounds} from "../consensus/AndeErrors.sol";
import {PartLib} from "../libraries/PartLib.sol";
import {TokenMetadata} from "../libraries/TokenMetadata.sol";
import {AndeBridge} from "./AndeBridge.sol";
import {AndeTokenBridge} from "./AndeTokenBridge.sol";
import {AndeTokenGate} from "./AndeTokenGate.sol";
import {TOKEN_BEACON} from "./Message.sol";

/// @title AndeTokenFactory
/// @notice Creates the one canonical pair of `AndeTokenBridge` and `AndeTokenGate` for each L1 token.
/// @dev The pair's rollup contract has a CREATE2 address of the deterministic deployer, so only the right code can ever be
///      there. Anyone deploys it by sending `gateDeployment` to that deployer. Until then deposits wait for `retry`.
contract AndeTokenFactory {
    /// @notice The contracts of a token.
    /// @param tokenBridge The contract that locks the token on L1.
    /// @param tokenGate The token on the rollup.
    struct Pair {
        address tokenBridge;
        address tokenGate;
    }

    AndeBridge private immutable BRIDGE;
    UpgradeableBeacon private immutable BEACON;

    /// @notice The tokens that have a pair, in the order of creation.
    IERC20Metadata[] public tokens;
    /// @notice The pair of a token, or zeros.
    mapping(IERC20Metadata token => Pair) public pairOf;
    mapping(IERC20Metadata token => bytes) private _gateInitializers;

    /// @notice A pair was created.
    event PairCreated(IERC20Metadata indexed token, address tokenBridge, address tokenGate);

    /// @param bridge_ The bridge that carries the pairs' messages.
    /// @param tokenBridgeCode The implementation of `AndeTokenBridge`, which the bridge's admin can replace.
    constructor(AndeBridge bridge_, address tokenBridgeCode) {
        BEACON = new UpgradeableBeacon(tokenBridgeCode, bridge_.admin());
        BRIDGE = bridge_;
    }

    /// @notice Creates a token's pair with the token's own name, symbol and decimals. Anyone may call, once per token.
    /// @dev The factory does not vouch for the token. A token without `decimals()` gets 18 on the rollup.
    /// @param token An ERC-20 token.
    /// @return pair The new pair.
    function createPair(IERC20Metadata token) external returns (Pair memory pair) {
        require(address(token).code.length != 0, ParamOutOfBounds("token", 1, 0));
        require(pairOf[token].tokenBridge == address(0), AlreadyRegistered(address(token)));

        pair.tokenBridge = address(new BeaconProxy(address(BEACON), ""));
        _gateInitializers[token] = abi.encodeWithSelector(
            AndeTokenGate.initialize.selector,
            TokenMetadata.text(address(token), token.name.selector),
            TokenMetadata.text(address(token), token.symbol.selector),
            TokenMetadata.decimals(address(token)),
            pair.tokenBridge
        );
        pair.tokenGate = PartLib.place(_gateInitcode(token));
        pairOf[token] = pair;
        tokens.push(token);
        emit PairCreated(token, pair.tokenBridge, pair.tokenGate);
        AndeTokenBridge(pair.tokenBridge).initialize(BRIDGE, token, pair.tokenGate);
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

    /// @notice The beacon that names the code of all pairs on L1.
    function beacon() external view returns (UpgradeableBeacon) {
        return BEACON;
    }

    function _gateInitcode(IERC20Metadata token) private view returns (bytes memory) {
        return bytes.concat(type(BeaconProxy).creationCode, abi.encode(TOKEN_BEACON, _gateInitializers[token]));
    }
}
