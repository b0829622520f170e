/// The rules of slashing protection as pure functions.
module slashing_protection {
  import order.* from "./order"

  pure val PREVOTE = 1
  pure val PRECOMMIT = 2
  /// The block of a nil vote.
  pure val NIL = 0
  /// A batch that is more than this far below the highest signed batch is rejected.
  pure val CHECKPOINT_WINDOW = 64

  type Slot = { era: int, height: int, round: int, kind: int }
  type Vote = { slot: Slot, block: int }
  type Checkpoint = { era: int, batch: int, attempt: int, content: int, data: int }

  /// The contents of a slashing protection file.
  type Records = {
    // The votes of the highest era and height.
    votes: Set[Vote],
    highWater: Slot,
    // Votes up to this era and height are closed.
    floor: (int, int),
    checkpoints: Set[Checkpoint],
  }

  pure val NO_SLOT = { era: 0, height: 0, round: 0, kind: 0 }
  pure val NO_RECORDS: Records = { votes: Set(), highWater: NO_SLOT, floor: (0, 0), checkpoints: Set() }

  pure def position(slot: Slot): (int, int) = (slot.era, slot.height)

  pure def precedes(a: Slot, b: Slot): bool =
    if (a.position() == b.position()) (a.round, a.kind).isBelow((b.round, b.kind))
    else a.position().isBelow(b.position())

  /// A recorded vote is repeated. Any other must be above the floor and the high-water mark.
  pure def allowsVote(r: Records, vote: Vote): bool =
    r.votes.contains(vote) or (r.floor.isBelow(vote.slot.position()) and r.highWater.precedes(vote.slot))

  pure def withVote(r: Records, vote: Vote): Records =
    if (r.votes.contains(vote)) r
    else {
      ...r,
      votes: r.votes.filter(old => old.slot.position() == vote.slot.position()).union(Set(vote)),
      highWater: vote.slot,
    }

  pure def closeVotes(r: Records, upTo: (int, int)): Records =
    if (r.floor.isBelow(upTo)) { ...r, floor: upTo } else r

  /// R72: the contract slashes the signer of two such checkpoints.
  pure def conflict(a: Checkpoint, b: Checkpoint): bool =
    a.era == b.era and a.batch == b.batch and (a.content != b.content or (a.attempt == b.attempt and a.data != b.data))

  pure def allowsCheckpoint(r: Records, checkpoint: Checkpoint): bool =
    r.checkpoints.forall(old => not(old.conflict(checkpoint)) and checkpoint.batch + CHECKPOINT_WINDOW >= old.batch)

  pure def withCheckpoint(r: Records, checkpoint: Checkpoint): Records = {
    ...r,
    checkpoints: r.checkpoints.filter(old => old.batch + CHECKPOINT_WINDOW >= checkpoint.batch).union(Set(checkpoint)),
  }
}
