//! Rewrites the notation of Slack and Discord as readable text, with links in Markdown.

use jiff::Timestamp;

/// Replaces the sequences in angle brackets, and Slack's three entities.
pub(super) fn to_markdown(text: &str) -> String {
    let mut parts = text.split('<');
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let replaced = part
            .split_once('>')
            .and_then(|(inside, rest)| Some(replacement(inside)? + rest));
        plain += &replaced.unwrap_or_else(|| format!("<{part}"));
    }
    plain
        .replace("&lt;", "<")
        .replace("&gt;", ">")
        .replace("&amp;", "&")
}

fn replacement(inside: &str) -> Option<String> {
    let (target, label) = inside.split_once('|').unwrap_or((inside, ""));
    if is_web_address(target) {
        return Some(link(label, target));
    }
    if let Some(time) = target.strip_prefix("t:") {
        let time = Timestamp::from_second(time.split(':').next()?.parse().ok()?).ok()?;
        return Some(time.to_string());
    }
    match (target, label) {
        ("!channel" | "!everyone" | "!here", _) => Some(target.replace('!', "@")),
        (_, "") => None,
        _ if target.starts_with(['@', '#']) => Some([&target[..1], label].concat()),
        _ if target.starts_with('!') => Some(label.to_owned()),
        _ => target.strip_prefix("mailto:").map(str::to_owned),
    }
}

/// The label or the address may be empty.
pub(super) fn link(label: &str, address: &str) -> String {
    if label.is_empty() || !is_web_address(address) {
        return [label, address].join(" ").trim().to_owned();
    }
    let address = address
        .replace(' ', "%20")
        .replace('(', "%28")
        .replace(')', "%29");
    format!("[{label}]({address})")
}

fn is_web_address(text: &str) -> bool {
    text.starts_with("https://") || text.starts_with("http://")
}
