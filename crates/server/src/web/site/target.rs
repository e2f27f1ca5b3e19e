//! From the path of a request to the path of a file.

use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};

use percent_encoding::percent_decode_str;
use unicode_normalization::UnicodeNormalization;

/// What the path of a request names inside a site.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Target {
    /// Empty only for the top folder.
    pub(super) path: PathBuf,
    /// Whether the request ends with a slash. Otherwise it names a file, or a folder without its slash.
    pub(super) is_folder: bool,
}

/// Why the path of a request names nothing.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Rejected {
    /// Nothing that a site may serve.
    Hidden,
    /// Not a path: an invalid escape, or a NUL.
    Malformed,
}

impl Target {
    /// Decodes a path without its query. The result has plain names only: no `..`, no root, no separators in a name.
    pub(super) fn parse(request: &str) -> Result<Self, Rejected> {
        let rest = request.strip_prefix('/').ok_or(Rejected::Hidden)?;
        let is_folder = rest.is_empty() || rest.ends_with('/');
        let mut path = PathBuf::new();
        let mut is_hidden = false;
        for segment in rest.split('/').filter(|segment| !segment.is_empty()) {
            let name = decode(segment).ok_or(Rejected::Malformed)?;
            // `/.well-known/` holds files for everybody (RFC 8615).
            let is_well_known = path.as_os_str().is_empty() && name == b".well-known";
            is_hidden |= name.starts_with(b".") && !is_well_known;
            is_hidden |= name.iter().any(|byte| b"/\\".contains(byte));
            path.push(OsStr::from_bytes(&name));
        }
        match is_hidden {
            true => Err(Rejected::Hidden),
            false => Ok(Self { path, is_folder }),
        }
    }

    /// The same target with each name in the form that the disk has: a Mac stores `ü` as two characters, and old programs
    /// as one byte. `exists` tells whether something is at a path.
    pub(super) fn stored(&self, exists: impl Fn(&Path) -> bool) -> Self {
        let path = self.path.iter().fold(PathBuf::new(), |folder, name| {
            let mut paths = forms(name).into_iter().map(|form| folder.join(form));
            let found = paths.find(|path| exists(path));
            found.unwrap_or_else(|| folder.join(name))
        });
        Self { path, ..*self }
    }
}

/// A name in its composed, its decomposed and its ISO-8859-1 form.
fn forms(name: &OsStr) -> Vec<OsString> {
    let Some(name) = name.to_str() else {
        return Vec::new();
    };
    let composed: String = name.nfc().collect();
    let latin: Result<Vec<u8>, _> = composed.chars().map(u8::try_from).collect();
    let latin = latin.ok().map(OsString::from_vec);
    let decomposed = name.nfd().collect::<String>().into();
    [composed.into(), decomposed]
        .into_iter()
        .chain(latin)
        .collect()
}

/// Decodes `%41` and the like, once (RFC 3986 section 2.1). `None`: an invalid escape, or a NUL.
fn decode(segment: &str) -> Option<Vec<u8>> {
    let is_escape = |rest: &str| {
        let digits = rest.as_bytes().get(..2);
        digits.is_some_and(|digits| digits.iter().all(u8::is_ascii_hexdigit))
    };
    let name: Vec<u8> = percent_decode_str(segment).collect();
    (segment.split('%').skip(1).all(is_escape) && !name.contains(&0)).then_some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(path: &str) -> Result<Target, Rejected> {
        let (path, is_folder) = (path.into(), false);
        Ok(Target { path, is_folder })
    }

    fn folder(path: &str) -> Result<Target, Rejected> {
        let (path, is_folder) = (path.into(), true);
        Ok(Target { path, is_folder })
    }

    #[test]
    fn names_are_decoded_once() {
        assert_eq!(Target::parse("/a%20b/%C3%BC.txt"), file("a b/ü.txt"));
        assert_eq!(Target::parse("/100%2525"), file("100%25"));
        assert_eq!(Target::parse("/ü"), file("ü"));
    }

    #[test]
    fn a_slash_at_the_end_is_a_folder() {
        assert_eq!(Target::parse("/"), folder(""));
        assert_eq!(Target::parse("//"), folder(""));
        assert_eq!(Target::parse("/a//b/"), folder("a/b"));
    }

    #[test]
    fn no_name_leads_elsewhere() {
        let hidden = [
            "",
            "*",
            "a",
            "/..",
            "/../a",
            "/a/../b",
            "/%2e%2e/a",
            "/%2E./a",
            "/.",
            "/a/./b",
            "/a%2fb",
            "/a%2F..%2Fb",
            "/a\\b",
            "/..%5ca",
            "/.git/config",
            "/a/.env",
            "/a/.well-known/b",
            "/.well-known/.a",
            "/%2ewell-known/..",
        ];
        for path in hidden {
            assert_eq!(Target::parse(path), Err(Rejected::Hidden), "{path}");
        }
        for path in ["/%", "/%4", "/%zz", "/%+1", "/a%00", "/../%g0"] {
            assert_eq!(Target::parse(path), Err(Rejected::Malformed), "{path}");
        }
    }

    /// Otherwise it would lead out of the site, or to a hidden file.
    #[test]
    fn no_other_form_has_a_dot_or_a_separator() {
        // Characters from U+30000 on have no other form.
        for name in ('\u{80}'..'\u{30000}').map(String::from) {
            for form in forms(OsStr::new(&name)) {
                let is_special = |byte: &u8| b"./\\\0".contains(byte);
                assert!(!form.as_bytes().iter().any(is_special), "{name:?}");
            }
        }
    }

    #[test]
    fn well_known_files_are_not_hidden() {
        assert_eq!(
            Target::parse("/.well-known/security.txt"),
            file(".well-known/security.txt")
        );
    }
}
