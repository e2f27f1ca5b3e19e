//! The folder with the sites, and files inside it.

use std::collections::HashMap;
use std::fs::{self, File, Metadata};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use mles_common::io::address::ascii_name;
use mles_common::io::thread::lock;
use rustix::fs::{Mode, OFlags};
use rustix::io::Errno;

use super::version::Version;

/// The folder of `--wwwroot`. A folder that replaces it is found after [`CHECK_INTERVAL`].
#[derive(Debug)]
pub(super) struct Root {
    pub(super) path: PathBuf,
    current: Mutex<(Instant, Arc<Folder>)>,
}

impl Root {
    pub(super) fn open(path: PathBuf) -> io::Result<Self> {
        let folder = Folder::read(&path)?;
        let current = Mutex::new((Instant::now(), Arc::new(folder)));
        Ok(Self { path, current })
    }

    /// The folder as it is now. If it can't be read any more, the last one that could.
    pub(super) fn folder(&self) -> Arc<Folder> {
        let mut current = lock(&self.current);
        let (checked, folder) = &mut *current;
        if checked.elapsed() >= CHECK_INTERVAL {
            *checked = Instant::now();
            let is_same = |now: Metadata| Version::of(&now) == folder.version;
            if !fs::metadata(&self.path).is_ok_and(is_same)
                && let Ok(changed) = Folder::read(&self.path)
            {
                *folder = Arc::new(changed);
            }
        }
        Arc::clone(folder)
    }
}

/// An open folder with sites.
#[derive(Debug)]
pub(super) struct Folder {
    handle: File,
    /// Without symbolic links.
    path: PathBuf,
    /// Another one when a folder is added or removed.
    version: Version,
    /// Names as in `Host`, in lower case, with the folders that have them.
    names: HashMap<String, PathBuf>,
    /// Whether there is a start page beside the folders.
    pub(super) has_index: bool,
}

/// A regular file that was looked up. It may be outside the folder, through a link: only [`Folder::open`] tells.
pub(super) struct Located<'f> {
    pub(super) folder: &'f Folder,
    pub(super) path: PathBuf,
    pub(super) version: Version,
}

impl Folder {
    fn read(path: &Path) -> io::Result<Self> {
        let path = fs::canonicalize(path)?;
        let handle = File::open(&path)?;
        let version = Version::of(&handle.metadata()?);
        let mut names = HashMap::new();
        for entry in fs::read_dir(&path)? {
            let entry = entry?;
            let kind = entry.file_type()?;
            let Ok(name) = entry.file_name().into_string() else {
                continue; // No domain has such a name.
            };
            if name.starts_with('.') || !(kind.is_dir() || kind.is_symlink()) {
                continue;
            }
            match ascii_name(&name).filter(|_| !name.is_ascii()) {
                Some(host) => drop(names.entry(host).or_insert_with(|| name.into())),
                None => drop(names.insert(name.to_ascii_lowercase(), name.into())),
            }
        }
        let has_index = START_PAGES.iter().any(|name| path.join(name).is_file());
        Ok(Self {
            handle,
            path,
            version,
            names,
            has_index,
        })
    }

    /// The folders of all sites.
    pub(super) fn sites(&self) -> impl Iterator<Item = &Path> {
        self.names.values().map(PathBuf::as_path)
    }

    /// The folder of the site for this `Host`, relative to this one.
    pub(super) fn site(&self, host: &str) -> Option<&Path> {
        let host = host.to_ascii_lowercase();
        let name = match host.rsplit_once(':') {
            Some((name, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => name,
            _ => &host,
        };
        let name = name.strip_suffix('.').unwrap_or(name);
        let with_www = self.names.get(name);
        let found = with_www.or_else(|| self.names.get(name.strip_prefix("www.")?));
        let everybody = self.has_index.then_some(Path::new(""));
        let found = found.map(PathBuf::as_path).or(everybody);
        found.or_else(|| Some(self.names.get(&format!("www.{name}"))?))
    }

    /// What is at this path. It may be outside the folder, through a link: only [`Folder::open`] tells.
    pub(super) fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        fs::metadata(self.path.join(path))
    }

    /// The first of these paths at which there is a regular file.
    pub(super) fn locate(
        &self,
        paths: impl IntoIterator<Item = PathBuf>,
    ) -> io::Result<Option<Located<'_>>> {
        for path in paths {
            match self.metadata(&path) {
                Ok(metadata) if metadata.is_file() => {
                    let (folder, version) = (self, Version::of(&metadata));
                    return Ok(Some(Located {
                        folder,
                        path,
                        version,
                    }));
                }
                Err(error) if !is_missing(&error) => return Err(error),
                Ok(_) | Err(_) => {}
            }
        }
        Ok(None)
    }

    /// The page for the address of a folder.
    pub(super) fn start_page(&self, path: &Path) -> io::Result<Option<Located<'_>>> {
        self.locate(START_PAGES.iter().map(|name| path.join(name)))
    }

    /// Opens a file inside this folder. Symbolic links may lead anywhere inside it.
    pub(super) fn open(&self, path: &Path) -> io::Result<File> {
        #[cfg(target_os = "linux")]
        {
            use rustix::fs::{ResolveFlags, openat2};
            let inside = ResolveFlags::BENEATH | ResolveFlags::NO_MAGICLINKS;
            match openat2(&self.handle, path, FLAGS, Mode::empty(), inside) {
                Ok(file) => return Ok(file.into()),
                // An absolute link, a rename at the same time, an old kernel, a container that forbids the call.
                Err(Errno::XDEV | Errno::AGAIN | Errno::NOSYS | Errno::PERM) => {}
                Err(error) => return Err(error.into()),
            }
        }
        self.open_resolved(path)
    }

    /// As [`Folder::open`], with all links resolved first. A link that is exchanged meanwhile is an error.
    pub(super) fn open_resolved(&self, path: &Path) -> io::Result<File> {
        let resolved = fs::canonicalize(self.path.join(path))?;
        let inside = resolved.strip_prefix(&self.path).map_err(|_| Errno::XDEV)?;
        let mut file = self.handle.try_clone()?;
        // A canonical path has only plain names.
        for name in inside {
            let flags = FLAGS | OFlags::NOFOLLOW;
            file = rustix::fs::openat(&file, name, flags, Mode::empty())?.into();
        }
        Ok(file)
    }
}

/// Whether the error says that there is no such file inside the folder.
pub(super) fn is_missing(error: &io::Error) -> bool {
    let missing = [
        Errno::NOENT,
        Errno::NOTDIR,
        Errno::LOOP,
        Errno::NAMETOOLONG,
        // A link that leads out of the folder.
        Errno::XDEV,
        // A socket.
        Errno::NXIO,
    ];
    Errno::from_io_error(error).is_some_and(|errno| missing.contains(&errno))
}

/// Names of start pages, the usual one first. Windows keeps the case that somebody typed.
const START_PAGES: [&str; 8] = [
    "index.html",
    "index.htm",
    "Index.html",
    "Index.htm",
    "INDEX.HTML",
    "INDEX.HTM",
    "index.HTML",
    "index.HTM",
];

/// `NONBLOCK`, because a pipe that replaces a file must not stop the thread.
const FLAGS: OFlags = OFlags::RDONLY
    .union(OFlags::NONBLOCK)
    .union(OFlags::NOCTTY)
    .union(OFlags::CLOEXEC);

/// Time between two looks for new folders.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
