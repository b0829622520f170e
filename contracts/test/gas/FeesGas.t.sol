// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {AndeGate} from "../../src/bridge/AndeGate.sol";
import {GATE} from "../../src/bridge/Message.sol";
import {AndeFees} from "../../src/fees/AndeFees.sol";
import {AndeSurplus} from "../../src/fees/AndeSurplus.sol";
import {AndeRewards} from "../../src/rewards/AndeRewards.sol";
import {BridgeFixture} from "../utils/BridgeFixture.sol";
import {FeesFixture} from "../utils/FeesFixture.sol";
import {VM} from "../utils/Vm.sol";
import {GasFixture} from "./GasFixture.sol";

/// @title StipendPayer
/// @notice Pays with the 2,300 gas of Solidity's `transfer`.
contract StipendPayer {
    function pay(address to) external payable returns (bool ok) {
        (ok,) = to.call{value: msg.value, gas: 0}("");
    }
}

/// @title FeesGasTest
/// @notice Closing calls as whole transactions. The fixture sends them with the gas limits that nodes use.
/// forge-config: default.isolate = true
contract FeesGasTest is FeesFixture, GasFixture {
    /// @dev The storage slot with the length of the gate's `sentIn`.
    bytes32 private constant SENT_SLOT = bytes32(uint256(5));

    function setUp() external {
        deployFees();
        closeBlock(closing(PROPOSER, 0, 0));
    }

    /// R95.
    function test_gas_ordinaryBlocks() external {
        for (uint256 i = 0; i < 3; ++i) {
            elapse(NOTICE);
            addTips(1.2 ether);
            settleBlock(closing(PROPOSER, 1 ether, 1 ether), refunding(0, 4, 0.01 ether));
        }
        _report("fees_settle_4refunds", 245_000);
        addTips(1.2 ether);
        closeBlock(closing(PROPOSER, 1 ether, 1 ether));
        _report("fees_close", 70_000);
    }

    /// R160.
    function test_gas_transferToTheFund_needsOnlyTheStipend() external {
        StipendPayer payer = new StipendPayer();
        assertTrue(payer.pay{value: 7}(address(fees)), "a contract pays COINBASE");
        VM.deal(address(payer), 10);
        VM.prank(address(payer), address(payer));
        assertTrue(payer.pay{value: 10}(address(fees)), "an account with delegated code pays COINBASE");
        closeBlock(closing(PROPOSER, 0, 0));
        assertTrue(PROPOSER.balance == 17 && fees.available() == 0, "the proposer gets the payments");
    }

    /// R165.
    function test_gas_close_worstCase() external {
        address[2] memory recipients = [BURNER, poster(0)];
        string[2] memory names = ["fees_close_recipientBurnsGas", "fees_close_newRecipient"];
        for (uint256 i = 0; i < recipients.length; ++i) {
            uint256 state = VM.snapshotState();
            addTips(1.2 ether);
            closeBlock(closing(recipients[i], 1 ether, 1 ether));
            _report(names[i], CLOSE_GAS);
            VM.revertToState(state);
        }
    }

    /// R165.
    /// @notice 64 refunds for new accounts, 64 older refunds paid, two withdrawals of which one fills 31 levels of the gate's
    ///         tree, and a recipient that burns its gas.
    function test_gas_settle_worstCase() external {
        AndeFees.Settlement memory s = refunding(0, 64, 0.01 ether);
        s.report.batchCost = 0;
        settleBlock(s);
        VM.store(GATE, SENT_SLOT, bytes32(uint256(2 ** 31 - 1)));
        s = refunding(64, 64, 0.01 ether);
        (s.surplusTo, s.payee, s.payTo) = (SURPLUS_TO, poster(0), poster(0));
        addTips(12 ether);
        settleBlock(closing(BURNER, 10 ether, 10 ether), s);
        _report("fees_settle_worstCase", SETTLE_GAS);
        // The gate's errors are caught, so a lack of gas could also show as a missing withdrawal.
        assertEq(AndeGate(GATE).sent(), 2 ** 31 + 1, "both withdrawals");
        assertEq(fees.debt(), 0.64 ether, "the older refunds are paid");
        assertEq(accountOf(BURNER).earned, 2 ether, "the tip is credited");
    }
}

/// @title SurplusGasTest
/// @notice The claim of a surplus payment on L1, which a validator pays for.
/// forge-config: default.isolate = true
contract SurplusGasTest is BridgeFixture, GasFixture {
    /// R95.
    function test_gas_claimOfSurplus() external {
        deployBridge();
        address surplus = address(new AndeSurplus(address(consensus), address(new AndeRewards(address(consensus)))));
        deposit(INSIDE, 10 ether);
        deliver();
        withdraw(surplus, 1 ether);
        withdraw(surplus, 0.05 ether);
        withdraw(surplus, 0.05 ether);
        uint64 index = settle();
        claim(0, index);
        claim(1, index);
        _report("bridge_claimSurplus_waits", 130_000);
        claim(2, index);
        _report("bridge_claimSurplus_fundsProgram", 275_000);
    }
}
