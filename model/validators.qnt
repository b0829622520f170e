/// The validators that the settlement and node models share.
module validators {
  type Id = int

  /// Stake in tokens. Validator 1 has less than half, and 1 and 3 together have exactly two thirds
  /// of the first four.
  pure val STAKE = Map(1 -> 46, 2 -> 22, 3 -> 20, 4 -> 11, 5 -> 10)
  pure val ALL = STAKE.keys()
  pure val FOUNDERS = Set(1, 2, 3, 4)
  /// Height h is in epoch h / EPOCH_LENGTH. Height 0 is the genesis.
  pure val EPOCH_LENGTH = 2

  pure def epochOf(height: int): int = height / EPOCH_LENGTH

  pure def weight(ids: Set[Id]): int = ids.fold(0, (sum, id) => sum + STAKE.get(id))

  /// R38: strictly more than two thirds of the set's weight.
  pure def isQuorum(signers: Set[Id], members: Set[Id]): bool =
    3 * weight(signers.intersect(members)) > 2 * weight(members)
}
