//! Files for the parsers that take a path.

use std::fs::File;
use std::io::Write;
use std::os::fd::AsRawFd;

use rustix::fs::{MemfdFlags, memfd_create};

/// A file with this content, and a path that is valid while the file is open.
pub(crate) fn create(content: &[u8]) -> (File, String) {
    let mut file = File::from(memfd_create("input", MemfdFlags::CLOEXEC).expect("memory"));
    file.write_all(content).expect("memory");
    let path = format!("/proc/self/fd/{}", file.as_raw_fd());
    (file, path)
}
