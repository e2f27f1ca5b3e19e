//! Runs the vectors of `spec/vectors` through the public API: every case of every file, with all
//! failures reported together. The expected values come from `spec/vectors/derive.py`, which shares
//! no code with this crate.

mod access;
mod alerts;
mod cases;
mod clients;
mod entries;
mod frames;
mod handshakes;
mod merging;
mod paths;
mod player;
mod traces;

use mles_sansio::{Frame, Key, Kind};
use serde_json::Value;

use crate::common;

/// Runs every case of a file, and reports all failures.
pub(crate) fn each(file: &str, least: usize, check: impl Fn(&Value) -> Result<(), String>) {
    let cases = common::vectors(file);
    assert!(
        cases.len() >= least,
        "{file} has {} cases only",
        cases.len()
    );
    let wrong: Vec<_> = cases
        .iter()
        .filter_map(|case| Some(format!("{}: {}", case["id"], check(case).err()?)))
        .collect();
    assert!(
        wrong.is_empty(),
        "{} of {file} are wrong:\n{}",
        wrong.len(),
        wrong.join("\n")
    );
}

pub(crate) fn same<T: PartialEq + std::fmt::Debug>(
    what: &str,
    got: &T,
    expected: &T,
) -> Result<(), String> {
    if got == expected {
        Ok(())
    } else {
        Err(format!("{what}: expected {expected:?}, got {got:?}"))
    }
}

pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

pub(crate) fn number(value: &Value) -> u64 {
    value.as_u64().unwrap()
}

pub(crate) fn key(value: &Value) -> Option<Key> {
    let key = Key::new(value.as_str()?.as_bytes());
    Some(key.expect("A2.7: a key is not empty"))
}

pub(crate) fn bytes_of_hex(hex: &str) -> Vec<u8> {
    let byte = |i| u8::from_str_radix(&hex[i..i + 2], 16).unwrap();
    (0..hex.len()).step_by(2).map(byte).collect()
}

pub(crate) fn kind(frame: &Frame) -> &'static str {
    match frame.kind {
        Kind::Text => "text",
        Kind::Binary => "binary",
    }
}
