//! Static web sites: a folder for each domain.
//!
//! ```text
//! target: the path of a file ─► root: the folder of the domain ─► coding: compressed, or as it is ─┐
//!         headers: the same for all files ◄─ conditions: 200, 206, 304 … ◄─ files: opened, or from memory
//! ```
//!
//! | address | file |
//! |---|---|
//! | `https://example.org/` | `example.org/index.html` |
//! | `https://www.example.org/` | `www.example.org/index.html`; without such a folder, that of `example.org` |
//! | `https://xn--mller-kva.example/` | `müller.example/index.html` |
//! | `/blog` | `blog`, `blog.html`, or a redirect to `/blog/` |
//! | `/blog/` | `blog/index.html` |
//! | `/.env` | none: names with a dot at their beginning are hidden, except `/.well-known/` |
//!
//! Symbolic links may lead anywhere inside the folder of the sites, and nowhere else.

use std::collections::HashSet;
use std::io;
use std::path::Path;
use std::sync::Mutex;

use coding::Variant;
use files::Files;
use headers::{Headers, METHODS};
use mles_common::io::file::with_suffix;
use mles_common::io::thread::lock;
use mles_connection::http::Head;
use root::{Folder, Located, Root, is_missing};
use rustix::io::Errno;
use target::{Rejected, Target};

use crate::base::refusals::Cause;
use crate::web::config::WebConfig;
use crate::web::message::{Request, Response, is_read, redirect_to_folder};

mod cache;
mod coding;
pub(super) mod conditions;
mod files;
pub(crate) mod fuzz;
mod headers;
mod packer;
mod root;
pub(super) mod send;
mod target;
pub(super) mod types;
mod version;

/// The sites. All connections share them.
#[derive(Debug)]
pub(crate) struct Sites {
    root: Root,
    files: Files,
    headers: Headers,
    /// Lines that were logged.
    logged: Mutex<HashSet<String>>,
}

/// What a site has for a request.
enum Resource<'f> {
    File(Located<'f>),
    /// A folder that was asked for without its slash.
    Folder,
}

impl Sites {
    /// Opens the folder of the sites, `root`.
    ///
    /// # Errors
    /// The folder can't be read.
    pub(crate) fn new(root: &Path, settings: &WebConfig) -> Result<Self, String> {
        let headers = Headers::new(settings.cors, &settings.headers);
        let root = Root::open(root.to_owned()).map_err(|error| {
            let shown = root.display();
            format!("can't read the folder '{shown}': {error}; check its name and permissions")
        })?;
        let cache = settings.compression_cache as usize;
        Ok(Self {
            root,
            files: Files::new(cache.saturating_mul(1024 * 1024)),
            headers,
            logged: Mutex::default(),
        })
    }

    /// Log lines that name the sites without a start page. Their address shows the chat page.
    #[must_use]
    pub(crate) fn without_start_page(&self) -> Vec<String> {
        let folder = self.root.folder();
        let has_page = |site: &&Path| matches!(folder.start_page(site), Ok(Some(_)));
        let (with, mut without): (Vec<_>, Vec<_>) = folder.sites().partition(has_page);
        // In a folder that is a site itself, others hold its pictures and the like.
        without.retain(|site| site.to_string_lossy().contains('.'));
        without.sort_unstable();
        if with.is_empty() && without.is_empty() && !folder.has_index {
            let root = self.root.path.display();
            return vec![format!(
                "'{root}' has neither an index.html nor a folder for a name, such as example.org: / shows the chat page"
            )];
        }
        let sites = without.into_iter().take(LOGGED_MAX).map(Path::display);
        let line = |site| format!("{site} has no index.html: / shows the chat page");
        sites.map(line).collect()
    }

    /// Answers a request for a file. `None`: the site has nothing at this path, or there is no site for this `Host`.
    ///
    /// The thread may compress a file, for which it needs a stack of 128 KiB.
    #[must_use]
    pub(crate) fn respond(&self, request: &Request<'_, '_>) -> Option<Response> {
        let folder = self.root.folder();
        let site = folder.site(host(request)?)?;
        let response = match Target::parse(request.head.path()) {
            Ok(target) => self
                .answer(request.head, &folder, site, &target)
                .unwrap_or_else(|error| self.refuse(&error, &site.join(&target.path)))?,
            Err(Rejected::Hidden) => return None,
            Err(Rejected::Malformed) => Response::text(400, MALFORMED),
        };
        Some(self.headers.complete(response, request.encrypted))
    }

    fn answer(
        &self,
        head: &Head<'_>,
        folder: &Folder,
        site: &Path,
        target: &Target,
    ) -> io::Result<Option<Response>> {
        let found = match find(folder, site, target)? {
            None if !target.path.as_os_str().is_ascii() => {
                let stored = target.stored(|path| exists(folder, &site.join(path)));
                find(folder, site, &stored)?
            }
            found => found,
        };
        let file = match found {
            None => return Ok(None),
            Some(Resource::Folder) => return Ok(Some(redirect_to_folder(head))),
            Some(Resource::File(file)) => file,
        };
        if is_program(&file.path) {
            self.log_once(format!(
                "not served: '{}' is a program, which this server does not run; its text may have passwords",
                self.root.path.join(file.path).display()
            ));
            return Ok(None);
        }
        if is_read(head) {
            return self.send(head, &file);
        }
        folder.open(&file.path)?; // Is it inside?
        Ok(Some(match head.method() {
            "OPTIONS" => self.headers.options(),
            _ => Response::text(405, "A file can only be read.").with("Allow", METHODS),
        }))
    }

