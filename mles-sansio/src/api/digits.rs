//! Writes the numbers of ids and envelopes. `core::fmt` takes a tenth of the time of a replay for them.

/// A number, or a pair of numbers, written from the end of a buffer.
pub(crate) struct Digits {
    /// Room for 16 hexadecimal digits, a dot, and 20 decimal digits.
    bytes: [u8; 37],
    start: usize,
}

impl Digits {
    pub(crate) fn decimal(mut number: u64) -> Self {
        let mut bytes = [0; 37];
        let start = 36 - number.checked_ilog10().unwrap_or(0) as usize;
        // The divisions for four digits do not have to wait for each other.
        for group in bytes.rchunks_exact_mut(4) {
            let part = (number % 10_000) as u16;
            group.copy_from_slice(&[1000, 100, 10, 1].map(|it| b'0' + (part / it % 10) as u8));
            number /= 10_000;
            if number == 0 {
                break;
            }
        }
        Self { bytes, start }
    }

    /// At least `width` hexadecimal digits, a dot, and a decimal number. `width` is at most 16.
    pub(crate) fn pair(name: u64, width: usize, number: u64) -> Self {
        let Self { mut bytes, start } = Self::decimal(number);
        let dot = start - 1;
        bytes[dot] = b'.';
        for (at, digit) in bytes[dot - 16..dot].iter_mut().enumerate() {
            *digit = b"0123456789abcdef"[(name >> (60 - 4 * at) & 15) as usize];
        }
        let start = dot - width.max(16 - name.leading_zeros() as usize / 4);
        Self { bytes, start }
    }

    pub(crate) fn as_bytes(&self) -> &[u8] {
        &self.bytes[self.start..]
    }

    pub(crate) fn as_str(&self) -> &str {
        core::str::from_utf8(self.as_bytes()).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use super::*;

    #[test]
    fn they_equal_those_of_the_standard_library() {
        let powers = (0..20).flat_map(|it| [10_u64.pow(it) - 1, 10_u64.pow(it)]);
        for it in powers.chain([0xabc, 1 << 47, 1 << 53, 0x0123_4567_89ab_cdef, u64::MAX]) {
            assert_eq!(Digits::decimal(it).as_str(), format!("{it}"));
            assert_eq!(Digits::pair(it, 12, it).as_str(), format!("{it:012x}.{it}"));
            assert_eq!(Digits::pair(it, 16, 1).as_str(), format!("{it:016x}.1"));
        }
    }
}
