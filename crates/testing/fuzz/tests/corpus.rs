//! Replays the seeds of every target, and the inputs in `corpus/` that once found a bug.

#![allow(clippy::unwrap_used)]

use std::{fs, path::Path};

use ande_fuzz::TARGETS;

/// Positions in each seed at which it is cut and changed.
const POSITIONS: usize = 24;

#[test]
fn every_target_accepts_a_seed_and_rejects_damaged_ones_without_a_panic() {
    for target in TARGETS {
        let seeds = (target.seeds)();
        let accepted = seeds.iter().filter(|seed| (target.run)(seed)).count();
        println!("{}: {accepted} of {} seeds accepted", target.name, seeds.len());
        assert!(accepted > 0, "no seed reaches the end of {}", target.name);
        let mut rejected = 0;
        for seed in &seeds {
            for position in (0..seed.len()).step_by(seed.len() / POSITIONS + 1) {
                let mut changed = seed.clone();
                changed[position] ^= 0x81;
                let inputs = [&seed[..position], &changed];
                rejected += inputs.into_iter().filter(|input| !(target.run)(input)).count();
            }
        }
        assert!(rejected > 0, "{} accepts everything", target.name);
    }
}

#[test]
fn inputs_that_found_a_bug_no_longer_do() {
    for dir in fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("corpus")).unwrap() {
        let dir = dir.unwrap();
        let target = TARGETS.iter().find(|target| dir.file_name() == target.name).unwrap();
        for file in fs::read_dir(dir.path()).unwrap() {
            let file = file.unwrap().path();
            println!("{}", file.display());
            (target.run)(&fs::read(file).unwrap());
        }
    }
}
