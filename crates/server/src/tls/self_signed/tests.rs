//! Creating, keeping, renewing and replacing the self-signed certificate.

use std::ffi::OsString;
use std::fs;

use mles_common::tls::fingerprint;

use super::*;
use crate::base::installation::data_directory;
use crate::test_dir::TestDir;

/// 2026-01-01.
fn start() -> SystemTime {
    SystemTime::UNIX_EPOCH + DAY * 20_454
}

fn get(directory: &Path, day: u32, host: &str) -> (String, Origin) {
    let (identity, origin) =
        local_certificate(Some(directory), start() + DAY * day, Some(host), &[]).unwrap();
    assert_eq!(identity.warnings(), [] as [String; 0]);
    (fingerprint(identity.certificate()), origin)
}

fn get_named(directory: &Path, day: u32, other: &str) -> String {
    let found = local_certificate(
        Some(directory),
        start() + DAY * day,
        None,
        &[name(other).unwrap()],
    );
    fingerprint(found.unwrap().0.certificate())
}

fn made(path: &Path, why: &str) -> Origin {
    Origin::Made {
        path: path.to_owned(),
        why: why.to_owned(),
        has_new_key: why == NONE_BEFORE,
    }
}

#[test]
fn kept_and_renewed_in_time() {
    let dir = TestDir::new();
    let data = dir.path().join("share/mles");
    let path = data.join("local.pem");
    let (first, origin) = get(&data, 0, "host");
    assert_eq!(origin, made(&path, "there was none"));
    for day in [0, 1, 334] {
        assert_eq!(
            get(&data, day, "host"),
            (first.clone(), Origin::Kept(path.clone())),
            "day {day}"
        );
    }
    // The certificate is valid up to the last second of day 365.
    let (second, origin) = get(&data, 336, "host");
    assert_eq!(origin, made(&path, "the one before ends within 30 days"));
    assert_ne!(first, second);
    assert_eq!(
        get(&data, 337, "host"),
        (second, Origin::Kept(path.clone()))
    );

    let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
    assert_eq!((mode(&data), mode(&path)), (0o700, 0o600));
    // No temporary file is left.
    let names = fs::read_dir(&data).unwrap();
    let mut names: Vec<_> = names.map(|file| file.unwrap().file_name()).collect();
    names.sort();
    assert_eq!(names, ["certificate.lock", "local-before.pem", "local.pem"]);
}

#[test]
fn every_new_certificate_keeps_the_key() {
    let dir = TestDir::new();
    dir.file("local.pem", include_str!("kept-0.1.0.pem"));
    let first = Pin::of(&kept_certificates(dir.path())[0]);
    let mut serials = Vec::new();
    for (day, other) in [
        (360, "localhost"),
        (900, "localhost"),
        (900, "a.lan"),
        (900, "b.lan"),
        (1300, "b.lan"),
    ] {
        let others = [name(other).unwrap()];
        assert_eq!(kept_pin(dir.path(), &others), Ok(first));
        let (identity, _) =
            local_certificate(Some(dir.path()), start() + DAY * day, None, &others).unwrap();
        assert_eq!(Pin::of(identity.certificate()), first, "{day} {other}");

        let (_, parsed) = x509_parser::parse_x509_certificate(identity.certificate()).unwrap();
        assert!(
            !serials.contains(&parsed.raw_serial().to_vec()),
            "{day} {other}"
        );
        serials.push(parsed.raw_serial().to_vec());
    }
}

/// Earlier versions created a key for each file.
#[test]
fn each_file_keeps_its_own_key() {
    let (dir, other) = (TestDir::new(), TestDir::new());
    get(dir.path(), 0, "host");
    get_named(other.path(), 0, "a.lan");
    fs::copy(other.path().join(FILE), dir.path().join(NAMED)).unwrap();
    let pins = || Vec::from_iter(kept_certificates(dir.path()).iter().map(Pin::of));
    let before = pins();

    get_named(dir.path(), 400, "b.lan");
    get(dir.path(), 400, "host");
    assert_ne!(before[0], before[1]);
    assert_eq!(pins(), before);
}

#[test]
fn a_running_server_keeps_its_key_without_a_file() {
    let (first, _) = local_certificate(None, start(), None, &[]).unwrap();
    let dir = TestDir::new();
    for directory in [None, Some(dir.path())] {
        let (second, _) =
            renewed_certificate(directory, start() + DAY * 340, None, &[], Some(&first)).unwrap();
        assert_eq!(Pin::of(second.certificate()), Pin::of(first.certificate()));
    }
}

/// The clock of a small computer may be years slow until it has asked the network. The certificate and its fingerprint
/// stay.
#[test]
fn kept_when_the_clock_is_behind() {
    let dir = TestDir::new();
    let (first, _) = get(dir.path(), 100, "host");
    let kept = Origin::Kept(dir.path().join("local.pem"));
    for now in [SystemTime::UNIX_EPOCH, start()] {
        let (identity, origin) =
            local_certificate(Some(dir.path()), now, Some("host"), &[]).unwrap();
        assert_eq!(
            (fingerprint(identity.certificate()), &origin),
            (first.clone(), &kept)
        );
    }
    // The names are checked then, too.
    assert_ne!(get_named(dir.path(), 0, "nas.local"), first);
}

