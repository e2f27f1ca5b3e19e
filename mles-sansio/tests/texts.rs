//! Close reasons and debug output.

use mles_sansio::{CloseReason, Config, Frame, Key, Output, Violation};

use crate::common::{World, text};

#[test]
fn close_reasons_are_short_constants() {
    // X1.1: at most 123 bytes, and a sentence. X1.2: a constant without data of the client.
    let all = Violation::ALL.map(CloseReason::Violation);
    for why in [CloseReason::Answer, CloseReason::Restarting]
        .iter()
        .chain(&all)
    {
        let reason = why.reason();
        assert!(reason.len() <= 123, "{reason}");
        assert_eq!(reason.is_empty(), *why == CloseReason::Answer);
        // X1.3: the codes of the table that a client may see, and no others.
        let codes = [1000, 1002, 1007, 1009, 1012, 4000, 4001, 4002, 4003, 4004];
        let more = [4005, 4008, 4010, 4011, 4012];
        assert!(codes.contains(&why.code()) || more.contains(&why.code()));
    }
}

#[test]
fn debug_output_hides_secrets() {
    // A3.2: the debug output of a key, an auth, a seed or a header does not contain the secret.
    let key = Key::new(b"mles-devel-frank");
    let config = Config {
        key: key.clone(),
        ..Config::default()
    };
    let shown = format!("{key:?} {config:?} {:?}", mles_sansio::Seed([109; 32]));
    assert!(!shown.contains("frank") && !shown.contains("109"));
    let bytes: Vec<_> = b"frank".iter().map(u8::to_string).collect();
    assert!(!shown.contains(&bytes.join(", ")));
    let first = r#"{"uid":"alice","channel":"example","auth":"cddd69d5f9771d66"}"#;
    let header = mles_sansio::header::parse(&Frame::text(first));
    assert!(!format!("{header:?}").contains("cddd69"));
    // A3.1: the outputs of the join do not contain it either.
    let mut world = World::new(Config {
        store_history: true,
        ..config
    });
    assert_eq!(world.open(1), []);
    let outputs = world.event(text(1, first));
    assert!(outputs.iter().any(|a| matches!(a, Output::Store { .. })));
    assert!(!format!("{outputs:?}").contains("cddd69"));
    // A2.7: an empty key is not a key.
    assert_eq!(Key::new(b""), None);
}
