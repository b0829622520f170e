//! The `ande` binary.

fn main() -> std::process::ExitCode {
    ande_cli::main()
}