/// The clock is years fast for a moment. Later, clients would refuse the certificate that was created then.
#[test]
fn restores_the_previous_certificate_after_a_wrong_clock() {
    let dir = TestDir::new();
    let path = dir.path().join("local.pem");
    let (first, _) = get(dir.path(), 0, "host");
    let (ahead, origin) = get(dir.path(), 5000, "host");
    assert_eq!(origin, made(&path, "the one before has expired"));
    for day in [1, 100] {
        let kept = Origin::Kept(path.clone());
        assert_eq!(get(dir.path(), day, "host"), (first.clone(), kept));
    }
    // A previous certificate without all names is not restored.
    get_named(dir.path(), 0, "old.local");
    get_named(dir.path(), 5000, "old.local");
    let renamed = get_named(dir.path(), 5001, "new.local");
    assert_eq!(get_named(dir.path(), 1, "new.local"), renamed);
    assert_ne!(renamed, ahead);
}

#[test]
fn serves_every_name_from_yesterday_on() {
    let (identity, _) =
        local_certificate(None, start(), Some("Build-7.Example.org."), &[]).unwrap();
    let texts = ["localhost", "127.0.0.1", "::1", "build-7.example.org"];
    let names = texts.map(|name| ServerName::try_from(name).unwrap());
    assert!(names.iter().all(|name| identity.is_for(name)));
    assert!(!identity.is_for(&ServerName::try_from("other").unwrap()));
    let validity = identity.validity();
    assert_eq!(validity, start() - DAY..start() + DAY * 365);
}

#[test]
fn replaces_unusable_certificates() {
    let dir = TestDir::new();
    let path = dir.path().join("local.pem");
    get(dir.path(), 100, "host");
    let why = |day, host| match get(dir.path(), day, host).1 {
        Origin::Made { why, .. } => why,
        other @ (Origin::Kept(_) | Origin::InMemory(_)) => panic!("{other:?}"),
    };
    assert_eq!(why(600, "renamed"), "the one before has expired");

    let good = fs::read_to_string(&path).unwrap();
    let other = {
        let dir = TestDir::new();
        get(dir.path(), 600, "renamed");
        fs::read_to_string(dir.path().join("local.pem")).unwrap()
    };
    let key_at = good.find("-----BEGIN PRIVATE KEY-----").unwrap();
    let other_key = &other[other.find("-----BEGIN PRIVATE KEY-----").unwrap()..];
    let mixed = format!("{}{other_key}", &good[..key_at]);
    let no_key = &good[..key_at];
    let cut = &good[..good.len() / 2];
    for damaged in ["", "garbage", no_key, cut, &mixed] {
        fs::write(&path, damaged).unwrap();
        assert_eq!(
            why(600, "renamed"),
            "the one before is damaged",
            "{damaged}"
        );
    }
    assert_eq!(get(dir.path(), 600, "renamed").1, Origin::Kept(path));
}

/// Later versions read the files of all earlier ones. There is a file for each format.
#[test]
fn reads_certificates_of_older_versions() {
    // Of 2026-12-19.
    let (files, day) = ([include_str!("kept-0.1.0.pem")], 360);
    for kept in files {
        let dir = TestDir::new();
        let path = dir.file("local.pem", kept);
        fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
        let (fingerprint, origin) = get(dir.path(), day, "mles-host");
        assert_eq!(origin, Origin::Kept(path));
        assert_eq!(fingerprint[..11], *"B7:84:B5:8D");
    }
}

#[test]
fn for_others_in_the_network() {
    let dir = TestDir::new();
    let names = ["192.168.1.20", "nas.local", "fd00::1"].map(|text| name(text).unwrap());
    let get = |names: &[_]| local_certificate(Some(dir.path()), start(), None, names).unwrap();
    get(&[]);
    get(&names[..1]);
    let path = dir.path().join("named.pem");
    let (identity, origin) = get(&names);
    assert_eq!(origin, made(&path, "the one before is not for nas.local"));
    let all = [&names[..], &super::names(None)].concat();
    assert!(all.iter().all(|name| identity.is_for(name)));
    // A subset of the names is fine.
    let (kept, origin) = get(&names[1..]);
    assert_eq!(origin, Origin::Kept(path));
    assert!(kept.shows_the_same(&identity));
}

#[test]
fn a_host_name_that_is_no_dns_name_is_left_out() {
    for host in [
        "",
        "two words",
        "-dash",
        "a..b",
        "10.0.0.1",
        "localhost",
        "LOCALHOST.",
        "[::1]",
    ] {
        assert_eq!(names(Some(host)), names(None), "{host}");
    }
    assert_eq!(names(None).len(), 3);
    // Every accepted name must pass the verifier, or each start would create a certificate.
    for host in ["4db76d36", "a_b", "x--y", "a.b.c", "UPPER", "1234", "löcal"] {
        let dir = TestDir::new();
        let (first, _) = get(dir.path(), 0, host);
        assert_eq!(
            get(dir.path(), 0, host),
            (first, Origin::Kept(dir.path().join("local.pem"))),
            "{host}"
        );
    }
}

