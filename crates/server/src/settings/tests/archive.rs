//! `--keep`, `--keep-bytes` and `--control`.

use std::os::unix::fs::PermissionsExt;

use mles_sansio::history::Retention;

use super::*;
use crate::run::banner;

const HOME: (&str, &str) = ("HOME", "/home/alice");

fn days(count: u64) -> Retention {
    Retention::For(Duration::from_secs(count * 24 * 60 * 60))
}

fn read_file(text: &str) -> Result<Settings, Vec<String>> {
    let dir = TestDir::new();
    let path = dir.file("mles.toml", text).display().to_string();
    read_settings(&format!("--config {path}"), &[HOME])
}

#[test]
fn nothing_is_kept_by_default() {
    let settings = read_settings("", &[HOME]).unwrap();
    assert!(settings.archive.retentions.keeps_nothing());
    assert_eq!(settings.archive.bytes, 4 << 30);
}

#[test]
fn options_variables_and_the_file_agree() {
    let options =
        "--keep 1y --keep cam.*=7d --keep book%20club=latest --keep-bytes 20GiB --control /c";
    let settings = read_settings(options, &[HOME]).unwrap();
    let kept = |channel| settings.archive.retentions.kept(channel);
    assert_eq!(kept("family"), Some(days(365)));
    assert_eq!(kept("cam.door"), Some(days(7)));
    assert_eq!(kept("book club"), Some(Retention::Latest));
    assert_eq!(settings.archive.bytes, 20 << 30);
    assert_eq!(settings.control, Some("/c".into()));

    let variables = [
        HOME,
        ("MLES_KEEP", "1Y, cam.* = 1w,book%20club=Latest"),
        ("MLES_KEEP_BYTES", "20GiB"),
        ("MLES_CONTROL", "/c"),
    ];
    assert_eq!(read_settings("", &variables).unwrap(), settings);
    let text =
        "keep = ['*=365d', 'cam.*=7d', 'book%20club=latest']\nkeep-bytes = '20GiB'\ncontrol = '/c'";
    let mut from_file = read_file(text).unwrap();
    assert!(from_file.file.take().is_some());
    assert_eq!(from_file, settings);
}

#[test]
fn a_new_installation_keeps_everything() {
    let settings = read_file(include_str!("../../../../../packaging/mles.toml")).unwrap();
    assert_eq!(
        settings.archive.retentions.kept("family"),
        Some(Retention::Forever)
    );
}

#[test]
fn keep_implies_a_history_file() {
    let file = |args| read_settings(args, &[HOME]).unwrap().history.file;
    let implied = Some("/home/alice/.local/share/mles/history.db".into());
    assert_eq!(file("--keep 1y"), implied);
    assert_eq!(file("--keep off --limit 0"), implied);
    assert_eq!(file("--keep 1y --history-file /h"), Some("/h".into()));
    let errors = mistakes(load("--keep 1y", &[]));
    assert!(errors[0].starts_with("--keep needs a history file"));
}

#[test]
fn the_data_directory_is_created_or_the_start_fails() {
    let dir = TestDir::new();
    let create = |data: &std::path::Path| {
        let env = [("XDG_DATA_HOME", data.to_str().unwrap())];
        let settings = read_settings("--keep 1y", &env).unwrap();
        settings.archive.create_directory()
    };
    create(&dir.path().join("data")).unwrap();
    let created = std::fs::metadata(dir.path().join("data/mles")).unwrap();
    assert_eq!(created.permissions().mode() & 0o777, 0o700);
    let error = create(&dir.file("file", "")).unwrap_err();
    assert!(error.contains("give --history-file"), "{error}");
}

#[test]
fn errors_name_the_remedy() {
    let too_many = format!("keep = '{}'", "1y,".repeat(1001));
    for (text, expected) in [
        ("keep = '1m'", "keep: '1m' could mean minutes or months"),
        ("keep = 'cam.*=6M'", "'6M' could mean minutes or months"),
        ("keep = '1y6m'", "could mean minutes or months"),
        ("keep = '90min'", "not a whole number of hours"),
        ("keep = 30", "'30' is not a retention"),
        ("keep = '0d'", "'0d' is not a retention"),
        ("keep = 'a,b=7d'", "'a' is not a retention"),
        ("keep = 'a='", "'' is not a retention"),
        ("keep = '=7d'", "the pattern is empty"),
        ("keep = '*.jpg=7d'", "* may only end a channel's name"),
        ("keep = '1y cam.*=7d'", "separate several with commas"),
        ("keep = 'a=1y;b=7d'", "separate several with commas"),
        ("keep = ['1y', '*=7d']", "'1y' and '7d' apply to the same"),
        (&too_many, "give at most 1000"),
        ("keep-bytes = '1GiB'", "keep-bytes needs an archive"),
        ("keep = '1y'\nkeep-bytes = 20", "20 is out of range"),
        ("keep = '1y'\nlimit = 0", "limit: 0 turns the history off"),
        ("keep = '1y'\nhistory-bytes = 0", "history-bytes: 0 turns"),
    ] {
        let errors = read_file(text).unwrap_err();
        let is_expected = matches!(&errors[..], [error] if error.contains(expected));
        assert!(is_expected, "{text}: {errors:?}");
    }
}

#[test]
fn keep_needs_sqlite() {
    let args = ["mles", "--keep", "1y", "--history-file", "h"].map(OsString::from);
    let loaded = Settings::load(args.into_iter(), &|_| None);
    let is_rejected = loaded.is_err_and(|exit| exit.stderr.contains("--keep needs SQLite"));
    assert_eq!(is_rejected, cfg!(not(feature = "history")));
}

#[test]
fn the_banner_says_what_is_kept() {
    for (args, expected) in [
        ("--keep 1y --keep a*=7d", "keeps 1y, a*=7d, up to 4GiB."),
        ("", "Only the last 200 messages"),
        ("--keep off --limit 9", "Only the last 9 messages"),
        ("--limit 0", "No messages are kept."),
    ] {
        let settings = read_settings(args, &[HOME]).unwrap();
        let line = banner::history(&settings);
        assert!(line.contains(expected), "{args}: {line}");
    }
}
