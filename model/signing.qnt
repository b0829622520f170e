/// Three honest validators vote across crashes, lost files and eras. Two of them are a quorum: either
/// a majority of three, or two thirds of four together with a Byzantine validator that signs anything.
///
/// A validator's engine obeys only Tendermint's locking rule, and otherwise requests any vote in any
/// round at any time. Slashing protection alone must keep it from equivocating.
module signing_machine {
  import slashing_protection.* from "./slashing_protection"

  /// Without it, a signature is released while its record is still in the page cache.
  const SYNCS_BEFORE_RELEASE: bool
  /// Without it, a validator that has lost its consensus WAL, and so its lock, votes on.
  const CLOSES_FORGOTTEN_HEIGHT: bool

  pure val IDS = Set(1, 2, 3)
  pure val QUORUM = 2
  pure val ROUNDS = Set(0, 1)
  pure val BLOCKS = Set(1, 2)
  pure val UNLOCKED = { round: -1, block: NIL }

  type Validator = {
    era: int,
    height: int,
    // The last precommit for a block at this height, from the consensus WAL.
    lock: { round: int, block: int },
    memory: Records,
    disk: Records,
    // The signatures that have left the process.
    sentVotes: Set[Vote],
    sentCheckpoints: Set[Checkpoint],
  }

  type Event =
    | Create
    // With `crashes`, the askers' processes end before they send their signatures.
    | SignVote({ askers: Set[int], vote: Vote, signers: Set[int], crashes: bool })
    | SignCheckpoint({ id: int, checkpoint: Checkpoint, signs: bool })
    | Crash(int)
    | LoseWal(int)
    | LoseFile({ id: int, era: int, height: int })
    | MoveKey(int)
    | Advance

  var nodes: int -> Validator
  /// The last event, with each validator's high-water mark for the replay.
  var replay: { event: Event, highWater: List[Slot] }

