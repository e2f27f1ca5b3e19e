//! Runs `bodies::header` and `random_events::node` on random bytes, and on the header vectors with
//! a few bytes changed.

use std::sync::LazyLock;

use proptest::prelude::*;

use crate::{bodies, common, random_events, search};

/// The text of every header vector.
static HEADERS: LazyLock<Vec<Vec<u8>>> = LazyLock::new(|| {
    let cases = common::vectors("headers.json");
    let inputs = cases.iter().filter_map(|case| case["input"].as_str());
    inputs.map(|input| input.as_bytes().to_vec()).collect()
});

/// A vector with some bytes replaced, removed or duplicated.
fn nearly_a_header() -> impl Strategy<Value = Vec<u8>> {
    const BYTES: &[u8] = b"{}[]\",:\\u0dDcC8e+-. \t\n\x00\xc3\xa9\xed";
    let edits = proptest::collection::vec(
        (any::<prop::sample::Index>(), 0..3_u8, 0..BYTES.len()),
        0..5,
    );
    (any::<prop::sample::Index>(), edits).prop_map(|(which, edits)| {
        let mut bytes = HEADERS[which.index(HEADERS.len())].clone();
        for (at, edit, byte) in edits {
            let at = at.index(bytes.len() + 1);
            match edit {
                0 => bytes.insert(at, BYTES[byte]),
                1 if at < bytes.len() => bytes[at] = BYTES[byte],
                2 if at < bytes.len() => drop(bytes.remove(at)),
                _ => {}
            }
        }
        bytes
    })
}

#[test]
fn random_headers() {
    let bytes = proptest::collection::vec(any::<u8>(), 0..200);
    search::random((5000, 100_000), bytes, |data| {
        bodies::header(&data);
        Ok(())
    });
}

#[test]
fn mutated_headers() {
    search::random((5000, 100_000), nearly_a_header(), |data| {
        bodies::header(&data);
        Ok(())
    });
}

#[test]
fn random_node_events() {
    let bytes = proptest::collection::vec(any::<u8>(), 0..600);
    search::random((1500, 100_000), bytes, |data| {
        random_events::node(&data);
        Ok(())
    });
}

#[test]
fn header_vectors_do_not_panic() {
    assert!(HEADERS.len() > 100);
    for header in HEADERS.iter() {
        bodies::header(header);
        random_events::node(header);
    }
}

/// Inputs found by fuzzing (`fuzz/README.md`).
#[test]
fn the_fuzz_corpus_does_not_panic() {
    for (target, body) in [
        ("header", bodies::header as fn(&[u8])),
        ("node", random_events::node),
    ] {
        let folder = format!("{}/../../fuzz/corpus/{target}", env!("CARGO_MANIFEST_DIR"));
        let files = std::fs::read_dir(folder).expect("the corpus");
        let inputs: Vec<_> = files.map(|file| file.expect("a file").path()).collect();
        assert!(inputs.len() > 50, "{target}: {}", inputs.len());
        for input in inputs {
            body(&std::fs::read(input).expect("an input"));
        }
    }
}
