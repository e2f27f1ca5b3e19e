//! Opens the samples of each release. The README of this crate lists them.

#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

mod commit_19bd7851;
mod commit_2a241f2c;
mod commit_342bb58e;
mod commit_66c5ef0b;
mod commit_69dd6eaa;
mod commit_b1dc5a2;
mod commit_d3a7d78;
mod commit_f490eef0;
mod http;
mod machine;
mod push_service;
mod unusual_text;
