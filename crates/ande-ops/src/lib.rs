//! Diagnoses nodes and chains for their operators.
