//! Files with a caption.

use alloc::vec::Vec;

const END: &[u8] = b"\0note";

/// Limit on a caption, in bytes.
const CAPTION_MAX: usize = 12_288;

/// Limits on the names of the sender and the file, in UTF-16 code units.
const NAME_MAX: usize = 64;
const FILE_NAME_MAX: usize = 255;

/// A file or an image with a caption, in a binary message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Captioned<'a> {
    /// The content of the file.
    pub content: &'a [u8],
    /// The file name as the sender wrote it. It is empty for an image without a name.
    pub file_name: &'a str,
    /// The sender's name, or nothing.
    pub name: &'a str,
    /// Read it with [`Alert::parse`](super::Alert::parse).
    pub caption: &'a str,
}

impl<'a> Captioned<'a> {
    /// Reads the payload of a binary message. This looks only at its end.
    #[must_use]
    pub fn parse(payload: &'a [u8]) -> Option<Self> {
        let mut content = payload.strip_suffix(END)?;
        let caption = take_last(&mut content, CAPTION_MAX)?;
        let name = take_name(&mut content, NAME_MAX)?;
        let file_name = take_name(&mut content, FILE_NAME_MAX)?;
        Some(Self {
            content,
            file_name,
            name,
            caption,
        })
    }

    /// The bytes that follow the content of a file. `caption` is from
    /// [`Fields::compose_caption`](super::Fields::compose_caption). Returns `None` if a part is too
    /// long, or contains a zero byte.
    #[must_use]
    pub fn trailer(file_name: &str, name: &str, caption: &str) -> Option<Vec<u8>> {
        let mut trailer = ["", file_name, name, caption].join("\0").into_bytes();
        trailer.extend(END);
        let is_valid = Captioned::parse(&trailer).is_some_and(|it| it.content.is_empty());
        is_valid.then_some(trailer)
    }
}

/// Removes the last zero byte and the text after it, which has at most `most` bytes.
fn take_last<'a>(bytes: &mut &'a [u8], most: usize) -> Option<&'a str> {
    let mut from_end = bytes.iter().rev().take(most + 1);
    let start = bytes.len() - from_end.position(|byte| *byte == 0)?;
    let text = core::str::from_utf8(&bytes[start..]).ok()?;
    *bytes = &bytes[..start - 1];
    Some(text)
}

fn take_name<'a>(bytes: &mut &'a [u8], units: usize) -> Option<&'a str> {
    take_last(bytes, 3 * units).filter(|it| it.encode_utf16().count() <= units)
}
