//! Fuzzing of what a program receives from its predecessor.

use std::fs::File;

use mles_sansio::{Config, Node, Now, Seed};

use super::{Letter, blocks};

/// A letter survives a round trip.
pub fn handover_letter(bytes: &[u8]) -> bool {
    let Ok(letter) = serde_json::from_slice::<Letter>(bytes) else {
        return false;
    };
    let written = serde_json::to_vec(&letter).expect("JSON");
    let again: Letter = serde_json::from_slice(&written).expect("our own letter");
    assert_eq!(format!("{again:?}"), format!("{letter:?}"));
    true
}

/// Blocks survive a round trip, and a node accepts them whatever their ranges and durations are.
pub fn handover_blocks(file: File) -> bool {
    let Some(read) = blocks::read(file.into()) else {
        return false;
    };
    let written = blocks::write(&read).expect("memory");
    let again = blocks::read(written.into()).expect("our own blocks");
    assert_eq!(format!("{again:?}"), format!("{read:?}"));
    let mut node = Node::new(Config::default(), &Seed([0; 32]));
    for block in again {
        node.step(Now::default(), block.into_input()).for_each(drop);
    }
    !read.is_empty()
}
