/// The validators that the settlement and node models share.
module validators {
  type Id = int

  /// Stake in tokens. Validator 1 has more than a third and less than half.
  pure val STAKE = Map(1 -> 46, 2 -> 22, 3 -> 20, 4 -> 11, 5 -> 10)
  pure val ALL = STAKE.keys()
  pure val FOUNDERS = Set(1, 2, 3, 4)
  /// Exactly two thirds of the founders' stake, which is not a quorum.
  pure val TWO_THIRDS = Set(1, 3)
  /// Height h is in epoch h / EPOCH_LENGTH. Height 0 is the genesis.
  pure val EPOCH_LENGTH = 2

  pure def epochOf(height: int): int = height / EPOCH_LENGTH

  pure def weight(ids: Set[Id]): int = ids.fold(0, (sum, id) => sum + STAKE.get(id))

  /// R38: strictly more than two thirds of the set's weight.
  pure def isQuorum(signers: Set[Id], members: Set[Id]): bool =
    3 * weight(signers.intersect(members)) > 2 * weight(members)
}
