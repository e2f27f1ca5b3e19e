//! WebSocket frames (RFC 6455) without extensions.

pub(crate) const TEXT: u8 = 1;
pub(crate) const BINARY: u8 = 2;
pub(crate) const CLOSE: u8 = 8;
pub(crate) const PING: u8 = 9;
pub(crate) const PONG: u8 = 10;

/// What the header of a complete frame says.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Header {
    pub(crate) opcode: u8,
    pub(crate) mask: Option<[u8; 4]>,
    /// Offset of the payload.
    pub(crate) start: usize,
    /// Offset after the payload.
    pub(crate) end: usize,
}

/// Parses the first frame of `bytes`. `None` if it is incomplete.
#[inline]
pub(crate) fn parse(bytes: &[u8]) -> Option<Header> {
    let [first, second, rest @ ..] = bytes else {
        return None;
    };
    let (mut start, length) = match second & 0x7f {
        126 => (4, u64::from(u16::from_be_bytes(*rest.first_chunk()?))),
        127 => (10, u64::from_be_bytes(*rest.first_chunk()?)),
        short => (2, u64::from(short)),
    };
    let mut mask = None;
    if second & 0x80 != 0 {
        mask = Some(*bytes.get(start..)?.first_chunk()?);
        start += 4;
    }
    let end = start.checked_add(usize::try_from(length).ok()?)?;
    (bytes.len() >= end).then_some(Header {
        opcode: first & 0x0f,
        mask,
        start,
        end,
    })
}

/// Appends the header of an unfragmented frame.
pub(crate) fn push_header(out: &mut Vec<u8>, opcode: u8, length: usize, mask: Option<[u8; 4]>) {
    let masked = if mask.is_some() { 0x80 } else { 0 };
    out.push(0x80 | opcode);
    let (code, width) = match length {
        ..126 => (length as u8, 0),
        126..=0xffff => (126, 2),
        _ => (127, 8),
    };
    out.push(masked | code);
    out.extend_from_slice(&(length as u64).to_be_bytes()[8 - width..]);
    out.extend(mask.iter().flatten());
}

/// Appends a frame as a client sends it.
pub(crate) fn push_client_frame(out: &mut Vec<u8>, opcode: u8, parts: &[&[u8]]) {
    const KEY: [u8; 4] = [0x9d, 0x2b, 0x64, 0xf1];
    let length = parts.iter().map(|part| part.len()).sum();
    push_header(out, opcode, length, Some(KEY));
    let start = out.len();
    for part in parts {
        out.extend_from_slice(part);
    }
    mask(&mut out[start..], KEY);
}

/// Masks or unmasks a payload.
pub(crate) fn mask(payload: &mut [u8], key: [u8; 4]) {
    let (words, rest) = payload.as_chunks_mut::<4>();
    for word in words {
        *word = (u32::from_ne_bytes(*word) ^ u32::from_ne_bytes(key)).to_ne_bytes();
    }
    for (byte, key) in rest.iter_mut().zip(key) {
        *byte ^= key;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_the_examples_of_the_rfc() {
        // RFC 6455, 5.7: an unmasked and a masked "Hello", and 256 bytes of binary data.
        let unmasked = [0x81, 0x05, 0x48, 0x65, 0x6c, 0x6c, 0x6f];
        let header = parse(&unmasked).unwrap();
        assert_eq!(
            (header.opcode, header.mask, header.start, header.end),
            (TEXT, None, 2, 7)
        );
        assert_eq!(parse(&unmasked[..6]), None);

        let mut masked = [
            0x81, 0x85, 0x37, 0xfa, 0x21, 0x3d, 0x7f, 0x9f, 0x4d, 0x51, 0x58,
        ];
        let header = parse(&masked).unwrap();
        mask(&mut masked[header.start..header.end], header.mask.unwrap());
        assert_eq!(&masked[6..], b"Hello");

        let mut long = vec![];
        push_header(&mut long, BINARY, 256, None);
        assert_eq!(long, [0x82, 0x7e, 0x01, 0x00]);
        let mut longer = vec![];
        push_header(&mut longer, BINARY, 65536, None);
        assert_eq!(longer, [0x82, 0x7f, 0, 0, 0, 0, 0, 1, 0, 0]);
    }
}
