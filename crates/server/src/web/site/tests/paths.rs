//! Which file belongs to an address.

use std::ffi::OsStr;
use std::fs::{File, Permissions};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::os::unix::net::UnixListener;
use std::time::{Duration, Instant};

use rustix::fs::{CWD, FileType, Mode, mknodat};

use super::*;

/// The body of a file, or `None` if the site has nothing there.
fn body(sites: &Sites, start: &str) -> Option<String> {
    let answer = try_ask(sites, start)?;
    assert_eq!(answer.status, 200, "{start}");
    Some(String::from_utf8(answer.body).unwrap())
}

#[test]
fn the_host_chooses_the_folder() {
    let dir = TestDir::new();
    dir.file("example.org/index.html", "example");
    dir.file("Sub.example.org/index.html", "sub");
    dir.file("www.own.org/index.html", "www");
    dir.file("own.org/index.html", "own");
    dir.file(".hidden/index.html", "hidden");
    dir.file("www.only.org/index.html", "only");
    dir.file("Mu\u{308}ller.org/index.html", "ü");
    dir.file("xn--bcher-kva.org/index.html", "encoded");
    dir.file("bücher.org/index.html", "written");
    let sites = dir.sites();
    let expected = [
        ("example.org", Some("example")),
        ("EXAMPLE.org", Some("example")),
        ("example.org:8443", Some("example")),
        ("example.org.", Some("example")),
        ("example.org.:80", Some("example")),
        ("www.example.org", Some("example")),
        ("www.www.example.org", None),
        ("sub.example.org", Some("sub")),
        ("www.own.org", Some("www")),
        ("own.org", Some("own")),
        ("only.org", Some("only")),
        ("xn--mller-kva.org", Some("ü")),
        ("www.XN--mller-kva.org", Some("ü")),
        ("xn--bcher-kva.org", Some("encoded")),
        ("other.org", None),
        ("", None),
        (".", None),
        ("..", None),
        (".hidden", None),
        ("www.", None),
    ];
    for (host, content) in expected {
        let found = body(&sites, &format!("GET /\nHost: {host}"));
        assert_eq!(found.as_deref(), content, "{host}");
    }
}

#[test]
fn a_folder_with_an_index_is_the_site_of_all_other_names() {
    let dir = TestDir::new();
    dir.file("index.html", "all");
    dir.file("own.org/index.html", "own");
    let sites = dir.sites();
    for (host, content) in [
        ("127.0.0.1:8077", "all"),
        ("[::1]", "all"),
        ("", "all"),
        ("own.org", "own"),
    ] {
        let found = body(&sites, &format!("GET /\nHost: {host}"));
        assert_eq!(found.as_deref(), Some(content), "{host}");
    }
}

#[test]
fn folders_have_an_index_and_no_listing() {
    let dir = TestDir::new();
    dir.file("example.org/blog/index.html", "blog");
    dir.file("example.org/blog/a b.html", "post");
    dir.file("example.org/files/a.txt", "a");
    dir.file("example.org/team.html", "team");
    dir.file("example.org/team/anna.html", "anna");
    let sites = dir.sites();
    assert_eq!(body(&sites, "GET /blog/").as_deref(), Some("blog"));
    assert_eq!(body(&sites, "GET /blog/a%20b").as_deref(), Some("post"));
    assert_eq!(
        body(&sites, "GET //blog//a%20b.html").as_deref(),
        Some("post")
    );
    assert_eq!(body(&sites, "GET /team").as_deref(), Some("team"));
    assert_eq!(
        body(&sites, "GET /team/anna?x=/..").as_deref(),
        Some("anna")
    );
    assert_eq!(
        body(&sites, "GET http://example.org/team").as_deref(),
        Some("team")
    );
    for missing in [
        "/",
        "/files",
        "/files/",
        "/team/",
        "/team.html/",
        "/files/a.txt/b",
        "/files/b",
    ] {
        assert_eq!(body(&sites, &format!("GET {missing}")), None, "{missing}");
    }
}

#[test]
fn start_pages_have_other_names_too() {
    let dir = TestDir::new();
    dir.file("example.org/INDEX.HTM", "old");
    dir.file("example.org/blog/Index.html", "blog");
    dir.file("example.org/blog/index.htm", "not the first one");
    dir.file("example.org/both/index.html", "both");
    dir.file("example.org/both/index.htm", "not the first one");
    dir.file("Index.html", "all");
    let sites = dir.sites();
    assert_eq!(body(&sites, "GET /").as_deref(), Some("old"));
    assert_eq!(
        body(&sites, "GET /blog/").as_deref(),
        Some("not the first one")
    );
    assert_eq!(body(&sites, "GET /both/").as_deref(), Some("both"));
    assert_eq!(ask(&sites, "GET /blog").status, 308);
    assert_eq!(
        body(&sites, "GET /\nHost: other.org").as_deref(),
        Some("all")
    );
}

