//! Compression at run time. The levels are fast ones, because a client waits for the result.

use std::io::{self, Read};

/// Compresses `length` bytes with Brotli. `None`: that saves less than a tenth. Needs about 64 KiB of stack.
#[cfg(feature = "compression")]
pub(crate) fn brotli(source: impl Read, length: u64) -> io::Result<Option<Vec<u8>>> {
    let parameters = brotli::enc::BrotliEncoderParams {
        // For large files, level 3 is five times as fast, and the result a fifth larger.
        quality: match length >> 10 {
            ..128 => 7,
            128..=1024 => 5,
            _ => 3,
        },
        size_hint: usize::try_from(length).unwrap_or_default(),
        ..Default::default()
    };
    let mut source = io::BufReader::with_capacity(64 * 1024, source.take(length));
    let mut packed = Vec::new();
    brotli::BrotliCompress(&mut source, &mut packed, &parameters)?;
    packed.shrink_to_fit();
    Ok((packed.len() as u64 <= length / 10 * 9).then_some(packed))
}

/// Compresses bytes with gzip. Returns `None` if that saves less than a tenth.
#[cfg(feature = "compression")]
pub(crate) fn gzip(source: &[u8]) -> Option<Vec<u8>> {
    let mut encoder = flate2::bufread::GzEncoder::new(source, flate2::Compression::default());
    let mut packed = Vec::new();
    encoder.read_to_end(&mut packed).ok()?;
    packed.shrink_to_fit();
    (packed.len() <= source.len() / 10 * 9).then_some(packed)
}

/// Without the feature, no file gets smaller.
#[cfg(not(feature = "compression"))]
pub(crate) fn brotli(_: impl Read, _: u64) -> io::Result<Option<Vec<u8>>> {
    Ok(None)
}

/// Without the feature, no file gets smaller.
#[cfg(not(feature = "compression"))]
pub(crate) fn gzip(_: &[u8]) -> Option<Vec<u8>> {
    None
}
