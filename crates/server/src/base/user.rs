//! Lets a command that root has started work with the permissions of the server's user.
//!
//! That user can replace any of its files with a link, at any moment, so no check of a path is
//! safe. Instead, the thread takes on the user's identity, and the kernel checks each access.

use std::cell::RefCell;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock};

use rustix::fs::{Access, AtFlags, CWD, accessat};
use rustix::process::{Gid, getegid, geteuid, getgroups};

/// Linux follows no more links than this.
pub(crate) const LINKS_MAX: usize = 40;

const STICKY: u32 = 0o1000;

/// An identity for file access. Unless root has started the program, there is only the caller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct User(Option<Arc<Ids>>);

#[derive(Debug, PartialEq, Eq)]
pub struct Ids {
    pub user: u32,
    pub group: u32,
    pub groups: Vec<u32>,
}

static CALLER: LazyLock<Ids> = LazyLock::new(|| Ids {
    user: geteuid().as_raw(),
    group: getegid().as_raw(),
    groups: getgroups().into_iter().flatten().map(Gid::as_raw).collect(),
});

thread_local! {
    static CURRENT: RefCell<User> = const { RefCell::new(User::CALLER) };
}

/// Dropping it returns the thread to its previous identity.
#[must_use]
pub struct Acting(User);

impl User {
    /// The user who has started the program.
    pub const CALLER: Self = Self(None);

    /// Only root may call this.
    pub fn new(ids: Ids) -> Result<Self, String> {
        if ids.user == CALLER.user {
            return Ok(Self::CALLER);
        }
        switch(&ids)
            .and(switch(Self::current().ids()))
            .map_err(|error| {
                format!(
                    "can't work as the server's user {} ({error}): run the command as that user",
                    ids.user
                )
            })?;
        Ok(Self(Some(Arc::new(ids))))
    }

    pub fn current() -> Self {
        CURRENT.with_borrow(Self::clone)
    }

    pub fn ids(&self) -> &Ids {
        self.0.as_deref().unwrap_or(&CALLER)
    }

    pub fn is_root(&self) -> bool {
        self.ids().user == 0
    }

    pub fn enter(&self) -> Acting {
        Acting(self.replace_current())
    }

    pub fn act<T>(&self, work: impl FnOnce() -> T) -> T {
        let _acting = self.enter();
        work()
    }

    fn replace_current(&self) -> Self {
        let previous = CURRENT.replace(self.clone());
        if previous != *self {
            switch(self.ids()).expect("the constructor has made the same change");
        }
        previous
    }

    /// Who works at a path that the operator has chosen: the caller, unless this user could
    /// redirect the path. Never pass a path that comes from the server or from a backup.
    pub fn or_caller(&self, path: &Path) -> Self {
        if self.controls(path) {
            self.clone()
        } else {
            Self::CALLER
        }
    }

    /// Whether this user can change a folder or a link on the way to a path.
    pub fn controls(&self, path: &Path) -> bool {
        self.0.is_some() && self.resolve(path).is_controlled
    }

    /// Follows the links of a path, up to the first part that this user can change.
    pub fn resolve(&self, path: &Path) -> Resolved {
        let _caller = Self::CALLER.enter();
        let parts = |path: &Path| Vec::from_iter(path.iter().rev().map(ToOwned::to_owned));
        let mut rest = parts(&std::path::absolute(path).unwrap_or_default());
        let mut resolved = Resolved::default();
        let mut links = 0;

        while let Some(part) = rest.pop() {
            let next = resolved.path.join(part);
            resolved.is_controlled = resolved.is_controlled || self.can_change(&next);
            match next.read_link() {
                Ok(target) if !resolved.is_controlled && links < LINKS_MAX => {
                    links += 1;
                    rest.extend(parts(&target));
                }
                _ => resolved.path = next,
            }
        }
        resolved
    }

    fn can_change(&self, path: &Path) -> bool {
        let _acting = self.enter();
        path.symlink_metadata().is_ok_and(|found| {
            let is_own = found.uid() == self.ids().user && !found.is_file();
            let has_group = self.ids().groups.contains(&found.gid());
            // Only the system call sees access control lists, and only since Linux 5.8.
            let may_write = found.mode() & if has_group { 0o020 } else { 0o002 } != 0
                || accessat(CWD, path, Access::WRITE_OK, AtFlags::EACCESS).is_ok();
            is_own || found.is_dir() && found.mode() & STICKY == 0 && may_write
        })
    }
}

#[derive(Default)]
pub struct Resolved {
    /// An absolute path. Any link in it may be the user's.
    pub path: PathBuf,
    is_controlled: bool,
}

impl Drop for Acting {
    fn drop(&mut self) {
        self.0.replace_current();
    }
}

/// Runs `work` as the user who may safely write to a path that the operator has named.
pub fn at_destination<T>(path: &Path, work: impl FnOnce() -> T) -> T {
    User::current().or_caller(path).act(work)
}

/// The real and the saved user stay root, so the server's user can neither trace nor signal us.
#[cfg(target_os = "linux")]
fn switch(ids: &Ids) -> io::Result<()> {
    use rustix::thread::{Uid, set_thread_groups, set_thread_res_gid, set_thread_res_uid};

    set_thread_res_uid(None, Uid::ROOT, None)?;
    set_thread_groups(&Vec::from_iter(
        ids.groups.iter().copied().map(Gid::from_raw),
    ))?;
    set_thread_res_gid(None, Gid::from_raw(ids.group), None)?;
    Ok(set_thread_res_uid(None, Uid::from_raw(ids.user), None)?)
}

#[cfg(not(target_os = "linux"))]
fn switch(_: &Ids) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