#[test]
fn in_memory_where_it_cannot_be_kept() {
    let (_, origin) = local_certificate(None, start(), None, &[]).unwrap();
    assert_eq!(
        origin,
        Origin::InMemory("neither XDG_DATA_HOME nor HOME is set".into())
    );
    // A path below a regular file: even root can't make a directory there.
    let dir = TestDir::new();
    let below = dir.file("regular", "").join("mles");
    let (_, origin) = get(&below, 0, "host");
    let path = below.join("local.pem");
    let cause = "Not a directory (os error 20)";
    assert_eq!(
        origin,
        Origin::InMemory(format!("it can't be kept in '{}': {cause}", path.display()))
    );
    // The name is taken by a directory: no temporary file is left.
    let data = dir.path().join("data");
    fs::create_dir_all(data.join("local.pem")).unwrap();
    let (_, origin) = get(&data, 0, "host");
    let cause = "Is a directory (os error 21)";
    let path = data.join("local.pem");
    assert_eq!(
        origin,
        Origin::InMemory(format!("it can't be kept in '{}': {cause}", path.display()))
    );
    assert_eq!(fs::read_dir(&data).unwrap().count(), 2, "with the lock");
}

#[test]
fn servers_that_start_at_once_share_one_certificate() {
    let dir = TestDir::new();
    let shown = std::thread::scope(|scope| {
        let servers = [(); 8].map(|()| scope.spawn(|| get(dir.path(), 0, "host").0));
        servers.map(|server| server.join().unwrap())
    });
    let (kept, origin) = get(dir.path(), 0, "host");
    assert_eq!(origin, Origin::Kept(dir.path().join("local.pem")));
    assert!(shown.iter().all(|shown| *shown == kept));
    let files = fs::read_dir(dir.path()).unwrap();
    assert_eq!(files.count(), 2, "the certificate and the lock");
}

#[test]
fn data_directories() {
    let table = [
        (Some("/x"), Some("/home/a"), Some("/x/mles")),
        (
            Some("relative"),
            Some("/home/a"),
            Some("/home/a/.local/share/mles"),
        ),
        (Some(""), Some("/home/a"), Some("/home/a/.local/share/mles")),
        (None, Some("/home/a"), Some("/home/a/.local/share/mles")),
        (None, Some(""), None),
        (None, None, None),
    ];
    for (data, home, expected) in table {
        let env = |name: &str| match name {
            "XDG_DATA_HOME" => data.map(OsString::from),
            "HOME" => home.map(OsString::from),
            other => panic!("{other} was asked for"),
        };
        assert_eq!(data_directory(&env), expected.map(PathBuf::from));
    }
}

#[test]
fn this_machine_has_a_name() {
    assert!(host_name().is_some());
}

/// Two servers of one user, one with a name in the local network, keep their own certificates.
#[test]
fn further_names_have_a_file_of_their_own() {
    let dir = TestDir::new();
    let phone = [name("phone.lan").unwrap()];
    let get = |others: &[ServerName<'static>]| {
        let made = local_certificate(Some(dir.path()), start(), Some("host"), others).unwrap();
        let (identity, _) = made;
        fingerprint(identity.certificate())
    };
    let (plain, named) = (get(&[]), get(&phone));
    assert_ne!(plain, named);
    assert_eq!((get(&[]), get(&phone)), (plain, named));
    assert_eq!(kept_certificates(dir.path()).len(), 2);
    // Without an existing certificate, one is enough for both.
    let dir = TestDir::new();
    let get = |others: &[ServerName<'static>]| {
        let made = local_certificate(Some(dir.path()), start(), Some("host"), others).unwrap();
        fingerprint(made.0.certificate())
    };
    assert_eq!(get(&phone), get(&[]));
}

#[test]
fn another_host_name_or_mode_keeps_the_certificate() {
    let dir = TestDir::new();
    let (first, _) = get(dir.path(), 0, "host");
    for (mode, is_exposed) in [(0o600, false), (0o640, true)] {
        fs::set_permissions(dir.path().join(FILE), fs::Permissions::from_mode(mode)).unwrap();
        let (kept, origin) = get(dir.path(), 0, "renamed");
        assert_eq!(kept, first);
        assert_eq!(exposure_warning(&origin).is_some(), is_exposed);
    }
}

#[test]
fn an_unreadable_file_stays_and_affects_no_other_certificate() {
    let dir = TestDir::new();
    get(dir.path(), 0, "host");
    let named = get_named(dir.path(), 0, "nas.local");
    // Even root can't read a link to itself.
    let path = dir.path().join(FILE);
    fs::remove_file(&path).unwrap();
    std::os::unix::fs::symlink(FILE, &path).unwrap();
    assert!(
        matches!(get(dir.path(), 0, "host").1, Origin::InMemory(why) if why.contains("can't read"))
    );
    assert_eq!(get_named(dir.path(), 0, "nas.local"), named);
    assert!(path.is_symlink());
}
