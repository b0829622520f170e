//! Every custom error of the contracts and their libraries, with its sentence.
//!
//! To add an error, add one line. `as date` names the function that formats an argument. The SDK's
//! build reads these lines too, and uses them for the errors that it has no text for.

use alloy::primitives::{B256, U256, ruint::UintTryFrom};
use ande_primitives::forks::date as format_date;

macro_rules! contract_errors {
    ($($name:ident($($kind:ident $field:ident $(as $format:ident)?),*) => $sentence:literal;)*) => {
        alloy::sol! {
            #[allow(missing_docs, missing_debug_implementations, clippy::all, clippy::pedantic)]
            #[derive(Debug, PartialEq, Eq)]
            interface Ande {
                $(error $name($($kind $field),*);)*
            }
        }

        #[allow(non_snake_case, unused_variables, reason = "the arguments have Solidity's names")]
        pub(super) fn sentence(error: &Ande::AndeErrors) -> String {
            match error.clone() {
                $(Ande::AndeErrors::$name(error) => {
                    $(let $field = error.$field; $(let $field = $format($field);)?)*
                    format!($sentence)
                })*
            }
        }
    };
}

contract_errors! {
    // Roles and parameters
    Unauthorized(address caller) => "{caller} may not make this call; send it from the account that has the role";
    NotAllowed(address owner) => "{owner} may not own a validator; the chain's owner must run `ande owner allow`";
    PausedFor(uint8 mask, uint64 until as date) => "the guardian paused this until {until}";
    TooEarly(uint256 earliest as date) => "this is not possible before {earliest}";
    NotLaunched() => "the chain has not launched yet, or is halted";
    AlreadyLaunched() => "this is possible only before the launch or after a halt";
    ParamOutOfBounds(bytes32 key as name, uint256 min, uint256 max) => "{key} is not between {min} and {max}";
    CoordinatorMismatch(address coordinator) => "the coordinator {coordinator} does not belong to this consensus contract";

    // The validator registry
    AlreadyRegistered(address owner) => "{owner} is already registered; an owner has one validator, and a token one pair";
    SignerInUse(address signer) => "the key {signer} already belongs to a validator or an attester; create a new key";
    InvalidSignerProof() => "the new key's signature of consent is invalid; sign it again for this owner and chain";
    Expired(uint256 deadline as date) => "the signature expired at {deadline}; sign again";
    InsufficientStake(uint256 have, uint256 need) => "a stake of {have} is below {need}, in the token's smallest unit";
    TransferAmountMismatch(uint256 got, uint256 want) => "the token transferred {got} instead of {want}; tokens with a transfer fee are not supported";
    InvalidEndpoint() => "the node ID is zero, or the endpoint is not a short and plain HTTP URL";
    TooFrequent(uint64 nextEpoch) => "the last such change is too recent; try again in epoch {nextEpoch}";
    SetFull(uint256 lowestStake) => "all seats are taken; a new stake must be 10 % above the lowest, which is {lowestStake} in the token's smallest unit";
    UnknownValidator(uint32 id) => "there is no validator {id}";
    WrongStatus(uint32 id, uint8 status as validator_status) => "validator {id} is {status}, which does not allow this call";
    NotUnlocked(uint256 unlockTime as date) => "the stake is locked until {unlockTime}";
    StillJailed(uint64 until) => "the validator stays in jail until a batch has opened epoch {until}, and the validator set of the epoch after the next is frozen";

    // Epochs and eras
    EpochNotFrozen(uint64 epoch) => "the validator set of epoch {epoch} is not frozen";
    EpochAlreadyFrozen(uint64 epoch) => "the validator set of epoch {epoch} is already frozen";
    EpochNotOpen(uint64 epoch) => "no batch of epoch {epoch} is accepted yet";
    EpochBoundary(uint64 startHeight, uint64 endHeight) => "heights {startHeight} to {endHeight} are not all in the batch's epoch";
    EpochNotClosed(uint64 epoch) => "epoch {epoch} has not ended on L1 yet";
    AlreadySettled(uint64 epoch) => "the downtime or the reward of epoch {epoch} is already settled";
    WrongEra(uint32 have, uint32 got) => "the contract is in era {have}, not {got}";

    // Batches and their certificates
    BadVersion(uint8 got) => "the contract does not support batches of version {got}";
    NotContiguous(uint64 expectedIndex, uint64 expectedStart) => "the contract expects batch {expectedIndex} starting at height {expectedStart}";
    WrongParent(bytes32 expected, bytes32 got) => "the parent batch on L1 is {expected}, not {got}";
    StaleTerm(uint64 last, uint64 got) => "term {got} is older than the accepted term {last}";
    TermWindowMismatch(uint64 window, uint64 term) => "term {term} does not belong to window {window}";
    BadSkips(uint256 record) => "skip record {record} is wrong";
    BadDa(uint8 kind) => "the data pointer of kind {kind} does not match the data";
    NotTopLevelCall() => "calldata batches must be sent by an account without code";
    QuorumNotReached(uint256 signed, uint256 total) => "signed weight {signed} of {total} is not a quorum";
    BadSigner(uint256 index) => "signature {index} of the certificate is wrong";
    BadBitmap(uint256 signers) => "the certificate names no signer, or one outside the validator set";
    BadCertLength(uint256 length) => "the certificate has {length} bytes of signatures, which does not match its signers";
    InvalidHeight(uint64 expected, uint64 got) => "the payload log expects height {expected}, not {got}";

    // Forced transactions
    ForcedOverdue(uint64 index, uint64 deadline as date) => "forced transaction {index} is left out, but was due at {deadline}";
    ForcedRange(uint64 head, uint64 tail, uint64 got) => "cannot consume forced transactions up to {got}: {head} of {tail} are consumed";
    ForcedAccMismatch() => "the batch does not match the forced queue on L1";
    ForcedSize(uint256 size) => "a forced transaction cannot have {size} bytes";
    FeeTooLow(uint256 need) => "the fee is {need} wei now";
    NotEscapable(uint64 at as date) => "an escape is not possible before {at}";

    // Slashing
    InvalidEvidence() => "the evidence does not show two conflicting signatures of one validator on this chain";
    EvidenceExpired(uint64 epoch) => "evidence about epoch {epoch} is not accepted any more";
    AlreadyTombstoned(uint32 id) => "validator {id} was slashed already";
    NotInSet(uint64 epoch, uint256 index) => "the validator is not at index {index} of the validator set of epoch {epoch}";
    InvalidProof() => "the contract cannot verify the proof";

    // Hard forks
    InvalidName(string name as quoted) => "{name} is not a valid name for a fork";
    AlreadyLockedIn(string name as quoted) => "the fork {name} is already locked in";
    AlreadySignalled(address signer) => "{signer} has already signalled that it is ready";
    NothingAnnounced() => "no fork is announced";
    AnnouncementOpen(string name as quoted) => "the announcement {name} is open; wait until it is locked in, or run `ande owner cancel-fork`";
    TooManyChanges() => "this AndeForks contract holds no further change of parameters; deploy a new one";

    // Removals
    NotRemovable(uint32 id) => "validator {id} cannot be removed, because it has no seat in the next validator set or registration is not permissioned";
    RemovalNotOpen() => "the request to remove a validator is not open; see `ande validator list`";
    RemovalNotReady(uint32 id) => "the removal of validator {id} is not ready; see `ande validator show {id}`";
    SuccessorNeeded() => "only the registration of a successor can complete this removal, because the request names one or fewer than minValidators would remain";

    // The bridge
    BadMessage() => "the bridge message is invalid: check its recipient, amount and payload";
    NotDelivered() => "the recipient rejects the message, or it is already delivered or sent back";
    AlreadyClaimed(uint64 number) => "message {number} was claimed already";
    BadProof() => "the proof is invalid; request it from another node";
    UnknownRoot(uint64 batchIndex) => "batch {batchIndex} has no root for the bridge, or no new one";
    CapReached(uint256 cap) => "the deposit cap of this asset is {cap} in its smallest unit; deposit less, or ask the chain's owner to raise it with `ande owner cap`";
    BridgePaused(uint64 until as date) => "the guardian paused the bridge until {until}";
    BridgeMoved(address successor) => "the bridge has handed over to {successor}";
    BridgeStruck(uint64 since) => "the guardian has stopped deposits and records; see `ande bridge status`";
    BridgeEnded() => "the bridge has ended; withdraw your funds with `ande bridge exit`";
    BridgeNotEnded() => "the bridge has not ended; use `ande bridge withdraw`";
    NotAttested(uint64 batchIndex) => "too few attesters have signed the root of batch {batchIndex}";
    AlreadyExited() => "this exit has already been paid";
    UnsupportedAttribute(bytes4 selector) => "the bridge does not support the message attribute {selector}";
    InteroperableAddressParsingError(bytes encoded) => "the recipient is not a valid ERC-7930 address";
    InteroperableAddressEmptyReferenceAndAddress() => "the ERC-7930 address names neither a chain nor an account";
    CrosschainFungibleEmptyAddress() => "the token transfer has no recipient";
    ERC7786RecipientUnauthorizedGateway(address gateway, bytes sender) => "the message comes from {gateway}, and not from this token's counterpart through the bridge";
    LinkAlreadyRegistered(bytes chain) => "the token already has a counterpart on that chain";

    // Proposals and the timelock
    ProposalNotOpen(uint64 id) => "proposal {id} is not open; see `ande proposal show`";
    ProposalNotApproved(uint64 id) => "proposal {id} lacks an approval; see `ande proposal show`";
    SetUpNotEnded(address deployer) => "the deployer {deployer} has not ended the timelock's set-up; finish `ande network apply`";
    TimelockInvalidOperationLength(uint256 targets, uint256 payloads, uint256 values) => "the operation has {targets} targets, but {payloads} payloads and {values} values";
    TimelockInsufficientDelay(uint256 delay, uint256 minDelay) => "a delay of {delay} seconds is below the timelock's minimum of {minDelay}";
    TimelockUnexpectedOperationState(bytes32 id, bytes32 states) => "operation {id} is already scheduled, not due yet, executed or unknown; see `ande owner show`";
    TimelockUnexecutedPredecessor(bytes32 id) => "operation {id} must be executed first";
    TimelockUnauthorizedCaller(address caller) => "only the timelock itself may make this call, and not {caller}";
    AccessControlUnauthorizedAccount(address account, bytes32 role) => "{account} lacks the timelock's role {role}";
    AccessControlBadConfirmation() => "an account can renounce only its own roles";
    OwnableInvalidOwner(address owner) => "{owner} cannot be the owner";
    OwnableUnauthorizedAccount(address account) => "{account} is not the contract's owner";

    // Pools and fees
    WrongStage(uint8 stage) => "the pool is in another stage; run `ande pool show`";
    StakeTokenChanged(address current) => "the stake token is now {current}; cancel the pool with `ande pool exit`";
    NothingPaid() => "the account has no earnings, or the gate rejects the recipient";
    UnsupportedContract(address target) => "{target} is not a contract of the required kind and version";
    NoRecipient() => "the recipient must not be the zero address";

    // Proofs of delay
    BadBlock() => "the proof's block is malformed or belongs to another chain";
    ProofExpired(uint256 expiredAt as date) => "the proof expired at {expiredAt}; create it again with a newer block";
    BadVote(uint256 index) => "vote {index} of the proof is invalid or repeated";
    BadAcceptance(uint256 index) => "acceptance {index} of the proof is invalid or repeated";
    TooFewAcceptances(uint256 signed, uint256 total) => "the acceptances have a weight of {signed} of {total}, but need more than a third";
    Premature(uint256 index) => "the proof's block follows acceptance {index} too soon; wait, and create the proof again";
    NonceNotNext(uint256 next) => "the sender's next nonce is {next}, which is not the transaction's";
    CannotPay(uint256 balance, uint256 baseFee) => "the transaction cannot pay with a balance of {balance} wei at a base fee of {baseFee} wei";
    AlreadySponsored(address sender, uint64 nonce) => "the sponsor has already paid for nonce {nonce} of {sender}";
    FeeNotCovered(uint256 fee, uint256 limit) => "the queue's fee is {fee} wei, but the sponsor can pay only {limit} wei now; try later, or pay the fee yourself";
    SurchargeRequired(uint256 amount) => "the call must bring a surcharge of {amount} wei";
    RLPInvalidEncoding() => "a header or a proof is not valid RLP";
    TrieProofTraversalError(uint8 reason) => "the Merkle proof does not match the state root; request it from another node";

    // Deployment and upgrades
    CodeStoreFailed() => "the contract cannot store its data; give the transaction more gas";
    PartNotCreated() => "the code of the contracts needs more gas than the transaction has; deploy its parts first";
    InvalidInitialization() => "the contract is already initialized";
    NotInitializing() => "this call is possible only while the contract is initialized";
    ERC1967InvalidAdmin(address admin) => "{admin} cannot be the admin of a proxy";
    ERC1967InvalidImplementation(address implementation) => "the implementation {implementation} has no code";
    ERC1967NonPayable() => "an upgrade without a call must not send ether";
    BeaconInvalidImplementation(address implementation) => "the tokens' implementation {implementation} has no code";

    // Tokens and other libraries
    AddressEmptyCode(address target) => "there is no contract at {target}";
    FailedCall() => "a call to another account failed without a reason";
    ReentrancyGuardReentrantCall() => "the contract was called again before its first call had ended";
    SafeERC20FailedOperation(address token) => "the token {token} rejected the transfer or the approval";
    SafeCastOverflowedUintDowncast(uint8 bits, uint256 value) => "the value {value} does not fit into {bits} bits";
    InsufficientBalance(uint256 balance, uint256 needed) => "the contract has {balance} wei, but needs {needed}";
    ERC20InsufficientAllowance(address spender, uint256 allowance, uint256 needed) => "{spender} may spend {allowance} token units, but needs {needed}; approve that amount first";
    ERC20InsufficientBalance(address sender, uint256 balance, uint256 needed) => "{sender} has {balance} token units, but needs {needed}";
    ERC20InvalidApprover(address approver) => "{approver} cannot approve tokens";
    ERC20InvalidReceiver(address receiver) => "{receiver} cannot receive tokens";
    ERC20InvalidSender(address sender) => "{sender} cannot send tokens";
    ERC20InvalidSpender(address spender) => "{spender} cannot be approved to spend tokens";
    ERC2612ExpiredSignature(uint256 deadline as date) => "the permit expired at {deadline}; sign again";
    ERC2612InvalidSigner(address signer, address owner) => "the permit is signed by {signer}, and not by the owner {owner}";
    ECDSAInvalidSignature() => "the signature is invalid";
    ECDSAInvalidSignatureLength(uint256 length) => "the signature has {length} bytes instead of 65";
    ECDSAInvalidSignatureS(bytes32 s) => "the signature's s value is in the upper half of its range";
    InvalidAccountNonce(address account, uint256 currentNonce) => "the next signature of {account} must have the nonce {currentNonce}";
    InvalidShortString() => "a stored name is corrupt";
    StringTooLong(string text as quoted) => "the name {text} is longer than 31 bytes";
}

/// Maximum number of characters that are shown of a text from a contract.
const MAX_QUOTED: usize = 256;

fn date<T>(time: T) -> String
where
    U256: UintTryFrom<T>,
{
    format_date(U256::saturating_from(time).saturating_to())
}

/// Quotes and truncates a text, which may come from an untrusted contract.
pub(super) fn quoted(text: impl AsRef<str>) -> String {
    format!("{:?}", text.as_ref().chars().take(MAX_QUOTED).collect::<String>())
}

/// Formats a parameter's name, which is padded with zeros.
pub(super) fn name(key: B256) -> String {
    quoted(String::from_utf8_lossy(key.as_slice()).trim_end_matches('\0'))
}

const fn validator_status(status: u8) -> &'static str {
    match status {
        1 => "active",
        2 => "jailed",
        3 => "exiting",
        4 => "tombstoned",
        5 => "no longer staked",
        _ => "not registered",
    }
}
