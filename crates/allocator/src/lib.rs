//! Makes the allocator of glibc return large buffers to the system.
//!
//! glibc maps a large buffer separately and unmaps it when it is freed. However, after the first such buffer, glibc
//! raises its threshold for "large" to that size, up to 32 MiB. Later messages then come from the heap of their thread,
//! and each heap keeps its peak size. With a thread for each upload, the process grows to twice its memory budgets.

#![no_std]

use core::ffi::c_int;

const M_TRIM_THRESHOLD: c_int = -1;
const M_MMAP_THRESHOLD: c_int = -3;
const M_ARENA_MAX: c_int = -8;

/// Fixes the thresholds of the allocator for the whole process. It does nothing with other C libraries.
pub fn return_large_buffers() {
    // Smaller buffers are reused, which saves their page faults.
    const LARGE: c_int = 1 << 20;
    set(M_MMAP_THRESHOLD, LARGE);
    set(M_TRIM_THRESHOLD, 2 * LARGE);
}

/// For a process with a memory limit: returns smaller buffers too, and makes all threads share this many heaps. Call it
/// before threads start. Only for the other crates of Mles.
#[doc(hidden)]
pub fn keep_little_free_memory(heaps: u8) {
    set(M_MMAP_THRESHOLD, 256 << 10);
    set(M_ARENA_MAX, heaps.into());
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn set(parameter: c_int, value: c_int) {
    // SAFETY: this is the signature in <malloc.h>. The function takes no pointers, and rejects invalid values.
    unsafe extern "C" {
        safe fn mallopt(parameter: c_int, value: c_int) -> c_int;
    }
    // If glibc rejects a value (32-bit systems may), it keeps its own threshold, which is lower there.
    mallopt(parameter, value);
}

#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
fn set(_: c_int, _: c_int) {}
