//! Changes an operator's file, so that neither a crash nor another command can damage it.
//!
//! The file keeps its inode, because a container that has mounted the file would never see a new one. While the file
//! is overwritten, a complete copy of the new content stands in for it under its name.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Read};
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt, fchown};
use std::path::{Path, PathBuf};

use mles_common::io::file::{sync_folder, with_suffix};
use rustix::fs::{
    CWD, FlockOperation, RenameFlags, XattrFlags, fgetxattr, flock, fsetxattr, renameat_with,
};
use rustix::io::Errno;

use super::installation::owner;
use crate::base::terminal::say;
use crate::base::user::User;

/// The suffix of the second file during a change.
const ASIDE: &str = ".mles-edit";

/// Other commands wait until this is dropped. Each error is one line that says what to do.
pub struct LockedFile {
    file: File,
    /// Without symbolic links.
    path: PathBuf,
    content: Vec<u8>,
    user: User,
    /// A new file is removed again if it stays empty.
    pub is_new: bool,
}

impl LockedFile {
    /// Waits for the lock of an existing file.
    pub fn open(path: &Path) -> Result<Self, String> {
        Self::lock_as_owner(path, false)
    }

    /// Only this user can read a new file.
    pub fn open_or_create(path: &Path) -> Result<Self, String> {
        Self::lock_as_owner(path, true)
    }

    fn lock_as_owner(path: &Path, may_create: bool) -> Result<Self, String> {
        let mut user = User::current();
        if user.is_root() {
            user = owner::of_path(path)?;
        }
        user.act(|| Self::lock(path, may_create).map_err(|error| explain(path, &error)))
    }

    fn lock(path: &Path, may_create: bool) -> io::Result<Self> {
        loop {
            let is_new = !path.exists();
            let file = OpenOptions::new()
                .read(true)
                .write(true)
                .create(may_create)
                .mode(0o600)
                .open(path)?;
            if !file.metadata()?.is_file() {
                return Err(io::Error::other("it is not a regular file"));
            }
            // Other errors mean that the file system has no locks.
            if flock(&file, FlockOperation::NonBlockingLockExclusive) == Err(Errno::WOULDBLOCK) {
                say(&format!(
                    "Waiting for another command that changes '{}'.",
                    path.display()
                ));
                flock(&file, FlockOperation::LockExclusive)?;
            }
            if is_at(&file, path)? {
                let path = path.canonicalize()?;
                let _ = fs::remove_file(with_suffix(&path, ASIDE)); // Only a crash leaves one.
                let content = read(&file)?;
                return Ok(Self {
                    file,
                    path,
                    content,
                    user: User::current(),
                    is_new,
                });
            }
        }
    }

    /// The bytes of the file.
    pub fn content(&self) -> &[u8] {
        &self.content
    }

    /// Replaces the content.
    pub fn write(&mut self, content: &[u8]) -> Result<(), String> {
        let _acting = self.user.enter();
        if content != self.content {
            self.store(content)
                .map_err(|error| explain(&self.path, &error))?;
            self.content = content.to_vec();
        }
        sync_folder(&self.path.with_file_name(".")).map_err(|error| {
            let path = self.path.display();
            format!("changed '{path}', but a power cut may undo that: {error}; check the disk")
        })
    }

    fn store(&self, content: &[u8]) -> io::Result<()> {
        // Editors ignore the lock.
        if !is_at(&self.file, &self.path)? || fs::read(&self.path)? != self.content {
            return Err(io::Error::other("another program has just changed it"));
        }
        let aside = with_suffix(&self.path, ASIDE);
        // A mounted file, a read-only directory or a full disk allows no stand-in, and must not prevent a revocation.
        let stand_in = self
            .copy(&aside, content)
            .and_then(|copy| self.exchange(&aside).map(|()| copy));
        let mut written = overwrite(&self.file, self.content.len(), content);
        if written.is_err() {
            let _ = overwrite(&self.file, self.content.len(), &self.content); // The first error is reported.
        }
        if stand_in.is_ok() {
            let is_whole =
                written.is_ok() || fs::read(&aside).is_ok_and(|found| found == self.content);
            if !is_whole || self.exchange(&aside).is_err() {
                // The stand-in stays, so the change is made.
                written = Ok(());
            }
        }
        let _ = fs::remove_file(&aside);
        written
    }

