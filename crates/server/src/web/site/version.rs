//! Which state of a file this is.

use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// One state of a file or folder. Every change makes another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Version {
    device: u64,
    inode: u64,
    pub(super) size: u64,
    /// Seconds since 1970, and nanoseconds. Programs can set it.
    modified: (i64, i64),
    /// The last change of content, name or permissions. Programs can't set it.
    changed: (i64, i64),
}

impl Version {
    pub(super) fn of(metadata: &Metadata) -> Self {
        Self {
            device: metadata.dev(),
            inode: metadata.ino(),
            size: metadata.size(),
            modified: (metadata.mtime(), metadata.mtime_nsec()),
            changed: (metadata.ctime(), metadata.ctime_nsec()),
        }
    }

    /// The time of the content. A time in whole seconds was probably set by a tool: reproducible builds give all versions
    /// of a file the same one, so that changes would go unnoticed.
    fn time(&self) -> (i64, i64) {
        match self.modified.1 {
            0 => self.changed,
            _ => self.modified,
        }
    }

    /// An entity tag without its quotes. Copies that keep their exact times have the same one on every server.
    pub(super) fn tag(&self) -> String {
        let (seconds, nanoseconds) = self.time();
        format!("{:x}-{seconds:x}-{nanoseconds:x}", self.size)
    }

    /// For `Last-Modified`, in whole seconds. It must not be in the future (RFC 9110 section 8.8.2.1).
    pub(super) fn last_modified(&self) -> Option<SystemTime> {
        let seconds = u64::try_from(self.time().0).ok()?;
        let time = UNIX_EPOCH.checked_add(Duration::from_secs(seconds))?;
        (time <= SystemTime::now()).then_some(time)
    }

    /// Whether this file was made from `source`, as it is not older. Some tools copy only whole seconds. Others set the
    /// same time for both, so `source` must not have changed on the disk since.
    pub(super) fn is_up_to_date_with(&self, source: &Self) -> bool {
        self.modified.0 >= source.modified.0 && self.changed.0 + COPY_MAX >= source.changed.0
    }
}

/// Seconds that a tool may take from writing a file to writing the compressed one.
const COPY_MAX: i64 = 60;

#[cfg(test)]
mod tests {
    use super::*;

    /// A file with these times in seconds.
    fn version(modified: i64, changed: i64) -> Version {
        Version {
            device: 0,
            inode: 0,
            size: 1,
            modified: (modified, 0),
            changed: (changed, 0),
        }
    }

    #[test]
    fn a_compressed_file_belongs_to_the_content_beside_it() {
        let built = 1_587_038_400;
        let source = version(built, built + 10_000);
        for (modified, changed, expected) in [
            (built, built + 10_001, true),
            (built, built + 9_999, true),
            (built + 1, built + 20_000, true),
            (built - 1, built + 10_001, false),
            // Left from the version before.
            (built, built + 1_000, false),
        ] {
            let packed = version(modified, changed);
            assert_eq!(packed.is_up_to_date_with(&source), expected, "{packed:?}");
        }
    }
}
