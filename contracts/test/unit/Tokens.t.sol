// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {BridgeFungible} from "@openzeppelin/contracts/crosschain/bridges/abstract/BridgeFungible.sol";
import {IERC20Metadata} from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Metadata.sol";
import {InteroperableAddress} from "@openzeppelin/contracts/utils/draft-InteroperableAddress.sol";

import {BridgeTerms} from "../../src/bridge/AndeBridge.sol";
import {AndeTokenBridge} from "../../src/bridge/AndeTokenBridge.sol";
import {AndeTokenFactory} from "../../src/bridge/AndeTokenFactory.sol";
import {BadMessage, CapReached, Message} from "../../src/bridge/Message.sol";
import {TokenTransfer} from "../../src/bridge/TokenTransfer.sol";
import {
    AlreadyRegistered,
    ParamOutOfBounds,
    TransferAmountMismatch,
    Unauthorized
} from "../../src/consensus/AndeErrors.sol";
import {BridgeFixture} from "../utils/BridgeFixture.sol";
import {FeeToken} from "../utils/FeeToken.sol";
import {VM} from "../utils/Vm.sol";

/// @title TokensTest
/// @notice Token pairs and their factory.
contract TokensTest is BridgeFixture {
    function setUp() external {
        deployBridge();
        deployTokenPair();
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 1000e18);
        deliver();
    }

    /// R122.
    function test_tokens_goBothWays_andNobodySpeaksForTheirGate() external {
        VM.prank(INSIDE);
        tokenGate.withdraw(OUTSIDE, 150e18);
        assertEq(tokenGate.totalSupply(), 850e18, "minted and burnt");
        readLogs();
        bytes memory to = InteroperableAddress.formatEvmV1(block.chainid, address(tokenBridge));
        (bytes memory payload, uint256 rollup) = (withdrawals[0].payload, coordinator.l2ChainId());
        gate.sendMessage(to, payload, new bytes[](0));
        uint64 index = settle();
        assertTrue(refusal(claiming(1, index)) != 0, "a stranger's message");
        claim(0, index);
        assertEq(token.balanceOf(OUTSIDE), 150e18, "unlocked");
        assertEq(token.balanceOf(address(tokenBridge)), 850e18, "still locked");
        VM.expectRevert();
        tokenBridge.receiveMessage(0, InteroperableAddress.formatEvmV1(rollup, address(tokenGate)), payload);
    }

    /// R122.
    function test_tokens_thatKeepAFee_areRefused() external {
        FeeToken odd = new FeeToken();
        (tokenBridge,) = createPair(address(odd));
        odd.mint(address(this), 100);
        odd.approve(address(tokenBridge), 100);
        VM.expectRevert(abi.encodeWithSelector(TransferAmountMismatch.selector, 99, 100));
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 100);
    }

    /// R122.
    function test_tokens_areUnlockedOnlyForAnAddressOfTwentyBytes() external {
        bytes memory payload = abi.encode("", abi.encode(OUTSIDE), 1);
        Message memory forged = Message(0, address(tokenGate), address(tokenBridge), 0, payload);
        uint64 index = record(post(forged.leaf()));
        pass(DAY);
        assertEq(refusal(stealing(forged, index)), BadMessage.selector, "an address of 32 bytes");
    }

    /// R112.
    function test_tokenCap_startsAtZero_andLimitsOnlyItsToken() external {
        BridgeTerms memory terms = bridgeTerms();
        terms.capsTokens = true;
        bridge = newBridge(terms, committee());
        deployTokenPair();
        VM.expectRevert(abi.encodeWithSelector(CapReached.selector, 0));
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 1);
        bytes memory raising = abi.encodeCall(bridge.setCap, (address(token), 100));
        assertEq(errorAs(GUARDIAN, address(bridge), raising), Unauthorized.selector, "the guardian");
        assertEq(refusal(raising), 0, "the owner");
        assertTrue(bridge.cap() == CAP && bridge.tokenCap(USER) == 0, "the other caps");
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 60);
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 40);
        VM.expectRevert(abi.encodeWithSelector(CapReached.selector, 100));
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 1);
    }

    /// R112.
    function test_tokenCap_isUnlimited_onABridgeThatDoesNotCapTokens() external {
        assertEq(bridge.tokenCap(address(token)), type(uint256).max, "unlimited");
        VM.expectRevert(abi.encodeWithSelector(ParamOutOfBounds.selector, bytes32("token"), 0, 0));
        bridge.setCap(address(token), 1);
    }

    /// @dev Recipients on a chain that tokens cannot reach: zero, an address of 32 bytes, and one on another chain.
    function _unreachable(uint256 chainId) private pure returns (bytes[3] memory) {
        (bytes2 kind, bytes memory chain,) = InteroperableAddress.parseV1(InteroperableAddress.formatEvmV1(chainId));
        return [
            InteroperableAddress.formatEvmV1(chainId, address(0)),
            InteroperableAddress.formatV1(kind, chain, abi.encode(OUTSIDE)),
            InteroperableAddress.formatEvmV1(chainId + 1, OUTSIDE)
        ];
    }

    /// R155.
    function test_G13_crosschainTransfer_hasTheChecksOfDepositAndWithdraw() external {
        uint256 rollup = coordinator.l2ChainId();
        for (uint256 i = 0; i < 3; ++i) {
            VM.prank(INSIDE);
            VM.expectRevert(BadMessage.selector);
            tokenGate.crosschainTransfer(_unreachable(block.chainid)[i], 1);
            VM.expectRevert(BadMessage.selector);
            tokenBridge.crosschainTransfer{value: 0.001 ether}(_unreachable(rollup)[i], 1);
        }
        VM.expectRevert(BadMessage.selector);
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 0);
        VM.expectRevert(BridgeFungible.CrosschainFungibleEmptyAddress.selector);
        tokenBridge.crosschainTransfer(InteroperableAddress.formatEvmV1(rollup), 1);
        tokenBridge.crosschainTransfer{value: 0.001 ether}(InteroperableAddress.formatEvmV1(rollup, USER), 3);
        deliver();
        assertEq(tokenGate.balanceOf(USER), 3, "a deposit");
    }

    function _answer(address callee, bytes4 selector, bytes memory response) private {
        VM.mockCall(callee, abi.encodePacked(selector), response);
    }

    /// R157.
    function test_factory_createsOnePairPerContract() external {
        assertEq(keccak256(bytes(tokenGate.name())), keccak256(bytes(token.name())), "name");
        assertEq(keccak256(bytes(tokenGate.symbol())), keccak256(bytes(token.symbol())), "symbol");
        assertEq(address(tokenFactory.bridge()), address(bridge), "bridge");
        assertEq(address(tokenBridge.token()), address(token), "token");
        assertEq(tokenBridge.tokenGate(), address(tokenGate), "gate");
        VM.expectRevert(abi.encodeWithSelector(AlreadyRegistered.selector, token));
        tokenFactory.createPair(token);
        bytes memory noToken = abi.encodeWithSelector(ParamOutOfBounds.selector, bytes32("token"), 1, 0);
        VM.expectRevert(noToken);
        tokenFactory.createPair(IERC20Metadata(USER));
        VM.expectRevert(noToken);
        tokenFactory.gateDeployment(IERC20Metadata(USER));

        VM.etch(USER, hex"fe");
        _answer(USER, IERC20Metadata.decimals.selector, abi.encode(77));
        _answer(USER, IERC20Metadata.symbol.selector, abi.encode(bytes32("MKR")));
        (, tokenGate) = createPair(USER);
        assertEq(keccak256(bytes(tokenGate.symbol())), keccak256("MKR"), "a bytes32 symbol");
        assertTrue(bytes(tokenGate.name()).length == 0 && tokenGate.decimals() == 77, "no name");
        assertTrue(tokenFactory.tokenCount() == 2 && address(tokenFactory.tokens(1)) == USER, "listed");
    }

    /// R114, R157.
    function test_deposit_waitsUntilThePairIsDeployedOnTheRollup() external {
        tokenFactory = new AndeTokenFactory(bridge, tokenFactory.beacon().implementation());
        AndeTokenFactory.Pair memory pair = tokenFactory.createPair(token);
        token.approve(pair.tokenBridge, 5);
        AndeTokenBridge(pair.tokenBridge).deposit{value: 0.001 ether}(USER, 5);
        deliver();
        assertEq(gate.undelivered(), 1, "waits");
        tokenGate = deployTokenGate(address(token));
        gate.retry(Message(1, pair.tokenBridge, pair.tokenGate, 0, TokenTransfer.encode(address(this), USER, 5)));
        assertEq(tokenGate.balanceOf(USER), 5, "minted");
    }

    /// R157.
    function test_bridge_publishesItsFactory() external {
        BridgeTerms memory terms = bridgeTerms();
        terms.tokenFactory = address(tokenFactory);
        assertEq(newBridge(terms, committee()).tokenFactory(), address(tokenFactory), "the factory");
    }
}
