//! Small and compressed files in memory.

use std::collections::HashMap;
use std::ffi::OsString;
use std::mem;
use std::path::Path;
use std::sync::Mutex;

use bytes::Bytes;
use mles_common::io::thread::lock;

use super::version::Version;

/// A cache with a limit in bytes.
///
/// It has two generations. When the young one is full, it becomes the old one, and the old one is dropped. What is used
/// moves to the young one, so the cache keeps what was used last.
#[derive(Debug)]
pub(super) struct Cache {
    generations: Mutex<Generations>,
    /// Half of the limit.
    generation_max: usize,
}

#[derive(Debug, Default)]
struct Generations {
    young: HashMap<Key, Option<Bytes>>,
    old: HashMap<Key, Option<Bytes>>,
    /// Bytes of the young generation.
    used: usize,
}

/// A version of a file, and its form in memory.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Key {
    /// A `PathBuf` would take twice as long to find.
    pub(super) path: OsString,
    pub(super) version: Version,
    pub(super) form: Form,
}

/// The form of a file in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Form {
    /// As it is.
    Plain,
    /// Compressed by this server.
    Packed,
    /// An empty entry: the text is in UTF-8.
    Utf8,
}

impl Key {
    pub(super) fn new(path: &Path, version: Version, form: Form) -> Self {
        let path = path.as_os_str().to_owned();
        Self {
            path,
            version,
            form,
        }
    }
}

impl Cache {
    pub(super) fn new(limit: usize) -> Self {
        Self {
            generations: Mutex::default(),
            generation_max: limit / 2,
        }
    }

    /// Bytes of the largest file that the cache can hold.
    pub(super) fn largest(&self) -> u64 {
        self.generation_max.saturating_sub(OVERHEAD) as u64
    }

    /// What is kept. `Some(None)`: this form is of no use.
    pub(super) fn get(&self, key: &Key) -> Option<Option<Bytes>> {
        let mut generations = lock(&self.generations);
        if let Some(bytes) = generations.young.get(key) {
            return Some(bytes.clone());
        }
        let (key, bytes) = generations.old.remove_entry(key)?;
        self.insert(&mut generations, key, bytes.clone());
        Some(bytes)
    }

    /// Keeps a form of a file, or that it is of no use.
    pub(super) fn put(&self, key: Key, bytes: Option<Bytes>) {
        self.insert(&mut lock(&self.generations), key, bytes);
    }

    fn insert(&self, generations: &mut Generations, key: Key, bytes: Option<Bytes>) {
        let size = size(&key, &bytes);
        if size > self.generation_max || generations.young.contains_key(&key) {
            return;
        }
        if generations.used + size > self.generation_max {
            generations.old = mem::take(&mut generations.young);
            generations.used = 0;
        }
        generations.used += size;
        generations.young.insert(key, bytes);
    }
}

/// Bytes of memory of an entry.
fn size(key: &Key, bytes: &Option<Bytes>) -> usize {
    OVERHEAD + key.path.len() + bytes.as_ref().map_or(0, Bytes::len)
}

/// Bytes of memory of an entry beside path and content, with the free places of the table.
const OVERHEAD: usize = 300;

#[cfg(test)]
mod tests {
    use super::*;

    fn key(path: &str) -> Key {
        let version = Version::of(&std::fs::metadata(".").unwrap());
        Key::new(Path::new(path), version, Form::Plain)
    }

    fn bytes(length: usize) -> Option<Bytes> {
        Some(vec![7; length].into())
    }

    #[test]
    fn the_limit_holds_and_what_is_used_stays() {
        let limit = 100_000;
        let cache = Cache::new(limit);
        cache.put(key("used"), bytes(1000));
        for number in 0..1000 {
            let key = key(&number.to_string());
            assert_eq!(cache.get(&key), None);
            cache.put(key.clone(), bytes(5000));
            assert_eq!(cache.get(&key), Some(bytes(5000)));
            assert!(cache.get(&self::key("used")).is_some());
            let generations = lock(&cache.generations);
            let all = generations.young.iter().chain(&generations.old);
            assert!(all.map(|(key, bytes)| size(key, bytes)).sum::<usize>() <= limit);
        }
        assert_eq!(cache.get(&key("0")), None);
    }

    #[test]
    fn versions_and_forms_are_apart() {
        let cache = Cache::new(10_000);
        let file = key("a");
        let version = Version::of(&std::fs::metadata("src").unwrap());
        let changed = Key {
            version,
            ..file.clone()
        };
        let packed = Key {
            form: Form::Packed,
            ..file.clone()
        };
        cache.put(file.clone(), bytes(1));
        cache.put(changed.clone(), None);
        let found = [file, changed, packed].map(|key| cache.get(&key));
        assert_eq!(found, [Some(bytes(1)), Some(None), None]);
    }

    #[test]
    fn what_does_not_fit_is_not_kept() {
        let cache = Cache::new(2000);
        cache.put(key("a"), bytes(1000));
        assert_eq!(cache.get(&key("a")), None);
        assert!(cache.largest() < 1000);
    }
}
