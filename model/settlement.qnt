/// Anyone sends any call to the contracts at any time: epochs, eras, halt, relaunch and escape.
module settlement_machine {
  import order.* from "./order"
  import validators.* from "./validators"
  import forced_queue.* from "./forced_queue"
  import contracts(RELAUNCH_KEEPS_SEATS = KEEPS_SEATS).* from "./contracts"

  const KEEPS_SEATS: bool

  pure val START = 1000 * DAY
  /// A minority of the stake. It exceeds a third, so it can cause a halt whenever it wants.
  pure val MINORITY = Set(1)
  /// A validator that rarely confirms its presence.
  pure val SLOW = 4

  var l1: L1
  /// The state before the last call.
  var before: L1
  /// For each candidate that owes a confirmation, the time of the oldest halt that it has ignored.
  var silentSince: Id -> int
  var replay: Report

  /// The last call, with everything that the replay compares with the real contracts.
  type Report = {
    call: Call,
    error: str,
    // Calls that the replay tries in the new state and then undoes.
    probes: List[{ call: Call, error: str }],
    state: L1,
    escapableAt: int,
    catchUpEnd: int,
    recoveryEnd: int,
  }

  /// A batch that is valid, except perhaps for its forced transactions.
  pure def nextBatch(s: L1, forced: int): Batch =
    { era: s.era, endHeight: s.postedHeight + 1, signers: ALL, forced: forced }

  pure def report(s: L1, call: Call, error: str): Report = {
    call: call,
    error: error,
    probes: [
      DeclareHalt, Relaunch, EscapeBatch, FreezeEpoch(s.sets.length()),
      SubmitBatch({ ...s.nextBatch(0), signers: TWO_THIRDS }),
    ].foldl([], (probes, probe) => probes.append({ call: probe, error: s.errorOf(probe) })),
    state: s,
    escapableAt: s.queue.nextEscape(s.lastBatchAt).at,
    catchUpEnd: s.queue.catchUpEnd(s.lastBatchAt, s.now),
    recoveryEnd: s.queue.recoveryEnd(s.now),
  }

