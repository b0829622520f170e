// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";

import {Committee} from "../src/bridge/AndeAttesters.sol";
import {AndeBridge} from "../src/bridge/AndeBridge.sol";
import {AndeExit} from "../src/bridge/AndeExit.sol";
import {AndeTokenFactory} from "../src/bridge/AndeTokenFactory.sol";
import {ITimelock} from "../src/consensus/AndeConsensusMainnet.sol";
import {AndeSurplus} from "../src/fees/AndeSurplus.sol";
import {IAndeConsensus} from "../src/interfaces/IAndeConsensus.sol";
import {AndeRewards} from "../src/rewards/AndeRewards.sol";
import {Parts} from "./Parts.sol";
import {SCRIPT_VM} from "./ScriptVm.sol";

/// @title DeployBridge
/// @notice Deploys the bridge that the genesis names, the rewards contract, the token factory and the recipient of the
///         fee fund's surplus.
/// @dev forge script contracts/script/DeployBridge.s.sol --sig 'run(address,address,uint64,uint256)' CONSENSUS BRIDGE
///      DELAY WEI_PER_TOKEN --broadcast --rpc-url URL --private-key KEY
///      ANDE_ATTESTERS and ANDE_ATTESTER_URLS list the committee, separated by commas. ANDE_ATTESTER_THRESHOLD defaults to
///      more than two thirds of it. If ANDE_L2_GENESIS_HASH is set, the consensus contract must be bound to that genesis.
contract DeployBridge is Parts {
    /// @notice Tells `forge build --sizes` that the size of this contract does not matter.
    bool public constant IS_SCRIPT = true;

    /// @dev A guardian that strikes every record ends the bridge after 30 days, so the owner must be able to replace it
    ///      well before then.
    uint256 private constant MAX_TIMELOCK = 14 days;

    /// @notice The next contract of this key would be at `got`. Nothing was sent.
    error NotTheBridgeOfTheGenesis(address got);
    /// @notice The bridge could never work, and its address can be used only once. Nothing was sent.
    error Refused(string reason);

    /// @notice Checks the configuration and deploys the contracts.
    /// @param consensus The consensus contract.
    /// @param named The bridge's address in the genesis.
    /// @param delay The withdrawal delay in seconds.
    /// @param weiPerToken The deposit cap, in wei per whole staked token.
    /// @return bridge The bridge. Its `tokenFactory()`, `verifier()` and `exit()` name the other contracts.
    /// @return rewards The rewards contract.
    /// @return surplusTo `AndeSurplus`. Its address belongs in `surplusTo` of `config.fees` in the genesis file.
    function run(address consensus, address named, uint64 delay, uint256 weiPerToken)
        external
        returns (address bridge, address rewards, address surplusTo)
    {
        Committee memory attesters = _attesters();
        check(IAndeConsensus(consensus), attesters);
        SCRIPT_VM.startBroadcast();
        address factory = _contractAfter(2);
        bridge = address(new AndeBridge(consensus, delay, weiPerToken, attesters, factory));
        require(bridge == named, NotTheBridgeOfTheGenesis(bridge));
        rewards = address(new AndeRewards(consensus));
        assert(address(new AndeTokenFactory(AndeBridge(bridge))) == factory);
        surplusTo = address(new AndeSurplus(consensus, rewards));
        SCRIPT_VM.stopBroadcast();
    }

    /// @notice Deploys the exit contract in a transaction of its own, which Amsterdam's gas rules require. Run it before
    ///         `run` and with another key, because the bridge needs the deployer's next nonce.
    /// @param consensus The consensus contract.
    /// @param named The bridge's address in the genesis.
    function parts(address consensus, address named) external {
        SCRIPT_VM.startBroadcast();
        require(_contractAfter(0) != named, Refused("run parts() with another key than the bridge's deployer"));
        _put(bytes.concat(type(AndeExit).creationCode, abi.encode(named, consensus)));
        SCRIPT_VM.stopBroadcast();
    }

    /// @notice Reverts unless a bridge with this committee would be safe.
    /// @param consensus The consensus contract.
    /// @param attesters The committee. Its constructor checks the size and the threshold.
    function check(IAndeConsensus consensus, Committee memory attesters) public view {
        require(address(consensus).code.length != 0, Refused("no contract at CONSENSUS: check it and --rpc-url"));
        require(consensus.coordinator() != address(0), Refused("CONSENSUS has no coordinator yet"));
        bytes32 genesisHash = consensus.config().l2GenesisHash;
        require(
            genesisHash != 0 && genesisHash == SCRIPT_VM.envOr("ANDE_L2_GENESIS_HASH", genesisHash),
            Refused("CONSENSUS was not deployed for this genesis")
        );
        (address owner, address guardian) = (Ownable(address(consensus)).owner(), consensus.guardian());
        require(guardian != address(0), Refused("CONSENSUS has no guardian: its owner must call setGuardian first"));
        (bool ok, bytes memory delay) = owner.staticcall(abi.encodeCall(ITimelock.getMinDelay, ()));
        require(
            !ok || delay.length != 32 || abi.decode(delay, (uint256)) <= MAX_TIMELOCK,
            Refused("the owner's timelock exceeds 14 days: shorten it with updateDelay")
        );
        require(
            attesters.keys.length != 0 && attesters.keys.length == attesters.endpoints.length,
            Refused("set ANDE_ATTESTERS, and ANDE_ATTESTER_URLS with one URL for each")
        );
        for (uint256 i = 0; i < attesters.keys.length; ++i) {
            address key = attesters.keys[i];
            require(
                key != owner && key != guardian && consensus.idOfSigner(key) == 0 && consensus.idOfOwner(key) == 0,
                Refused("ANDE_ATTESTERS must not contain the owner, the guardian or a validator")
            );
            // An EIP-7702 delegation has 23 bytes.
            require(key.code.length <= 23, Refused("ANDE_ATTESTERS must be keys, not contracts"));
        }
    }

    function _attesters() private view returns (Committee memory attesters) {
        attesters.keys = SCRIPT_VM.envOr("ANDE_ATTESTERS", ",", new address[](0));
        attesters.endpoints = SCRIPT_VM.envOr("ANDE_ATTESTER_URLS", ",", new string[](0));
        attesters.threshold = SCRIPT_VM.envOr("ANDE_ATTESTER_THRESHOLD", attesters.keys.length * 2 / 3 + 1);
    }

    /// @dev The address of the contract that the broadcasting key creates after `skipped` further transactions.
    function _contractAfter(uint256 skipped) private returns (address) {
        (, address sender,) = SCRIPT_VM.readCallers();
        return SCRIPT_VM.computeCreateAddress(sender, SCRIPT_VM.getNonce(sender) + skipped);
    }
}
