//! The checksums of stored messages. SQLite notices damage to its own structures, but not to the values in a row.
//!
//! A checksum covers only the columns that `README.md` lists. It is part of the file format.

use rusqlite::Row;
use rusqlite::types::ValueRef;

/// An odd number, so that multiplying by it loses no bits.
const FACTOR: u64 = 0x9e37_79b9_7f4a_7c15;

/// The checksum of these values. It has 31 bits, and so takes four bytes in the file.
///
/// - `entry`: `channel`, `origin`, `seq`, `uid`, `sent`, `payload`
/// - `archived`: `channel`, `server`, `seq`, `uid`, `sent`, `size`, `payload`
/// - `tombstone`: `channel`, `server`, `low`, `high`, `newest`
pub(crate) fn of(values: &[ValueRef<'_>]) -> i64 {
    let mut state = FACTOR;
    for value in values {
        state = match *value {
            ValueRef::Null | ValueRef::Real(_) => mix(state, u64::MAX),
            ValueRef::Integer(number) => mix(state, number as u64),
            ValueRef::Text(bytes) => mix_bytes(state, bytes),
            ValueRef::Blob(bytes) => mix_bytes(!state, bytes),
        };
    }
    (state.wrapping_mul(FACTOR) >> 33) as i64
}

/// Whether values have a stored checksum. Rows of earlier versions have none, and always match.
pub(crate) fn matches(stored: ValueRef<'_>, values: &[ValueRef<'_>]) -> bool {
    stored == ValueRef::Null || stored == ValueRef::Integer(of(values))
}

/// The first values of a row.
pub(crate) fn values<'a, const N: usize>(row: &'a Row<'_>) -> rusqlite::Result<[ValueRef<'a>; N]> {
    let mut values = [ValueRef::Null; N];
    for (column, value) in values.iter_mut().enumerate() {
        *value = row.get_ref(column)?;
    }
    Ok(values)
}

#[inline(always)]
fn mix(state: u64, word: u64) -> u64 {
    (state ^ word).wrapping_mul(FACTOR).rotate_left(29)
}

#[inline(always)]
fn mix_bytes(mut state: u64, bytes: &[u8]) -> u64 {
    let (words, rest) = bytes.as_chunks();
    for word in words {
        state = mix(state, u64::from_le_bytes(*word));
    }
    let mut last = 0;
    for byte in rest {
        last = last << 8 | u64::from(*byte);
    }
    mix(mix(state, last), bytes.len() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_bit_and_the_kind_of_a_payload_count() {
        let payload = [0; 21];
        let stored = ValueRef::Integer(of(&[ValueRef::Blob(&payload)]));
        for bit in 0..8 * payload.len() {
            let mut altered = payload;
            altered[bit / 8] ^= 1 << (bit % 8);
            assert!(!matches(stored, &[ValueRef::Blob(&altered)]), "{bit}");
        }
        assert!(!matches(stored, &[ValueRef::Text(&payload)]));
        assert!(!matches(stored, &[ValueRef::Blob(&payload[1..])]));
    }

    /// Another formula would make every stored message look damaged. The value comes from a Python version of the
    /// formula in `README.md`.
    #[test]
    fn the_formula_is_stable() {
        let values = [
            ValueRef::Integer(7),
            ValueRef::Null,
            "hello, world".into(),
            ValueRef::Blob(&[1, 2]),
        ];
        assert_eq!(of(&values), 67_081_249);
    }
}
