// Says what each party can do to the funds, which depends on the bridge's capabilities.
import type { BridgeTrust } from '@ande/sdk'
import { duration, plural } from '../format.ts'

export type Powers = {
  summary: string
  validators: string
  guardian: string
  owner: string
  /** Who can stop new withdrawals. */
  freezes: string
  /** The time without records after which anyone can end the bridge. Some bridges cannot end. */
  end?: string
}

const ATTESTED_VALIDATORS =
  'Alone they can steal nothing from the bridge. With a third of the stake they can stop new withdrawals.'

/** Says what the guardian can do against a theft, and whether the owner controls it. */
function defenceOf({ guardian, owner, ownerDelay, delay }: BridgeTrust): string {
  if (!guardian) return 'No guardian is appointed to stop such a theft.'
  const defence = `The guardian then has ${duration(delay)} to stop the theft.`
  if (!owner) return defence
  if (guardian === owner)
    return `${defence} The guardian is the owner, and so no check on the owner.`
  const when = ownerDelay ? `after ${duration(ownerDelay)}` : 'at once'
  return `${defence} The guardian is no check on the owner, who can replace it ${when}.`
}

/** `quorum` describes the validators that can certify a batch. */
export function powersOf(trust: BridgeTrust, quorum: string): Powers {
  const { attesters, capabilities } = trust
  const delay = duration(trust.delay)
  const approvers = attesters
    ? `${attesters.threshold} of ${plural(attesters.members.length, 'attester')}`
    : 'the verifier'
  const defence = defenceOf(trust)
  const absent = attesters
    ? plural(attesters.members.length - attesters.threshold + 1, 'attester')
    : 'the verifier'
  const freezes =
    `New withdrawals can be stopped by validators with a third of the stake, by ${absent}, by the ` +
    'guardian, and by the owner through its guardian. Validators and attesters together can also ' +
    'censor chosen users indefinitely.'
  const strike = `The guardian can cancel a forged withdrawal during the delay of ${delay}`
  if (capabilities.hasAdmin) {
    return {
      summary:
        `Your funds can be stolen by ${approvers} together with ${quorum}. ${defence} ` +
        'The owner can also take the funds together with either group, 14 days after a proposal that ' +
        'the other group does not oppose. All three parties together need 2 days, or one ' +
        'withdrawal delay if that is shorter.',
      freezes,
      validators: ATTESTED_VALIDATORS,
      guardian:
        `${strike}. Its strike also stops deposits and new withdrawals until it is lifted. ` +
        'The guardian can steal nothing, and cannot stop a withdrawal that is ready.',
      owner:
        'The owner appoints the guardian, sets the deposit caps and proposes upgrades. A proposal ' +
        'takes effect after 2 days if the validators and the attesters approve it, or after 14 ' +
        'days if one group approves it and the other does not oppose it. You may be unable to ' +
        'withdraw before then.',
      end: '90 days',
    }
  }
  const successor = 'The owner can also replace the bridge after 60 days of notice.'
  if (capabilities.hasVerifier) {
    return {
      summary:
        `Your funds can be stolen by ${approvers} together with the owner, or with ${quorum}. ` +
        `${defence} ${successor}`,
      freezes,
      validators: ATTESTED_VALIDATORS,
      guardian:
        `${strike}, and can pause all payments for 7 days in every 28. It can steal nothing, but ` +
        'it can hold up honest withdrawals in the same way.',
      owner:
        'The owner appoints the guardian. With 60 days of notice it can replace the bridge or the ' +
        'attesters, and take whatever is left. Withdraw within 28 days if this page announces a ' +
        'change that you do not trust.',
      end: '30 days',
    }
  }
  return {
    summary: `Your funds can be stolen by ${quorum}, up to the daily limit. ${successor}`,
    freezes:
      'New withdrawals can be stopped by validators with a third of the stake, by the guardian, and ' +
      'by the owner through its guardian.',
    validators:
      'With two thirds of the stake they can forge withdrawals, and with a third they can stop ' +
      'new withdrawals.',
    guardian: 'The guardian can pause all payments, but cannot cancel a forged withdrawal.',
    owner:
      'The owner appoints the guardian. With 60 days of notice it can replace the bridge, and ' +
      'take whatever is left. Withdraw at once if this page announces a change that you do not trust.',
  }
}
