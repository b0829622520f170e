import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { tokenAbi } from '@ande/sdk'
import { type Fork, UnverifiableRequestError, VerificationError, light } from '@ande/sdk/light'
import {
  RpcRequestError,
  createWalletClient,
  encodeAbiParameters,
  encodeDeployData,
  encodeFunctionData,
  getCreateAddress,
  http,
  keccak256,
  maxUint256,
  parseAbi,
  parseEther,
  parseGwei,
  toHex,
  zeroHash,
} from 'viem'
import type { Address, Hash, Hex, TransactionSerializable } from 'viem'
import { generatePrivateKey, privateKeyToAccount } from 'viem/accounts'
import { beforeAll, describe, expect, it } from 'vitest'
import { type User, sharedDevnet } from '../../../test-support/devnet.js'
import { repository } from '../../../test-support/process.mjs'
import { type Json, type Lies, lightClient, outcome, raw } from './support.js'

const MULTICALL = '0xcA11bde05977b3631167028862bE2a173976CA11'
const devnet = sharedDevnet()
const stranger = privateKeyToAccount(generatePrivateKey())
const absent = privateKeyToAccount(generatePrivateKey()).address
let user: User
let token: Address
/** The user's balance in the token's storage. */
let slot: Hash
let hashes: Hash[]
/** A token transfer that follows other transactions with logs. */
let transfer: Hash
let block: Hex

const transferData = (amount: bigint) =>
  encodeFunctionData({ abi: tokenAbi, functionName: 'transfer', args: [stranger.address, amount] })

async function sign(nonce: number, fields: TransactionSerializable): Promise<Hex> {
  const tip = (await devnet.l2.estimateMaxPriorityFeePerGas()) * 2n
  const cap = tip + parseGwei('5')
  const fees =
    fields.type === 'legacy' || fields.type === 'eip2930'
      ? { gasPrice: cap }
      : { maxFeePerGas: cap, maxPriorityFeePerGas: tip }
  const transaction = { chainId: devnet.chain.id, nonce, gas: 200_000n, ...fees, ...fields }
  return user.account.signTransaction(transaction as TransactionSerializable)
}

beforeAll(async () => {
  user = await devnet.newUser({ l2: parseEther('0.5') })
  token = getCreateAddress({ from: user.address, nonce: 0n })
  slot = keccak256(
    encodeAbiParameters([{ type: 'address' }, { type: 'uint256' }], [user.address, 0n]),
  )
  const artifact = join(repository, 'crates/base/contracts/abi/AndeToken.json')
  const { bytecode } = JSON.parse(readFileSync(artifact, 'utf8'))
  const authorization = await stranger.signAuthorization({
    address: token,
    chainId: devnet.chain.id,
    nonce: 0,
  })
  const transactions: TransactionSerializable[] = [
    {
      gas: 3_000_000n,
      data: encodeDeployData({ abi: tokenAbi, bytecode, args: [user.address, 1000n] }),
    },
    { type: 'legacy', to: token, data: transferData(1n) },
    {
      type: 'eip2930',
      to: token,
      data: transferData(2n),
      accessList: [{ address: token, storageKeys: [slot] }],
    },
    { to: token, data: transferData(3n) },
    { to: token, data: transferData(maxUint256) },
    { to: user.address, value: 1n, authorizationList: [authorization] },
  ]
  const signed = await Promise.all(transactions.map((fields, nonce) => sign(nonce, fields)))
  // The first nonce arrives last, so that one block includes several transactions.
  for (const transaction of signed.toReversed())
    await raw(devnet.l2, 'eth_sendRawTransaction', transaction)
  hashes = signed.map((transaction) => keccak256(transaction))
  transfer = hashes[3] as Hash
  const receipts = await Promise.all(
    hashes.map((hash) => devnet.l2.waitForTransactionReceipt({ hash })),
  )
  expect(receipts.map(({ status }) => status === 'success')).toEqual([
    true,
    true,
    true,
    true,
    false,
    true,
  ])
  block = toHex(receipts[3]?.blockNumber ?? 0)
})

