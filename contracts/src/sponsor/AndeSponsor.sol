// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {IERC5313} from "@openzeppelin/contracts/interfaces/IERC5313.sol";
import {Address} from "@openzeppelin/contracts/utils/Address.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {ParamOutOfBounds, Unauthorized} from "../consensus/AndeErrors.sol";
import {IAndeSequencerCoordinator} from "../interfaces/IAndeSequencerCoordinator.sol";
import {DelayProof, DelayProofs} from "./DelayProofs.sol";

/// @notice The terms of a sponsor, which never change.
/// @param delay Minimum number of seconds between an acceptance and the later block.
/// @param delayBlocks Minimum number of heights between an acceptance and the later block.
/// @param maxAge Number of seconds for which a block can serve as the later block.
/// @param minCostBps Minimum cost of a call, in basis points of the fee. Below the validators' share of the fee, which is
///        5,000, they can profit from the pot; only test networks should set less.
/// @param maxFee Highest fee that the pot pays, in wei.
/// @param dailyLimit Highest sum of fees that the pot pays in a UTC day, in wei.
struct SponsorTerms {
    uint32 delay;
    uint32 delayBlocks;
    uint32 maxAge;
    uint16 minCostBps;
    uint96 maxFee;
    uint96 dailyLimit;
}

/// @title AndeSponsor
/// @notice A pot of ether that pays the forced queue's fee for transactions with a proof of delay. Nobody is slashed.
/// @dev docs/spec/delay-proofs.md explains why nobody can profit from the pot, and under which assumptions.
contract AndeSponsor is DelayProofs {
    uint256 private constant BPS = 10_000;
    /// @dev L1 refunds at most this part (1 / n) of a transaction's gas (EIP-3529).
    uint256 private constant REFUND_QUOTIENT = 5;

    uint16 private immutable MIN_COST_BPS;
    uint96 private immutable MAX_FEE;
    uint96 private immutable DAILY_LIMIT;

    /// @dev The last UTC day with a payment, and the sum of its fees.
    uint64 private _day;
    uint96 private _spent;

    /// @notice True once the pot has paid for a transaction with this sender and nonce.
    mapping(address sender => mapping(uint64 nonce => bool)) public isSponsored;

    /// @notice The pot has paid for a forced transaction.
    /// @param index The transaction's index in the forced queue.
    /// @param surcharge The amount that the caller added to the pot because the call burned too little.
    event Sponsored(
        bytes32 indexed txHash, address indexed sender, uint64 nonce, uint64 index, uint256 fee, uint256 surcharge
    );
    /// @notice The pot has received a gift.
    event Funded(address indexed from, uint256 amount);
    /// @notice The owner has taken ether out of the pot.
    event Withdrawn(address indexed to, uint256 amount);

    /// @notice The pot has already paid for this sender and nonce.
    error AlreadySponsored(address sender, uint64 nonce);
    /// @notice The queue's fee exceeds the fee ceiling, the rest of the daily limit or the pot's balance.
    error FeeNotCovered(uint256 fee, uint256 limit);
    /// @notice The call burns so little that it must bring at least this value. `maxSurcharge()` always suffices.
    error SurchargeRequired(uint256 amount);

    /// @dev Ether that comes with the deployment funds the pot.
    /// @param consensus_ The chain's `AndeConsensus`.
    /// @param terms_ The terms.
    constructor(address consensus_, SponsorTerms memory terms_)
        payable
        DelayProofs(consensus_, terms_.delay, terms_.delayBlocks, terms_.maxAge)
    {
        require(terms_.delay != 0, ParamOutOfBounds("delay", 1, type(uint32).max));
        require(terms_.delayBlocks != 0, ParamOutOfBounds("delayBlocks", 1, type(uint32).max));
        require(terms_.maxAge != 0, ParamOutOfBounds("maxAge", 1, type(uint32).max));
        require(terms_.minCostBps <= BPS, ParamOutOfBounds("minCostBps", 0, BPS));
        require(terms_.maxFee <= terms_.dailyLimit, ParamOutOfBounds("maxFee", 0, terms_.dailyLimit));
        (MIN_COST_BPS, MAX_FEE, DAILY_LIMIT) = (terms_.minCostBps, terms_.maxFee, terms_.dailyLimit);
    }

    /// @notice Funds the pot. Only the owner of the consensus contract can take the ether out again.
    receive() external payable {
        emit Funded(msg.sender, msg.value);
    }

    /// @notice Queues a delayed transaction for forced inclusion, and pays the queue's fee from the pot. Anyone may call.
    /// @dev Send `maxSurcharge()` as the value. The call returns the part that it does not need, which is all of it at
    ///      ordinary gas prices if the caller is an account without code.
    /// @param proof The proof of delay.
    /// @return index The transaction's index in the forced queue.
    function force(DelayProof calldata proof) external payable returns (uint64 index) {
        uint256 gasAtStart = gasleft();
        require(!isSponsored[proof.sender][proof.nonce], AlreadySponsored(proof.sender, proof.nonce));
        verify(proof);
        IAndeSequencerCoordinator coordinator = _coordinator();
        // slither-disable-next-line unused-return
        (,,, uint256 fee) = coordinator.forcedState();
        uint256 limit = Math.min(MAX_FEE, _availableOf(address(this).balance - msg.value));
        require(fee <= limit, FeeNotCovered(fee, limit));

        isSponsored[proof.sender][proof.nonce] = true;
        (_day, _spent) = (_today(), uint96(_spentToday() + fee));
        index = coordinator.enqueueForced{value: fee}(proof.transaction);

        uint256 surcharge = Math.saturatingSub(_minCost(fee), _burned(gasAtStart - gasleft()));
        require(msg.value >= surcharge, SurchargeRequired(surcharge));
        emit Sponsored(keccak256(proof.transaction), proof.sender, proof.nonce, index, fee, surcharge);
        if (msg.value > surcharge) Address.sendValue(payable(msg.sender), msg.value - surcharge);
    }

    /// @notice Takes ether out of the pot. Only the owner of the consensus contract may call.
    /// @param to The recipient.
    /// @param amount The amount in wei.
    function withdraw(address to, uint256 amount) external {
        require(msg.sender == IERC5313(address(CONSENSUS)).owner(), Unauthorized(msg.sender));
        emit Withdrawn(to, amount);
        Address.sendValue(payable(to), amount);
    }

    /// @notice The terms of this sponsor.
    function terms() external view returns (SponsorTerms memory) {
        return SponsorTerms(DELAY, DELAY_BLOCKS, MAX_AGE, MIN_COST_BPS, MAX_FEE, DAILY_LIMIT);
    }

    /// @notice A value for `force` that suffices at any gas price.
    function maxSurcharge() external view returns (uint256) {
        return _minCost(MAX_FEE);
    }

    /// @notice The most that the pot can still pay today, in wei.
    function available() external view returns (uint256) {
        return _availableOf(address(this).balance);
    }

    function _minCost(uint256 fee) private view returns (uint256) {
        return Math.ceilDiv(fee * MIN_COST_BPS, BPS);
    }

    /// @dev Returns the ether that the caller has certainly lost for this gas. Tips do not count, because the caller may
    ///      build the L1 block. Gas counts only in a transaction that does nothing else: beside a large input for another
    ///      call, execution is free up to the calldata floor of EIP-7623.
    function _burned(uint256 gasUsed) private view returns (uint256) {
        // slither-disable-next-line tx-origin
        if (msg.sender != tx.origin || msg.sender.code.length != 0) return 0;
        return gasUsed * (REFUND_QUOTIENT - 1) / REFUND_QUOTIENT * block.basefee;
    }

    function _availableOf(uint256 pot) private view returns (uint256) {
        return Math.min(pot, DAILY_LIMIT - _spentToday());
    }

    function _spentToday() private view returns (uint256) {
        return _day == _today() ? _spent : 0;
    }

    function _today() private view returns (uint64) {
        return uint64(block.timestamp / 1 days);
    }
}
