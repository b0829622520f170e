// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IERC20, SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";

import {TransferAmountMismatch} from "../consensus/AndeErrors.sol";
import {IAndeConsensus} from "../interfaces/IAndeConsensus.sol";
import {AndePool} from "./AndePool.sol";

/// @title AndePoolFactory
/// @notice Creates delegation pools and tells them from imitations. It has no owner and holds no tokens.
/// @dev The deterministic deployer (EIP-7997) gives the factory one address on every L1. Comparing a pool's code would prove
///      nothing, because another constructor can leave the same code with forged shares or allowances.
contract AndePoolFactory {
    using SafeERC20 for IERC20;

    /// @notice The consensus contract of a pool that this factory created; zero for every other address.
    mapping(address pool => IAndeConsensus) public consensusOf;
    /// @notice The number of pools that an operator has created, which is the CREATE2 salt of its next pool.
    mapping(address operator => uint256) public created;

    /// @notice `operator` created `pool` for the chain of `consensus`.
    event PoolCreated(IAndeConsensus indexed consensus, address indexed operator, AndePool pool);

    /// @notice Creates a pool with the caller as its operator, and moves the bond into it.
    /// @dev The address depends on the operator and all terms, so an L1 reorg cannot redirect a deposit to another pool.
    /// @param consensus The consensus contract of the chain.
    /// @param bond Token wei, for which the factory must have an allowance.
    /// @param term Seconds from the launch until anyone may end the pool.
    /// @param commissionBps The operator's commission on the delegators' rewards, in basis points.
    function create(IAndeConsensus consensus, uint256 bond, uint256 term, uint256 commissionBps)
        external
        returns (AndePool pool)
    {
        pool = new AndePool{salt: bytes32(created[msg.sender]++)}(consensus, msg.sender, bond, term, commissionBps);
        IERC20 token = pool.token();
        uint256 before = token.balanceOf(address(pool));
        token.safeTransferFrom(msg.sender, address(pool), bond);
        uint256 received = token.balanceOf(address(pool)) - before;
        require(received == bond, TransferAmountMismatch(received, bond));
        consensusOf[address(pool)] = consensus;
        emit PoolCreated(consensus, msg.sender, pool);
    }
}
