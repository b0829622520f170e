// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {SponsorFixture} from "../utils/SponsorFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @title SponsorHandler
/// @notice Validators who sign any proof, call the sponsor themselves and collect the queue's fees. It keeps its own books.
contract SponsorHandler is SponsorFixture {
    mapping(uint64 nonce => bool) private _isPaid;
    mapping(uint256 day => uint256) private _spent;
    uint256 private _pot = POT;
    uint256 private _fees;
    /// @dev The surcharges, and the base fee of the gas that L1 cannot refund.
    uint256 private _costs;

    constructor() {
        setTime(clock);
        launchWith(4);
        deploySponsor();
    }

    function act_force(uint8 seed, uint256 baseFee) external {
        uint64 nonce = seed % 24;
        baseFee = bound(baseFee, 0, 0.3 gwei);
        VM.fee(baseFee);
        (,,, uint256 fee) = coordinator.forcedState();
        bytes memory input = abi.encodeCall(sponsor.force, (proofOf(nonce)));
        VM.deal(USER, MAX_FEE);
        VM.prank(USER, USER);
        uint256 gas = gasleft();
        (bool ok,) = address(sponsor).call{value: MAX_FEE}(input);
        gas -= gasleft();
        assertTrue(ok == (!_isPaid[nonce] && fee <= _available()), "it pays exactly when the rules allow it");
        if (!ok) return;
        uint256 surcharge = MAX_FEE - USER.balance;
        _isPaid[nonce] = true;
        _spent[clock / DAY] += fee;
        _fees += fee;
        _pot = _pot + surcharge - fee;
        _costs += surcharge + gas * 4 / 5 * baseFee;
    }

    function act_wait(uint256 time) external {
        consumeQueue();
        pass(bound(time, 1, DAY));
    }

    function act_setPot(uint256 amount) external {
        sponsor.withdraw(RELAY, _pot);
        _pot = bound(amount, 0, 2 * DAILY_LIMIT);
        VM.prank(RELAY);
        VM.deal(RELAY, _pot);
        (bool ok,) = address(sponsor).call{value: _pot}("");
        assertTrue(ok, "funded");
    }

    function check() external view {
        assertEq(address(sponsor).balance, _pot, "pot");
        assertEq(address(coordinator).balance, _fees, "the coordinator gets the fees and nothing else");
        assertEq(sponsor.available(), _available(), "available");
        assertLe(coordinator.feesOf(VM.addr(key(1))), _costs, "no profit");
    }

    function _available() private view returns (uint256) {
        return Math.min(_pot, DAILY_LIMIT - _spent[clock / DAY]);
    }
}

contract SponsorInvariantTest {
    SponsorHandler private handler;

    function setUp() external {
        handler = new SponsorHandler();
    }

    function targetContracts() external view returns (address[] memory targets) {
        targets = new address[](1);
        targets[0] = address(handler);
    }

    /// R189, R190, R191, R192, R193.
    function invariant_thePotKeepsItsLimitsAndValidatorsGainNothing() external view {
        handler.check();
    }
}