  action init = all {
    l1' = deployedAt(START),
    before' = deployedAt(START),
    silentSince' = ALL.mapBy(_ => 0),
    replay' = deployedAt(START).report(Deploy({
      stakes: range(1, ALL.size() + 1).foldl([], (stakes, id) => stakes.append(STAKE.get(id))),
      epochLength: EPOCH_LENGTH, minValidators: MIN_VALIDATORS, haltTimeout: HALT_TIMEOUT,
    }), ""),
  }

  def silenceAfter(call: Call): Id -> int = match call {
    | DeclareHalt => ALL.mapBy(id => if (silentSince.get(id) == 0) l1.now else silentSince.get(id))
    | ConfirmPresence(id) => silentSince.set(id, 0)
    | Unjail(id) => silentSince.set(id, 0)
    | Register(id) => silentSince.set(id, 0)
    | _ => silentSince
  }

  action send(call: Call, mayRevert: bool): bool = {
    val error = l1.errorOf(call)
    val after = if (error == "") l1.execute(call) else l1
    all {
      mayRevert or error == "",
      l1' = after,
      before' = l1,
      silentSince' = if (error == "") silenceAfter(call) else silentSince,
      replay' = after.report(call, error),
    }
  }

  /// Time jumps to a deadline or to the second before it, where mistakes show.
  action wait = {
    val oldest = if (l1.queue.waiting() > 0) l1.queue.deadlines[0] else 0
    val deadlines = Set(
      l1.now + HOUR / 2 + 1, l1.haltDue(), l1.haltedAt + RETURN_TIME, l1.rollCallAt + RETURN_TIME,
      l1.queue.nextEscape(l1.lastBatchAt).at, l1.queue.catchUpUntil,
      oldest, oldest + DAY, l1.queue.recoveryStart + RECOVERY
    ).union(ALL.filter(id => l1.status.get(id) == Exiting).map(id => l1.seenAt.get(id) + MAX_DUTY))
    nondet deadline = deadlines.filter(time => time > l1.now).oneOf()
    nondet early = Set(0, 1).oneOf()
    send(WaitUntil(max(deadline - early, l1.now + 1)), false)
  }

  action submitBatch(mayRevert: bool): bool = {
    nondet forced = Set(0, min(l1.queue.waiting(), MAX_PER_BATCH)).oneOf()
    nondet signers = ALL.powerset().oneOf()
    val batch = l1.nextBatch(forced)
    nondet odd = Set(
      { ...batch, signers: signers },
      { ...batch, era: max(l1.era - 1, 0) },
      { ...batch, endHeight: l1.postedHeight },
      { ...batch, endHeight: l1.postedHeight + 2 },
      { ...batch, forced: forced + 1 }
    ).oneOf()
    send(SubmitBatch(if (mayRevert) odd else batch), mayRevert)
  }

  action confirmPresence = {
    nondet id = l1.candidates().exclude(l1.presentSince(l1.haltedAt)).oneOf()
    all { not(l1.launched), id != SLOW, send(ConfirmPresence(id), false) }
  }

  /// The dice keep exits and reverting calls rare, so that a trace gets through several eras.
  action step = {
    nondet dice = 1.to(12).oneOf()
    nondet id = ALL.filter(v => l1.status.get(v) != Unregistered).oneOf()
    val mayRevert = dice <= 3
    any {
      all { l1.launched or dice > 6, wait },
      confirmPresence,
      submitBatch(mayRevert),
      all { dice == 2, send(ConfirmPresence(id), true) },
      send(DeclareHalt, false),
      send(Relaunch, false),
      send(EscapeBatch, false),
      send(Unjail(id), dice == 1),
      send(FreezeEpoch(l1.sets.length()), false),
      all { dice == 3 or dice == 4, send(RequestExit(id), true) },
      all { dice == 5, l1.status.get(5) == Unregistered, send(Register(5), false) },
      all { dice == 6 or dice == 7, send(EnqueueForced(1), false) },
      all { dice == 8, l1.queue.waiting() == 0, send(EnqueueForced(MAX_PER_BATCH + 1), false) },
    }
  }

  def accepted(call: Call): bool = replay.call == call and replay.error == ""
  val postedBatch = l1.postedHeight != before.postedHeight
  val escaped = accepted(EscapeBatch) and l1.era > before.era

  /// Validators that have neither asked to exit nor ignored a halt for 14 days.
  val responsive = ALL.filter(id => and {
    l1.status.get(id).in(Set(Candidate, Unseated)),
    silentSince.get(id) == 0 or l1.now < silentSince.get(id) + RETURN_TIME,
  })

  /// A relaunch makes the minority a quorum only if it is a quorum of all responsive validators.
  invariant noMinorityTakeover = accepted(Relaunch) implies {
    val members = l1.sets[l1.nextEpoch()]
    MINORITY.isQuorum(members) implies MINORITY.isQuorum(members.union(responsive))
  }

  invariant responsiveValidatorsKeepSeats = responsive.subseteq(l1.candidates())

  /// R17, R87. Only a halt replaces a set, and it starts an era. So one height of one era has one
  /// validator set, which the signing model assumes.
  invariant oneSetPerEraAndEpoch = {
    val kept = if (accepted(DeclareHalt) and l1.era > before.era) l1.closed else before.sets.length()
    l1.sets.length() >= kept and l1.sets.slice(0, kept) == before.sets.slice(0, kept)
  }

  /// R47. A new era starts after `postedHeight`, so it cannot replace a finalized block.
  invariant postedBlocksAreFinal = l1.postedHeight >= before.postedHeight and l1.closed >= before.closed

  /// Nobody can reorg a chain that posts batches, unless its validators left long ago or a
  /// recovery has lasted a day. The rest of an escape may follow a batch that was accepted in the
  /// second of that escape.
  invariant noNewEraWhilePosting = l1.era > before.era implies or {
    l1.now >= l1.lastBatchAt + DAY + HOUR,
    escaped and l1.lastBatchAt == l1.queue.lastEscapeAt,
    escaped and before.queue.isRecovering() and l1.now >= l1.queue.recoveryStart + DAY + HOUR,
    before.isDeserted(),
  }

  /// R96, R195.
  invariant noCensorshipBeyondOneRecovery = (postedBatch and l1.queue.isADayOverdue(l1.now)) implies and {
    l1.queue.isRecovering(),
    l1.now < l1.queue.recoveryStart + RECOVERY,
    l1.queue.deadlines[0] <= before.queue.recoveryStart implies l1.queue.recoveryStart == before.queue.recoveryStart,
  }

  observation setChanged = postedBatch and l1.sets[epochOf(l1.postedHeight)] != FOUNDERS
  observation batchAfterRelaunch = postedBatch and l1.haltedAt > 0
  observation batchOfOldEraRejected = replay.error == "WrongEra"
  // The replay probes each state with a batch that consumes nothing.
  observation overdueBatchRejected = l1.errorOf(SubmitBatch(l1.nextBatch(0))) == "ForcedOverdue"
  observation recoveryEnded = l1.queue.isRecovering() and l1.queue.recoveryEnd(l1.now) <= l1.now
  observation recoveryStarted = l1.queue.recoveryStart != before.queue.recoveryStart
  observation haltOfDesertedSet = l1.launched and l1.now < l1.haltDue() and l1.isDeserted()
  observation quickRelaunch = accepted(Relaunch) and l1.now < l1.haltedAt + RETURN_TIME
  observation absentUnseated = accepted(Relaunch) and l1.candidates() != before.candidates()
  observation unseatedByEarlierHalt = quickRelaunch and absentUnseated
  observation escapeWhileHalted = escaped and not(l1.launched)
  observation escapeInTwoBatches = escaped and before.queue.nextEscape(l1.lastBatchAt).stage == Continue
}

module settlement {
  import settlement_machine(KEEPS_SEATS = true).*
}

module relaunch_unseats_at_once {
  import settlement_machine(KEEPS_SEATS = false).*
}