describe('behind an honest node', () => {
  const expectSame = async (requests: [string, ...unknown[]][]) => {
    const client = lightClient(devnet)
    for (const request of requests) {
      expect(await raw(client, ...request), request.join(' ')).toEqual(
        await raw(devnet.l2, ...request),
      )
    }
  }

  it('returns every field of blocks, transactions and receipts as the node does', async () => {
    const { hash } = await raw(devnet.l2, 'eth_getBlockByNumber', block, false)
    await expectSame([
      ['eth_chainId'],
      ['net_version'],
      ['eth_getBlockByNumber', block, true],
      ['eth_getBlockByHash', hash, false],
      ['eth_getBlockByNumber', 'earliest', false],
      ['eth_getBlockByNumber', '0xffffffff', false],
      ['eth_getBlockReceipts', block],
      ['eth_getBlockTransactionCountByHash', hash],
      ['eth_getTransactionByBlockNumberAndIndex', block, '0x1'],
      ['eth_getTransactionByBlockHashAndIndex', hash, '0xfff'],
      ...[...hashes, zeroHash].flatMap((id): [string, Hash][] => [
        ['eth_getTransactionByHash', id],
        ['eth_getTransactionReceipt', id],
      ]),
    ])
  })

  it('proves accounts, code and storage, and their absence', () =>
    expectSame(
      [user.address, token, stranger.address, absent].flatMap((address) => [
        ['eth_getBalance', address, 'latest'],
        ['eth_getTransactionCount', address, { blockNumber: block }],
        ['eth_getCode', address, 'pending'],
        ['eth_getStorageAt', address, slot, 'latest'],
        ['eth_getStorageAt', address, '0x77', block],
      ]),
    ))

  it('executes calls on proven state', async () => {
    const abi = parseAbi([
      'function getBasefee()',
      'function getChainId()',
      'function getBlockNumber()',
      'function getLastBlockHash()',
      'function getCurrentBlockCoinbase()',
      'function getCurrentBlockDifficulty()',
      'function getCurrentBlockGasLimit()',
      'function getCurrentBlockTimestamp()',
    ])
    await expectSame([
      ...abi.map(({ name }): [string, Json, Hex] => [
        'eth_call',
        { to: MULTICALL, data: encodeFunctionData({ abi, functionName: name }) },
        block,
      ]),
      ['eth_call', { from: user.address, to: token, data: transferData(5n) }, 'latest'],
      ['eth_call', { from: user.address, to: absent, value: '0x1' }, 'latest'],
      // A creation that returns its own address.
      ['eth_call', { from: user.address, data: '0x305f5260205ff3' }, block],
      ['eth_call', { data: '0x305f5260205ff3' }, block],
    ])
    const client = lightClient(devnet)
    const contract = { address: token, abi: tokenAbi }
    const contracts = [
      { ...contract, functionName: 'balanceOf', args: [user.address] },
      { ...contract, address: stranger.address, functionName: 'totalSupply' },
    ] as const
    expect(await client.multicall({ contracts, allowFailure: false })).toEqual([994n, 0n])
    await expect(
      client.simulateContract({
        ...contract,
        functionName: 'transfer',
        args: [absent, 995n],
        account: user.address,
      }),
    ).rejects.toThrow('ERC20InsufficientBalance')
  })

  it("verifies a contract wallet's signature, and throws if the RPC withholds a proof", async () => {
    // This wallet accepts the hashes that end in a set bit.
    const wallet = '631626ba7e60e01b600435600116025f5260205ff3'
    const { contractAddress } = await devnet.onL2(
      (await devnet.newUser({ l2: parseEther('0.01') })).l2Wallet.sendTransaction({
        data: `0x74${wallet}5f526015600bf3`,
      }),
    )
    const signed = { address: contractAddress ?? absent, signature: toHex(0, { size: 65 }) }
    const verify = (lies: Lies, last: number) =>
      lightClient(devnet, lies).verifyHash({ ...signed, hash: toHex(last, { size: 32 }) })
    expect([await verify({}, 1), await verify({}, 2)]).toEqual([true, false])
    await expect(verify({ eth_getProof: () => null }, 1)).rejects.toThrow(VerificationError)
  })

  it('returns a result that depends on the hard fork only if it knows the fork', async () => {
    // Osaka limits the lengths that MODEXP accepts to 1,024 bytes.
    const lengths = [{ type: 'uint256' }, { type: 'uint256' }, { type: 'uint256' }] as const
    const call = { to: toHex(5, { size: 20 }), data: encodeAbiParameters(lengths, [1025n, 0n, 1n]) }
    const under = (fork?: Fork) => raw(lightClient(devnet, {}, { fork }), 'eth_call', call, block)
    expect(await under('prague')).toBe('0x00')
    await expect(under('osaka')).rejects.toThrow(RpcRequestError)
    await expect(under()).rejects.toThrow('differs between Prague and Osaka')
    const scheduled = (osakaTime: number, fork?: Fork) => {
      const network = {
        genesis: { config: { chainId: devnet.chain.id, pragueTime: 0, osakaTime } },
      }
      return raw(lightClient(devnet, {}, { network, fork }), 'eth_call', call, block)
    }
    const time = Number((await devnet.l2.getBlock({ blockNumber: BigInt(block) })).timestamp)
    expect(await scheduled(time + 1)).toBe('0x00')
    await expect(scheduled(time)).rejects.toThrow(RpcRequestError)
    expect(await scheduled(time, 'prague')).toBe('0x00')
  })

  it('rejects requests that it cannot verify, unless they are allowed', async () => {
    const call = { to: token, data: '0x18160ddd' }
    const requests: [string, ...unknown[]][] = [
      ['eth_gasPrice'],
      ['eth_getLogs', { fromBlock: block, toBlock: block }],
      ['eth_getTransactionCount', user.address, 'pending'],
      ['eth_call', call, block, { [token]: { balance: '0x1' } }],
      ['eth_call', { ...call, gas: '0xffff' }, block],
      ['eth_call', call, 'pending'],
      ['eth_call', { to: '0x000000000000000000000000000000000000000a' }, block],
    ]
    for (const request of requests) {
      await expect(raw(lightClient(devnet), ...request), request[0]).rejects.toThrow(
        UnverifiableRequestError,
      )
    }
    const allowUnverified = ['eth_gasPrice', 'eth_getTransactionCount']
    const lies: Lies = {
      eth_gasPrice: () => '0x7',
      eth_getProof: (proof) => ({ ...proof, nonce: '0x63' }),
    }
    const lenient = lightClient(devnet, lies, { allowUnverified })
    expect(await lenient.getGasPrice()).toBe(7n)
    expect(await outcome(lenient.getTransactionCount({ address: user.address }))).toMatch(
      /^mismatch/,
    )
    await expect(raw(lenient, 'eth_getBalance', '0x12')).rejects.toThrow(
      '"address" is missing or malformed',
    )
  })
})

