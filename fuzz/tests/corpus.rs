//! Runs what fuzzing has found worth keeping, without a fuzzer.

use std::path::Path;

use arbitrary::{Arbitrary, Unstructured};

/// The content of each file in the corpus of a target.
fn inputs(target: &str) -> Vec<Vec<u8>> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("corpus")
        .join(target);
    let files = std::fs::read_dir(folder).expect("the corpus");
    let read = files.map(|file| std::fs::read(file.expect("a file").path()).expect("an input"));
    read.collect()
}

fn replay<T: for<'a> Arbitrary<'a>>(target: &str, check: impl Fn(T)) {
    let mut count = 0;
    for bytes in inputs(target) {
        // As libfuzzer-sys does; what is too short is not an input.
        if let Ok(input) = T::arbitrary_take_rest(Unstructured::new(&bytes)) {
            check(input);
            count += 1;
        }
    }
    assert!(count > 20, "{count} inputs");
}

/// For a target whose input is the file itself.
fn replay_bytes(target: &str, check: fn(&[u8])) {
    let inputs = inputs(target);
    assert!(inputs.len() >= 5, "{} inputs", inputs.len());
    inputs.iter().for_each(|bytes| check(bytes));
}

#[test]
fn node() {
    replay("node", fuzz::node::Run::check);
}

#[test]
fn node_reaches_every_input_and_every_feature() {
    let inputs = inputs("node");
    let parse = |bytes: &Vec<u8>| Arbitrary::arbitrary_take_rest(Unstructured::new(bytes)).ok();
    let unreached = fuzz::node::Run::unreached(inputs.iter().filter_map(parse));
    assert_eq!(unreached, [""; 0]);
}

#[test]
fn link() {
    replay("link", fuzz::link::Run::check);
}

#[test]
fn connection() {
    replay("connection", fuzz::connection::Run::check);
}

#[test]
fn answer() {
    replay("answer", fuzz::answer::Run::check);
}

#[test]
fn peers_page() {
    replay("peers_page", fuzz::peers_page::Run::check);
}

#[test]
fn configuration() {
    replay("configuration", fuzz::configuration::Run::check);
}

#[test]
fn envelope() {
    replay_bytes("envelope", fuzz::envelope::check);
}

#[test]
fn invitation() {
    replay_bytes("invitation", fuzz::invitation::check);
}

#[test]
fn key_file() {
    replay_bytes("key_file", fuzz::key_file::check);
}

#[test]
fn request() {
    replay_bytes("request", mles_server::web::channels::fuzz);
}

#[test]
fn v1_frames() {
    replay_bytes("v1_frames", fuzz::v1_frames::check);
}
