//! The channels of a feed, as people type them.

use mles_sansio::access::Channels;
use mles_sansio::feed::{InvalidList, List};

use super::link::visible;

/// Parses the list of a feed, and gives its names the form that typed names have.
///
/// # Errors
/// What is wrong with the list.
pub fn parse(text: &str) -> Result<List, InvalidList> {
    let composed = |pattern: &Channels| match pattern {
        Channels::One(name) => Channels::One(visible(name).into()),
        // A prefix may end with a space.
        Channels::Prefix(prefix) => {
            let name = visible(&format!("{prefix}*"));
            Channels::Prefix(name.strip_suffix('*').unwrap_or(&name).into())
        }
    };
    List::new(List::parse(text)?.patterns().iter().map(composed).collect())
}
