//! What the `Content-Type` header says about a body (RFC 9110 section 8.3).

use mles_connection::http::Head;

/// The declared type of a body.
#[derive(Debug)]
pub(in crate::web::channels) struct ContentType {
    pub(in crate::web::channels) category: Category,
    /// The `charset` parameter, in lower case.
    pub(in crate::web::channels) charset: Option<String>,
}

/// The media types that the server tells apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::web::channels) enum Category {
    /// The request has no media type, as with `curl -T`.
    Missing,
    /// `application/x-www-form-urlencoded`. Many tools, including `curl -d`, send this type with any body.
    UrlEncoded,
    /// `text/*`, JSON or XML.
    Text,
    /// `multipart/*`.
    Multipart,
    /// Any other type, such as `application/octet-stream`.
    Binary,
}

impl ContentType {
    pub(in crate::web::channels) fn of(head: &Head<'_>) -> Self {
        let value = head.values("content-type").next().unwrap_or_default();
        let value = String::from_utf8_lossy(value).to_ascii_lowercase();
        let mut parts = value.split(';').map(str::trim);
        let media_type = parts.next().unwrap_or_default();
        let category = match media_type.split_once('/') {
            None => Category::Missing,
            Some(("application", "x-www-form-urlencoded")) => Category::UrlEncoded,
            Some(("text", _)) => Category::Text,
            Some(("multipart", _)) => Category::Multipart,
            Some((_, subtype)) => match subtype.rsplit('+').next() {
                Some("json" | "x-ndjson" | "xml") => Category::Text,
                Some(_) | None => Category::Binary,
            },
        };
        let charset = parts.find_map(|part| {
            let (name, value) = part.split_once('=')?;
            (name.trim() == "charset").then(|| value.trim_matches([' ', '"', '\'']).to_owned())
        });
        let charset = charset.filter(|charset| !charset.is_empty());
        Self { category, charset }
    }

    /// Treats a body without a type as one of `curl -d`, which may be converted.
    pub(in crate::web::channels) fn or_unspecific(mut self) -> Self {
        if self.category == Category::Missing {
            self.category = Category::UrlEncoded;
        }
        self
    }

    /// Whether the body may be converted. Some libraries add a charset to every type, so a charset alone proves nothing.
    pub(in crate::web::channels) fn may_be_text(&self) -> bool {
        !matches!(self.category, Category::Multipart | Category::Binary)
    }

    /// Whether the sender states that the body is text.
    pub(in crate::web::channels) fn is_text(&self) -> bool {
        self.category == Category::Text || self.charset.is_some()
    }
}
