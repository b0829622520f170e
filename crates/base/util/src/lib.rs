//! Helpers that know nothing about the chain: amounts, clocks, files, threads, logs, metrics and
//! failpoints.
//!
//! Every text file is read with [`text_file::read_text`], and every message that quotes a URL or
//! rejected input passes through [`secrets`].

pub mod amount;
pub mod clock;
pub mod disk;
pub mod failpoint;
pub mod file_error;
pub mod parallel;
pub mod secrets;
pub mod telemetry;
pub mod text_file;
