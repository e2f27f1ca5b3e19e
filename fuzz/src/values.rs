//! The short texts in options and query parameters.

use mles_common::io::address::Address;
use mles_common::io::network::Network;
use mles_common::io::units;
use mles_sansio::feed::{Cursor, List};
use mles_sansio::history::Retention;
use mles_sansio::{EntryId, Sent};
use mles_server::fuzz;
use mles_server::peers::backbone_address::EngineAddress;
use mles_server::web::proxy::rule::ProxyRule;

use crate::parsers::Check::Text;
use crate::parsers::{Parsers, round_trip};

/// The parsers of this target.
pub const PARSERS: Parsers = Parsers(&[
    ("age", Text(fuzz::age)),
    ("date", Text(fuzz::date)),
    ("retention", Text(|text| round_trip(text, Retention::parse))),
    ("number", Text(|text| round_trip(text, units::number))),
    ("size", Text(|text| round_trip(text, units::bytes))),
    ("id", Text(|text| round_trip(text, EntryId::parse))),
    ("sent", Text(|text| round_trip(text, Sent::parse))),
    ("cursor", Text(|text| round_trip(text, Cursor::parse))),
    (
        "feed",
        Text(|text| round_trip(text, |text| List::parse(text).ok())),
    ),
    (
        "network",
        Text(|text| round_trip::<Network>(text, |text| text.parse().ok())),
    ),
    (
        "proxy",
        Text(|text| round_trip::<ProxyRule>(text, |text| text.parse().ok())),
    ),
    ("topics", Text(fuzz::topics)),
    ("search", Text(fuzz::search)),
    ("address", Text(address)),
    ("database", Text(database)),
]);

/// The host and the port survive a round trip. A path need not, because quotes at its end are removed.
fn address(text: &str) -> bool {
    round_trip(text, |text| {
        Some(format!("wss://{}", Address::parse_typed(text).ok()?))
    })
}

/// Neither the address nor an error shows the password.
fn database(text: &str) -> bool {
    let shown = |password: &str| match EngineAddress::parse(&format!("redis://:{password}@{text}"))
    {
        Ok(address) => format!("{address} {address:?}"),
        Err(error) => error,
    };
    assert_eq!(shown("red"), shown("blue"));
    EngineAddress::parse(text).is_ok()
}
