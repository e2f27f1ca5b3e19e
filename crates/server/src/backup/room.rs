//! Measures what a full backup disk lacks, and what the removal of old backups would free.

use std::collections::HashMap;
use std::fs::{self, Metadata};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::save::{self, Destination};
use crate::config::inventory::Inventory;
use crate::history::base::location::folder_of;
use crate::history::contents::snapshot::database_bytes;

/// For the folders of a backup, its manifest, and the journal of its database.
const SPARE_BLOCKS: u64 = 16;

/// The size of an entry in a folder, at most.
const ENTRY_BYTES: u64 = 160;

/// With this many more free bytes, a daily backup of the server's present files fits.
pub(super) fn shortfall(destination: &Destination, inventory: &Inventory) -> Option<u64> {
    let disk = rustix::fs::statvfs(&destination.directory).ok()?;
    let block = disk.f_frsize.max(1);
    let small = save::small_files(inventory).files.into_values();
    let mut files = SPARE_BLOCKS + small.len() as u64;
    let mut needed = SPARE_BLOCKS * block;
    needed += small
        .map(|file| (file.len() as u64).next_multiple_of(block))
        .sum::<u64>();

    if let Some(history) = &inventory.history_file {
        needed += database_bytes(history).ok()?;
        let previous = destination
            .previous(inventory)
            .filter(|file| can_link(file));
        let previous = previous.as_deref().map(folder_of);
        visit_files(&folder_of(history), &mut |path, file| {
            // Reading every copy would take too long. If one has other damage, the backup fails.
            let copy = previous.as_ref().zip(path.file_name());
            let copy = copy.and_then(|(folder, name)| folder.join(name).metadata().ok());
            let is_saved = copy.is_some_and(|copy| copy.len() == file.len());
            files += u64::from(!is_saved);
            needed += ENTRY_BYTES
                + if is_saved {
                    0
                } else {
                    file.len().next_multiple_of(block)
                };
        });
    }

    // If the disk has enough room, a quota or its inodes are used up, and nothing says by how much.
    let free = disk.f_bavail.saturating_mul(block);
    let lacks_inodes = disk.f_files > 0 && disk.f_favail < files;
    let lacking = (needed + destination.reserve(inventory, true)).checked_sub(free);
    lacking.filter(|_| !lacks_inodes)
}

/// How many of these folders must go to free that many bytes. `None` if all of them are too few.
pub(super) fn count_to_free<'a>(
    bytes: u64,
    mut folders: impl Iterator<Item = &'a Path>,
) -> Option<usize> {
    let mut removed_links = HashMap::<u64, u64>::new();
    let mut freed = 0;
    let last = folders.position(|folder| {
        visit_files(folder, &mut |_, file| {
            let links = removed_links.entry(file.ino()).or_default();
            *links += 1;
            if *links >= file.nlink() {
                freed += file.blocks() * 512;
            }
        });
        freed >= bytes
    });
    Some(last? + 1)
}

fn can_link(file: &Path) -> bool {
    let link = file.with_extension("link");
    let _ = fs::hard_link(file, &link); // An interrupted attempt may have left the link.
    fs::remove_file(link).is_ok()
}

fn visit_files(folder: &Path, visit: &mut dyn FnMut(&Path, &Metadata)) {
    for entry in folder.read_dir().into_iter().flatten().flatten() {
        match entry.metadata() {
            Ok(found) if found.is_dir() => visit_files(&entry.path(), visit),
            Ok(found) => visit(&entry.path(), &found),
            Err(_) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_dir::TestDir;

    #[test]
    fn a_shared_photo_is_freed_only_with_its_last_backup() {
        let backups = [(); 3].map(|()| TestDir::new());
        let mut content = vec![0; 100_000];
        mles_common::io::random::fill(&mut content).unwrap();
        let [first, second] = [0, 1].map(|index| backups[index].path().join("photo"));
        mles_common::io::file::replace(&first, &content).unwrap();
        fs::hard_link(first, second).unwrap();

        let count = |bytes| count_to_free(bytes, backups.iter().map(TestDir::path));
        assert_eq!([1, 190_000].map(count), [Some(2), None]);
    }
}
