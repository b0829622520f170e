//! Shortens the schedule of a failed run.

use crate::{Scenario, Violation};

/// Removes faults one at a time for as long as `run` still violates the same invariant. No single
/// fault can be removed from the result.
pub fn shrink<E>(
    mut scenario: Scenario,
    mut violation: Violation,
    mut run: impl FnMut(&Scenario) -> Result<Option<Violation>, E>,
) -> Result<(Scenario, Violation), E> {
    loop {
        let before = scenario.faults.len();
        for index in (0..before).rev() {
            let mut shorter = scenario.clone();
            shorter.faults.remove(index);
            if let Some(same) = run(&shorter)?.filter(|it| it.invariant == violation.invariant) {
                (scenario, violation) = (shorter, same);
            }
        }
        if scenario.faults.len() == before {
            return Ok((scenario, violation));
        }
    }
}