    /// The response if nothing else has one: the `404.html` of the site, or a sentence.
    #[must_use]
    pub(crate) fn not_found(&self, request: &Request<'_, '_>) -> Response {
        let plain = || Response::text(404, "There is nothing at this address.");
        let response = self.error_page(request).unwrap_or_else(plain);
        self.headers.complete(response, request.encrypted)
    }

    fn error_page(&self, request: &Request<'_, '_>) -> Option<Response> {
        let folder = self.root.folder();
        let site = folder.site(host(request)?)?;
        let file = folder.locate([site.join("404.html")]).ok()??;
        let found = self.files.find(&file, Variant::Plain).ok()??;
        let page = self.files.load(found).ok()??;
        let content_type = self.files.content_type(&file).ok()?;
        let response = Response::new(404).with("Content-Type", content_type);
        let response = response.with("Cache-Control", "no-cache");
        is_read(request.head).then(|| response.body(page))
    }

    /// The response if a file can't be read. `None`: there is none.
    fn refuse(&self, error: &io::Error, path: &Path) -> Option<Response> {
        let path = self.root.path.join(path);
        let path = path.display();
        let (line, response) = match Errno::from_io_error(error) {
            Some(Errno::XDEV) => {
                self.log_once(format!(
                    "not served: '{path}' leads through a symbolic link out of --wwwroot"
                ));
                return None;
            }
            _ if is_missing(error) => return None,
            Some(Errno::MFILE | Errno::NFILE | Errno::NOMEM) => {
                Cause::OpenFiles.count();
                (
                    format!(
                        "can't open files of the sites: {error}; raise the limit of open files"
                    ),
                    Response::text(503, "The server is busy. Try again soon.")
                        .with("Retry-After", "5"),
                )
            }
            Some(Errno::ACCESS | Errno::PERM) => (
                format!("can't read '{path}': {error}; give the server's user permission"),
                Response::text(403, "The server is not allowed to read this file."),
            ),
            _ => (
                format!("can't read '{path}': {error}"),
                Response::text(500, "The server can't read this file."),
            ),
        };
        self.log_once(line);
        Some(response)
    }

    fn log_once(&self, line: String) {
        let mut logged = lock(&self.logged);
        if logged.len() < LOGGED_MAX && logged.insert(line.clone()) {
            tracing::warn!("{line}");
        }
    }
}

/// The name that the client asks for; empty over HTTP/1.0 without `Host`.
fn host<'h>(request: &Request<'h, '_>) -> Option<&'h str> {
    let host = request.head.values("host").next();
    std::str::from_utf8(host.unwrap_or_default()).ok()
}

/// Finds the file or folder that a target names. It may still be outside of the sites, through a link.
fn find<'f>(folder: &'f Folder, site: &Path, target: &Target) -> io::Result<Option<Resource<'f>>> {
    let path = site.join(&target.path);
    if target.is_folder {
        return Ok(folder.start_page(&path)?.map(Resource::File));
    }
    if let Some(file) = folder.locate(["", ".html"].map(|end| with_suffix(&path, end)))? {
        return Ok(Some(Resource::File(file)));
    }
    let is_folder = folder.metadata(&path).is_ok_and(|found| found.is_dir());
    if is_folder && let Some(page) = folder.start_page(&path)? {
        folder.open(&page.path)?;
        return Ok(Some(Resource::Folder));
    }
    Ok(None)
}

/// Whether there is a file or folder at this path. The address of a page may lack its `.html`.
fn exists(folder: &Folder, path: &Path) -> bool {
    let paths = [path, &with_suffix(path, ".html")];
    paths.iter().any(|path| folder.metadata(path).is_ok())
}

/// Whether other web servers would run this file, or read it as their settings. It may be a copy, of an editor for example.
fn is_program(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let name = name.to_ascii_lowercase();
    let mut copies = COPIES.iter();
    let name = copies
        .find_map(|end| name.strip_suffix(end))
        .unwrap_or(&name);
    PROGRAMS.iter().any(|end| name.ends_with(end))
}

/// The response to [`Rejected::Malformed`].
const MALFORMED: &str = "The path is not valid. Encode '%' as '%25'.";

/// Ends of the names of programs.
const PROGRAMS: [&str; 8] = [
    ".php",
    ".php5",
    ".phtml",
    ".asp",
    ".aspx",
    ".jsp",
    ".cgi",
    "web.config",
];

/// Ends of the names of copies.
const COPIES: [&str; 5] = ["~", ".bak", ".old", ".orig", ".save"];

/// Different log lines about files.
const LOGGED_MAX: usize = 100;

#[cfg(test)]
mod tests;
