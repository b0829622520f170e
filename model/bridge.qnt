/// The bridge under the defaults of `ande network`, with every party honest, hostile or absent.
///
/// A step is one day, or five once every repair is over. A batch is named by the day on which L1 accepted it. A key holder and
/// a contract wallet with an exit recipient force their withdrawals on day 0. A liquidity pool never withdraws.
module bridge_machine {
  /// Whether a party with more vetoes than approvals blocks a proposal. Otherwise only its threshold does.
  const COUNTS_OPPOSITION: bool
  /// Whether the end counts from the batch of a record. Otherwise it counts from the recording.
  const COUNTS_FROM_BATCH: bool

  pure val THRESHOLD = 5
  pure val TIMELOCK = 2
  pure val UNANIMOUS_DELAY = 2
  pure val ABSENCE_DELAY = 14
  /// The halt timeout, and the time that validators have to confirm their presence.
  pure val RELAUNCH = 5 + 14
  pure val END_AFTER = 90
  /// Hostile validators can leave a forced transaction out of the batches for this long.
  pure val CENSORSHIP = 9
  pure val NEVER = 1000

  type Role = Honest | Hostile | Absent
  /// The other members of the seven are absent.
  type Committee = { honest: int, hostile: int }
  type Cast = { owner: Role, validators: Role, guardian: Role, attesters: Committee }
  type Purpose = Nothing | NewCommittee | Upgrade | Theft
  type Record = { batch: int, time: int, forged: bool }

  type State = {
    day: int,
    cast: Cast,
    // The batches that L1 has accepted, and the newest of them.
    batches: Set[int],
    tip: int,
    noted: { batch: int, day: int },
    ready: Record,
    // Becomes ready in the next step.
    newest: Record,
    struck: bool,
    // Whether the validators were replaced after the newest record.
    relaunched: bool,
    proposal: { purpose: Purpose, day: int },
    ended: bool,
    stolen: bool,
    paidOn: int,
    upgradedOn: int,
  }

  /// The parties on day 0.
  var start: Cast
  var s: State

  pure val WHOLE: Committee = { honest: 7, hostile: 0 }
  pure val NO_PROPOSAL = { purpose: Nothing, day: 0 }

