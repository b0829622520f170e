import type { JSX } from 'preact'

export function Risks(): JSX.Element {
  return (
    <ul class="bullets muted">
      <li>
        <strong>Your tokens are locked</strong> until the pool has ended and unbonded, even if it
        earns nothing. Its validator can have up to 30 days of duty left after the term.
      </li>
      <li>
        <strong>You can lose everything</strong> if the operator gets the validator slashed. The
        operator's bond pays first, and you pay the rest.
      </li>
      <li>
        <strong>An upgrade can take the stake</strong> if the chain's contracts are upgradeable. The
        operator votes on upgrades for you.
      </li>
      <li>
        <strong>Rewards are not promised.</strong> Somebody must fund them, and a jailed validator
        earns none.
      </li>
    </ul>
  )
}
