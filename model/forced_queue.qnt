/// The forced queue and the escape hatch, as in ForcedQueue.sol. Times are in seconds.
module forced_queue {
  import order.* from "./order"

  pure val HOUR = 3600
  pure val DAY = 24 * HOUR
  pure val RECOVERY = 7 * DAY
  pure val ENTRY_PACE = 5
  pure val MAX_PER_BATCH = 32

  type Queue = {
    consumed: int,
    // The deadlines of the waiting transactions, oldest first.
    deadlines: List[int],
    lastEscapeAt: int,
    announcedAt: int,
    catchUpUntil: int,
    recoveryStart: int,
  }

  pure def emptyQueue(now: int): Queue =
    { consumed: 0, deadlines: [], lastEscapeAt: now, announcedAt: 0, catchUpUntil: 0, recoveryStart: 0 }

  pure def waiting(q: Queue): int = q.deadlines.length()

  /// R57: a transaction is due after an hour, and a few seconds after the one before it.
  pure def enqueue(q: Queue, now: int): Queue = {
    val previous = if (q.waiting() == 0) 0 else q.deadlines[q.waiting() - 1]
    val pace = if (previous < now + HOUR + ENTRY_PACE * q.waiting()) ENTRY_PACE else 0
    { ...q, deadlines: q.deadlines.append(max(now + HOUR, previous + pace)) }
  }

  pure def consume(q: Queue, count: int): Queue =
    { ...q, consumed: q.consumed + count, deadlines: q.deadlines.slice(count, q.waiting()) }

  /// R96: a gap between batches starts a catch-up period of twice its length.
  pure def catchUpEnd(q: Queue, lastBatchAt: int, now: int): int = {
    val gap = now - max(lastBatchAt, q.lastEscapeAt)
    if (gap <= HOUR / 2) q.catchUpUntil else max(q.catchUpUntil, now + 2 * min(gap, DAY))
  }

  /// R195: whether a recovery has started while the oldest transaction was overdue.
  pure def isRecovering(q: Queue): bool = q.waiting() > 0 and q.deadlines[0] <= q.recoveryStart

  pure def isADayOverdue(q: Queue, now: int): bool = q.waiting() > 0 and q.deadlines[0] + DAY <= now

  /// R195: the end of the oldest transaction's only recovery, which starts now if it has had none.
  pure def recoveryEnd(q: Queue, now: int): int =
    if (q.waiting() == 0) 0 else (if (q.isRecovering()) q.recoveryStart else now) + RECOVERY

  /// R56, R57, R96, R195: the error for a certified batch that consumes `count` transactions.
  pure def inclusionError(q: Queue, count: int, lastBatchAt: int, now: int): str = {
    val grace =
      if (q.catchUpEnd(lastBatchAt, now) > now) DAY else if (count == MAX_PER_BATCH) HOUR else 0
    if (count > min(q.waiting(), MAX_PER_BATCH)) "ForcedRange"
    else if (q.consume(count).isADayOverdue(now)) {
      if (q.consume(count).recoveryEnd(now) <= now) "ForcedOverdue" else ""
    }
    else if (count < q.waiting() and q.deadlines[count] + grace <= now) "ForcedOverdue"
    else ""
  }

  pure def include(q: Queue, count: int, lastBatchAt: int, now: int): Queue = {
    val rest = q.consume(count)
    {
      ...rest,
      catchUpUntil: q.catchUpEnd(lastBatchAt, now),
      recoveryStart: if (rest.isADayOverdue(now) and not(rest.isRecovering())) now else q.recoveryStart,
    }
  }

  /// The next thing that a call of `escapeBatch` does.
  type EscapeStage = NothingWaits | Announce | Execute | Continue

  /// R59, R196: the next stage of an escape, and the earliest time for it.
  pure def nextEscape(q: Queue, lastBatchAt: int): { stage: EscapeStage, at: int } =
    if (q.waiting() == 0) { stage: NothingWaits, at: 0 }
    else {
      val latest = max(q.deadlines[0], lastBatchAt)
      val since = if (q.isRecovering()) q.recoveryStart else latest
      if (latest <= q.lastEscapeAt) { stage: Continue, at: q.lastEscapeAt }
      else if (q.announcedAt >= since + DAY) { stage: Execute, at: q.announcedAt + HOUR }
      else { stage: Announce, at: since + DAY }
    }

  /// R60: an escape batch consumes the overdue transactions that fit.
  pure def consumeOverdue(q: Queue, now: int): Queue =
    q.consume(min(q.deadlines.select(deadline => deadline <= now).length(), MAX_PER_BATCH))
}
