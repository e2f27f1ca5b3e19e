//! Quotes the specification.

const PAGES: [&str; 6] = [
    include_str!("../../../../spec/client.md"),
    include_str!("../../../../spec/peering.md"),
    include_str!("../../../../spec/entries.md"),
    include_str!("../../../../spec/history.md"),
    include_str!("../../../../spec/repair.md"),
    include_str!("../../../../spec/feeds.md"),
];

/// The first paragraph of a clause and the list that it introduces, as plain text.
pub(crate) fn text_of(id: &str) -> Option<String> {
    let start = format!("\n**{id}** ");
    let (_, rest) = PAGES.iter().find_map(|page| page.split_once(&start))?;
    let mut paragraphs = rest.split("\n\n");
    let first = paragraphs.next()?.replace('\n', " ");
    let mut text = first
        .split_once(")* ")
        .map_or(&*first, |(_, text)| text)
        .to_owned();
    if text.ends_with(':') {
        for line in paragraphs.next()?.lines() {
            text.push(if line.starts_with(' ') { ' ' } else { '\n' });
            text += line.trim_start();
        }
    }
    Some(text.replace(['`', '*'], ""))
}

fn is_id(word: &str) -> bool {
    matches!(word.as_bytes(), [b'A'..=b'Z', b'0'..=b'9', ..])
}

/// All clauses, and the properties of peering.
pub(crate) fn ids() -> impl Iterator<Item = &'static str> {
    let lines = PAGES.iter().flat_map(|page| page.lines());
    lines
        .filter_map(|line| line.strip_prefix("**")?.split(['*', ' ']).next())
        .filter(|word| is_id(word))
}

/// The clauses in parentheses at the end of a property.
pub(crate) fn named_in(property: &str) -> impl Iterator<Item = &str> {
    let list = property.rsplit_once('(').map_or("", |(_, list)| list);
    list.split([',', ' ', ')']).filter(|word| is_id(word))
}
