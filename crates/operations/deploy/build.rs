//! Lists the contracts' sources, which `ande network verify --explorer` writes for block explorers.

use std::{
    env, fs, io,
    path::{Path, PathBuf},
};

/// The sources, from the repository root.
const SOURCES: &str = "contracts/src";

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=../../../{SOURCES}");
    let mut entries = Vec::new();
    list(SOURCES, &mut entries)?;
    entries.sort();
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or(io::ErrorKind::NotFound)?);
    fs::write(out.join("contract_sources.rs"), format!("&[{}]", entries.concat()))
}

fn list(dir: &str, entries: &mut Vec<String>) -> io::Result<()> {
    for entry in fs::read_dir(Path::new("../../..").join(dir))? {
        let entry = entry?;
        let path = format!("{dir}/{}", entry.file_name().to_string_lossy());
        if entry.file_type()?.is_dir() {
            list(&path, entries)?;
        } else if entry.path().extension().is_some_and(|it| it == "sol") {
            entries.push(format!("({path:?}, {:?}),", fs::read_to_string(entry.path())?));
        }
    }
    Ok(())
}
