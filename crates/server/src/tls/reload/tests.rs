//! Changing files, and warnings before a certificate expires.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use mles_common::io::file::NamedFile;
use rcgen::{CertificateParams, KeyPair};

use super::*;
use crate::test_dir::TestDir;

/// 2026-01-01.
fn start() -> SystemTime {
    SystemTime::UNIX_EPOCH + DAY * 20_454
}

/// A certificate that is valid for `days` from 2026-01-01, and its key.
fn pem(name: &str, days: u32) -> (String, String) {
    let mut params = CertificateParams::new([name.to_owned()]).unwrap();
    params.not_after = rcgen::date_time_ymd(2026, 1, 1) + DAY * days;
    let key = KeyPair::generate().unwrap();
    (params.self_signed(&key).unwrap().pem(), key.serialize_pem())
}

fn files(dir: &Path, certificate: &str, key: &str) -> CertificateFiles {
    CertificateFiles {
        certificate: NamedFile::new("--tls-cert", dir.join(certificate)),
        private_key: NamedFile::new("--tls-key", dir.join(key)),
    }
}

struct Bench {
    dir: TestDir,
    certificates: Certificates,
}

impl Bench {
    fn new() -> Bench {
        let dir = TestDir::new();
        put(dir.path(), &pem("a.example", 400));
        let files = files(dir.path(), "CERT", "KEY");
        let (certificates, lines) = Certificates::own(&[files], start()).unwrap();
        let bench = Bench { dir, certificates };
        // At startup the line speaks of all connections.
        let all = shown_line(&bench, "2027-02-05 00:00 UTC").replace("new ", "");
        assert_eq!(log_lines(lines, bench.dir.path()), [all]);
        bench
    }

    fn look(&mut self, requested: bool) -> Vec<String> {
        let lines = self.certificates.check(start(), requested);
        log_lines(lines, self.dir.path())
    }

    fn shown(&self) -> String {
        fingerprint(self.certificates.shown().all()[0].certificate())
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }
}

fn put(dir: &Path, (certificate, key): &(String, String)) {
    fs::write(dir.join("CERT"), certificate).unwrap();
    fs::write(dir.join("KEY"), key).unwrap();
}

fn log_lines(lines: Vec<LogLine>, dir: &Path) -> Vec<String> {
    let dir = format!("{}/", dir.display());
    let shown = |remark| match remark {
        LogLine::Debug(line) => format!("debug {line}"),
        LogLine::Info(line) => format!("info {line}"),
        LogLine::Warning(line) => format!("warn {line}"),
    };
    let lines = lines.into_iter().map(shown);
    lines.map(|line| line.replace(&dir, "")).collect()
}

/// The line for a new certificate.
fn shown_line(bench: &Bench, ends: &str) -> String {
    format!(
        "info 'CERT': new connections get the certificate that expires on {ends}: SHA-256 {}",
        bench.shown()
    )
}

const NONE: [String; 0] = [];
const OTHER_KEY: &str = "warn --tls-key: the key in 'KEY' is not that of the first certificate in 'CERT': \
    give the key that belongs to it (at certbot, privkey.pem beside fullchain.pem), and the server's own certificate first; the old certificate stays in use";
const GOOD: &str = "info 'CERT' is valid again and unchanged: the certificate stays in use";
const NOTHING_NEW: &str = "info certificate files unchanged";

#[test]
fn reloads_when_both_files_match() {
    let mut bench = Bench::new();
    let first = bench.shown();
    for _ in 0..3 {
        assert_eq!(bench.look(false), NONE);
    }
    assert_eq!(bench.look(true), [NOTHING_NEW]);
    let next = pem("a.example", 500);
    fs::write(bench.path("CERT"), &next.0).unwrap();
    assert_eq!(bench.look(false), [OTHER_KEY]);
    for _ in 0..3 {
        assert_eq!(bench.look(false), NONE, "said already");
    }
    assert_eq!(bench.shown(), first);
    fs::write(bench.path("KEY"), &next.1).unwrap();
    assert_eq!(
        bench.look(false),
        [shown_line(&bench, "2027-05-16 00:00 UTC")]
    );
    assert_ne!(bench.shown(), first);
    assert_eq!(bench.look(false), NONE);
}

#[test]
fn reports_each_problem_once_unless_requested() {
    let mut bench = Bench::new();
    let first = bench.shown();
    let good = fs::read(bench.path("CERT")).unwrap();
    let damaged = "warn --tls-cert: 'CERT' is a damaged PEM file: a block has no end or is not base64, or its BEGIN and END are not on lines of their own: get the file again; \
        the old certificate stays in use";
    fs::write(bench.path("CERT"), &good[..200]).unwrap();
    assert_eq!(bench.look(false), [damaged]);
    assert_eq!(bench.look(false), NONE);
    assert_eq!(bench.look(true), [damaged]);
    fs::write(bench.path("CERT"), &good[..300]).unwrap();
    assert_eq!(bench.look(false), [damaged], "another state");
    assert_eq!(bench.look(false), NONE);
    fs::remove_file(bench.path("CERT")).unwrap();
    let missing = bench.look(false);
    assert!(
        missing.len() == 1 && missing[0].contains("can't read 'CERT'"),
        "{missing:?}"
    );
    assert_eq!(bench.look(false), NONE);
    fs::create_dir(bench.path("CERT")).unwrap();
    let directory = bench.look(false);
    assert!(
        directory.len() == 1 && directory[0].contains("directory"),
        "{directory:?}"
    );
    fs::remove_dir(bench.path("CERT")).unwrap();
    fs::write(bench.path("CERT"), &good).unwrap();
    assert_eq!(bench.look(false), [GOOD]);
    assert_eq!(bench.look(false), NONE);
    assert_eq!(bench.shown(), first);
}