#[test]
fn the_log_names_sites_without_a_start_page() {
    let dir = TestDir::new();
    dir.file("css/a.css", "");
    let nothing = dir.sites().without_start_page();
    assert!(
        nothing[0].contains("neither an index.html nor a folder"),
        "{nothing:?}"
    );
    dir.file("b.org/index.php", "");
    dir.file("a.org/a.txt", "");
    dir.file("c.org/index.htm", "");
    let expected =
        ["a.org", "b.org"].map(|name| format!("{name} has no index.html: / shows the chat page"));
    assert_eq!(dir.sites().without_start_page(), expected);
    dir.file("a.org/index.html", "");
    dir.file("b.org/index.html", "");
    assert!(dir.sites().without_start_page().is_empty());
}

/// Unicode has two ways to write `ü`, and ISO-8859-1 a third one. A link may have another one than the disk.
#[test]
fn names_from_other_systems_are_found() {
    let dir = TestDir::new();
    dir.file("example.org/Mu\u{308}ller/ö.txt", "mixed");
    dir.file("example.org/Mu\u{308}ller/index.html", "folder");
    dir.file("example.org/U\u{308}ber.html", "page");
    let old = OsStr::from_bytes(b"example.org/Stra\xdfe.txt");
    fs::write(dir.0.join(old), "old").unwrap();
    let sites = dir.sites();
    for (path, content) in [
        ("/M%C3%BCller/%C3%B6.txt", "mixed"),
        ("/Mu%CC%88ller/o%CC%88.txt", "mixed"),
        ("/M%C3%BCller/", "folder"),
        ("/%C3%9Cber", "page"),
        ("/Stra%C3%9Fe.txt", "old"),
        ("/Stra%DFe.txt", "old"),
    ] {
        assert_eq!(
            body(&sites, &format!("GET {path}")).as_deref(),
            Some(content),
            "{path}"
        );
    }
    assert_eq!(ask(&sites, "GET /M%C3%BCller").status, 308);
    for path in ["/M%C3%BCller/a", "/%C3%9C", "/M%FCller/", "/%FF/a"] {
        assert_eq!(body(&sites, &format!("GET {path}")), None, "{path}");
    }
}

/// Their text has passwords of databases.
#[test]
fn programs_are_not_sent() {
    let dir = TestDir::new();
    for name in [
        "wp-config.php",
        "a.PHP",
        "wp-config.php~",
        "wp-config.php.bak",
        "Web.config",
    ] {
        dir.file(&format!("example.org/{name}"), "password");
        assert!(
            try_ask(&dir.sites(), &format!("GET /{name}")).is_none(),
            "{name}"
        );
    }
    for name in ["index.php.html", "php", "about-php.txt", "a.config"] {
        dir.file(&format!("example.org/{name}"), "text");
        assert_eq!(
            body(&dir.sites(), &format!("GET /{name}")).as_deref(),
            Some("text")
        );
    }
}

/// The client resolves a relative address by RFC 3986 section 5.2: `./` stays in the folder of the path.
#[test]
fn a_folder_without_its_slash_is_redirected() {
    let dir = TestDir::new();
    for name in ["blog", "a:b", "ü", "evil.org"] {
        dir.file(&format!("example.org/x/{name}/index.html"), "");
        dir.file(&format!("example.org/{name}/index.html"), "");
    }
    let sites = dir.sites();
    let expected = [
        ("/blog", "./blog/"),
        ("/x/blog?a=1&b=%20?", "./blog/?a=1&b=%20?"),
        ("/a:b", "./a:b/"),
        ("/%C3%BC", "./%C3%BC/"),
        ("/ü", "./%C3%BC/"),
        ("//evil.org", "./evil.org/"),
    ];
    for (path, location) in expected {
        let answer = ask(&sites, &format!("GET {path}"));
        assert_eq!(
            (answer.status, answer.header("Location")),
            (308, Some(location))
        );
    }
}

#[test]
fn links_may_lead_anywhere_inside_only() {
    let dir = TestDir::new();
    let outside = TestDir::new();
    outside.file("secret.txt", "secret");
    outside.file("index.html", "secret");
    dir.file("releases/7/index.html", "seven");
    dir.file("example.org/a.txt", "a");
    let site = dir.0.join("example.org");
    symlink("../releases/7", site.join("relative")).unwrap();
    symlink(dir.0.join("releases/7"), site.join("absolute")).unwrap();
    symlink(dir.0.join("releases/7"), dir.0.join("linked.org")).unwrap();
    symlink(outside.0.join("secret.txt"), site.join("secret.txt")).unwrap();
    symlink(outside.0.join("secret.txt"), site.join("a.txt.gz")).unwrap();
    symlink(&outside.0, site.join("outside")).unwrap();
    symlink("loop", site.join("loop")).unwrap();
    let sites = dir.sites();
    assert_eq!(body(&sites, "GET /relative/").as_deref(), Some("seven"));
    assert_eq!(body(&sites, "GET /absolute/").as_deref(), Some("seven"));
    assert_eq!(
        body(&sites, "GET /\nHost: linked.org").as_deref(),
        Some("seven")
    );
    assert_eq!(
        body(&sites, "GET /a.txt\nAccept-Encoding: gzip").as_deref(),
        Some("a")
    );
    for path in [
        "/secret.txt",
        "/secret",
        "/outside",
        "/outside/",
        "/outside/secret.txt",
        "/loop",
    ] {
        for start in [
            format!("GET {path}"),
            format!("HEAD {path}"),
            format!("OPTIONS {path}"),
            format!("POST {path}"),
            format!("GET {path}\nIf-None-Match: *"),
            format!("GET {path}\nIf-Match: \"\""),
        ] {
            assert!(try_ask(&sites, &start).is_none(), "{start}");
        }
    }
    // Both ways to open a file agree.
    let folder = sites.root.folder();
    for path in ["relative/index.html", "absolute/index.html"] {
        let path = Path::new("example.org").join(path);
        let mut content = String::new();
        folder
            .open_resolved(&path)
            .unwrap()
            .read_to_string(&mut content)
            .unwrap();
        assert_eq!(content, "seven");
    }
    for path in ["example.org/secret.txt", "example.org/outside/index.html"] {
        let error = folder.open_resolved(Path::new(path)).unwrap_err();
        assert!(is_missing(&error), "{error}");
    }
}

