//! Runs the target that `ANDE_FUZZ_TARGET` names under libFuzzer. Without that variable it lists the targets.
//!
//! If `ANDE_FUZZ_CORPUS` names a directory, the target's seeds are written there first.

#![no_main]
#![allow(missing_docs, clippy::expect_used)]

use std::{env, fs, path::PathBuf, process, sync::LazyLock};

use ande_fuzz::{TARGETS, Target};

static TARGET: LazyLock<&Target> = LazyLock::new(|| {
    let Ok(name) = env::var("ANDE_FUZZ_TARGET") else {
        TARGETS.iter().for_each(|target| println!("{}", target.name));
        process::exit(0);
    };
    TARGETS.iter().find(|target| target.name == name).expect("ANDE_FUZZ_TARGET names no target")
});

fn write_seeds() {
    // This also builds the sample chain, so that no input's time limit covers it.
    let seeds = (TARGET.seeds)();
    let Some(dir) = env::var_os("ANDE_FUZZ_CORPUS").map(PathBuf::from) else { return };
    fs::create_dir_all(&dir).expect("cannot create the corpus directory");
    for (index, seed) in seeds.iter().enumerate() {
        fs::write(dir.join(format!("seed-{index}")), seed).expect("cannot write a seed");
    }
}

libfuzzer_sys::fuzz_target!(init: write_seeds(), |input: &[u8]| {
    (TARGET.run)(input);
});