#[test]
fn renamed_into_place() {
    let mut bench = Bench::new();
    let next = pem("a.example", 500);
    for (name, text) in [("KEY", &next.1), ("CERT", &next.0)] {
        fs::write(bench.path("new"), text).unwrap();
        fs::rename(bench.path("new"), bench.path(name)).unwrap();
    }
    assert_eq!(
        bench.look(false),
        [shown_line(&bench, "2027-05-16 00:00 UTC")]
    );
}

/// As Let's Encrypt's `live/` has them (a link for each file), and Kubernetes (one link to the directory).
#[test]
fn follows_swapped_links() {
    let dir = TestDir::new();
    for (number, days) in [("1", 400), ("2", 500), ("3", 600)] {
        fs::create_dir(dir.path().join(number)).unwrap();
        put(&dir.path().join(number), &pem("a.example", days));
    }
    let link = |to: &str, at: &str| {
        let (new, at) = (dir.path().join("new"), dir.path().join(at));
        symlink(to, &new).unwrap();
        fs::rename(new, at).unwrap();
    };
    link("1", "..data");
    link("..data/CERT", "CERT");
    link("..data/KEY", "KEY");
    let files = files(dir.path(), "CERT", "KEY");
    let (mut certificates, _) = Certificates::own(&[files], start()).unwrap();
    let mut look = || log_lines(certificates.check(start(), false), dir.path());
    assert_eq!(look(), NONE);
    link("2", "..data");
    let said = look();
    assert!(
        said.len() == 1 && said[0].contains("expires on 2027-05-16"),
        "{said:?}"
    );
    assert_eq!(look(), NONE);
    link("3/CERT", "CERT");
    link("3/KEY", "KEY");
    let said = look();
    assert!(
        said.len() == 1 && said[0].contains("expires on 2027-08-24"),
        "{said:?}"
    );
    assert_eq!(look(), NONE);
}

#[test]
fn pairs_reload_independently() {
    let dir = TestDir::new();
    let all: Vec<_> = ["a", "b"]
        .into_iter()
        .map(|name| {
            fs::create_dir(dir.path().join(name)).unwrap();
            put(&dir.path().join(name), &pem(name, 400));
            files(&dir.path().join(name), "CERT", "KEY")
        })
        .collect();
    let (mut certificates, _) = Certificates::own(&all, start()).unwrap();
    let shown = |certificates: &Certificates| {
        let all = certificates.shown().all();
        let all = all.iter().map(|one| fingerprint(one.certificate()));
        all.collect::<Vec<_>>()
    };
    let before = shown(&certificates);
    fs::write(dir.path().join("a/KEY"), "").unwrap();
    put(&dir.path().join("b"), &pem("b", 500));
    let said = log_lines(certificates.check(start(), false), dir.path());
    assert!(
        said.len() == 2 && said[0].contains("'a/KEY'") && said[1].contains("'b/CERT'"),
        "{said:?}"
    );
    let after = shown(&certificates);
    assert!(before[0] == after[0] && before[1] != after[1]);
}

#[test]
fn a_pipe_is_read_once() {
    let dir = TestDir::new();
    let next = pem("a.example", 400);
    put(dir.path(), &next);
    let pipe = dir.path().join("pipe");
    let made = std::process::Command::new("mkfifo").arg(&pipe).status();
    assert!(made.unwrap().success());
    let writer = std::thread::spawn({
        let pipe = pipe.clone();
        move || fs::write(pipe, next.0).unwrap()
    });
    let files = files(dir.path(), "pipe", "KEY");
    let (mut certificates, _) = Certificates::own(&[files], start()).unwrap();
    writer.join().unwrap();
    // The pipe has no writer: reading it would block.
    assert_eq!(certificates.check(start(), false), []);
    let said = log_lines(certificates.check(start(), true), dir.path());
    assert_eq!(said, [NOTHING_NEW]);
}