  action record(event: Event, after: int -> Validator): bool = all {
    nodes' = after,
    replay' = {
      event: event,
      highWater: [1, 2, 3].foldl([], (marks, id) => marks.append(after.get(id).memory.highWater)),
    },
  }

  action init = record(Create, IDS.mapBy(_ => {
    era: 0, height: 2, lock: UNLOCKED, memory: NO_RECORDS, disk: NO_RECORDS, sentVotes: Set(), sentCheckpoints: Set(),
  }))

  pure def write(v: Validator, records: Records): Validator =
    { ...v, memory: records, disk: if (SYNCS_BEFORE_RELEASE) records else v.disk }

  pure def restarted(v: Validator): Validator = { ...v, memory: v.disk }

  pure def voteOf(v: Validator, round: int, kind: int, block: int): Vote =
    { slot: { era: v.era, height: v.height, round: round, kind: kind }, block: block }

  def hasQuorum(vote: Vote): bool = IDS.filter(id => nodes.get(id).sentVotes.contains(vote)).size() >= QUORUM

  /// Tendermint: a precommit needs a quorum of prevotes, and a locked validator prevotes another
  /// block only if that block had a quorum of prevotes since the lock.
  def engineAllows(v: Validator, vote: Vote): bool = and {
    (v.era, v.height) == vote.slot.position(),
    if (vote.block == NIL) true
    else if (vote.slot.kind == PRECOMMIT) hasQuorum(v.voteOf(vote.slot.round, PREVOTE, vote.block))
    else v.lock.block.in(Set(NIL, vote.block)) or ROUNDS.exists(round =>
      v.lock.round <= round and round < vote.slot.round and hasQuorum(v.voteOf(round, PREVOTE, vote.block))),
  }

  pure def signed(v: Validator, vote: Vote, crashes: bool): Validator = {
    val locks = vote.slot.kind == PRECOMMIT and vote.block != NIL and vote.slot.round > v.lock.round
    val recorded = {
      ...v.write(v.memory.withVote(vote)),
      lock: if (locks) { round: vote.slot.round, block: vote.block } else v.lock,
    }
    if (crashes) recorded.restarted() else { ...recorded, sentVotes: v.sentVotes.union(Set(vote)) }
  }

  action signVote(wanted: Set[int], vote: Vote, crashes: bool): bool = {
    val askers = wanted.filter(id => engineAllows(nodes.get(id), vote))
    val signers = askers.filter(id => nodes.get(id).memory.allowsVote(vote))
    val after = signers.fold(nodes, (others, id) => others.setBy(id, v => v.signed(vote, crashes)))
    all {
      askers != Set(),
      record(SignVote({ askers: askers, vote: vote, signers: signers, crashes: crashes }), after),
    }
  }

  /// A quorum requests the vote after the high-water mark of `v`, which leads to certificates.
  action nextVote(v: Validator): bool = {
    val last = v.memory.highWater
    val hasVoted = last.position() == (v.era, v.height)
    val round = if (not(hasVoted)) 0 else if (last.kind == PREVOTE) last.round else last.round + 1
    val kind = if (hasVoted and last.kind == PREVOTE) PRECOMMIT else PREVOTE
    nondet wanted = IDS.powerset().filter(ids => ids.size() >= QUORUM).oneOf()
    nondet block = BLOCKS.oneOf()
    all { round.in(ROUNDS), signVote(wanted, v.voteOf(round, kind, block), false) }
  }

  action anyVote(id: int): bool = {
    nondet round = ROUNDS.oneOf()
    nondet kind = Set(PREVOTE, PRECOMMIT).oneOf()
    nondet block = BLOCKS.union(Set(NIL)).oneOf()
    nondet crashes = Set(false, true).oneOf()
    signVote(Set(id), nodes.get(id).voteOf(round, kind, block), crashes)
  }

  /// A poster may ask for any checkpoint. The batch numbers lie on both sides of the window.
  action signCheckpoint(id: int): bool = {
    val v = nodes.get(id)
    nondet pick = tuples(Set(1, 2, 2 + CHECKPOINT_WINDOW), Set(0, 1), Set(1, 2), Set(1, 2)).oneOf()
    val checkpoint = { era: v.era, batch: pick._1, attempt: pick._2, content: pick._3, data: pick._4 }
    val signs = v.memory.allowsCheckpoint(checkpoint)
    record(SignCheckpoint({ id: id, checkpoint: checkpoint, signs: signs }), if (not(signs)) nodes else nodes.set(id, {
      ...v.write(v.memory.withCheckpoint(checkpoint)),
      sentCheckpoints: v.sentCheckpoints.union(Set(checkpoint)),
    }))
  }

  /// The node closes the height of its last vote. It does so only under a majority quorum: under two
  /// thirds, such a validator counts as the Byzantine one.
  action loseWal(id: int): bool = {
    val v = nodes.get(id).restarted()
    val closed = if (CLOSES_FORGOTTEN_HEIGHT) v.write(v.memory.closeVotes(v.memory.highWater.position())) else v
    all { v.lock != UNLOCKED, record(LoseWal(id), nodes.set(id, { ...closed, lock: UNLOCKED })) }
  }

  /// The new file closes the next height. Nothing protects the checkpoints of the lost file.
  action loseFile(id: int): bool = {
    val v = nodes.get(id)
    val records = NO_RECORDS.closeVotes((v.era, v.height))
    record(
      LoseFile({ id: id, era: v.era, height: v.height }),
      nodes.set(id, { ...v, memory: records, disk: records, sentCheckpoints: Set() })
    )
  }

  /// The certified blocks at the era and height of `v`.
  def certified(v: Validator): Set[int] =
    BLOCKS.filter(block => ROUNDS.exists(round => hasQuorum(v.voteOf(round, PRECOMMIT, block))))

  /// Some validators commit a certified block. The others may still vote for its height.
  action commit(id: int): bool = {
    val v = nodes.get(id)
    all { certified(v) != Set(), record(Advance, nodes.set(id, { ...v, height: v.height + 1, lock: UNLOCKED })) }
  }

  /// A new era makes a validator decide the unposted heights again. All heights from 2 on are unposted.
  action enterEra(id: int): bool =
    record(Advance, nodes.setBy(id, v => { ...v, era: v.era + 1, height: 2, lock: UNLOCKED }))

  action step = {
    nondet dice = 1.to(8).oneOf()
    nondet id = IDS.oneOf()
    val isBehind = IDS.exists(other => nodes.get(other).era > nodes.get(id).era)
    any {
      nextVote(nodes.get(id)),
      commit(id),
      loseWal(id),
      all { dice <= 4, anyVote(id) },
      all { dice <= 4, signCheckpoint(1) },
      all { dice == 5, record(Crash(id), nodes.setBy(id, restarted)) },
      // Export and import, as when the key moves into a remote signer.
      all { dice == 6, record(MoveKey(id), nodes.setBy(id, v => { ...v, disk: v.memory })) },
      all { dice == 7 and id == 3, loseFile(id) },
      all { isBehind or (dice == 8 and nodes.get(id).height > 2), enterEra(id) },
    }
  }

  /// The vote that the last event requested. Only this vote can have broken an invariant.
  val lastVote = match replay.event {
    | SignVote(request) => request.vote
    | _ => { slot: NO_SLOT, block: NIL }
  }

  /// R71, R72: nobody can have an honest validator slashed.
  invariant noEquivocation = IDS.forall(id => {
    val v = nodes.get(id)
    v.sentVotes.filter(vote => vote.slot == lastVote.slot).size() <= 1
      and v.sentCheckpoints.forall(a => v.sentCheckpoints.forall(b => not(a.conflict(b))))
  })

  val certifiedThere = certified({ ...nodes.get(1), era: lastVote.slot.era, height: lastVote.slot.height })

  invariant oneCertifiedBlockPerEraAndHeight = certifiedThere.size() <= 1

  def rejected(holds: Records => bool): bool = match replay.event {
    | SignVote(request) => request.askers.exclude(request.signers).exists(id => holds(nodes.get(id).memory))
    | _ => false
  }

  observation certifiedInSecondRound =
    lastVote.slot.round == 1 and lastVote.slot.kind == PRECOMMIT and hasQuorum(lastVote)
  observation certifiedInLaterEra = lastVote.slot.era > 0 and certifiedThere != Set()
  observation secondVoteRejected = rejected(r => r.votes.exists(vote => vote.slot == lastVote.slot))
  observation oldRoundRejected =
    rejected(r => r.votes.forall(vote => vote.slot != lastVote.slot) and lastVote.slot.precedes(r.highWater))
  observation closedHeightRejected = rejected(r => r.highWater.precedes(lastVote.slot))
  observation signatureLostInCrash = IDS.exists(id => not(nodes.get(id).disk.votes.subseteq(nodes.get(id).sentVotes)))
  observation checkpointLeftWindow = nodes.get(1).memory.checkpoints != nodes.get(1).sentCheckpoints
}

module signing {
  import signing_machine(SYNCS_BEFORE_RELEASE = true, CLOSES_FORGOTTEN_HEIGHT = true).*
}

module signature_before_sync {
  import signing_machine(SYNCS_BEFORE_RELEASE = false, CLOSES_FORGOTTEN_HEIGHT = true).*
}

module forgotten_lock_votes_on {
  import signing_machine(SYNCS_BEFORE_RELEASE = true, CLOSES_FORGOTTEN_HEIGHT = false).*
}
