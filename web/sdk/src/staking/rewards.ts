import { isAddressEqual, type Address, type Hash } from 'viem'
import type { TargetChainParameter } from '../bridge/state.js'
import type { L1Client } from '../chain.js'
import { rewardsAbi } from '../generated/abis.js'
import { ethCall, l1Contract, unlessReverted } from '../utils/contract.js'
import { withSender, type AccountParameter, type SendingClient } from '../utils/sender.js'
import { validAddress, validInteger } from '../utils/validate.js'
import { consensusOf } from './validators.js'

/** The most programs and epochs that one call reads. Anyone can fund a program. */
const [MAX_PROGRAMS, MAX_EPOCHS] = [100, 100]

/** The unclaimed reward of one validator in one program. */
export type Reward = {
  programId: number
  validatorId: number
  token: Address
  /** A validator with less than one window per epoch may get less, for windows that it missed. */
  amount: bigint
  /** The epochs that pay, with the validator's index in each epoch's set. */
  seats: { epoch: number; index: number }[]
}

/** The part of the programs and epochs that one call of {@link getRewards} reads. */
type RewardsCursor = { fromProgram: number; toEpoch: number }

export type GetRewardsParameters = TargetChainParameter &
  Partial<RewardsCursor> & {
    validatorId: number
    /** Defaults to the stake token. An unknown token's contract can burn the claimant's gas. */
    tokens?: readonly Address[]
  }

/**
 * Finds a validator's unclaimed rewards in 100 programs and the last 100 closed epochs. If there are
 * more of either, add `next` to the parameters of another call.
 */
export async function getRewards(
  client: L1Client,
  parameters: GetRewardsParameters,
): Promise<{ items: Reward[]; next: RewardsCursor | null }> {
  const { targetChain } = parameters
  const validatorId = validInteger('validatorId', parameters.validatorId, 1, 2 ** 32 - 1)
  const rewards = l1Contract(client, rewardsAbi, targetChain, 'rewards')
  const consensus = consensusOf(client, targetChain)
  const [count, current, stakeToken] = await Promise.all([
    rewards.read('programs'),
    consensus.read('currentEpoch'),
    consensus.read('stakeToken'),
  ])
  const tokens = (parameters.tokens ?? [stakeToken]).map((it) => validAddress('token', it))
  const lastClosed = Number(current) - 1
  const fromProgram = validInteger('fromProgram', parameters.fromProgram ?? 1, 1)
  const toEpoch = Math.min(
    validInteger('toEpoch', parameters.toEpoch ?? lastClosed, -1),
    lastClosed,
  )
  const fromEpoch = Math.max(toEpoch - MAX_EPOCHS + 1, 0)

  const sets = new Map<number, readonly { id: number }[]>()
  async function seatIn(epoch: number): Promise<number> {
    const members = sets.get(epoch) ?? (await consensus.read('getValidatorSet', BigInt(epoch)))
    sets.set(epoch, members)
    return members.findIndex(({ id }) => id === validatorId)
  }

  const items: Reward[] = []
  const endProgram = Math.min(fromProgram + MAX_PROGRAMS, Number(count) + 1)
  let hasOlder = false
  for (let programId = fromProgram; programId < endProgram; programId++) {
    const [token, start, epochs] = await rewards.read('program', BigInt(programId))
    if (!tokens.some((it) => isAddressEqual(it, token))) continue
    hasOlder ||= start < fromEpoch
    const reward: Reward = { programId, validatorId, token, amount: 0n, seats: [] }
    const last = Math.min(toEpoch, Number(start) + epochs - 1)
    for (let epoch = Math.max(fromEpoch, Number(start)); epoch <= last; epoch++) {
      const index = await seatIn(epoch)
      if (index < 0) continue
      // The contract has no getter for claimed epochs, but rejects a second claim.
      const claim = claimCall(client, targetChain, { ...reward, seats: [{ epoch, index }] })
      if ((await unlessReverted(ethCall(client, claim))) === null) continue
      const pay = await rewards.read('earned', BigInt(programId), validatorId, BigInt(epoch), index)
      if (pay) reward.seats.push({ epoch, index })
      reward.amount += pay
    }
    if (reward.amount) items.push(reward)
  }
  if (hasOlder) return { items, next: { fromProgram, toEpoch: fromEpoch - 1 } }
  return {
    items,
    next: endProgram <= count ? { fromProgram: endProgram, toEpoch: lastClosed } : null,
  }
}

function claimCall(
  client: L1Client,
  chain: TargetChainParameter['targetChain'],
  { programId, validatorId, seats }: Reward,
) {
  const [epochs, indices] = [seats.map((it) => BigInt(it.epoch)), seats.map((it) => it.index)]
  const { encode } = l1Contract(client, rewardsAbi, chain, 'rewards')
  return encode('claim', BigInt(programId), validatorId, epochs, indices)
}

export type ClaimRewardParameters = AccountParameter & TargetChainParameter & { reward: Reward }

/** Pays a reward to the validator's owner, which can be a pool. Anyone may send this. */
export function claimReward(
  client: SendingClient,
  parameters: ClaimRewardParameters,
): Promise<Hash> {
  const { targetChain, reward } = parameters
  return withSender(client, targetChain.sourceId, parameters, (sender) =>
    sender.send(claimCall(client, targetChain, reward)),
  )
}
