//! Files in binary messages (spec/chat.md, "Files").

use mles_sansio::Frame;
use mles_sansio::unstable::Captioned;

use super::NAME_MAX;
use crate::io::text::is_display_control;

/// A file in a binary message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct File<'a> {
    /// The sender, if the message names one.
    pub name: Option<&'a str>,
    /// The file name as the sender wrote it. Use [`safe_name`](Self::safe_name) to show or save the file.
    pub file_name: &'a str,
    /// The content of the file.
    pub content: &'a [u8],
    /// A text that goes with the file. Read its title and markers with [`Alert::parse`](mles_sansio::alert::Alert::parse).
    pub caption: Option<&'a str>,
}

impl File<'_> {
    /// A file name that stays in its folder, is neither hidden nor taken for an option, and cannot control a terminal.
    /// It is not empty, and has at most 200 bytes.
    #[must_use]
    pub fn safe_name(&self) -> String {
        let is_unsafe = |c| matches!(c, '/' | '\\') || is_display_control(c);
        let mut name = self.file_name.trim().replace(is_unsafe, "_");
        // Shortens the start, because the end contains the extension.
        while name.len() > SAFE_NAME_MAX {
            name.remove(0);
        }
        if name.starts_with(['.', '-']) {
            name.replace_range(..1, "_");
        }
        match name.is_empty() {
            true => "file".to_owned(),
            false => name,
        }
    }
}

/// Reads a file from the payload of a binary message. Try this before [`image`](super::image).
#[must_use]
pub fn file(payload: &[u8]) -> Option<File<'_>> {
    if let Some(it) = Captioned::parse(payload) {
        return Some(File {
            name: Some(it.name).filter(|name| !name.is_empty()),
            file_name: it.file_name,
            content: it.content,
            caption: Some(it.caption),
        });
    }
    let (rest, name) = split_last(payload.strip_suffix(FILE_END)?, NAME_MAX)?;
    let (content, file_name) = split_last(rest, FILE_NAME_MAX)?;
    Some(File {
        name: Some(name).filter(|name| !name.is_empty()),
        file_name,
        content,
        caption: None,
    })
}

/// Creates the message for a file. The sender's name is omitted if it does not fit the convention.
///
/// # Errors
/// The file name is too long, or contains a zero byte.
pub fn compose_file(
    name: Option<&str>,
    file_name: &str,
    mut content: Vec<u8>,
) -> Result<Frame, &'static str> {
    if file_name.encode_utf16().count() > FILE_NAME_MAX {
        return Err("the file name is longer than 255 characters");
    }
    if file_name.contains('\0') {
        return Err("a file name cannot contain a zero byte");
    }
    let name = name.filter(|it| super::is_usable(it)).unwrap_or_default();
    let trailer = [
        b"\0",
        file_name.as_bytes(),
        b"\0",
        name.as_bytes(),
        FILE_END,
    ]
    .concat();
    content.reserve_exact(trailer.len());
    content.extend(trailer);
    Ok(Frame::binary(content))
}

/// Does the same as [`compose_file`], with a caption from
/// [`Fields::compose_caption`](mles_sansio::alert::Fields::compose_caption). An image needs no file name.
///
/// # Errors
/// The file name or the caption is too long, or contains a zero byte.
pub fn compose_captioned_file(
    name: Option<&str>,
    file_name: &str,
    caption: &str,
    mut content: Vec<u8>,
) -> Result<Frame, &'static str> {
    compose_file(None, file_name, Vec::new())?;
    let name = name.filter(|it| super::is_usable(it)).unwrap_or_default();
    let trailer = Captioned::trailer(file_name, name, caption);
    let trailer = trailer.ok_or("the caption is too long, or contains a zero byte")?;
    content.reserve_exact(trailer.len());
    content.extend(trailer);
    Ok(Frame::binary(content))
}

/// Splits off the text after the last zero byte, if it has at most `max` UTF-16 code units.
fn split_last(bytes: &[u8], max: usize) -> Option<(&[u8], &str)> {
    let zero = bytes.iter().rposition(|byte| *byte == 0)?;
    let text = std::str::from_utf8(&bytes[zero + 1..]).ok()?;
    (text.encode_utf16().count() <= max).then_some((&bytes[..zero], text))
}

const FILE_END: &[u8] = b"\0file";

/// In UTF-16 code units.
const FILE_NAME_MAX: usize = 255;

/// In bytes. File systems allow 255, which leaves room for a number.
const SAFE_NAME_MAX: usize = 200;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_trailer_follows_the_content() {
        let frame = compose_file(Some("bob"), "a.pdf", b"x\0y".to_vec()).unwrap();
        assert_eq!(frame, Frame::binary(&b"x\0y\0a.pdf\0bob\0file"[..]));
        let found = file(&frame.payload).unwrap();
        assert_eq!((found.name, found.file_name), (Some("bob"), "a.pdf"));
        assert_eq!(found.content, b"x\0y");
        let unsigned = compose_file(Some(&"n".repeat(65)), "a", Vec::new()).unwrap();
        assert_eq!(unsigned, Frame::binary(&b"\0a\0\0file"[..]));
        assert_eq!(file(&unsigned.payload).unwrap().name, None);
    }

    #[test]
    fn invalid_trailers() {
        let long = "n".repeat(256);
        assert!(compose_file(None, &long[1..], Vec::new()).is_ok());
        for file_name in [&long, "a\0b"] {
            assert!(compose_file(None, file_name, Vec::new()).is_err());
        }
        for payload in [
            &b"a\0bob\0file"[..],
            b"\0\xff\0bob\0file",
            b"\0a\0bob\0file\n",
            format!("\0{long}\0\0file").as_bytes(),
            format!("\0a\0{}\0file", &long[..65]).as_bytes(),
        ] {
            assert_eq!(file(payload), None, "{payload:?}");
        }
    }

    #[test]
    fn safe_names() {
        let long = format!("{}.pdf", "\u{e4}".repeat(251));
        for (file_name, safe) in [
            ("Pl\u{e4}ne 2.pdf", "Pl\u{e4}ne 2.pdf"),
            ("../../.ssh/config", "_._.._.ssh_config"),
            ("/etc/passwd", "_etc_passwd"),
            (" .bashrc", "_bashrc"),
            ("-rf", "_rf"),
            ("a\u{202e}fdp.exe\x1b", "a_fdp.exe_"),
            ("", "file"),
            (&long, &long[long.len() - 200..]),
        ] {
            let frame = compose_file(None, file_name, Vec::new()).unwrap();
            assert_eq!(file(&frame.payload).unwrap().safe_name(), safe);
        }
    }
}
