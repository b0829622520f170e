// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {AndeConsensusMainnet} from "../../src/consensus/AndeConsensusMainnet.sol";
import {AndeSequencerCoordinator} from "../../src/consensus/AndeSequencerCoordinator.sol";
import {ConsensusDuties} from "../../src/consensus/ConsensusDuties.sol";
import {ConsensusExtension} from "../../src/consensus/ConsensusExtension.sol";
import {ConsensusImplementation} from "../../src/consensus/ConsensusImplementation.sol";
import {AndeProxy} from "../../src/governance/AndeProxy.sol";
import {IAndeConsensus} from "../../src/interfaces/IAndeConsensus.sol";
import {IAndeSequencerCoordinator} from "../../src/interfaces/IAndeSequencerCoordinator.sol";
import {ConfigLib} from "../../src/libraries/ConfigLib.sol";
import {DutiesFixture} from "./DutiesFixture.sol";

/// @title ProxyFixture
/// @notice The consensus contract and the coordinator of the production profile, behind their proxies.
abstract contract ProxyFixture is DutiesFixture {
    /// @dev Tests that make proposals replace this with the address of their `AndeAdmin`.
    address internal proxyAdmin = address(0xAD);

    /// @notice Deploys the consensus contract with `token` as its stake token.
    function deployMainnet(address owner) internal {
        (address code, address duties) = (newConsensusCode(), address(new ConsensusDuties()));
        consensus = IAndeConsensus(address(new AndeConsensusMainnet(address(token), owner, proxyAdmin, code, duties)));
    }

    function newConsensusCode() internal returns (address) {
        return address(new ConsensusImplementation(address(new ConsensusExtension(ConfigLib.mainnetFloors()))));
    }

    function newCoordinator() internal returns (IAndeSequencerCoordinator) {
        return coordinatorProxy(address(new AndeSequencerCoordinator(address(consensus))));
    }

    function coordinatorProxy(address code) internal returns (IAndeSequencerCoordinator) {
        bytes memory initializer = abi.encodeCall(AndeSequencerCoordinator.initialize, ());
        return IAndeSequencerCoordinator(address(new AndeProxy(proxyAdmin, code, initializer)));
    }
}
