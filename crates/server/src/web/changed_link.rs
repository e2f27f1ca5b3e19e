//! Restores a link to the page in which a messenger or a mail filter has written the `#` as `%23` (spec: Q1.6).

use mles_common::link::Link;
use mles_connection::http::Head;

use crate::web::message::{Response, is_read, location};

/// The redirect to the original link, if the target is such a changed link. If the server `has_site`, a query at `/`
/// belongs to the site.
///
/// The address is relative, because a proxy may have removed the beginning of the path.
pub(crate) fn redirect(head: &Head<'_>, has_site: bool) -> Option<Response> {
    if !is_read(head) {
        return None;
    }
    let (address, fragment) = match (split(head.path()), head.path()) {
        (Some((page, fragment)), _) => {
            // The browser takes each slash of the fragment for a folder.
            let up = "../".repeat(fragment.matches('/').count());
            match page {
                "/" | "/mles/" => (format!("./{up}"), fragment),
                "/mles" => (format!("./{up}mles/"), fragment),
                _ => return None,
            }
        }
        (None, "/") if has_site => return None,
        (None, "/" | "/mles/") => {
            let (query, fragment) = split(head.query()?)?;
            (format!("./?{query}"), fragment)
        }
        (None, _) => return None,
    };
    let mut link = parse_fragment(fragment)?;
    link.address = location(&address);
    let sentence = "This link was changed on its way: open it in a browser to get to the channel.";
    Some(Response::text(303, sentence).with("Location", link.reveal()))
}

/// Whether the name of a channel is really the end of a link.
pub(crate) fn is_fragment(channel: &str) -> bool {
    channel.strip_prefix('#').and_then(parse_fragment).is_some()
}

/// Splits at the first `#` that is encoded once or twice.
fn split(text: &str) -> Option<(&str, &str)> {
    let splits = ["%23", "%2523"].map(|mark| text.split_once(mark));
    splits
        .into_iter()
        .flatten()
        .min_by_key(|(before, _)| before.len())
}

/// Reads what followed the `#`. The parser of links restores a `%23` only before a known field, and undoes any further
/// percent-encoding.
fn parse_fragment(fragment: &str) -> Option<Link> {
    let link = Link::parse(&format!("/%23{fragment}"));
    (link.secret.is_none() && (link.channel.is_some() || link.key.is_some())).then_some(link)
}

#[cfg(test)]
mod tests {
    use mles_connection::http::parse_head;

    use super::*;
    use crate::web::testing::header;

    fn location_of(request: &str, has_site: bool) -> Option<String> {
        let head = format!("{request} HTTP/1.1\r\nHost: h\r\n\r\n");
        let (head, _) = parse_head(head.as_bytes()).unwrap().unwrap();
        let response = String::from_utf8(redirect(&head, has_site)?.head("", None)).unwrap();
        header(&response, "Location").map(str::to_owned)
    }

    /// Q1.6
    #[test]
    fn changed_links_are_restored() {
        for (target, expected) in [
            ("/mles/%23channel=garden", "./#channel=garden"),
            (
                "/%23channel=a%20b&key=k&read",
                "./#channel=a%20b&key=k&read",
            ),
            ("/mles%23key=k", "./mles/#key=k"),
            (
                "/mles/%23channel%3Da%2526b%26key%3Dk",
                "./#channel=a%26b&key=k",
            ),
            ("/mles/%2523channel%253D%252523a", "./#channel=%23a"),
            ("/mles/%23channel=a/b?utm_source=x", "./../#channel=a%2Fb"),
            (
                "/mles/?lang=de%23channel=garden",
                "./?lang=de#channel=garden",
            ),
        ] {
            let location = location_of(&format!("GET {target}"), false);
            assert_eq!(location.as_deref(), Some(expected), "{target}");
        }
    }

    /// Q1.6
    #[test]
    fn other_requests_are_left_alone() {
        for request in [
            "GET /mles/%23garden",
            "GET /mles/%23channel=",
            "GET /mles/a%23channel=b",
            "GET /blog/%23channel=b",
            "GET /?next=%23channel=b",
            "GET /mles/c/messages?key=%23key=b",
            "POST /mles/%23channel=garden",
        ] {
            assert_eq!(location_of(request, true), None, "{request}");
        }
    }
}