/// Opening a pipe for reading would let a program continue that waits to write into it.
#[test]
fn only_files_are_opened() {
    let dir = TestDir::new();
    dir.file("example.org/a", "");
    let pipe = dir.0.join("example.org/pipe.txt");
    mknodat(CWD, &pipe, FileType::Fifo, Mode::RUSR | Mode::WUSR, 0).unwrap();
    let _socket = UnixListener::bind(dir.0.join("example.org/socket")).unwrap();
    let sites = dir.sites();
    for path in ["/pipe.txt", "/pipe", "/socket"] {
        assert!(try_ask(&sites, &format!("GET {path}")).is_none(), "{path}");
    }
}

#[test]
fn changes_are_seen() {
    let dir = TestDir::new();
    let file = dir.file("example.org/a.txt", "old");
    let sites = dir.sites();
    let old = ask(&sites, "GET /a.txt");
    assert_eq!(old.body, b"old");
    // Another length, as two changes may have the same time on an old kernel.
    fs::write(&file, "newer").unwrap();
    let new = ask(&sites, "GET /a.txt");
    assert_eq!(new.body, b"newer");
    assert_ne!(old.header("ETag"), new.header("ETag"));

    // A new domain, and a folder that replaces all, are seen soon.
    dir.file("new.org/index.html", "new");
    eventually(|| try_ask(&sites, "GET /\nHost: new.org").is_some());
    let other = TestDir::new();
    other.file("example.org/a.txt", "other");
    let link = TestDir::new();
    let current = link.0.join("current");
    symlink(&dir.0, &current).unwrap();
    let sites = Sites::new(&current, &settings()).unwrap();
    assert_eq!(ask(&sites, "GET /a.txt").body, b"newer");
    symlink(&other.0, link.0.join("next")).unwrap();
    fs::rename(link.0.join("next"), &current).unwrap();
    eventually(|| ask(&sites, "GET /a.txt").body == b"other");
}

#[track_caller]
fn eventually(holds: impl Fn() -> bool) {
    let start = Instant::now();
    while !holds() {
        assert!(
            start.elapsed() < Duration::from_secs(30),
            "nothing has changed"
        );
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Tools for reproducible builds set the same time for all files.
#[test]
fn a_file_with_an_artificial_time_changes_its_tag() {
    let dir = TestDir::new();
    let path = dir.file("example.org/a.txt", "a");
    let sites = dir.sites();
    let write = |content: &str| {
        let built = std::time::UNIX_EPOCH + Duration::from_secs(1_587_038_400);
        fs::write(&path, content).unwrap();
        File::options()
            .write(true)
            .open(&path)
            .unwrap()
            .set_modified(built)
            .unwrap();
        ask(&sites, "GET /a.txt").header("ETag").unwrap().to_owned()
    };
    let old = write("a");
    eventually(|| write("b") != old);
}

#[test]
fn errors_have_a_status_of_their_own() {
    let dir = TestDir::new();
    let path = dir.file("example.org/a.txt", "a");
    let sites = dir.sites();
    for (errno, status) in [
        (Errno::ACCESS, 403),
        (Errno::MFILE, 503),
        (Errno::NFILE, 503),
        (Errno::IO, 500),
    ] {
        let response = sites.refuse(&errno.into(), Path::new("example.org/a.txt"));
        assert_eq!(response.unwrap().status, status);
    }
    for errno in [Errno::NOENT, Errno::XDEV, Errno::NAMETOOLONG] {
        assert!(sites.refuse(&errno.into(), Path::new("a")).is_none());
    }
    assert!(try_ask(&sites, &format!("GET /{}", "a".repeat(5000))).is_none());
    // The administrator may read everything.
    fs::set_permissions(&path, Permissions::from_mode(0o000)).unwrap();
    if File::open(&path).is_err() {
        assert_eq!(ask(&sites, "GET /a.txt").status, 403);
    }
}

#[test]
fn a_missing_folder_is_an_error_at_the_start() {
    let dir = TestDir::new();
    let error = Sites::new(&dir.0.join("missing"), &settings()).unwrap_err();
    assert!(error.contains("missing'"), "{error}");
}
