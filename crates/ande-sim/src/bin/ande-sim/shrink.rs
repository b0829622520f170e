//! Shortens the schedule of a failed run.

use std::{io, iter};

use ande_sim::{Scenario, Violation};

use crate::pool::Pool;

/// Removes faults one at a time for as long as the same invariant is still violated. No single
/// fault can be removed from the result.
pub(crate) fn shrink(
    mut scenario: Scenario,
    mut violation: Violation,
) -> io::Result<(Scenario, Violation)> {
    let mut pool = Pool::new(1, false);
    loop {
        let before = scenario.faults.len();
        for index in (0..before).rev() {
            let mut shorter = scenario.clone();
            shorter.faults.remove(index);
            let found = pool.next(iter::once(shorter.clone()))?.and_then(|it| it.outcome.violation);
            if let Some(same) = found.filter(|found| found.invariant == violation.invariant) {
                (scenario, violation) = (shorter, same);
            }
        }
        if scenario.faults.len() == before {
            return Ok((scenario, violation));
        }
    }
}
