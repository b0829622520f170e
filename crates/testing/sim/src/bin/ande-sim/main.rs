//! The simulator's command line. `cargo xtask sim` builds and runs it.

#[cfg(target_os = "linux")]
mod cli;
#[cfg(target_os = "linux")]
#[allow(unsafe_code)]
mod interpose;
#[cfg(target_os = "linux")]
#[allow(unsafe_code)]
mod pool;
#[cfg(target_os = "linux")]
mod report;

fn main() -> eyre::Result<std::process::ExitCode> {
    #[cfg(target_os = "linux")]
    return cli::main();
    #[cfg(not(target_os = "linux"))]
    eyre::bail!("the simulator runs only on Linux; use a container")
}