/// Certificates that are renewed when a third of their lifetime is left get no warning.
#[test]
fn warns_daily_in_the_last_sixth_of_the_lifetime() {
    let hour = Duration::from_secs(3600);
    // Lifetime in days, and the first warning in hours before the end.
    for (life, first) in [(6, 24), (45, 180), (90, 14 * 24), (3650, 14 * 24)] {
        let dir = TestDir::new();
        let mut params = CertificateParams::new(["a.example".to_owned()]).unwrap();
        params.not_before = rcgen::date_time_ymd(2026, 1, 1);
        params.not_after = params.not_before + DAY * life;
        let key = KeyPair::generate().unwrap();
        let certificate = params.self_signed(&key).unwrap().pem();
        put(dir.path(), &(certificate, key.serialize_pem()));
        let files = files(dir.path(), "CERT", "KEY");
        let (mut certificates, _) = Certificates::own(&[files], start()).unwrap();
        let told = |hours: &u32| {
            let now = start() + DAY * life - hour * *hours;
            !certificates.check(now, false).is_empty()
        };
        let told: Vec<u32> = (0..first + 48).rev().filter(told).collect();
        assert_eq!(told[0], first, "{life}");
        assert!(told.windows(2).all(|pair| pair[0] - pair[1] == 24));
    }
    // The clock is changed, by a little and by a lot.
    let now = start();
    assert!(within_a_day(Some(now + hour), now));
    assert!(!within_a_day(Some(now + DAY), now) && !within_a_day(Some(now - DAY), now));
    assert!(!within_a_day(None, now));
}

#[test]
fn expiry_warning_texts() {
    let dir = TestDir::new();
    put(dir.path(), &pem("a.example", 10));
    let files = files(dir.path(), "CERT", "KEY");
    let line = |what: &str| {
        format!(
            "warn 'CERT': the certificate {what}; renew it: new files are loaded without a restart"
        )
    };
    let (mut certificates, lines) = Certificates::own(&[files], start()).unwrap();
    assert_eq!(
        log_lines(lines, dir.path())[1..],
        [line("ends in 10 days, on 2026-01-11 00:00 UTC")]
    );
    let hour = Duration::from_secs(3600);
    let mut look = |time| log_lines(certificates.check(time, false), dir.path());
    assert_eq!(look(start() + hour * 23), NONE);
    assert_eq!(
        look(start() + hour * 25),
        [line("ends in 8 days, on 2026-01-11 00:00 UTC")]
    );
    assert_eq!(
        look(start() + DAY * 9),
        [line("ends in 1 day, on 2026-01-11 00:00 UTC")]
    );
    assert_eq!(
        look(start() + DAY * 10),
        [line("ends within a day, on 2026-01-11 00:00 UTC")]
    );
    assert_eq!(
        look(start() + DAY * 11),
        [line(
            "has expired, on 2026-01-11 00:00 UTC: clients refuse it"
        )]
    );
    // Renewed for a short time, then for a long one.
    put(dir.path(), &pem("a.example", 20));
    let said = look(start() + DAY * 11);
    assert_eq!(
        said[1..],
        [line("ends in 9 days, on 2026-01-21 00:00 UTC")],
        "{said:?}"
    );
    put(dir.path(), &pem("a.example", 400));
    assert_eq!(look(start() + DAY * 12).len(), 1);
    assert_eq!(look(start() + DAY * 13), NONE);
}

#[test]
fn renews_the_self_signed_certificate() {
    let dir = TestDir::new();
    let data = dir.path().to_owned();
    let (mut certificates, lines) =
        Certificates::local(Some(data), Some("host".into()), Vec::new(), start()).unwrap();
    assert_eq!(
        log_lines(lines, dir.path()),
        ["info made a certificate (there was none), kept in local.pem"]
    );
    let first = certificates.self_signed().unwrap();
    let (pin, first) = (crate::tls::Pin::of(&first), fingerprint(&first));
    let mut look = |day, requested| {
        let said = certificates.check(start() + DAY * day, requested);
        let shown = fingerprint(certificates.shown().all()[0].certificate());
        assert_eq!(
            crate::tls::Pin::of(&certificates.self_signed().unwrap()),
            pin
        );
        (log_lines(said, dir.path()), shown)
    };
    assert_eq!(look(335, false), (vec![], first.clone()));
    assert_eq!(
        look(335, true).0,
        [
            "info the self-signed certificate expires on 2027-01-01 00:00 UTC; the server renews it 30 days before"
        ]
    );
    let (said, second) = look(336, false);
    assert_ne!(first, second);
    assert_eq!(
        said,
        [
            "warn made a certificate (the one before ends within 30 days), kept in local.pem; browsers will warn again, and the fingerprint has changed; the key and its pin stay the same"
                .to_owned(),
            format!("info new connections get this certificate: SHA-256 {second}"),
        ]
    );
    assert_eq!(look(337, false), (vec![], second.clone()));
    // The clock is fast or slow for a moment.
    assert_ne!(look(5000, false).1, second);
    assert_eq!(look(338, false).1, second);
    assert_eq!(look(0, false), (vec![], second));
}

#[test]
fn dates() {
    assert_eq!(date(SystemTime::UNIX_EPOCH), "1970-01-01 00:00 UTC");
    let last = SystemTime::UNIX_EPOCH + Duration::from_secs(253_402_300_799);
    assert_eq!(date(last), "9999-12-31 23:59 UTC");
}
