//! Runs what fuzzing has found worth keeping, without a fuzzer.

use std::collections::BTreeSet;
use std::path::Path;

use arbitrary::{Arbitrary, Unstructured};
use fuzz::parsers::Parsers;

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

/// A fuzzer gets nowhere with a parser for which the corpus has no valid input.
fn replay_parsers(target: &str, parsers: &Parsers) {
    let accepted: BTreeSet<_> = inputs(target)
        .iter()
        .filter_map(|input| parsers.check(input))
        .collect();
    assert_eq!(accepted, parsers.0.iter().map(|(name, _)| *name).collect());
}

/// The variants of an enum of the core. They come from its source, because another crate cannot match all of them.
fn variants(file: &str, name: &str) -> Vec<String> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../mles-sansio/src")
        .join(file);
    let source = std::fs::read_to_string(path).expect(file);
    let (_, rest) = source
        .split_once(&format!("pub enum {name} {{\n"))
        .expect(name);
    let lines = rest
        .lines()
        .take_while(|line| *line != "}")
        .filter_map(|line| line.strip_prefix("    "));
    let variants = Vec::from_iter(
        lines
            .filter(|line| line.starts_with(char::is_uppercase))
            .map(str::to_owned),
    );
    assert!(!variants.is_empty(), "{file}");
    variants
}

/// The first two words of a variant, such as `Event` and `Timeout`.
fn words(variant: &str) -> [String; 2] {
    let mut words = variant.split(|c: char| !c.is_alphanumeric());
    [(); 2].map(|()| words.next().unwrap_or_default().to_owned())
}

#[test]
fn node_reaches_every_input() {
    let mut unreached = BTreeSet::new();
    for variant in variants("api/input.rs", "Input") {
        let [outer, module] = words(&variant);
        let inner = match &*outer {
            "Event" => variants("api/event.rs", "Event"),
            "Push" => variants("ext/push/api.rs", "Input"),
            _ if variant.contains("::Input") => variants(&format!("ext/{module}.rs"), "Input"),
            _ => vec![String::new()],
        };
        unreached.extend(inner.iter().map(|inner| words(&format!("{outer} {inner}"))));
    }
    for bytes in inputs("node") {
        let run = fuzz::node::Run::arbitrary_take_rest(Unstructured::new(&bytes));
        for input in run.expect("a run").inputs() {
            let [outer, inner] = words(&format!("{input:?}"));
            unreached.remove(&[outer.clone(), inner]);
            unreached.remove(&[outer, String::new()]);
        }
    }
    assert!(
        unreached.is_empty(),
        "add steps to src/node/, and runs to the corpus: {unreached:?}"
    );
}

#[test]
fn node() {
    replay("node", fuzz::node::Run::check);
}

#[test]
fn node_reaches_every_feature() {
    let inputs = inputs("node");
    let parse = |bytes: &Vec<u8>| Arbitrary::arbitrary_take_rest(Unstructured::new(bytes)).ok();
    let unreached = fuzz::node::Run::unreached(inputs.iter().filter_map(parse));
    assert_eq!(unreached, [""; 0]);
}

#[test]
fn tls() {
    replay("tls", fuzz::tls::Run::check);
}

#[test]
fn link() {
    replay("link", fuzz::link::Run::check);
}

#[test]
fn link_gets_past_the_handshake_at_both_ends() {
    let run = |bytes: &Vec<u8>| {
        fuzz::link::Run::arbitrary_take_rest(Unstructured::new(bytes))
            .expect("a run")
            .stats()
    };
    let ends = Vec::from_iter(inputs("link").iter().map(run));
    assert!(ends.iter().any(|stats| stats.upstreams > 0));
    assert!(ends.iter().any(|stats| stats.links > stats.upstreams));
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
fn body() {
    replay("body", fuzz::body::Run::check);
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

#[test]
fn client() {
    replay_parsers("client", &fuzz::client::PARSERS);
}

#[test]
fn peer_frames() {
    replay_parsers("peer_frames", &fuzz::peer_frames::PARSERS);
}

#[test]
#[cfg(feature = "stores")]
fn secrets() {
    replay_parsers("secrets", &fuzz::secrets::PARSERS);
}

#[test]
fn services() {
    replay_parsers("services", &fuzz::services::PARSERS);
}

#[test]
#[cfg(feature = "stores")]
fn state_files() {
    replay_parsers("state_files", &fuzz::state_files::PARSERS);
}

#[test]
fn values() {
    replay_parsers("values", &fuzz::values::PARSERS);
}
