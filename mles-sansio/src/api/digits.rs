//! Writes the numbers of ids and envelopes. `core::fmt` takes a tenth of the time of a replay for them.

/// A number, or a pair of numbers, written from the end of a buffer.
pub(crate) struct Digits {
    /// Room for 16 hexadecimal digits, a dot, and 20 decimal digits.
    bytes: [u8; 37],
    start: usize,
}

impl Digits {
    pub(crate) fn decimal(mut number: u64) -> Self {
        let (bytes, start) = ([0; 37], 37);
        let mut digits = Self { bytes, start };
        loop {
            digits.prepend(b'0' + (number % 10) as u8);
            number /= 10;
            if number == 0 {
                return digits;
            }
        }
    }

    /// At least `width` hexadecimal digits, a dot, and a decimal number.
    pub(crate) fn pair(mut name: u64, width: usize, number: u64) -> Self {
        let mut digits = Self::decimal(number);
        digits.prepend(b'.');
        let end = digits.start;
        while name > 0 || end - digits.start < width {
            digits.prepend(b"0123456789abcdef"[(name & 15) as usize]);
            name >>= 4;
        }
        digits
    }

    fn prepend(&mut self, byte: u8) {
        self.start -= 1;
        self.bytes[self.start] = byte;
    }

    pub(crate) fn as_str(&self) -> &str {
        core::str::from_utf8(&self.bytes[self.start..]).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use super::*;

    #[test]
    fn they_equal_those_of_the_standard_library() {
        for it in [0, 9, 10, 0xabc, 1 << 47, 1 << 53, u64::MAX] {
            assert_eq!(Digits::decimal(it).as_str(), format!("{it}"));
            assert_eq!(Digits::pair(it, 12, it).as_str(), format!("{it:012x}.{it}"));
            assert_eq!(Digits::pair(it, 16, 1).as_str(), format!("{it:016x}.1"));
        }
    }
}
