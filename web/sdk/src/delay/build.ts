/** Collects acceptances from a node and builds a proof of delay. */
import {
  type Address,
  type Client,
  type Hash,
  type Hex,
  type TransactionSerialized,
  keccak256,
  numberToHex,
  parseTransaction,
  recoverTransactionAddress,
} from 'viem'
import { type ValidatorSet, parseCertificate } from '../light/certificate.js'
import { encodeHeader, parseHeader } from '../light/header.js'
import * as parse from '../light/parse.js'
import { parseProof } from '../light/trie.js'
import { type Claim, areEnough, isAuthentic, isOverdue } from './acceptance.js'
import { DelayProofError } from './errors.js'
import {
  type Acceptance,
  type DelayProof,
  PROOF_VERSION,
  checkedProof,
  parseAcceptances,
} from './proof.js'
import { contextReader } from './sponsor.js'
import { checkState, verifyDelayProof } from './verify.js'

/** Time that the default timeout allows beyond the sponsor's delay. */
const TIMEOUT_MARGIN_MS = 120_000

export interface WaitForDelayProofParameters {
  /** A client for L1. */
  l1: Client
  /** The address of `AndeSponsor` on L1. */
  sponsor: Address
  /** The signed transaction, which a node must have accepted already. */
  transaction: Hex
  /** Acceptances from earlier calls or from other nodes. */
  acceptances?: readonly Acceptance[]
  /** In milliseconds. The default is the sponsor's delay plus two minutes. */
  timeout?: number
  /** Called with the reason whenever the proof is not ready. */
  onWait?: (reason: DelayProofError) => void
}

/**
 * Asks a node for the validators' signed receipts of a pending transaction. The list is empty if no
 * validator holds the transaction as executable. `waitForDelayProof` checks the signatures.
 */
export async function getAcceptances(
  client: Client,
  { hash }: { hash: Hash },
): Promise<Acceptance[]> {
  return parseAcceptances(await rpcOf(client)('ande_getAcceptances', hash))
}

/**
 * Waits until a pending transaction is overdue, and returns a verified proof of that. Throws a
 * `DelayProofError`: with the reason `nonce` once a block has included the transaction, and with
 * `insufficient` or `premature` at the timeout.
 */
export async function waitForDelayProof(
  client: Client,
  parameters: WaitForDelayProofParameters,
): Promise<DelayProof> {
  const { l1, sponsor, transaction, onWait } = parameters
  const startedAt = performance.now()
  const claim = await claimOf(transaction)
  const readContext = await contextReader(l1, sponsor)
  let acceptances = parseAcceptances(parameters.acceptances ?? [])
  for (;;) {
    const { block, ...evidence } = await fetchLatestBlock(rpcOf(client), claim.sender)
    await checkState(evidence, claim)
    const context = await readContext(block)
    const { l1ChainId, consensus, set, terms } = context
    acceptances = await authenticOnes(acceptances, claim, set)
    if (!areEnough(acceptances, set)) {
      const more = await getAcceptances(client, { hash: claim.txHash })
      acceptances = await authenticOnes([...acceptances, ...more], claim, set)
    }
    const overdue = acceptances.filter((acceptance) => isOverdue(acceptance, block, terms))
    if (areEnough(overdue, set)) {
      const file = {
        version: PROOF_VERSION,
        l1ChainId,
        consensus,
        transaction,
        acceptances: overdue,
      }
      const proof = checkedProof({ ...file, ...evidence })
      await verifyDelayProof(proof, context)
      return proof
    }
    const reason = areEnough(acceptances, set)
      ? new DelayProofError(
          'premature',
          `Validators accepted the transaction, but no block is yet ${terms.delay} seconds and ${terms.delayBlocks} blocks later.`,
        )
      : new DelayProofError(
          'insufficient',
          'At most a third of the stake has accepted the transaction. Check that it was sent and that its tip reaches the floor, or use the forced queue without a proof.',
        )
    const { timeout = terms.delay * 1000 + TIMEOUT_MARGIN_MS } = parameters
    if (performance.now() - startedAt >= timeout) throw reason
    onWait?.(reason)
    await new Promise((resolve) => setTimeout(resolve, l1.pollingInterval))
  }
}

function rpcOf(client: Client): parse.Rpc {
  return (method, ...params) => client.request({ method, params } as never)
}

async function claimOf(transaction: Hex): Promise<Claim> {
  const serializedTransaction = transaction as TransactionSerialized
  const sender = await recoverTransactionAddress({ serializedTransaction }).catch(() => {
    throw new DelayProofError(
      'malformed',
      'The transaction must be signed, as for eth_sendRawTransaction.',
    )
  })
  const { nonce = 0, gas = 0n, value = 0n, ...fees } = parseTransaction(serializedTransaction)
  const feeCap = fees.maxFeePerGas ?? fees.gasPrice ?? 0n
  return {
    txHash: keccak256(transaction),
    sender: parse.address(sender, 'sender'),
    nonce,
    maxFeePerGas: numberToHex(feeCap),
    maxCost: numberToHex(gas * feeCap + value),
  }
}

/** Keeps the first authentic acceptance of each validator, so that a faulty one spoils no proof. */
async function authenticOnes(
  acceptances: readonly Acceptance[],
  claim: Claim,
  set: ValidatorSet,
): Promise<Acceptance[]> {
  const bySigner = new Map<Address, Acceptance>()
  for (const acceptance of acceptances) {
    if (!bySigner.has(acceptance.signer) && (await isAuthentic(acceptance, claim, set))) {
      bySigner.set(acceptance.signer, acceptance)
    }
  }
  return [...bySigner.values()]
}

/** Fetches a proof's members for the latest block, without verifying them. */
async function fetchLatestBlock(rpc: parse.Rpc, sender: Address) {
  const response = parse.required(await rpc('ande_getCertificate', 'latest'), 'a certified head')
  const { header: block, round, signatures } = parseCertificate(response)
  const height = numberToHex(block.height)
  const [execution, account] = await Promise.all([
    rpc('eth_getBlockByNumber', height, false),
    rpc('eth_getProof', sender, [], height),
  ])
  return {
    block,
    header: block.bytes,
    execution: encodeHeader(parseHeader(parse.required(execution, `block ${block.height}`))),
    round,
    votes: signatures.map(({ signature }) => signature),
    accountProof: parseProof(parse.required(account, 'a proof').accountProof, 'accountProof'),
  }
}