  action init = {
    nondet owner = Set(Honest, Hostile, Absent).oneOf()
    nondet validators = Set(Honest, Hostile, Absent).oneOf()
    nondet guardian = Set(Honest, Hostile, Absent).oneOf()
    nondet members = Set((7, 0), (5, 0), (4, 0), (0, 0), (4, 3), (3, 4), (0, 7)).oneOf()
    // Half of the traces have at most one faulty party.
    nondet only = 0.to(7).oneOf()
    nondet struck = Set(true, false).oneOf()
    val cast = {
      owner: if (only > 3 or only == 0) owner else Honest,
      validators: if (only > 3 or only == 1) validators else Honest,
      guardian: if (only > 3 or only == 2) guardian else Honest,
      attesters: if (only >= 3) { honest: members._1, hostile: members._2 } else WHOLE,
    }
    val first = { batch: 0, time: 0, forged: false }
    all {
      start' = cast,
      s' = {
        day: 0, cast: cast, batches: Set(0), tip: 0, noted: { batch: 0, day: 0 }, ready: first, newest: first,
        // A guardian may vanish after a false alarm.
        struck: struck and cast.guardian != Honest,
        proposal: NO_PROPOSAL, relaunched: false, ended: false, stolen: false, paidOn: NEVER, upgradedOn: NEVER,
      },
    }
  }

  /// The owner appoints the guardian, and the validators of a relaunch. A hostile owner can also drive honest validators away.
  pure def appoint(state: State, acts: bool): State = {
    val cast = state.cast
    val wants = cast.owner == Honest or (cast.owner == Hostile and acts)
    val replaces = state.day >= RELAUNCH and (cast.validators == Absent or cast.owner == Hostile)
    val guardian = if (wants and state.day >= TIMELOCK) cast.owner else cast.guardian
    val validators = if (wants and replaces) cast.owner else cast.validators
    {
      ...state,
      cast: { ...cast, guardian: guardian, validators: validators },
      relaunched: state.relaunched or (cast.validators == Absent and validators != Absent),
    }
  }

  /// Hostile members choose between a veto and an approval of an honest proposal.
  pure def decide(state: State, hostileVeto: bool): State = {
    val cast = state.cast
    val purpose = state.proposal.purpose
    val honestApprove = purpose != Theft
    val hostileApprove = purpose == Theft or not(hostileVeto)
    val approvals = (if (honestApprove) cast.attesters.honest else 0) + (if (hostileApprove) cast.attesters.hostile else 0)
    val vetoes = cast.attesters.honest + cast.attesters.hostile - approvals
    val byAttesters = approvals >= THRESHOLD
    val attestersOppose = vetoes >= THRESHOLD or (COUNTS_OPPOSITION and vetoes > approvals)
    val byValidators = (cast.validators == Honest and honestApprove) or (cast.validators == Hostile and hostileApprove)
    val validatorsOppose = cast.validators != Absent and not(byValidators)
    val age = state.day - state.proposal.day
    val isDue = purpose != Nothing and or {
      byAttesters and byValidators and age >= UNANIMOUS_DELAY,
      byAttesters and not(validatorsOppose) and age >= ABSENCE_DELAY,
      byValidators and not(attestersOppose) and not(state.ended or state.relaunched) and age >= ABSENCE_DELAY,
    }
    if (not(isDue)) state
    else {
      ...state,
      proposal: NO_PROPOSAL,
      stolen: state.stolen or purpose == Theft,
      upgradedOn: if (purpose == Upgrade) state.day else state.upgradedOn,
      cast: if (purpose == NewCommittee) { ...cast, attesters: WHOLE } else cast,
    }
  }

  /// A proposal that has not passed is made again, so it never lapses.
  pure def propose(state: State): State = {
    val purpose =
      if (state.cast.owner == Hostile) Theft
      else if (state.cast.owner == Absent) Nothing
      else if (state.cast.attesters.honest < THRESHOLD) NewCommittee
      else if (state.upgradedOn == NEVER) Upgrade
      else Nothing
    if (state.day < TIMELOCK or state.proposal.purpose != Nothing) state
    else { ...state, proposal: { purpose: purpose, day: state.day } }
  }

  /// Hostile attesters sign nothing, or only the oldest batch that is not recorded. With hostile validators they also forge.
  pure def postAndRecord(state: State, posts: bool, signs: bool, forges: bool): State = {
    val cast = state.cast
    val isPosted = cast.validators == Honest or (cast.validators == Hostile and posts)
    val posted = if (isPosted) { ...state, batches: state.batches.union(Set(state.day)), tip: state.day } else state
    val isPrompt = cast.attesters.honest >= THRESHOLD
    val isSigned = isPrompt or (signs and cast.attesters.honest + cast.attesters.hostile >= THRESHOLD)
    val forged = forges and isPosted and cast.validators == Hostile and cast.attesters.hostile >= THRESHOLD
    val oldest = posted.batches.fold(posted.tip, (low, it) => if (it > state.newest.batch and it < low) it else low)
    val batch = if (isPrompt or forged) posted.tip else oldest
    val passesNote = batch > state.noted.batch
    val time = if (not(COUNTS_FROM_BATCH)) state.day else if (passesNote) state.noted.day else state.newest.time
    if (state.struck or state.ended or not(isSigned) or batch <= state.newest.batch) posted
    else {
      ...posted,
      newest: { batch: batch, time: time, forged: forged },
      relaunched: state.relaunched and batch != posted.tip,
      noted: if (passesNote) { batch: posted.tip, day: state.day } else state.noted,
    }
  }

  /// An honest guardian lifts a strike unless the forgers are still in place.
  pure def guard(state: State, strikes: bool): State = {
    val struck = match state.cast.guardian {
      | Honest => state.newest.forged or
          (state.struck and state.cast.validators == Hostile and state.cast.attesters.hostile >= THRESHOLD)
      | Hostile => strikes
      | Absent => state.struck
    }
    { ...state, struck: struck, newest: if (struck) state.ready else state.newest }
  }

  /// Holders claim or exit as soon as they can, and a stranger ends the bridge as soon as it can.
  pure def settle(state: State, firstWithWithdrawal: int): State = {
    val ended = state.ended or state.day >= state.newest.time + END_AFTER
    val isPaid = ended or state.newest.batch >= firstWithWithdrawal
    {
      ...state,
      ready: state.newest,
      ended: ended,
      stolen: state.stolen or state.newest.forged,
      paidOn: if (isPaid and state.paidOn == NEVER) state.day else state.paidOn,
    }
  }

  action step = {
    nondet appoints = 0.to(3).oneOf()
    nondet vetoes = 0.to(19).oneOf()
    nondet posts = Set(true, false).oneOf()
    nondet signs = 0.to(7).oneOf()
    nondet forges = 0.to(3).oneOf()
    nondet strikes = 0.to(19).oneOf()
    val today = { ...s, day: s.day + (if (s.day < 25) 1 else 5) }
    all {
      start' = start,
      s' = today.settle(if (start.validators == Hostile) CENSORSHIP else 1)
        .appoint(appoints == 0).decide(vetoes != 0).propose()
        .postAndRecord(posts, signs == 0, forges == 0).guard(strikes != 0),
    }
  }

  val roles = [start.owner, start.validators, start.guardian]
  val hostile = roles.select(it => it == Hostile).length() + (if (start.attesters.hostile > 0) 1 else 0)
  val attestersAreAbsent = start.attesters.honest + start.attesters.hostile < THRESHOLD
  val absent = roles.select(it => it == Absent).length() + (if (attestersAreAbsent) 1 else 0)
  def isPaidBy(day: int): bool = s.day < day or s.paidOn <= day

  /// Q1 and Q7: two lost attester keys delay nothing.
  invariant ordinaryUse = (hostile == 0 and absent == 0) implies isPaidBy(2)

  /// Q2.
  invariant absenceIsRepaired = (hostile == 0 and absent <= 1) implies (isPaidBy(21) and not(s.ended))

  /// Q3, as the trust table states it. This covers the pool's funds after the end.
  invariant onlyListedPairsSteal = s.stolen implies or {
    start.validators == Hostile and start.attesters.hostile >= THRESHOLD and start.guardian != Honest,
    start.owner == Hostile and start.attesters.hostile >= start.attesters.honest and
      (start.validators != Absent or start.attesters.honest + start.attesters.hostile >= THRESHOLD),
  }

  /// Q4.
  invariant nobodyFreezes = (hostile <= 1 and absent == 0) implies isPaidBy(100)

  /// Q5: neither the guardian nor a minority of the attesters causes the end.
  invariant endTakesAParty = s.ended implies
    (start.owner != Honest or start.validators != Honest or start.attesters.hostile > start.attesters.honest)

  /// Q6, whatever the guardian does.
  invariant partiesUpgrade =
    (start.owner == Honest and start.validators == Honest and start.attesters.honest >= THRESHOLD and s.day >= 4)
      implies s.upgradedOn <= 4

  /// Q8.
  invariant staleBatchesPostponeNothing = s.ready.time <= s.ready.batch

  observation committeeReplaced = attestersAreAbsent and s.cast.attesters == WHOLE
  observation validatorsReplaced = start.validators == Absent and s.paidOn != NEVER and not(s.ended)
  observation forgeryStruck = s.struck and s.cast.guardian == Honest and s.cast.attesters.hostile >= THRESHOLD
  observation endedByOneParty = hostile == 1 and absent == 0 and s.ended
  observation theft = s.stolen
}

module bridge {
  import bridge_machine(COUNTS_OPPOSITION = true, COUNTS_FROM_BATCH = true).*
}

module silence_outvotes_attesters {
  import bridge_machine(COUNTS_OPPOSITION = false, COUNTS_FROM_BATCH = true).*
}

module end_counts_from_recording {
  import bridge_machine(COUNTS_OPPOSITION = true, COUNTS_FROM_BATCH = false).*
}