    /// Creates a locked file with the same owner and permissions.
    fn copy(&self, path: &Path, content: &[u8]) -> io::Result<File> {
        const ACL: &str = "system.posix_acl_access";
        let copy = OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(path)?;
        let _ = flock(&copy, FlockOperation::LockExclusive); // Some file systems have no locks.
        let original = self.file.metadata()?;
        fchown(&copy, Some(original.uid()), Some(original.gid()))?;
        let mut acl = [0; 4096];
        if let Ok(length) = fgetxattr(&self.file, ACL, &mut acl) {
            fsetxattr(&copy, ACL, &acl[..length], XattrFlags::empty())?;
        }
        copy.set_permissions(original.permissions())?;
        copy.write_all_at(content, 0)?;
        copy.sync_all()?;
        Ok(copy)
    }

    fn exchange(&self, other: &Path) -> io::Result<()> {
        renameat_with(CWD, &self.path, CWD, other, RenameFlags::EXCHANGE)?;
        let _ = sync_folder(&self.path.with_file_name(".")); // The change ends with another sync.
        Ok(())
    }
}

impl Drop for LockedFile {
    fn drop(&mut self) {
        let _acting = self.user.enter();
        if self.is_new && fs::metadata(&self.path).is_ok_and(|file| file.len() == 0) {
            let _ = fs::remove_file(&self.path);
        }
    }
}

/// Removes the copy that a crash has left, unless a command is at work. Returns a warning if that fails.
pub fn remove_leftover(path: &Path) -> Option<String> {
    let aside =
        Some(with_suffix(&path.canonicalize().ok()?, ASIDE)).filter(|aside| aside.exists())?;
    let file = File::open(path).ok()?;
    flock(&file, FlockOperation::NonBlockingLockShared).ok()?;
    if !is_at(&file, path).ok()? {
        return None;
    }
    let error = fs::remove_file(&aside).err().filter(|_| aside.exists())?;
    Some(format!(
        "can't remove '{}', a copy from an interrupted command: {error}; delete it",
        aside.display()
    ))
}

fn is_at(file: &File, path: &Path) -> io::Result<bool> {
    let open = file.metadata()?;
    Ok(
        fs::metadata(path)
            .is_ok_and(|named| (named.dev(), named.ino()) == (open.dev(), open.ino())),
    )
}

/// Limit on a file, such as the key file with its revoked lines.
pub const READ_MAX: u64 = 16 << 20;

fn read(file: &File) -> io::Result<Vec<u8>> {
    let mut content = Vec::new();
    match file.take(READ_MAX + 1).read_to_end(&mut content)? as u64 > READ_MAX {
        true => Err(ErrorKind::FileTooLarge.into()),
        false => Ok(content),
    }
}

/// Changes a file of this `length` with one write. Before and after it, the file only has additional spaces.
fn overwrite(file: &File, length: usize, content: &[u8]) -> io::Result<()> {
    let mut padded = content.to_vec();
    padded.resize(content.len().max(length), b' ');
    // A full disk shows here, before anything is overwritten.
    let reserved = file.write_all_at(&vec![b' '; padded.len() - length], length as u64);
    if padded.len() > length
        && let Err(error) = reserved.and_then(|()| file.sync_all())
    {
        let _ = file.set_len(length as u64); // The first error is reported.
        return Err(error);
    }
    file.write_all_at(&padded, 0)?;
    file.set_len(content.len() as u64)?;
    file.sync_all()
}

pub fn explain(path: &Path, error: &io::Error) -> String {
    let advice = match error.kind() == ErrorKind::PermissionDenied {
        true if User::CALLER.is_root() => owner::advice_if_denied(
            &User::current(),
            "give the file to the server's user, who owns its directory",
        ),
        true => "run this command with sudo".to_owned(),
        false => "nothing was changed".to_owned(),
    };
    format!("can't write to '{}': {error}; {advice}", path.display())
}
