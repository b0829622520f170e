//! Reads and writes receipt files and proof files. Both are untrusted input.

use std::{
    fs::{self, File},
    io::Read as _,
    path::Path,
};

use ande_rpc::delay::{DelayProof, MAX_PROOF_BYTES};
use ande_util::text_file::decode;
use eyre::{Context as _, Result, ensure, eyre};
use serde::Serialize;

use crate::text::plain;

/// Reads a text file of at most [`MAX_PROOF_BYTES`], and returns it as UTF-8.
pub fn read(file: &Path) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(file)
        .and_then(|opened| opened.take(MAX_PROOF_BYTES as u64 + 1).read_to_end(&mut bytes))
        .wrap_err_with(|| format!("cannot read {}", file.display()))?;
    ensure!(
        bytes.len() <= MAX_PROOF_BYTES,
        "{} exceeds the limit of {MAX_PROOF_BYTES} bytes; pass a file that `ande tx` has written",
        file.display()
    );
    let text = decode(&bytes).wrap_err_with(|| format!("cannot read {}", file.display()))?;
    Ok(text.as_bytes().to_vec())
}

/// Reads a proof of delay, without verifying it.
pub fn read_proof(file: &Path) -> Result<DelayProof> {
    DelayProof::parse(&read(file)?).map_err(|error| {
        let (file, reason) = (file.display(), plain(&error.to_string()));
        eyre!("{file} is not a proof of delay: {reason}; create one with `ande tx prove`")
    })
}

/// Fails before a long wait if [`write()`] would overwrite a file or has no directory.
pub fn check_new(file: &Path) -> Result<()> {
    ensure!(!file.exists(), "{} already exists; choose another --out", file.display());
    let has_directory = file.parent().is_none_or(|it| it.as_os_str().is_empty() || it.is_dir());
    ensure!(has_directory, "the directory of {} does not exist", file.display());
    Ok(())
}

/// Writes `content` as JSON.
pub fn write(file: &Path, content: &impl Serialize) -> Result<()> {
    let json = serde_json::to_string_pretty(content)? + "\n";
    fs::write(file, json).wrap_err_with(|| format!("cannot write {}", file.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_of_notepad_and_powershell_are_read() {
        let file = tempfile::NamedTempFile::new().unwrap();
        for saved in [&b"\xef\xbb\xbf{}"[..], b"\xff\xfe{\0}\0"] {
            fs::write(&file, saved).unwrap();
            assert_eq!(read(file.path()).unwrap(), b"{}");
        }
    }
}
