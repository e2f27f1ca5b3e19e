//! Links to a channel, and names as people see them (spec/chat.md).

use mles_common::io::text::is_blank;
use percent_encoding::percent_decode_str;
use unicode_normalization::UnicodeNormalization;

/// The address in a link, and the value of a member after its `#`, such as `channel`.
pub(super) fn split(link: &str) -> (&str, impl Fn(&str) -> Option<String>) {
    let (address, fragment) = link.split_once('#').unwrap_or((link, ""));
    let member = move |name: &str| {
        let mut members = fragment
            .split('&')
            .filter_map(|member| member.split_once('='));
        let (_, value) = members.find(|(found, _)| *found == name)?;
        let value = visible(&percent_decode_str(value).decode_utf8_lossy());
        (!value.is_empty()).then_some(value)
    };
    (address, member)
}

/// A name as people see it. Names that look the same become the same: the server compares bytes (H2.4).
pub(super) fn visible(name: &str) -> String {
    name.trim_matches(is_blank).nfc().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_of_the_page() {
        for (link, address, channel, name) in [
            (
                "https://h/#channel=garden%20party",
                "https://h/",
                Some("garden party"),
                None,
            ),
            (
                "https://h:1/mles/#channel=a+b%26c&name=Zo%C3%AB",
                "https://h:1/mles/",
                Some("a+b&c"),
                Some("Zo\u{eb}"),
            ),
            (
                "https://h/#name=z&channel=caf\u{e9}%2E",
                "https://h/",
                Some("caf\u{e9}."),
                Some("z"),
            ),
            ("wss://h/#channel=", "wss://h/", None, None),
            ("wss://h", "wss://h", None, None),
        ] {
            let (found, member) = split(link);
            let found = (found, member("channel"), member("name"));
            let expected = (address, channel.map(str::to_owned), name.map(str::to_owned));
            assert_eq!(found, expected);
        }
    }

    #[test]
    fn names_that_look_the_same() {
        for name in [
            "cafe\u{301}",
            " caf\u{e9}\r",
            "\u{a0}caf\u{e9}\u{200b}",
            "\u{200e}\u{feff}caf\u{e9}\u{2069}",
        ] {
            assert_eq!(visible(name), "caf\u{e9}", "{name:?}");
        }
        // What people see stays.
        for name in ["Lobby", "#lobby", "my room", "a\u{200d}b", "\u{fb01}"] {
            assert_eq!(visible(name), name);
        }
    }
}
