import type { JSX } from 'preact'
import { shortHex } from '../format.ts'
import { useAction } from '../hooks/action.ts'
import { usePortal } from '../portal.ts'
import { Button } from '../ui/controls.tsx'
import { Dialog } from '../ui/Dialog.tsx'
import { Hex } from '../ui/Hex.tsx'
import { Icon } from '../ui/Icon.tsx'
import { Fact, Facts } from '../ui/layout.tsx'
import { Notice, Outcome } from '../ui/Notice.tsx'
import type { Wallet } from './discovery.ts'
import type { Session, Wallets } from './session.ts'
import { selectChain } from './signer.ts'

export function WalletButton(): JSX.Element {
  const { account, connect } = usePortal()
  return (
    <Button secondary onClick={connect}>
      <Icon name="wallet" />
      {account && <span class="visually-hidden">Wallet </span>}
      {account ? shortHex(account) : 'Connect'}
    </Button>
  )
}

type Props = { wallets: Wallets; onClose(): void }

function WalletList({ wallets, onClose }: Props): JSX.Element {
  const action = useAction()
  const connect = (wallet: Wallet) =>
    action.run(async (progress) => {
      progress('Approve the connection in your wallet.')
      await wallets.connect(wallet)
      onClose()
    })
  if (wallets.installed.length === 0) {
    return (
      <Notice tone="info" title="No wallet found">
        Install an Ethereum wallet in this browser and reload the page. On a phone, open this page
        in your wallet's own browser.
      </Notice>
    )
  }
  return (
    <>
      <ul class="stack wallets">
        {wallets.installed.map((wallet) => (
          <li key={wallet.id}>
            <Button secondary busy={action.busy} onClick={() => connect(wallet)}>
              {wallet.icon ? <img src={wallet.icon} alt="" /> : <Icon name="wallet" />}
              <bdi>{wallet.name}</bdi>
            </Button>
          </li>
        ))}
      </ul>
      <Outcome state={action.state} />
    </>
  )
}

function Connection({ session, wallets, onClose }: Props & { session: Session }): JSX.Element {
  const { chain, l1 } = usePortal()
  const action = useAction()
  const current = [chain, l1.chain].find(({ id }) => id === session.chainId)
  const add = () =>
    action.run(async (progress) => {
      await selectChain(chain, session, progress)
      return `Your wallet is on ${chain.name}.`
    })
  const disconnect = () => {
    wallets.disconnect()
    onClose()
  }
  return (
    <>
      <Facts>
        <Fact name="Wallet">
          <bdi>{session.wallet.name}</bdi>
        </Fact>
        <Fact name="Account">
          <Hex value={session.account} />
        </Fact>
        <Fact name="Network">{current?.name ?? `Another network (${session.chainId})`}</Fact>
      </Facts>
      <Button busy={action.busy} onClick={add}>
        Add {chain.name} to the wallet
      </Button>
      <Outcome state={action.state} />
      <Button secondary onClick={disconnect}>
        Disconnect
      </Button>
    </>
  )
}

/** Offers the installed wallets, or shows the connected wallet. */
export function WalletDialog({ open, ...props }: Props & { open: boolean }): JSX.Element {
  const { session } = props.wallets
  return (
    <Dialog title={session ? 'Your wallet' : 'Choose a wallet'} open={open} onClose={props.onClose}>
      {session ? <Connection session={session} {...props} /> : <WalletList {...props} />}
    </Dialog>
  )
}
