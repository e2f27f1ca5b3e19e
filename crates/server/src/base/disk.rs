//! Finds out on which disk a path is, from the kernel's table of mounts (proc_pid_mountinfo(5)).

use std::fs;
use std::path::{Path, PathBuf};

/// The free space that a backup leaves on the disk of the server's data, in bytes.
pub(crate) const RESERVE: u64 = 1 << 30;

#[derive(Default)]
pub(crate) struct Disk {
    pub(crate) mount_point: PathBuf,
    /// Whether its files vanish with a restart of the machine, the service or the container.
    pub(crate) is_temporary: bool,
    storage: Storage,
}

#[derive(Default, PartialEq)]
enum Storage {
    /// A drive or a ZFS pool, with all its partitions and subvolumes.
    Local(String),
    /// A network share, or memory.
    Elsewhere(String),
    /// A file system on top of another one, such as an overlay.
    #[default]
    Unknown,
}

impl Disk {
    /// The path need not exist yet.
    pub(crate) fn of(path: &Path) -> Self {
        let path = std::path::absolute(path).unwrap_or_default();
        let real = path.ancestors().find_map(|path| path.canonicalize().ok());
        let table = fs::read("/proc/self/mountinfo").unwrap_or_default();
        Self::find(&String::from_utf8_lossy(&table), &real.unwrap_or(path)).unwrap_or_default()
    }

    fn find(table: &str, path: &Path) -> Option<Self> {
        let mounts = table.lines().filter_map(|line| {
            let point = line
                .split(' ')
                .nth(4)?
                .replace("\\040", " ")
                .replace("\\134", "\\");
            path.starts_with(&point).then_some((point, line))
        });
        let (point, line) = mounts.max_by_key(|(point, _)| point.len())?;

        let (mount, file_system) = line.split_once(" - ")?;
        let [_, _, number, root, ..] = Vec::from_iter(mount.split(' '))[..] else {
            return None;
        };
        let [kind, source, ..] = Vec::from_iter(file_system.split(' '))[..] else {
            return None;
        };
        let storage = match kind {
            "tmpfs" | "ramfs" => Storage::Elsewhere(number.to_owned()),
            "nfs" | "nfs4" | "cifs" | "smb3" | "ceph" | "fuse.sshfs" | "fuse.rclone" => {
                Storage::Elsewhere(source.to_owned())
            }
            "zfs" => Storage::Local(source.split('/').next()?.to_owned()),
            _ if source.starts_with("/dev/") && kind != "fuse" => {
                Storage::Local(drive(number, source).unwrap_or(source.to_owned()))
            }
            _ => Storage::Unknown,
        };
        Some(Self {
            mount_point: point.into(),
            is_temporary: matches!(kind, "tmpfs" | "ramfs" | "overlay")
                || root.contains("/systemd-private-"),
            storage,
        })
    }

    /// Two disks count as one, unless they are known to differ.
    pub(crate) fn may_be(&self, other: &Self) -> bool {
        use Storage::{Local, Unknown};
        self.storage == other.storage
            || matches!(
                (&self.storage, &other.storage),
                (Unknown, Local(_)) | (Local(_), Unknown)
            )
    }
}

/// The drive below a partition or a volume. With btrfs, only the name identifies the device.
fn drive(number: &str, source: &str) -> Option<String> {
    let by_number = Path::new("/sys/dev/block").join(number);
    let by_name = Path::new("/sys/class/block").join(Path::new(source).file_name()?);
    let mut device = by_number.canonicalize().or(by_name.canonicalize()).ok()?;
    while let Some(lower) = fs::read_dir(device.join("slaves"))
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path())
        .min()
    {
        device = lower.canonicalize().ok()?;
    }
    if device.join("partition").exists() {
        device.pop();
    }
    Some(device.display().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    const TABLE: &str = r"1 0 0:901 /root / rw - btrfs /dev/first rw
2 1 0:901 /home /home rw shared:1 - btrfs /dev/first rw
3 1 0:902 / /media/My\040Disk rw - exfat /dev/second rw
4 1 0:903 / /mnt/nas rw - autofs systemd-1 rw
5 4 0:904 / /mnt/nas rw - nfs4 nas:/backups rw
6 1 0:905 / /tmp rw - tmpfs tmpfs rw
7 1 0:901 /root/var/tmp/systemd-private-1-mles.service-a/tmp /var/tmp rw - btrfs /dev/first rw
8 1 0:906 / /pool rw - fuse.mergerfs a:b rw
9 1 0:907 / /tank/a rw - zfs tank/a rw
10 1 0:908 / /tank/b rw - zfs tank/b rw";

    fn disk(path: &str) -> Disk {
        Disk::find(TABLE, Path::new(path)).unwrap()
    }

    #[test]
    fn a_disk_is_another_one_only_if_that_is_certain() {
        let data = disk("/var/lib/mles");
        for path in ["/home/backups", "/pool/mles", "/mnt/nas2", "/var/tmp"] {
            assert!(disk(path).may_be(&data), "{path}");
        }
        for path in ["/media/My Disk/mles", "/mnt/nas", "/tmp", "/tank/a"] {
            assert!(!disk(path).may_be(&data), "{path}");
        }
        assert!(disk("/tank/a").may_be(&disk("/tank/b")));
    }

    #[test]
    fn memory_and_the_private_folders_of_a_service_are_temporary() {
        let found = ["/tmp/a", "/var/tmp/a", "/var/a"].map(|path| disk(path).is_temporary);
        assert_eq!(found, [true, true, false]);
    }
}
