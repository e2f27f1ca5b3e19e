//! Orders from authorities on loopback: [`pebble`], which validates names for real, and a mock for what that does not have.

#![expect(clippy::unwrap_used, reason = "a test that can't go on fails")]

mod authority;
mod limits;
mod orders;
mod pebble;
mod renewals;
mod successor;
mod support;
