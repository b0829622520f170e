//! Replaces libc's clock and entropy in this binary, as madsim does.
//!
//! The linker prefers a definition in the executable to libc's. The standard library reads
//! `clock_gettime` for `Instant` and `SystemTime`, and `getrandom` for the keys of hash maps, from
//! which tokio also seeds `select!`. Malachite's value sync seeds its choice of peers through
//! `syscall`. Until [`begin`] is called, all three behave as usual.

use std::sync::{
    Mutex, PoisonError,
    atomic::{AtomicBool, AtomicPtr, Ordering},
};

use ande_sim::Random;
use libc::{c_int, c_long, c_uint, c_void, clockid_t, ssize_t, timespec};

/// The reading of every clock at the start of a run, in seconds.
const START: u64 = 1_800_000_000;

static IS_SIMULATED: AtomicBool = AtomicBool::new(false);
static ENTROPY: Mutex<Random> = Mutex::new(Random(0));

/// From now on the clocks show virtual time, and all entropy comes from the seed.
pub(crate) fn begin(seed: u64) {
    *ENTROPY.lock().unwrap_or_else(PoisonError::into_inner) = Random(seed.rotate_left(32));
    IS_SIMULATED.store(true, Ordering::Relaxed);
}

#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: clockid_t, time: *mut timespec) -> c_int {
    if !IS_SIMULATED.load(Ordering::Relaxed) {
        // SAFETY: these are the system call's arguments, and the caller vouches for `time`.
        return unsafe {
            syscall(libc::SYS_clock_gettime, clock.into(), time as _, 0, 0, 0, 0) as _
        };
    }
    let elapsed = ande_sim::elapsed();
    let (tv_sec, tv_nsec) = ((START + elapsed.as_secs()) as _, elapsed.subsec_nanos().into());
    // SAFETY: the caller passes a writable `timespec`.
    unsafe { time.write(timespec { tv_sec, tv_nsec }) };
    0
}

#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut c_void, length: usize, flags: c_uint) -> ssize_t {
    // SAFETY: these are the system call's arguments, and the caller vouches for `buffer`.
    unsafe { syscall(libc::SYS_getrandom, buffer as _, length as _, flags.into(), 0, 0, 0) as _ }
}

/// libc's function is variadic. On x86-64 and AArch64 Linux, integer arguments are passed in the
/// same way whether or not they are variadic.
#[unsafe(no_mangle)]
unsafe extern "C" fn syscall(
    number: c_long,
    a: c_long,
    b: c_long,
    c: c_long,
    d: c_long,
    e: c_long,
    f: c_long,
) -> c_long {
    static REAL: AtomicPtr<c_void> = AtomicPtr::new(std::ptr::null_mut());

    if number == libc::SYS_getrandom && IS_SIMULATED.load(Ordering::Relaxed) {
        let mut entropy = ENTROPY.lock().unwrap_or_else(PoisonError::into_inner);
        for index in 0..b as usize {
            // SAFETY: the caller passes a writable buffer `a` of length `b`.
            unsafe { (a as *mut u8).add(index).write(entropy.bits() as u8) };
        }
        return b;
    }
    // SAFETY: the next definition of `syscall` is libc's, which has this type and gets the caller's
    // arguments unchanged.
    unsafe {
        if REAL.load(Ordering::Relaxed).is_null() {
            REAL.store(libc::dlsym(libc::RTLD_NEXT, c"syscall".as_ptr()), Ordering::Relaxed);
        }
        let real: unsafe extern "C" fn(c_long, ...) -> c_long =
            std::mem::transmute(REAL.load(Ordering::Relaxed));
        real(number, a, b, c, d, e, f)
    }
}
