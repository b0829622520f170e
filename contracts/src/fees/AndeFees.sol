// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.28;

import {Address} from "@openzeppelin/contracts/utils/Address.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {AndeGate} from "../bridge/AndeGate.sol";
import {COURIER, GATE} from "../bridge/Message.sol";
import {Unauthorized} from "../consensus/AndeErrors.sol";

/// @title AndeFees
/// @notice The fee fund on the rollup. It is the beneficiary of every block, passes the proposer's part of the tips on, and
///         refunds what validators spend on L1. It has no owner. `docs/spec/fees.md` has the rules.
/// @dev Its address follows from its bytecode, and nodes read slots 0 to 3 directly, so neither may change. Validators check
///      the arguments of `close` and `settle` as part of the block. The contract ensures that it pays only what it holds.
contract AndeFees {
    /// @notice The sums of one block.
    struct Closing {
        /// Receives the proposer's part of the tips.
        address recipient;
        /// Gas that the block's mempool transactions used. Only the batcher reads it.
        uint64 gas;
        /// The congestion after the block, in milliseconds.
        uint64 excess;
        /// Wei of the tips that the fund keeps.
        uint128 kept;
        /// The part of `kept` that may become surplus: the price without congestion, times `gas`.
        uint128 priced;
    }

    struct Refund {
        address to;
        uint96 amount;
    }

    /// @notice Prices and refunds of a range of final L1 blocks.
    struct Report {
        uint64 firstBlock;
        /// The first L1 block of the next report.
        uint64 nextBlock;
        /// Mean base fee and blob base fee, in wei per gas.
        uint96 baseFee;
        uint96 blobFee;
        /// Wei for posting a batch and for each byte of it. `batchCost` is zero in a report without prices.
        uint96 batchCost;
        uint96 byteCost;
        /// L1 times of the last refunded `record` and `attest` calls, which limit how often those are refunded.
        uint64 recordedAt;
        uint64 attestedAt;
        Refund[] refunds;
    }

    /// @notice A report, with the chain's parameters that apply to it.
    struct Settlement {
        Report report;
        /// Seconds until the report's prices apply.
        uint32 notice;
        /// Wei that no surplus payment may touch.
        uint128 reserve;
        /// The L1 account that receives the surplus, or zero to keep the surplus.
        address surplusTo;
        /// The proposer, if it wants its earnings sent to L1, or zero.
        address payee;
        /// The L1 account that receives those earnings: the one that pays for the proposer's L1 transactions.
        address payTo;
    }

    struct Costs {
        uint96 batchCost;
        uint96 byteCost;
        /// The time from which these costs apply.
        uint64 from;
    }

    struct Cursor {
        /// The first L1 block of the next report, or zero before the first report.
        uint64 nextBlock;
        /// Height of the block with the last report.
        uint64 height;
        uint64 recordedAt;
        uint64 attestedAt;
    }

    /// @notice A withdrawal from the fund, which must be claimed on L1.
    struct Payout {
        /// The number of the gate's message.
        uint64 number;
        address to;
        uint128 amount;
    }

    /// @notice What the fund has credited to an account, in wei.
    struct Account {
        /// Ready for `collect` or `withdraw`.
        uint128 earned;
        /// Refunds that wait until the fund has ether.
        uint128 owed;
        /// All refunds ever reported.
        uint128 refunds;
        /// All tips ever passed on.
        uint128 tips;
    }

    /// @dev Enough for a Safe to receive ether, and too little for a new storage slot.
    uint256 internal constant TIP_GAS = 15_000;
    /// @dev Queued refunds that one call pays. A report has at most as many.
    uint256 internal constant PAY_STEPS = 64;
    uint256 internal constant SURPLUS_INTERVAL = 1 days;
    /// @dev A surplus payment waits until it is worth this much L1 gas, a hundred times the cost of claiming it.
    uint256 internal constant MIN_SURPLUS_GAS = 12_000_000;

    /// @notice The congestion after the last closing call, in milliseconds.
    uint64 public excess;
    /// @notice Time of the last closing call.
    uint64 public closedAt;
    /// @notice Wei that the fund can spend on refunds.
    uint128 public available;
    /// @notice The costs that apply until `announced` does.
    Costs public current;
    /// @notice The costs of the newest report that had an effect on the price.
    Costs public announced;
    /// @notice Where the reports stand.
    Cursor public cursor;
    /// @notice Income at the price without congestion, less all refunds and surplus payments.
    int128 public surplus;
    /// @notice The sum of all accounts' `earned`.
    uint128 public held;
    /// @notice The sum of all accounts' `owed`.
    uint128 public debt;
    /// @notice All wei that the fund has kept from tips.
    uint128 public income;
    /// @notice The L1 base fee of the newest report with prices.
    uint96 public baseFee;
    /// @notice The L1 blob base fee of that report.
    uint96 public blobFee;
    /// @notice Time of the last surplus payment.
    uint64 public surplusAt;
    /// @notice All wei of refunds ever reported.
    uint128 public refunds;
    uint64 private _queueHead;
    uint64 private _queueTail;
    /// @notice The balances of each validator and fee recipient.
    mapping(address account => Account) public accounts;
    mapping(uint64 index => Refund) private _queue;
    mapping(address account => Payout[]) private _payouts;

    /// @notice Somebody gave the fund ether for refunds.
    event Sponsored(address indexed from, uint256 amount);
    /// @notice A proposer earned tips. If `isPaid` is false the recipient rejected them, and can `withdraw` them.
    event Tipped(address indexed recipient, uint256 amount, bool isPaid);
    /// @notice A report arrived.
    event Reported(uint64 indexed firstBlock, uint64 nextBlock, uint96 baseFee, uint96 blobFee);
    /// @notice A report named a refund.
    event RefundOwed(address indexed to, uint256 amount);
    /// @notice The fund credited a refund, or a part of one.
    event RefundPaid(address indexed to, uint256 amount);
    /// @notice Ether left for L1 as message `number` of the gate.
    event PaidOut(address indexed to, uint64 indexed number, uint256 amount);
    /// @notice An account took its earnings on the rollup.
    event Withdrawn(address indexed account, address indexed to, uint256 amount);

    /// @notice The account has no earnings, or the gate rejects the recipient.
    error NothingPaid();

    /// @notice A deposit or a transfer from an ordinary account sponsors the fund. Ether from a contract is a payment to
    ///         `COINBASE`, and goes to the proposer: contracts sponsor with `fund`.
    receive() external payable {
        // slither-disable-next-line tx-origin
        if (msg.sender == GATE || (msg.sender == tx.origin && msg.sender.code.length == 0)) fund();
    }

    /// @notice Ends a block that has transactions. Only the bridge system account may call.
    /// @param closing The block's sums.
    function close(Closing calldata closing) external {
        _tip(closing.recipient, _close(closing));
    }

    /// @notice Ends a block that brings a report. Only the bridge system account may call.
    /// @param closing The block's sums.
    /// @param settlement The report and its parameters.
    function settle(Closing calldata closing, Settlement calldata settlement) external {
        uint256 tips = _close(closing);
        _report(settlement.report, settlement.notice);
        payRefunds();
        _paySurplus(settlement.surplusTo, settlement.reserve);
        _collect(settlement.payee, settlement.payTo);
        _tip(closing.recipient, tips);
    }

    /// @notice Sends the caller's earnings to L1, where they are claimed like any withdrawal.
    /// @param to The recipient on L1.
    function collect(address to) external {
        require(_collect(msg.sender, to), NothingPaid());
    }

    /// @notice Pays the caller's earnings on the rollup.
    /// @param to The recipient.
    function withdraw(address payable to) external {
        uint128 amount = accounts[msg.sender].earned;
        require(amount != 0 && to != address(0), NothingPaid());
        (accounts[msg.sender].earned, held) = (0, held - amount);
        emit Withdrawn(msg.sender, to, amount);
        Address.sendValue(to, amount);
    }

    /// @notice The newest withdrawals of an account's earnings, or of the surplus to that account, newest first.
    /// @dev Nodes claim these at their own cost, so nobody can add to the list of another account.
    /// @param account The account that earned the ether.
    /// @param limit The maximum number of results.
    function payouts(address account, uint256 limit) external view returns (Payout[] memory newest) {
        Payout[] storage all = _payouts[account];
        newest = new Payout[](Math.min(limit, all.length));
        for (uint256 i = 0; i < newest.length; ++i) {
            newest[i] = all[all.length - 1 - i];
        }
    }

    /// @notice Gives the fund ether, which pays refunds and never becomes surplus. It cannot be taken back.
    function fund() public payable {
        available += uint128(msg.value);
        emit Sponsored(msg.sender, msg.value);
    }

    /// @notice Credits the oldest 64 refunds, as far as the fund has ether. Every report does this, and anyone may call.
    function payRefunds() public {
        for (uint256 i = 0; i < PAY_STEPS && _queueHead < _queueTail && available != 0; ++i) {
            Refund memory refund = _queue[_queueHead];
            uint96 amount = uint96(Math.min(refund.amount, available));
            if (amount == refund.amount) delete _queue[_queueHead++];
            else _queue[_queueHead].amount -= amount;
            available -= amount;
            debt -= amount;
            accounts[refund.to].owed -= amount;
            _credit(refund.to, amount);
            emit RefundPaid(refund.to, amount);
        }
    }

    /// @dev Returns the proposer's part of the ether that has arrived since the last closing call.
    function _close(Closing calldata closing) private returns (uint256 tips) {
        require(msg.sender == COURIER, Unauthorized(msg.sender));
        uint256 arrived = address(this).balance - available - held;
        uint128 kept = uint128(Math.min(closing.kept, arrived));
        // Ether that was here before the first closing call is a sponsor's, for example in the genesis.
        tips = closedAt == 0 ? 0 : arrived - kept;
        (excess, closedAt, available) = (closing.excess, uint64(block.timestamp), available + uint128(arrived - tips));
        income += kept;
        surplus += int128(uint128(Math.min(closing.priced, kept)));
    }

    function _report(Report calldata report, uint32 notice) private {
        cursor = Cursor(report.nextBlock, uint64(block.number), report.recordedAt, report.attestedAt);
        if (report.batchCost != 0) {
            (baseFee, blobFee) = (report.baseFee, report.blobFee);
            // Nodes have suggested tips by the announced costs, so those cannot be replaced before they apply.
            if (block.timestamp >= announced.from) {
                current = announced;
                announced = Costs(report.batchCost, report.byteCost, uint64(block.timestamp) + notice);
            }
        }
        emit Reported(report.firstBlock, report.nextBlock, report.baseFee, report.blobFee);
        for (uint256 i = 0; i < report.refunds.length; ++i) {
            Refund calldata refund = report.refunds[i];
            _queue[_queueTail++] = refund;
            accounts[refund.to].owed += refund.amount;
            accounts[refund.to].refunds += refund.amount;
            debt += refund.amount;
            refunds += refund.amount;
            surplus -= int128(uint128(refund.amount));
            emit RefundOwed(refund.to, refund.amount);
        }
    }

    function _paySurplus(address to, uint128 reserve) private {
        if (surplus <= 0 || block.timestamp < surplusAt + SURPLUS_INTERVAL) return;
        uint256 spare = Math.saturatingSub(available, uint256(reserve) + debt);
        uint128 amount = uint128(Math.min(uint128(surplus), spare));
        if (amount < MIN_SURPLUS_GAS * baseFee || !_payOut(to, to, amount)) return;
        (available, surplus, surplusAt) = (available - amount, surplus - int128(amount), uint64(block.timestamp));
    }

    function _collect(address account, address to) private returns (bool) {
        uint128 amount = accounts[account].earned;
        if (!_payOut(account, to, amount)) return false;
        (accounts[account].earned, held) = (0, held - amount);
        return true;
    }

    /// @dev The gate calls no other contract here, so callers may update their state afterwards.
    function _payOut(address account, address to, uint128 amount) private returns (bool) {
        if (to == address(0) || amount == 0) return false;
        // slither-disable-next-line arbitrary-send-eth
        try AndeGate(GATE).withdraw{value: amount}(to) returns (uint64 number) {
            _payouts[account].push(Payout(number, to, amount));
            emit PaidOut(to, number, amount);
            return true;
        } catch {
            return false;
        }
    }

    /// @dev Must come last, because it runs the recipient's code.
    function _tip(address recipient, uint256 amount) private {
        if (amount == 0) return;
        accounts[recipient].tips += uint128(amount);
        bool isPaid;
        assembly ("memory-safe") {
            isPaid := call(TIP_GAS, recipient, amount, 0, 0, 0, 0)
        }
        if (!isPaid) _credit(recipient, uint128(amount));
        emit Tipped(recipient, amount, isPaid);
    }

    function _credit(address account, uint128 amount) private {
        accounts[account].earned += amount;
        held += amount;
    }
}
