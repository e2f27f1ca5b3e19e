//! Fits a title into an alert (spec: Q3.11), and shows an alert to people.

use mles_sansio::alert::{Alert, Priority};
use mles_sansio::unstable::sequence::{State, TAG_PREFIX, Version};

/// Limit on a title, in characters.
const TITLE_MAX: usize = 200;

/// Limit on the text of a caption, in bytes.
pub const TEXT_MAX: usize = 4096;

/// Shows readers that a text continues.
pub(crate) const CUT_MARK: &str = "…";

/// Removes colour codes from a title, and cuts the title to its limit. Returns whether it was cut.
pub fn fit_title(title: &mut String) -> bool {
    let is_space = |c: char| c.is_whitespace() || c.is_control();
    // The spaces that an alert puts between asterisks count too.
    *title = without_colours(title)
        .trim_matches(is_space)
        .replace("**", "* *")
        .replace("**", "* *");
    let is_long = title.chars().nth(TITLE_MAX).is_some();
    if is_long {
        *title = String::from_iter(title.chars().take(TITLE_MAX - 1)) + CUT_MARK;
    }
    is_long
}

/// A text for people. An alert's sequence ID and its reference to an earlier version are left out.
#[must_use]
pub fn without_sequence(text: &str) -> String {
    let alert = Alert::parse(text);
    let Some((version, start)) = Version::of(&alert).zip(text.rfind(" (tags ")) else {
        return text.to_owned();
    };

    let mut shown = text[..start].to_owned();
    let tags = Vec::from_iter(alert.tags().filter(|tag| !tag.starts_with(TAG_PREFIX)));
    if !tags.is_empty() {
        shown += &format!(" (tags {})", tags.join(","));
    }
    if alert.priority != Priority::Default {
        shown += &format!(" (priority {})", alert.priority);
    }
    shown
        + match version.state {
            State::Resolved => " (resolved)",
            State::Open if version.first.is_some() => " (updated)",
            State::Open | State::Cleared | State::Deleted => "",
        }
}

/// Removes the control sequences of terminals, such as `ESC [ 32 m` (ECMA-48, section 5.4).
fn without_colours(text: &str) -> String {
    // `tput sgr0` also selects a character set.
    let text = text.replace("\x1b(B", "");
    let mut parts = text.split("\x1b[");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let end = part.trim_start_matches(|c| matches!(c, ' '..='?'));
        plain += end.strip_prefix(|c| matches!(c, '@'..='~')).unwrap_or(part);
    }
    plain
}
