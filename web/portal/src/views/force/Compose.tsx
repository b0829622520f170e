import { explainError } from '@ande/sdk'
import type { JSX } from 'preact'
import { type Hex, isHex } from 'viem'
import { getTransactionCount, prepareTransactionRequest, signTransaction } from 'viem/actions'
import { balanceOf } from '../../balance.ts'
import { causes } from '../../explain.ts'
import { ETHER, parseAddress, parseAmount } from '../../format.ts'
import { useAction } from '../../hooks/action.ts'
import { useShared } from '../../hooks/shared.ts'
import { usePoll } from '../../hooks/poll.ts'
import { usePortal } from '../../portal.ts'
import { Problem } from '../../problem.ts'
import { AmountField, Form, HexField } from '../../ui/controls.tsx'
import { Outcome } from '../../ui/Notice.tsx'
import { Submit } from '../../wallet/prompts.tsx'
import { type Decoded, decodeSigned } from './decode.ts'

const BALANCE_INTERVAL_MS = 10_000

function parseData(text: string): Hex {
  const data = text.trim() || '0x'
  if (isHex(data) && data.length % 2 === 0) return data
  throw new Problem(
    'The data is not valid',
    'Enter 0x and pairs of hexadecimal digits, or nothing.',
  )
}

/** Wallets have no common error for a missing `eth_signTransaction`. */
function rethrowUnsupported(error: unknown): never {
  const isExplained = causes(error).some((cause) => cause instanceof Problem)
  if (isExplained || explainError(error).kind === 'user-rejected') throw error
  throw new Problem(
    'Your wallet cannot sign without sending',
    'Most browser wallets cannot. Sign the transaction with another tool, and choose “Paste it”.',
  )
}

/** Wallets that follow geth return an object. */
function rawOf(signed: Hex | { raw: Hex }): Hex {
  return typeof signed === 'string' ? signed : signed.raw
}

/** Builds a rollup transaction, and has the wallet sign it without sending it. */
export function Compose({ onSigned }: { onSigned(transaction: Decoded): void }): JSX.Element {
  const portal = usePortal()
  const { l2, account, chain } = portal
  const action = useAction()
  const [to, setTo] = useShared('forced-to', '')
  const [value, setValue] = useShared('forced-value', '')
  const [data, setData] = useShared('forced-data', '')
  const balance = usePoll(
    async () => account && balanceOf(l2, account),
    [account],
    BALANCE_INTERVAL_MS,
  )

  const submit = () =>
    action.run(async (progress) => {
      const call = {
        to: parseAddress(to, 'The recipient'),
        value: /^[0.]*$/.test(value.trim()) ? 0n : parseAmount(value, ETHER),
        data: parseData(data),
      }
      const { l2: signer } = await portal.signers(progress)
      // The pending nonce would come after the very transaction that was left out.
      const nonce = await getTransactionCount(l2, { address: signer.account.address })
      const request = await prepareTransactionRequest(signer, { ...call, nonce, type: 'eip1559' })
      const signed = await signTransaction(signer, request).catch(rethrowUnsupported)
      onSigned(await decodeSigned(rawOf(signed), chain.id))
    })

  return (
    <Form onSubmit={submit}>
      <HexField label="Recipient" value={to} onChange={setTo} />
      <AmountField
        label="Amount"
        unit={ETHER}
        balance={balance.data}
        value={value}
        onChange={setValue}
      />
      <HexField
        label="Data (optional)"
        hint="Your wallet must be able to sign a transaction without sending it. Few can."
        value={data}
        onChange={setData}
      />
      <Submit busy={action.busy}>Sign and review</Submit>
      <Outcome state={action.state} />
    </Form>
  )
}
