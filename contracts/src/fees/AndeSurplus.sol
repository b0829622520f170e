// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {Address} from "@openzeppelin/contracts/utils/Address.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {IAndeConsensus} from "../interfaces/IAndeConsensus.sol";
import {AndeRewards} from "../rewards/AndeRewards.sol";

/// @title AndeSurplus
/// @notice The default recipient of the fee fund's surplus on L1. It wraps the ether in its own token, one for one, and funds
///         reward programs with it. Validators' owners claim the token from `AndeRewards` and `unwrap` it. It has no owner.
/// @dev Ether sent here is a gift to the validators: the sender gets no tokens. Ether leaves only through rewards, so the
///      surplus of a chain that never closes another epoch stays here permanently.
contract AndeSurplus is ERC20 {
    /// @notice The number of epochs of each program. Each epoch adds to the gas of an owner's claim.
    uint32 public constant EPOCHS = 12;
    /// @notice The smallest program, in wei. Smaller amounts wait, because every owner pays gas for each program.
    uint256 public constant MIN_PROGRAM = 0.1 ether;
    /// @dev The surplus belongs to the validators already, so rushing epochs takes nothing from a funder. Any longer time
    ///      would underpay a chain with fast blocks.
    uint256 private constant MIN_EPOCH_TIME = 1;

    IAndeConsensus private immutable CONSENSUS;
    AndeRewards private immutable REWARDS;

    /// @notice Program `id` of the rewards contract was funded with `amount` wei.
    event Distributed(uint256 indexed id, uint256 amount);

    /// @notice An argument of the constructor is not a contract of the required kind and version.
    error UnsupportedContract(address target);
    /// @notice The recipient of `unwrap` is the zero address.
    error NoRecipient();

    /// @param consensus The consensus contract.
    /// @param rewards_ An `AndeRewards` that was deployed for `consensus`, which this constructor cannot check. It must have
    ///                 `fundTimed`, which that of v0.2.0 lacks.
    constructor(address consensus, address rewards_) ERC20("ANDE Surplus Ether", "andeETH") {
        (CONSENSUS, REWARDS) = (IAndeConsensus(consensus), AndeRewards(rewards_));
        _requireAnswer(consensus, abi.encodeCall(CONSENSUS.currentEpoch, ()));
        _requireAnswer(rewards_, abi.encodeCall(REWARDS.minEpochTime, (0)));
        _approve(address(this), rewards_, type(uint256).max);
    }

    /// @notice Takes ether from anyone, such as the bridge during a claim, and calls `distribute`.
    receive() external payable {
        distribute();
    }

    /// @notice Burns the caller's tokens and pays as much ether.
    /// @param to The recipient of the ether. If it rejects the ether, the call reverts.
    /// @param amount Wei to unwrap.
    function unwrap(address payable to, uint256 amount) external {
        require(to != address(0), NoRecipient());
        _burn(msg.sender, amount);
        Address.sendValue(to, amount);
    }

    /// @notice The `AndeRewards` contract that holds the programs.
    function rewards() external view returns (address) {
        return address(REWARDS);
    }

    /// @notice Funds a program for the next 12 epochs with `pending()`, if that is at least `MIN_PROGRAM`. Anyone may call.
    /// @dev The arguments of `fundTimed` are valid in every state of the chain, so this cannot block the bridge's claim. Errors
    ///      are not caught, or gas estimation would settle on a limit at which the funding runs out of gas.
    /// @return id The new program, or 0 if the amount waits.
    function distribute() public returns (uint256 id) {
        uint256 amount = Math.min(pending(), type(uint96).max);
        if (amount < MIN_PROGRAM) return 0;
        _mint(address(this), address(this).balance - totalSupply());
        uint96 perEpoch = uint96(amount / EPOCHS);
        id = REWARDS.fundTimed(this, CONSENSUS.currentEpoch() + 1, EPOCHS, perEpoch, MIN_EPOCH_TIME);
        emit Distributed(id, perEpoch * EPOCHS);
    }

    /// @notice Wei that wait for the next program: ether that is not wrapped yet, and tokens that `AndeRewards.refund` returned.
    function pending() public view returns (uint256) {
        return address(this).balance - totalSupply() + balanceOf(address(this));
    }

    function _requireAnswer(address target, bytes memory input) private view {
        (bool ok, bytes memory answer) = target.staticcall(input);
        require(ok && answer.length == 32, UnsupportedContract(target));
    }
}
