//! A validator's duties on L1: slashing evidence, jail and freezing validator sets.
