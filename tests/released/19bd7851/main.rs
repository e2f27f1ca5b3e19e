//! A program for commit 19bd7851 (version 0.3.0), and the files that this version has stored.

#![expect(
    clippy::unwrap_used,
    reason = "these are tests: what is not expected is a panic"
)]

mod logbook;
mod stored_files;
