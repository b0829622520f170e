import { createTokenPair, deployL2Token, getTokenPair } from '@ande/sdk'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { Address } from 'viem'
import { getGasPrice } from 'viem/actions'
import { balanceOf } from '../../balance.ts'
import { ETHER, amount, parseAddress } from '../../format.ts'
import { useAction } from '../../hooks/action.ts'
import { usePortal } from '../../portal.ts'
import { Problem } from '../../problem.ts'
import { Form, HexField } from '../../ui/controls.tsx'
import { Dialog } from '../../ui/Dialog.tsx'
import { Outcome } from '../../ui/Notice.tsx'
import { Submit } from '../../wallet/prompts.tsx'
import { confirmed } from '../../wallet/signer.ts'

/** An upper bound for the gas that deploys a token on the rollup. */
const DEPLOYMENT_GAS = 3_000_000n

type Props = { open: boolean; onClose(): void; onAdded(l1Token: Address): void }

/** Finds a token's pair by its address, and creates whichever contracts the pair still lacks. */
export function AddToken({ open, onClose, onAdded }: Props): JSX.Element {
  const portal = usePortal()
  const { l1, l2, chain } = portal
  const action = useAction()
  const [text, setText] = useState('')

  /** Keeps the user from paying on L1 for a pair that the account cannot complete. */
  async function requireRollupGas(account: Address): Promise<void> {
    const [balance, gasPrice] = await Promise.all([balanceOf(l2, account), getGasPrice(l2)])
    const needed = DEPLOYMENT_GAS * gasPrice
    if (balance >= needed) return
    throw new Problem(
      `Not enough ETH on ${chain.name}`,
      `The token's contract there costs up to ${amount(needed, ETHER)}, and you have ` +
        `${amount(balance, ETHER)}. Deposit ETH first. Nothing was sent.`,
    )
  }

  const submit = () =>
    action.run(async (progress) => {
      const token = parseAddress(text, 'The token')
      const signers = await portal.signers(progress)
      const pair = await getTokenPair(l1, { l2Client: l2, token })
      if (!pair) await requireRollupGas(signers.l2.account.address)
      if (!pair) await confirmed(l1, createTokenPair(signers.l1, { targetChain: chain, token }))
      if (!pair?.isDeployed) await confirmed(l2, deployL2Token(signers.l2, { l1Client: l1, token }))
      setText('')
      onAdded(token)
    })

  return (
    <Dialog title="Add a token" open={open} onClose={onClose}>
      <Form onSubmit={submit}>
        <HexField
          label="Token address on L1"
          hint="Take the address from the token's issuer. Do not bridge a token that rebases or charges a fee on transfers."
          value={text}
          onChange={setText}
        />
        <p class="muted">
          If nobody has bridged the token yet, your wallet asks for one transaction on each chain to
          create its contracts. You then need ETH on both chains.
        </p>
        <Submit busy={action.busy}>Add the token</Submit>
        <Outcome state={action.state} />
      </Form>
    </Dialog>
  )
}
