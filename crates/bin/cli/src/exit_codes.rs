//! The exit codes of `ande`.

/// The codes with their meanings.
pub(crate) const EXIT_CODES: [(u8, &str); 4] = [
    (0, "done"),
    (FAILED, "failed"),
    (2, "invalid command line"),
    (BAD_NEWS, "completed and found a problem"),
];

/// The command failed.
pub(crate) const FAILED: u8 = 1;
/// The command completed and found a problem.
pub(crate) const BAD_NEWS: u8 = 3;
