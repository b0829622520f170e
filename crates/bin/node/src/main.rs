//! The node binary.

/// jemalloc handles threads that free memory allocated by other threads well, as the threads that
/// serve requests do.
#[cfg(feature = "jemalloc")]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> std::process::ExitCode {
    ande_node::main()
}
