//! Joins that the runtime decides.

use mles_sansio::access::{Denial, Rights};
use mles_sansio::{Config, ConnId, control};

use crate::common::{World, closing, open, text};

/// Q4.1
#[test]
fn a_watcher_needs_the_permission_to_read() {
    for (rights, denial) in [
        (Rights::Write, Some(Denial::WriteOnly)),
        (Rights::Read, None),
    ] {
        let mut world = World::new(Config {
            host_admits: true,
            ..Config::default()
        });
        world.step(open(1));
        world.step(text(1, r#"{"uid":"bob","channel":"room","watch":1}"#));

        let (_, decisions) = world.decide(control::Input::Admit(ConnId(1), rights));
        let refusal = decisions.iter().find_map(|decision| decision.denial);
        assert_eq!(refusal, denial);
    }
}

/// A7.2
#[test]
fn a_refused_client_reads_the_reason_of_the_host() {
    let mut world = World::with(|config| config.host_admits = true);
    world.step(open(1));
    world.step(text(1, r#"{"uid":"bob","channel":"room"}"#));

    let outputs = world.step(control::Input::Refuse(ConnId(1), "not paid".into()));
    let why = closing(&outputs, 1).unwrap();
    assert_eq!((why.code(), why.reason()), (4001, "refused: not paid"));
}
