/// The consensus contract and the coordinator as pure functions: `errorOf` says whether a call
/// reverts, and `execute` what an accepted call changes. R-numbers cite docs/spec/contracts.md.
module contracts {
  import order.* from "./order"
  import validators.* from "./validators"
  import forced_queue.* from "./forced_queue"

  /// R128. Without it, a relaunch needs less weight every day and unseats the absent at once.
  const RELAUNCH_KEEPS_SEATS: bool

  pure val MIN_VALIDATORS = 2
  pure val HALT_TIMEOUT = 7 * DAY
  pure val RETURN_TIME = 14 * DAY
  pure val MAX_DUTY = 30 * DAY

  /// The contract calls an unseated validator jailed.
  type Status = Unregistered | Candidate | Unseated | Exiting

  type Batch = { era: int, endHeight: int, signers: Set[Id], forced: int }

  type Call =
    | Deploy({ stakes: List[int], epochLength: int, minValidators: int, haltTimeout: int })
    | WaitUntil(int)
    | Register(Id)
    | RequestExit(Id)
    | Unjail(Id)
    | ConfirmPresence(Id)
    | FreezeEpoch(int)
    | SubmitBatch(Batch)
    | EnqueueForced(int)
    | EscapeBatch
    | DeclareHalt
    | Relaunch

  type L1 = {
    now: int,
    era: int,
    launched: bool,
    status: Id -> Status,
    // The time at which a validator last joined, confirmed its presence or left.
    seenAt: Id -> int,
    // The frozen validator sets. The index is the epoch.
    sets: List[Set[Id]],
    // The number of opened epochs, or 0 between a launch and its first batch.
    opened: int,
    // The number of closed epochs.
    closed: int,
    batches: int,
    postedHeight: int,
    lastBatchAt: int,
    launchedAt: int,
    haltedAt: int,
    haltedSet: Set[Id],
    // The oldest halt whose absent candidates may still have their seats.
    rollCallAt: int,
    queue: Queue,
  }

  /// R14: the launch freezes the first two epochs.
  pure def deployedAt(now: int): L1 = {
    now: now, era: 0, launched: true,
    status: ALL.mapBy(id => if (id.in(FOUNDERS)) Candidate else Unregistered),
    seenAt: ALL.mapBy(_ => now),
    sets: [FOUNDERS, FOUNDERS], opened: 0, closed: 0,
    batches: 0, postedHeight: 0, lastBatchAt: 0,
    launchedAt: now, haltedAt: 0, haltedSet: Set(), rollCallAt: 0,
    queue: emptyQueue(now),
  }

  // Candidates and epochs

  pure def candidates(s: L1): Set[Id] = ALL.filter(id => s.status.get(id) == Candidate)
  pure def nextEpoch(s: L1): int = epochOf(s.postedHeight + 1)

  pure def withStatus(s: L1, id: Id, status: Status): L1 =
    { ...s, status: s.status.set(id, status), seenAt: s.seenAt.set(id, s.now) }

  pure def freeze(s: L1): L1 = { ...s, sets: s.sets.append(s.candidates()) }

  /// R16, R23, R24: a batch opens its epoch, closes the one before, and freezes one more set.
  pure def openEpoch(s: L1, epoch: int): L1 = {
    val t = { ...s, opened: max(s.opened, epoch + 1), closed: max(s.closed, epoch) }
    if (s.sets.length() <= epoch + 2 and s.candidates() != Set()) t.freeze() else t
  }

  // Batches

  pure def batchError(s: L1, batch: Batch): str = {
    val forcedError = s.queue.inclusionError(batch.forced, s.lastBatchAt, s.now)
    if (batch.endHeight <= s.postedHeight) "NotContiguous"
    else if (epochOf(batch.endHeight) != s.nextEpoch()) "EpochBoundary"
    else if (forcedError != "") forcedError
    else if (not(s.launched)) "NotLaunched"
    else if (s.nextEpoch() >= s.sets.length()) "EpochNotFrozen"
    else if (batch.era != s.era) "WrongEra"
    else if (batch.signers.intersect(s.sets[s.nextEpoch()]) == Set()) "BadBitmap"
    else if (not(batch.signers.isQuorum(s.sets[s.nextEpoch()]))) "QuorumNotReached"
    else ""
  }

  pure def acceptBatch(s: L1, batch: Batch): L1 = {
    ...s.openEpoch(s.nextEpoch()),
    batches: s.batches + 1,
    postedHeight: batch.endHeight,
    lastBatchAt: s.now,
    queue: s.queue.include(batch.forced, s.lastBatchAt, s.now),
  }

  /// R59, R60: an escape batch has no blocks and starts an era, even during a halt.
  pure def escape(s: L1): L1 = {
    val stage = s.queue.nextEscape(s.lastBatchAt).stage
    if (stage == Announce) { ...s, queue: { ...s.queue, announcedAt: s.now } }
    else {
      val lastEscapeAt = if (stage == Execute) s.now else s.queue.lastEscapeAt
      {
        ...if (s.launched) s.openEpoch(epochOf(s.postedHeight)) else s,
        era: s.era + 1,
        batches: s.batches + 1,
        queue: { ...s.queue.consumeOverdue(s.now), lastEscapeAt: lastEscapeAt },
      }
    }
  }

