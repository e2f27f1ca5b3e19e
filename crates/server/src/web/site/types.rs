//! Content types by file name.

use std::collections::HashMap;
use std::path::Path;
use std::sync::LazyLock;

/// What a file name says about the content.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Type {
    /// The media type.
    pub(super) name: &'static str,
    /// Whether compression is worth its time.
    pub(super) is_compressible: bool,
}

impl Type {
    /// Whether `Content-Type` should name the encoding. XML and JSON say themselves what they are (RFC 7303 section 3.2,
    /// RFC 8259 section 8.1).
    pub(super) fn is_text(self) -> bool {
        self.name.starts_with("text/")
    }

    /// The value of `Cache-Control`. Browsers ask each time whether a file has changed, unless it belongs to a page and a
    /// hash in its name stands for its content, as in `main.3f9c2b1a.js`.
    pub(super) fn caching(self, path: &Path) -> &'static str {
        let name = path.file_stem().and_then(|name| name.to_str());
        let parts = name.unwrap_or_default().split(['.', '-', '_']).skip(1);
        match HASHED.contains(&self.name) && parts.into_iter().any(is_hash) {
            true => "max-age=31536000, immutable",
            false => "no-cache",
        }
    }
}

/// Eight or more hexadecimal digits, with letters and numbers. So it is neither a date nor a word.
fn is_hash(part: &str) -> bool {
    let has = |of_kind: fn(&u8) -> bool| part.as_bytes().iter().any(of_kind);
    part.len() >= 8
        && part.bytes().all(|byte| byte.is_ascii_hexdigit())
        && has(u8::is_ascii_digit)
        && has(u8::is_ascii_alphabetic)
}

/// What bundlers name by its content. In names of pictures and downloads, a number may be the id of something that changes.
const HASHED: [&str; 5] = [
    "text/javascript",
    "text/css",
    "application/wasm",
    "font/woff2",
    "font/woff",
];

/// The media type for a user's file, unless it is unknown, or a browser could run such a file or load it into a page.
pub(in crate::web) fn of_attachment(file_name: &str) -> Option<&'static str> {
    let name = of(Path::new(file_name)).name;
    let is_excluded = |end: &&str| name.ends_with(end);
    let excluded = [
        "html",
        "xml",
        "xsl",
        "script",
        "css",
        "wasm",
        "manifest+json",
        "octet-stream",
    ];
    (!excluded.iter().any(is_excluded)).then_some(name)
}

/// The type of the file with this name.
pub(super) fn of(path: &Path) -> Type {
    let extension = path.extension().or(path.file_name()).unwrap_or_default();
    let extension = extension.to_ascii_lowercase();
    let found = extension.to_str().and_then(|it| TYPES.get(it));
    found.copied().unwrap_or(Type {
        name: "application/octet-stream",
        is_compressible: false,
    })
}

/// By extension, or by names that have none.
static TYPES: LazyLock<HashMap<&str, Type>> = LazyLock::new(|| {
    let mut types = HashMap::new();
    for (table, is_compressible) in [(COMPRESSIBLE, true), (COMPRESSED, false)] {
        for (name, extensions) in table.lines().filter_map(|line| line.split_once(' ')) {
            let kind = Type {
                name,
                is_compressible,
            };
            types.extend(extensions.split(' ').map(|extension| (extension, kind)));
        }
    }
    types
});

/// Types with their extensions, in the format of `/etc/mime.types`.
const COMPRESSIBLE: &str = include_str!("compressible.types");

/// Compressed already.
const COMPRESSED: &str = include_str!("compressed.types");

#[cfg(test)]
mod tests {
    use super::*;

    fn caching(name: &str) -> &'static str {
        let path = Path::new(name);
        of(path).caching(path)
    }

    /// The registered types: <https://www.iana.org/assignments/media-types>.
    #[test]
    fn types_are_the_registered_ones() {
        let expected = [
            ("index.html", "text/html"),
            ("a.HTML", "text/html"),
            ("a.mjs", "text/javascript"),
            ("a.b.css", "text/css"),
            ("a.json", "application/json"),
            ("a.wasm", "application/wasm"),
            ("a.svg", "image/svg+xml"),
            ("a.jpeg", "image/jpeg"),
            ("a.avif", "image/avif"),
            ("a.woff2", "font/woff2"),
            ("a.mp4", "video/mp4"),
            ("a.pdf", "application/pdf"),
            ("a.md", "text/markdown"),
            ("a.csv", "text/csv"),
            ("a.ics", "text/calendar"),
            ("a.webmanifest", "application/manifest+json"),
            ("a.apk", "application/vnd.android.package-archive"),
            ("a.tar.gz", "application/gzip"),
            ("a.unknown", "application/octet-stream"),
            ("a/LICENSE", "text/plain"),
            (".well-known/apple-app-site-association", "application/json"),
            ("program", "application/octet-stream"),
        ];
        for (path, name) in expected {
            assert_eq!(of(Path::new(path)).name, name, "{path}");
        }
    }

    #[test]
    fn no_extension_is_listed_twice() {
        let lines = COMPRESSIBLE.lines().chain(COMPRESSED.lines());
        let listed = lines.flat_map(|line| line.split(' ').skip(1));
        assert_eq!(listed.count(), TYPES.len());
    }

    #[test]
    fn only_a_hash_of_the_content_is_kept_for_a_year() {
        for name in [
            "main.3f9c2b1a.js",
            "a/2.3f9c2b1a.chunk.css",
            "x-100b9d70ed4e49c1.wasm",
            "x_3F9C2B1A.woff2",
        ] {
            assert_eq!(caching(name), "max-age=31536000, immutable", "{name}");
        }
        let others = [
            "main.js",
            "3f9c2b1a.js",
            "app-20240115.js",
            "the-facade.js",
            "x.3f9c2b1.js",
            "photo-3f9c2b1a.jpg",
            "main.3f9c2b1a.html",
            "3f9c2b1a/main.js",
        ];
        for name in others {
            assert_eq!(caching(name), "no-cache", "{name}");
        }
    }
}
