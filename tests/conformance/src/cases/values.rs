//! The sizes and texts that the cases try on servers and on clients.

use crate::Message;

/// Texts that a careless program converts, trims, or takes for something else.
pub(super) const TEXTS: [&str; 14] = [
    "",
    "0",
    "null",
    "false",
    "ok",
    "ping",
    " two  spaces \r\nand a line\n",
    "\u{feff}a byte order mark",
    "größer als 9007199254740993 💶",
    "a zero \0 in between",
    r#"{ "price": 1.10, "id": 9007199254740993, "far": 1e999 }"#,
    r#"{"uid":"bob","text":"no announcement"}"#,
    r#"{"type":"ping"}"#,
    "$& $1 %n {0} <b>&amp;</b>",
];

/// The lengths on both sides of 126, where the header of a frame grows, and of each power of two
/// up to 128 KiB. The header grows again at 64 KiB, and buffers end at the others.
pub(super) fn lengths() -> impl Iterator<Item = u64> {
    let powers = (7..=17).flat_map(|power| (1 << power) - 1..=(1 << power) + 1);
    [1, 125, 126].into_iter().chain(powers)
}

/// A text of exactly this many bytes, with characters of every width.
pub(super) fn text(length: u64) -> String {
    const PATTERN: &str = "aé€😀b";
    let length = length as usize;
    PATTERN.repeat(length / PATTERN.len()) + &".".repeat(length % PATTERN.len())
}

/// A binary message of exactly this many bytes, which is not UTF-8 and depends on `number`.
pub(super) fn binary(length: u64, number: u64) -> Message {
    let mut pattern = vec![0xff, 0xd8];
    pattern.extend(number.to_le_bytes());
    pattern.extend(0..=u8::MAX);
    let mut bytes = pattern.repeat((length as usize).div_ceil(pattern.len()));
    bytes.truncate(length as usize);
    Message::binary(bytes)
}
