//! Changes an operator's text file, and keeps its encoding and its line ends.

use mles_common::io::text;

/// Replaces the lines for which `change` returns a new line. Each line includes its end. A byte-order mark
/// stays at the start of the file.
pub(crate) fn map_lines(content: &[u8], change: impl Fn(&[u8]) -> Option<Vec<u8>>) -> Vec<u8> {
    in_utf8(content, |bytes| {
        let mut rest = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes);
        let mut mapped = bytes[..bytes.len() - rest.len()].to_vec();
        while !rest.is_empty() {
            let (line, later) = rest.split_at(line_length(rest));
            mapped.extend_from_slice(change(line).as_deref().unwrap_or(line));
            rest = later;
        }
        mapped
    })
}

/// The length of the first line, with any line end that [`text::decode`] accepts.
fn line_length(bytes: &[u8]) -> usize {
    let ends = ["\n", "\r", "\u{85}", "\u{2028}", "\u{2029}"].map(str::as_bytes);
    let is_line = |length: &usize| ends.iter().any(|end| bytes[..*length].ends_with(end));
    (1..bytes.len()).find(is_line).unwrap_or(bytes.len())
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
