//! Changes an operator's text file, and keeps its encoding and its line ends.

use mles_common::io::text;

/// Replaces the lines for which `change` returns a new line. Each line includes its end.
pub(crate) fn map_lines(content: &[u8], change: impl Fn(&[u8]) -> Option<Vec<u8>>) -> Vec<u8> {
    in_utf8(content, |bytes| {
        let lines = bytes.split_inclusive(|byte| b"\r\n".contains(byte));
        lines
            .flat_map(|line| change(line).unwrap_or_else(|| line.to_vec()))
            .collect()
    })
}

/// Appends lines, each of which ends with a line feed.
pub(crate) fn append(content: &[u8], lines: &str) -> Vec<u8> {
    if lines.is_empty() {
        return content.to_vec();
    }
    in_utf8(content, |bytes| {
        // Ctrl-Z marks the end of a DOS file.
        let bytes = bytes.strip_suffix(b"\x1a").unwrap_or(bytes);
        let end = match (bytes.contains(&b'\r'), bytes.contains(&b'\n')) {
            (true, true) => "\r\n",
            (true, false) => "\r",
            (false, _) => "\n",
        };
        let is_complete = bytes.is_empty() || bytes.last() == end.as_bytes().last();
        let start = if is_complete { "" } else { end };
        [bytes, start.as_bytes(), lines.replace('\n', end).as_bytes()].concat()
    })
}

/// Converts UTF-16 for `change`, and converts the result back.
fn in_utf8(content: &[u8], change: impl FnOnce(&[u8]) -> Vec<u8>) -> Vec<u8> {
    if !text::is_utf16(content) {
        return change(content);
    }
    let is_big_endian = matches!(content, [0xfe | 0, ..]);
    let order = |unit: u16| {
        if is_big_endian {
            unit.swap_bytes()
        } else {
            unit
        }
    };
    let units = content.chunks_exact(2);
    let units = units.map(|pair| order(u16::from_le_bytes([pair[0], pair[1]])));
    let mapped = change(String::from_utf16_lossy(&Vec::from_iter(units)).as_bytes());
    let mapped = String::from_utf8_lossy(&mapped);
    let units = mapped.encode_utf16();
    units.flat_map(|unit| order(unit).to_le_bytes()).collect()
}
