// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {BridgeFungible} from "@openzeppelin/contracts/crosschain/bridges/abstract/BridgeFungible.sol";
import {IERC20Metadata} from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Metadata.sol";
import {InteroperableAddress} from "@openzeppelin/contracts/utils/draft-InteroperableAddress.sol";

import {AndeBridge} from "../../src/bridge/AndeBridge.sol";
import {AndeTokenBridge} from "../../src/bridge/AndeTokenBridge.sol";
import {AndeTokenFactory} from "../../src/bridge/AndeTokenFactory.sol";
import {AndeTokenGate} from "../../src/bridge/AndeTokenGate.sol";
import {BadMessage, BridgeMoved, BridgePaused, Message} from "../../src/bridge/Message.sol";
import {AlreadyRegistered, ParamOutOfBounds, TransferAmountMismatch} from "../../src/consensus/AndeErrors.sol";
import {BridgeFixture} from "../utils/BridgeFixture.sol";
import {FeeToken} from "../utils/FeeToken.sol";
import {Successor} from "../utils/Successor.sol";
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

    function _takeOver() private returns (Successor next) {
        next = new Successor(address(bridge));
        bridge.setSuccessor(address(next));
        pass(60 days);
        bridge.move();
    }

    /// R122.
    function test_tokens_goBothWays_andNobodySpeaksForTheirGate() external {
        VM.prank(INSIDE);
        tokenGate.withdraw(OUTSIDE, 150e18);
        assertEq(tokenGate.totalSupply(), 850e18, "minted and burnt");
        readLogs();
        bytes memory to = InteroperableAddress.formatEvmV1(block.chainid, address(tokenBridge));
        gate.sendMessage(to, withdrawals[0].payload, new bytes[](0));
        uint64 index = settle();
        assertTrue(refusal(claiming(1, index)) != 0, "a stranger's message");
        claim(0, index);
        assertEq(token.balanceOf(OUTSIDE), 100e18, "a tenth");
        pause();
        pass(DAY);
        VM.expectRevert(abi.encodeWithSelector(BridgePaused.selector, clock + 6 days));
        tokenBridge.collect(OUTSIDE);
        bridge.unpause();
        tokenBridge.collect(OUTSIDE);
        assertEq(token.balanceOf(OUTSIDE), 150e18, "the rest");
    }

    /// R122.
    function test_tokens_thatAreOwed_comeBeforeTheSuccessor() external {
        VM.prank(INSIDE);
        tokenGate.withdraw(OUTSIDE, 190e18);
        claim(0, settle());
        address next = address(_takeOver());
        bytes memory payload = abi.encode("", abi.encodePacked(next), 900e18);
        VM.prank(next);
        bridge.handOn(Message(0, address(tokenGate), address(tokenBridge), 0, payload));
        tokenBridge.collect(OUTSIDE);
        assertEq(token.balanceOf(OUTSIDE), 190e18, "the debt");
        payload = abi.encode("", abi.encode(next), 1);
        VM.prank(next);
        VM.expectRevert(BadMessage.selector);
        bridge.handOn(Message(0, address(tokenGate), address(tokenBridge), 0, payload));
    }

    /// R122.
    function test_tokens_thatKeepAFee_areRefused() external {
        FeeToken odd = new FeeToken();
        tokenBridge = new AndeTokenBridge(bridge, odd, INSIDE, 1);
        odd.mint(address(this), 100);
        odd.approve(address(tokenBridge), 100);
        VM.expectRevert(abi.encodeWithSelector(TransferAmountMismatch.selector, 99, 100));
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 100);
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

    /// R156.
    function test_G13_successor_canKeepTokenDepositsGoing() external {
        Successor next = _takeOver();
        VM.expectRevert(abi.encodeWithSelector(BridgeMoved.selector, next));
        tokenBridge.deposit{value: 0.001 ether}(USER, 3);
        next.behave(false, true);
        tokenBridge.deposit{value: 0.001 ether}(USER, 3);
        deliver();
        assertEq(tokenGate.balanceOf(USER), 3, "arrived");
    }

    function _createPair(AndeTokenFactory factory, address of_) private returns (AndeTokenBridge, AndeTokenGate) {
        AndeTokenFactory.Pair memory pair = factory.createPair(IERC20Metadata(of_));
        (address deployer, bytes memory input) = factory.gateDeployment(IERC20Metadata(of_));
        (bool ok,) = deployer.call(input);
        assertTrue(ok && pair.tokenGate.code.length != 0, "deployed at the predicted address");
        return (AndeTokenBridge(pair.tokenBridge), AndeTokenGate(pair.tokenGate));
    }

    function _answer(address callee, bytes4 selector, bytes memory response) private {
        VM.mockCall(callee, abi.encodePacked(selector), response);
    }

    /// R157.
    function test_factory_createsOneWorkingPairPerToken() external {
        AndeTokenFactory factory = new AndeTokenFactory(bridge);
        AndeBridge naming = new AndeBridge(address(consensus), DAY, 1, committee(), address(factory));
        assertEq(naming.tokenFactory(), address(factory), "a bridge publishes its factory");
        VM.expectRevert(abi.encodeWithSelector(ParamOutOfBounds.selector, bytes32("token"), 1, 0));
        factory.gateDeployment(token);
        (tokenBridge, tokenGate) = _createPair(factory, address(token));
        assertEq(keccak256(bytes(tokenGate.name())), keccak256(bytes(token.name())), "name");
        assertEq(tokenBridge.leftToday(), 1e18, "the floor is one token");
        assertEq(address(factory.bridge()), address(bridge), "bridge");
        assertEq(address(tokenBridge.token()), address(token), "token");
        token.approve(address(tokenBridge), 5);
        tokenBridge.deposit{value: 0.001 ether}(INSIDE, 5);
        deliver();
        VM.prank(INSIDE);
        tokenGate.withdraw(OUTSIDE, 5);
        claim(0, settle());
        assertEq(token.balanceOf(OUTSIDE), 5, "there and back");
        VM.expectRevert(abi.encodeWithSelector(AlreadyRegistered.selector, token));
        factory.createPair(token);

        address odd = address(new Successor(USER));
        _answer(odd, IERC20Metadata.decimals.selector, abi.encode(37));
        VM.expectRevert(abi.encodeWithSelector(ParamOutOfBounds.selector, bytes32("decimals"), 0, 36));
        factory.createPair(IERC20Metadata(odd));
        _answer(odd, IERC20Metadata.decimals.selector, abi.encode(6));
        _answer(odd, IERC20Metadata.symbol.selector, abi.encode(bytes32("MKR")));
        (, tokenGate) = _createPair(factory, odd);
        assertEq(keccak256(bytes(tokenGate.symbol())), keccak256("MKR"), "a bytes32 symbol");
        assertTrue(bytes(tokenGate.name()).length == 0 && tokenGate.decimals() == 6, "no name");
        assertTrue(factory.tokenCount() == 2 && address(factory.tokens(1)) == odd, "listed");
    }
}
