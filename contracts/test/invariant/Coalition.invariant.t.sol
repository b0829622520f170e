// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {TestBase} from "../utils/TestBase.sol";
import {VM} from "../utils/Vm.sol";
import {CoalitionHandler} from "./CoalitionHandler.sol";

/// @title CoalitionInvariants
/// @notice No history gives a quorum to a coalition that lacks the stake for one.
contract CoalitionInvariants is TestBase {
    struct FuzzSelector {
        address addr;
        bytes4[] selectors;
    }

    CoalitionHandler private handler;

    function setUp() external {
        handler = new CoalitionHandler();
    }

    function targetContracts() external view returns (address[] memory targets) {
        targets = new address[](1);
        targets[0] = address(handler);
    }

    function targetSelectors() external view returns (FuzzSelector[] memory targets) {
        targets = new FuzzSelector[](1);
        targets[0] = FuzzSelector(address(handler), new bytes4[](1));
        targets[0].selectors[0] = handler.act.selector;
    }

    /// R128, R129, R130, R131, R132, R134.
    /// @notice The others confirm within 14 days of each halt, and leave jail within 7 days.
    function invariant_aCoalitionBelowTwoThirdsGainsNoQuorum() external view {
        assertEq(handler.takeovers(), 0, "sets that the coalition took over");
    }

    /// @notice The handler ignores rejected actions, so this shows that each kind of action does happen.
    function test_historiesContainEveryAction() external {
        CoalitionHandler[5] memory histories;
        for (uint256 i = 0; i < 5; ++i) {
            histories[i] = new CoalitionHandler();
            for (uint256 call = 0; call < 48; ++call) {
                histories[i].act(48 * i + call);
            }
        }
        for (uint256 action = 0; action < handler.ACTIONS(); ++action) {
            uint256 accepted = 0;
            for (uint256 i = 0; i < 5; ++i) {
                accepted += histories[i].accepted(CoalitionHandler.Action(action));
            }
            assertGt(accepted, 0, string.concat("action ", VM.toString(action), " never happened"));
        }
    }
}