describe('behind a lying RPC', () => {
  const result = (lies: Lies, method: string, ...params: unknown[]) =>
    outcome(raw(lightClient(devnet, lies), method, ...params))
  const flip = (hex: Hex) => `${hex.slice(0, -1)}${hex.endsWith('0') ? '1' : '0'}`

  it('rejects a false balance', async () => {
    const balance = (eth_getProof: Lies[string]) =>
      result({ eth_getProof }, 'eth_getBalance', user.address, block)
    const other = (address: Address, at: Hex) => () =>
      raw(devnet.l2, 'eth_getProof', address, [], at)
    expect(await balance((proof) => ({ ...proof, balance: '0x1' }))).toMatch(
      /^mismatch.*account.balance/,
    )
    for (const lie of <Lies[string][]>[
      other(token, block),
      other(user.address, toHex(BigInt(block) - 1n)),
      ({ accountProof }) => ({ accountProof: accountProof.with(-1, flip(accountProof.at(-1))) }),
      // A proof that ends early must not count as a proof of absence.
      ({ accountProof }) => ({ accountProof: accountProof.slice(0, -1) }),
      () => ({ accountProof: [] }),
    ]) {
      expect(await balance(lie)).toMatch(/^mismatch.*account proof/)
    }
    expect(await balance(() => ({ accountProof: Array(66).fill('0x80') }))).toMatch(/^malformed/)
    expect(await balance(() => null)).toMatch(/^withheld/)
  })

  it('rejects a false slot and false code', async () => {
    const storage = (change: (entry: Json) => Json) => {
      const eth_getProof = (proof: Json) => ({
        ...proof,
        storageProof: [change(proof.storageProof[0])],
      })
      return result({ eth_getProof }, 'eth_getStorageAt', token, slot, block)
    }
    expect(await storage((entry) => ({ ...entry, value: '0x1' }))).toMatch(
      /^mismatch.*storage value/,
    )
    expect(await storage(({ proof }) => ({ proof: proof.slice(0, -1), value: '0x0' }))).toMatch(
      /^mismatch.*storage proof/,
    )
    expect(await result({ eth_getCode: flip }, 'eth_getCode', token, block)).toMatch(
      /^mismatch.*code/,
    )
  })

  it('rejects a false receipt', async () => {
    const log = (change: Json) => (receipt: Json) => ({
      ...receipt,
      logs: [{ ...receipt.logs[0], ...change }],
    })
    const member = (change: Json) => (receipt: Json) => ({ ...receipt, ...change })
    const covered = [
      member({ status: '0x0' }),
      member({ logs: [] }),
      log({ data: zeroHash }),
      log({ address: absent }),
    ]
    const derived = [
      ...['from', 'to', 'contractAddress'].map((name) => member({ [name]: absent })),
      ...['gasUsed', 'effectiveGasPrice', 'blockTimestampMs'].map((name) =>
        member({ [name]: '0x1' }),
      ),
      member({ transactionIndex: '0xfff' }),
      member({ blockHash: zeroHash }),
      member({ blockNumber: toHex(BigInt(block) - 1n) }),
      log({ logIndex: '0xfff' }),
      log({ removed: true }),
      () => raw(devnet.l2, 'eth_getTransactionReceipt', hashes[2]),
    ]
    const lies: Lies = {}
    const client = lightClient(devnet, lies)
    const receipt = () => outcome(client.getTransactionReceipt({ hash: transfer }))
    for (const lie of covered) {
      lies.eth_getTransactionReceipt = lie
      lies.eth_getBlockReceipts = (all) =>
        all.map((one: Json) => (one.transactionHash === transfer ? lie(one) : one))
      expect(await receipt()).toMatch(/^mismatch.*list of receipts/)
    }
    delete lies.eth_getBlockReceipts
    for (const lie of [...covered, ...derived]) {
      lies.eth_getTransactionReceipt = lie
      expect(await receipt()).toMatch(/^mismatch/)
    }
    lies.eth_getTransactionReceipt = member({ l1Fee: '0x1' })
    expect(await client.getTransactionReceipt({ hash: transfer })).not.toHaveProperty('l1Fee')
  })

  it('rejects a false header, body or transaction', async () => {
    const getBlock = (lie: Lies[string]) =>
      result({ eth_getBlockByNumber: lie }, 'eth_getBlockByNumber', block, true)
    for (const name of [
      'stateRoot',
      'receiptsRoot',
      'miner',
      'timestamp',
      'requestsHash',
      'timestampMs',
    ]) {
      expect(await getBlock((json) => ({ ...json, [name]: flip(json[name]) })), name).toMatch(
        /^mismatch/,
      )
    }
    for (const change of [
      (all: Json[]) => all.slice(0, -1),
      (all: Json[]) => all.with(0, { ...all[0], value: '0x9' }),
    ]) {
      const lie = (json: Json) => ({ ...json, transactions: change(json.transactions) })
      expect(await getBlock(lie)).toMatch(/^mismatch.*list of transactions/)
    }
    const earlier = {
      ande_getCertificate: () => raw(devnet.l2, 'ande_getCertificate', toHex(BigInt(block) - 1n)),
    }
    expect(await result(earlier, 'eth_getBlockByNumber', block)).toMatch(/^mismatch.*another block/)
    expect(await result(earlier, 'eth_getBlockByHash', keccak256('0x'))).toMatch(
      /^mismatch.*another block/,
    )
    for (const change of [{ from: absent }, { blockNumber: null, value: '0x9' }]) {
      const lies = { eth_getTransactionByHash: (json: Json) => ({ ...json, ...change }) }
      expect(await result(lies, 'eth_getTransactionByHash', transfer)).toMatch(/^mismatch/)
    }
  })

  it('does not let the RPC decide the result of a call', async () => {
    const balanceOf = (lies: Lies) =>
      outcome(
        lightClient(devnet, lies).readContract({
          address: token,
          abi: tokenAbi,
          functionName: 'balanceOf',
          args: [user.address],
        }),
      )
    const noStorage = (proof: Json) => ({ ...proof, storageProof: [{ proof: [], value: '0x0' }] })
    expect(await balanceOf({ eth_getProof: noStorage })).toMatch(/^mismatch.*storage proof/)
    const revert = () => {
      throw new RpcRequestError({
        body: {},
        url: '',
        error: { code: 3, message: 'execution reverted', data: '0xdeadbeef' },
      })
    }
    expect(await balanceOf({ eth_getProof: revert })).toMatch(/^withheld.*code 3/)
    const eth_getProof = (proof: Json, [address]: Json[]) =>
      address === absent.toLowerCase() ? { accountProof: [] } : proof
    const payment = { from: user.address, to: absent, value: '0x1' }
    expect(await result({ eth_getProof }, 'eth_call', payment, block)).toMatch(/^mismatch/)
  })

  it('sends transactions, and checks the hash and the receipt that come back', async () => {
    const transport = light(http(devnet.manifest.validators[0]?.rpc), {
      l1: devnet.l1,
      consensus: devnet.manifest.consensus,
      chainId: devnet.chain.id,
      allowUnverified: ['eth_getTransactionCount', 'eth_estimateGas', 'eth_maxPriorityFeePerGas'],
    })
    const wallet = createWalletClient({ account: user.account, chain: devnet.chain, transport })
    const sent = await wallet.sendTransactionSync({ to: user.address, timeout: 60_000 })
    expect(sent).toEqual(await devnet.l2.getTransactionReceipt({ hash: sent.transactionHash }))

    const transaction = await sign(hashes.length + 1, { to: user.address })
    expect(
      await result({ eth_sendRawTransaction: flip }, 'eth_sendRawTransaction', transaction),
    ).toMatch(/^mismatch.*another hash/)
    const hash = keccak256(transaction)
    expect((await lightClient(devnet).waitForTransactionReceipt({ hash })).status).toBe('success')
    const lies = { eth_sendRawTransactionSync: (receipt: Json) => ({ ...receipt, status: '0x0' }) }
    const next = await sign(hashes.length + 2, { to: user.address })
    expect(await result(lies, 'eth_sendRawTransactionSync', next)).toMatch(
      /^mismatch.*receipt.status/,
    )
  })
})
