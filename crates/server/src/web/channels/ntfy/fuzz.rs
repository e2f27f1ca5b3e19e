//! Fuzzing of lists of topics.

use mles_sansio::feed::List;
use percent_encoding::percent_decode_str;

use super::parse_topics;

/// The feed of a list names exactly its topics, and never a prefix.
pub fn topics(text: &str) -> bool {
    let Ok(list) = parse_topics(text) else {
        return false;
    };
    let feed = list.to_string();
    assert_eq!(feed, percent_decode_str(text).decode_utf8_lossy());
    assert!(!feed.contains('*'), "{feed}");
    assert_eq!(List::parse(&feed), Ok(list));
    true
}