  // Halt and relaunch

  pure def haltDue(s: L1): int = max(s.lastBatchAt, s.launchedAt) + HALT_TIMEOUT

  /// R85: a set that may still certify has no quorum without members that left 30 days ago.
  pure def isDeserted(s: L1): bool = {
    val onDuty = ALL.filter(id => s.status.get(id) == Candidate or s.now < s.seenAt.get(id) + MAX_DUTY)
    s.sets.indices().exists(epoch => epoch >= s.nextEpoch() and not(onDuty.isQuorum(s.sets[epoch])))
  }

  /// R85: a halt closes the fully posted epochs and discards the sets of all others.
  pure def halt(s: L1): L1 = {
    ...s,
    era: s.era + 1,
    launched: false,
    haltedAt: s.now,
    haltedSet: s.sets[min(s.nextEpoch(), s.sets.length() - 1)],
    sets: s.sets.slice(0, s.nextEpoch()),
    closed: s.nextEpoch(),
  }

  pure def presentSince(s: L1, time: int): Set[Id] = s.candidates().filter(id => s.seenAt.get(id) >= time)

  /// R128: for 14 days a relaunch needs a quorum of the halted set.
  pure def enoughReturned(s: L1): bool = {
    val back = s.presentSince(s.haltedAt).intersect(s.haltedSet)
    val timeLeft = s.haltedAt + RETURN_TIME - s.now
    if (timeLeft <= 0) true
    else if (RELAUNCH_KEEPS_SEATS) back.isQuorum(s.haltedSet)
    else 3 * weight(back) * RETURN_TIME > 2 * weight(s.haltedSet) * timeLeft
  }

  /// R129: candidates lose their seats if they have not confirmed since a halt 14 days ago.
  pure def unseatAbsent(s: L1): L1 = {
    val since = if (s.now >= s.haltedAt + RETURN_TIME or not(RELAUNCH_KEEPS_SEATS)) s.haltedAt else s.rollCallAt
    if (RELAUNCH_KEEPS_SEATS and s.now < since + RETURN_TIME) s
    else s.candidates().exclude(s.presentSince(since))
      .fold({ ...s, rollCallAt: s.haltedAt }, (t, id) => t.withStatus(id, Unseated))
  }

  /// R86: a relaunch freezes new sets for the epoch of the next height and the one after.
  pure def relaunch(s: L1): L1 =
    { ...s.unseatAbsent().freeze().freeze(), launched: true, launchedAt: s.now, opened: 0 }

  // Calls

  /// The name of the error with which the call reverts, or "" if the contracts accept the call.
  pure def errorOf(s: L1, call: Call): str = match call {
    | RequestExit(id) => if (s.status.get(id) == Exiting) "WrongStatus" else ""
    | Unjail(id) =>
        if (s.status.get(id) != Unseated) "WrongStatus"
        else if (s.launched and s.opened > 0 and s.sets.length() <= 2) "StillJailed"
        else ""
    | ConfirmPresence(id) =>
        if (s.launched and s.seenAt.get(id) >= s.haltedAt) "AlreadyLaunched"
        else if (s.status.get(id) != Candidate) "WrongStatus"
        else ""
    | FreezeEpoch(epoch) =>
        if (not(s.launched)) "NotLaunched"
        else if (epoch != s.sets.length() or epoch >= s.opened + 2) "EpochNotOpen"
        else if (s.candidates() == Set()) "InsufficientStake"
        else ""
    | SubmitBatch(batch) => s.batchError(batch)
    | EscapeBatch => {
        val due = s.queue.nextEscape(s.lastBatchAt)
        if (due.stage == NothingWaits or s.now < due.at) "NotEscapable" else ""
      }
    | DeclareHalt =>
        if (not(s.launched)) "NotLaunched"
        else if (s.now < s.haltDue() and not(s.isDeserted())) "TooEarly"
        else ""
    | Relaunch =>
        if (s.launched) "AlreadyLaunched"
        else if (not(s.enoughReturned())) "QuorumNotReached"
        else if (s.unseatAbsent().candidates().size() < MIN_VALIDATORS) "ParamOutOfBounds"
        else ""
    | _ => ""
  }

  pure def execute(s: L1, call: Call): L1 = match call {
    | Deploy(_) => s
    | WaitUntil(time) => { ...s, now: time }
    | Register(id) => s.withStatus(id, Candidate)
    | Unjail(id) => s.withStatus(id, Candidate)
    | ConfirmPresence(id) => s.withStatus(id, Candidate)
    | RequestExit(id) =>
        // The duty of an unseated validator counts from the loss of its seat.
        if (s.status.get(id) == Candidate) s.withStatus(id, Exiting)
        else { ...s, status: s.status.set(id, Exiting) }
    | FreezeEpoch(_) => s.freeze()
    | SubmitBatch(batch) => s.acceptBatch(batch)
    | EnqueueForced(count) => { ...s, queue: 1.to(count).fold(s.queue, (q, _) => q.enqueue(s.now)) }
    | EscapeBatch => s.escape()
    | DeclareHalt => s.halt()
    | Relaunch => s.relaunch()
  }
}
