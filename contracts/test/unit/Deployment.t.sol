// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";

import {Deploy} from "../../script/Deploy.s.sol";
import {ParamOutOfBounds} from "../../src/consensus/AndeErrors.sol";
import {ConsensusConfig, ScheduleMode} from "../../src/consensus/AndeTypes.sol";
import {ConsensusDuties} from "../../src/consensus/ConsensusDuties.sol";
import {IAndeConsensus} from "../../src/interfaces/IAndeConsensus.sol";
import {IAndeSequencerCoordinator} from "../../src/interfaces/IAndeSequencerCoordinator.sol";
import {PartLib} from "../../src/libraries/PartLib.sol";
import {TimelockFixture} from "../utils/TimelockFixture.sol";
import {VM} from "../utils/Vm.sol";

/// @title DeploymentTest
/// @notice Deploys the production profile through its timelock, and a test network with `Deploy.s.sol`.
contract DeploymentTest is TimelockFixture {
    address private constant GUARDIAN = address(0x6A);
    uint64 private constant L2 = 4242;

    function setUp() external {
        setTime(clock);
        VM.chainId(11_155_111);
    }

    function _config() private view returns (ConsensusConfig memory config) {
        config = consensus.config();
        (config.l2ChainId, config.l2GenesisHash) = (L2, keccak256("genesis"));
    }

    // Production ----------------------------------------------------------------------------------

    /// R14, R28.
    /// @notice From the deployment to the first batch, with every owner's call through the timelock.
    function test_mainnet_wholeDeployment() external {
        deployBehindTimelock(48 hours, ANYONE);
        Operation memory configure = scheduleCall(abi.encodeCall(consensus.configure, (_config())));
        assertEq(consensus.config().l2ChainId, 6174, "only scheduled");
        executeAfterDelay(configure);
        assertEq(consensus.config().l2ChainId, L2, "configured");

        coordinator = newCoordinator();
        bytes[] memory bind = new bytes[](6);
        bind[0] = abi.encodeCall(consensus.setCoordinator, (address(coordinator)));
        bind[1] = abi.encodeCall(consensus.setGuardian, (GUARDIAN));
        for (uint256 i = 1; i <= 4; ++i) {
            bind[i + 1] = abi.encodeCall(consensus.setAllowed, (account(i), true));
        }
        assertEq(consensus.coordinator(), address(0), "by the timelock only");
        Operation memory launch = scheduleCall(abi.encodeCall(consensus.launch, ()));
        executeAfterDelay(scheduleCalls(bind));
        assertEq(consensus.coordinator(), address(coordinator), "bound");
        assertEq(consensus.guardian(), GUARDIAN, "guardian");
        assertEq(coordinator.batchHash(0), consensus.genesisBatchHash(), "genesis");
        assertEq(coordinator.l2ChainId(), L2, "L2");
        for (uint256 i = 1; i <= 3; ++i) {
            register(i, STAKE);
        }
        expectExecution(launch, RELAY, false);
        register(4, STAKE);
        assertTrue(!consensus.isAllowed(account(5)), "nobody else");
        expectExecution(launch, RELAY, true);
        assertTrue(consensus.launched(), "launched");
        submitTo(10);
    }

    /// R28.
    function test_mainnet_deployerHasNoRole() external {
        deployBehindTimelock(48 hours, ANYONE);
        assertEq(Ownable(address(consensus)).owner(), address(timelock), "owner");
        assertEq(timelock.getMinDelay(), 48 hours, "delay");
        address[3] memory others = [DEPLOYER, address(this), tx.origin];
        for (uint256 i = 0; i < others.length; ++i) {
            assertTrue(!timelock.hasRole(timelock.DEFAULT_ADMIN_ROLE(), others[i]), "admin");
            assertTrue(!timelock.hasRole(timelock.PROPOSER_ROLE(), others[i]), "proposer");
            assertTrue(!timelock.hasRole(timelock.CANCELLER_ROLE(), others[i]), "canceller");
        }
        assertTrue(timelock.hasRole(timelock.PROPOSER_ROLE(), PROPOSER), "the proposer proposes");
        assertTrue(timelock.hasRole(timelock.CANCELLER_ROLE(), PROPOSER), "and cancels");
        assertTrue(timelock.hasRole(timelock.EXECUTOR_ROLE(), ANYONE), "anyone executes");
        assertTrue(timelock.hasRole(timelock.DEFAULT_ADMIN_ROLE(), address(timelock)), "only it changes its roles");
    }

    /// R25.
    function test_mainnet_optionalValues() external {
        deployBehindTimelock(30 days, PROPOSER);
        ConsensusConfig memory c = _config();
        (c.minStake, c.minValidators, c.maxValidators) = (2000e18, 5, 100);
        Operation memory configure = scheduleCall(abi.encodeCall(consensus.configure, (c)));
        pass(30 days);
        expectExecution(configure, RELAY, false);
        expectExecution(configure, PROPOSER, true);
        c = consensus.config();
        assertEq(c.minStake, 2000e18, "minStake");
        assertEq(c.minValidators, 5, "minValidators");
        assertEq(c.maxValidators, 100, "maxValidators");
        assertEq(c.slashSink, address(0xdEaD), "slashSink");
        assertEq(c.l2GenesisHash, keccak256("genesis"), "genesis");
        assertEq(c.unbondingDelay, 21 days, "the rest is the profile");

        c.maxValidators = 257;
        VM.prank(address(timelock));
        VM.expectRevert(abi.encodeWithSelector(ParamOutOfBounds.selector, bytes32("maxValidators"), 1, 256));
        consensus.configure(c);
    }

    // Test networks -------------------------------------------------------------------------------

    /// R27.
    function test_testnet_run() external {
        (address deployed, address linked, address stakeToken) = new Deploy().deploy(keccak256("genesis"), 0, 0);
        consensus = IAndeConsensus(deployed);
        assertEq(consensus.coordinator(), linked, "linked");
        assertEq(consensus.stakeToken(), stakeToken, "its token");
        assertEq(IAndeSequencerCoordinator(linked).batchHash(0), consensus.genesisBatchHash(), "genesis");
    }

    /// @notice The script rejects contracts that no node would start with.
    function test_testnet_refusals() external {
        Deploy deployer = new Deploy();
        ConsensusConfig memory config;
        VM.expectRevert(_refusal("set ANDE_L2_GENESIS_HASH to the hash of block 0; it is permanent"));
        deployer.check(config);
        (config.l2GenesisHash, config.l2ChainId) = (keccak256("genesis"), uint64(block.chainid));
        VM.expectRevert(_refusal("ANDE_L2_CHAIN_ID is the chain ID of --rpc-url, which must be L1"));
        deployer.check(config);
        (config.l2ChainId, config.maxWeightBps) = (4242, 3300);
        VM.expectRevert(_refusal("ANDE_MAX_WEIGHT_BPS must be 0 with open registration"));
        deployer.check(config);
        VM.expectRevert(_refusal("set ANDE_L2_GENESIS_HASH to the hash of block 0; it is permanent"));
        deployer.run();
    }

    function _refusal(string memory reason) private pure returns (bytes memory) {
        return abi.encodeWithSelector(Deploy.Refused.selector, reason);
    }

    /// R102.
    function test_testnet_namesOfRules() external {
        Deploy deployer = new Deploy();
        assertEq(uint8(deployer.scheduleOf("round_robin")), uint8(ScheduleMode.RoundRobin), "round_robin");
        assertEq(uint8(deployer.scheduleOf("weighted")), uint8(ScheduleMode.Weighted), "weighted");
        assertEq(uint8(deployer.scheduleOf("ranked")), uint8(ScheduleMode.Ranked), "ranked");
        assertEq(uint8(deployer.scheduleOf("wheel")), uint8(ScheduleMode.Wheel), "wheel");
        assertEq(uint8(deployer.scheduleOf("standing")), uint8(ScheduleMode.Standing), "standing");
        VM.expectRevert(abi.encodeWithSelector(Deploy.UnknownValue.selector, "ANDE_SCHEDULE", "Wheel"));
        deployer.scheduleOf("Wheel");
        (uint16 num, uint16 den) = deployer.quorumOf("1/2");
        assertTrue(num == 1 && den == 2, "more than half");
        (num, den) = deployer.quorumOf("2/3");
        assertTrue(num == 2 && den == 3, "more than two thirds");
        VM.expectRevert(abi.encodeWithSelector(Deploy.UnknownValue.selector, "ANDE_QUORUM", "0.5"));
        deployer.quorumOf("0.5");
    }

    /// R101.
    /// @notice What is on the chain already is not created again, so no transaction has to pay for all code.
    function test_testnet_parts() external {
        deploy();
        deployCoordinator();
        uint64 made = VM.getNonce(address(consensus));
        assertEq(VM.getNonce(address(coordinator)), 2, "the coordinator made the duties");

        new Deploy().parts();
        deploy();
        deployCoordinator();
        assertEq(VM.getNonce(address(consensus)), made - 1, "the extension was there");
        assertEq(VM.getNonce(address(coordinator)), 1, "the duties were there");
        assertEq(consensus.duties(), PartLib.place(type(ConsensusDuties).creationCode), "duties");
        for (uint256 i = 1; i <= 3; ++i) {
            register(i, STAKE);
        }
        submitTo(10);
        uint32 id = consensus.idOfSigner(account(1));
        VM.prank(account(1));
        consensus.requestExit(id);
        // A second time there is nothing to do.
        new Deploy().parts();
    }
}
