//! Numbers stand for large values, so that a state is cheap to copy and to compare.

use std::hash::{BuildHasherDefault, Hash, Hasher};
use std::ops::Index;
use std::rc::Rc;

#[expect(clippy::disallowed_types, reason = "this hasher is not random")]
pub(crate) type Map<K, V> = std::collections::HashMap<K, V, BuildHasherDefault<QuickHasher>>;

#[derive(Default)]
pub(crate) struct QuickHasher(u64);

impl Hasher for QuickHasher {
    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        }
    }

    fn finish(&self) -> u64 {
        self.0 ^ (self.0 >> 32)
    }
}

/// Numbers distinct values from 0, in the order of their first appearance.
pub(crate) struct Numbering<T> {
    numbers: Map<Rc<T>, u32>,
    values: Vec<Rc<T>>,
}

impl<T> Default for Numbering<T> {
    fn default() -> Self {
        Self {
            numbers: Map::default(),
            values: Vec::new(),
        }
    }
}

impl<T: Hash + Eq> Numbering<T> {
    pub(crate) fn number(&mut self, value: T) -> u32 {
        if let Some(number) = self.numbers.get(&value) {
            return *number;
        }
        let (number, value) = (self.values.len() as u32, Rc::new(value));
        self.values.push(value.clone());
        self.numbers.insert(value, number);
        number
    }
}

impl<T> Index<u32> for Numbering<T> {
    type Output = T;

    fn index(&self, number: u32) -> &T {
        &self.values[number as usize]
    }
}
