//! The frames of a link. Each survives a round trip.

use std::fmt::Debug;

use mles_sansio::Frame;
use mles_sansio::unstable::fuzz_repair_frame;
use mles_sansio::unstable::history_frame::HistoryFrame;
use mles_sansio::unstable::link_frame as wire;
use mles_sansio::unstable::link_frame::LinkFrame;
use mles_sansio::unstable::prefix_frame::PrefixFrame;

use crate::parsers::{Check, Parsers};

/// The parsers of this target.
pub const PARSERS: Parsers = Parsers(&[
    ("link", Check::Frame(link)),
    ("history", Check::Frame(history)),
    ("prefix", Check::Frame(prefix)),
    ("repair", Check::Frame(fuzz_repair_frame)),
]);

fn link(frame: &Frame) -> bool {
    round_trip(frame, wire::parse, LinkFrame::compose)
}

fn history(frame: &Frame) -> bool {
    round_trip(frame, HistoryFrame::parse, |(uid, parsed)| {
        parsed.compose(*uid)
    })
}

fn prefix(frame: &Frame) -> bool {
    round_trip(frame, PrefixFrame::parse, |(uid, parsed)| {
        parsed.compose(*uid)
    })
}

fn round_trip<T: Debug + PartialEq>(
    frame: &Frame,
    parse: fn(&Frame) -> Option<T>,
    compose: fn(&T) -> Frame,
) -> bool {
    let Some(parsed) = parse(frame) else {
        return false;
    };
    let written = compose(&parsed);
    serde_json::from_slice::<serde_json::Value>(&written.payload).expect("JSON");
    assert_eq!(parse(&written), Some(parsed));
    true
}
