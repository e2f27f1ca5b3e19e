//! Reads and writes the numbers of ids and envelopes. `core::fmt` takes a tenth of the time of a replay for them.

/// A number, or a pair of numbers, written from the end of a buffer.
pub(crate) struct Digits {
    /// Room for 16 hexadecimal digits, a dot, and 20 decimal digits.
    bytes: [u8; 37],
    start: usize,
}

const DIGITS: &[u8; 16] = b"0123456789abcdef";

/// The two digits of each number below `N`, in the base whose square is `N`.
const fn digit_pairs<const N: usize>() -> [[u8; 2]; N] {
    let (mut pairs, base, mut number) = ([[0; 2]; N], N.isqrt(), 0);
    while number < N {
        pairs[number] = [DIGITS[number / base], DIGITS[number % base]];
        number += 1;
    }
    pairs
}

static DECIMAL_PAIRS: [[u8; 2]; 100] = digit_pairs();
static HEX_PAIRS: [[u8; 2]; 256] = digit_pairs();

/// The value of each lower-case hexadecimal digit. Other bytes have a value above 15.
static HEX_VALUES: [u8; 256] = {
    let (mut values, mut value) = ([u8::MAX; 256], 0);
    while value < DIGITS.len() {
        values[DIGITS[value] as usize] = value as u8;
        value += 1;
    }
    values
};

/// Parses up to 16 lower-case hexadecimal digits.
#[inline]
pub(super) fn parse_hex(digits: &[u8]) -> Option<u64> {
    // Hashes are random, so a branch for each digit would be mispredicted.
    let (mut number, mut all_bits) = (0, 0);
    for value in digits.iter().map(|digit| HEX_VALUES[usize::from(*digit)]) {
        all_bits |= value;
        number = number << 4 | u64::from(value);
    }
    (all_bits < 16).then_some(number)
}

impl Digits {
    #[inline]
    pub(crate) fn decimal(mut number: u64) -> Self {
        let mut bytes = [0; 37];
        let start = 36 - number.checked_ilog10().unwrap_or(0) as usize;
        // The divisions for four digits do not have to wait for each other.
        for group in bytes.rchunks_exact_mut(4) {
            let part = (number % 10_000) as usize;
            group.copy_from_slice(
                [DECIMAL_PAIRS[part / 100], DECIMAL_PAIRS[part % 100]].as_flattened(),
            );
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
        let pairs = name.to_be_bytes().map(|byte| HEX_PAIRS[usize::from(byte)]);
        bytes[dot - 16..dot].copy_from_slice(pairs.as_flattened());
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
