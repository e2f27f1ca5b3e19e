//! `mles history --backup` and `--check`.

use std::os::unix::fs::FileExt;
use std::process::Command;

use black_box::{Terminal, Tool};

use super::*;

black_box::shared!(
    an_interrupted_backup_has_no_name_and_can_be_repeated,
    lost_payloads_fail_the_check_but_not_the_backup,
    damage_fails_the_check_and_the_backup,
    a_backup_contains_the_log_or_fails,
    only_a_terminal_shows_progress,
);

pub(super) fn history(site: &Site, options: &[&str]) -> Ended {
    let args = [&["history", site.file.to_str().unwrap()], options].concat();
    Tool::start(&site.binary, &args, &[]).wait()
}

fn back_up(site: &Site, copy: &Site) -> Ended {
    history(site, &["--backup", copy.file.to_str().unwrap()])
}

/// A stopped server's archive with three photos and ten long texts.
fn filled(binary: &Binary) -> Site {
    let site = Site::new(binary);
    let server = site.start("--keep 1y");
    for _ in 0..3 {
        post(&server, ALICE, "family", photo("birthday", 50_000));
    }
    for _ in 0..10 {
        post(&server, ALICE, "family", "x".repeat(10_000));
    }
    server.stop().assert_code(0);
    site
}

fn names(folder: &Path) -> Vec<String> {
    let files = fs::read_dir(folder).unwrap();
    let mut names =
        Vec::from_iter(files.map(|file| file.unwrap().file_name().into_string().unwrap()));
    names.sort();
    names
}

fn assert_intact(site: &Site, files: usize) {
    let checked = history(site, &["--check"]);
    checked.assert_code(0);
    let counts = format!("archived messages: 13, payload files: {files},");
    assert!(checked.stdout[0].contains(&counts), "{checked:?}");
}

fn an_interrupted_backup_has_no_name_and_can_be_repeated(binary: &Binary) {
    let (site, copy) = (filled(binary), Site::new(binary));
    // A signal ends the command when the copy exceeds the limit.
    let script = r#"ulimit -c 0; ulimit -f 100; exec "$0" history "$1" --backup "$2""#;
    let killed = Command::new("sh")
        .args(["-c", script])
        .arg(binary.path())
        .args([&site.file, &copy.file])
        .status();
    assert!(!killed.unwrap().success());
    assert!(!copy.file.exists());
    back_up(&site, &copy).assert_code(0);
    assert_intact(&copy, 3);
    assert_eq!(
        names(copy.folder.path()),
        ["history.db", "history.db-files", "keys"]
    );
}

fn lost_payloads_fail_the_check_but_not_the_backup(binary: &Binary) {
    let (site, copy) = (filled(binary), Site::new(binary));
    assert_intact(&site, 3);
    let folder = site.folder.path().join("history.db-files");
    let files = names(&folder);
    fs::remove_file(folder.join(&files[0])).unwrap();
    fs::write(folder.join(&files[1]), "cut").unwrap();
    for (ended, code) in [
        (history(&site, &["--check"]), 1),
        (back_up(&site, &copy), 0),
    ] {
        ended.assert_code(code);
        assert!(
            mentions(&ended, "2 payload files") && mentions(&ended, &files[0]),
            "{ended:?}"
        );
    }
    assert_intact(&copy, 1);
    assert!(mentions(
        &history(&copy, &["--check"]),
        "lacks 2 of its photos"
    ));
    fs::remove_dir_all(folder).unwrap();
    back_up(&site, &Site::new(binary)).assert_error("together with this folder");
}

fn damage_fails_the_check_and_the_backup(binary: &Binary) {
    let overwrite_page: fn(&Path) = |file| {
        let select = "SELECT (rootpage - 1) * page_size FROM sqlite_schema, pragma_page_size WHERE name = 'archived'";
        let offset: u32 = rusqlite::Connection::open(file)
            .unwrap()
            .query_row(select, [], |row| row.get(0))
            .unwrap();
        let file = fs::File::options().write(true).open(file).unwrap();
        file.write_all_at(&[0xaa; 512], offset.into()).unwrap();
    };
    // SQLite itself finds nothing wrong with this one.
    let spoil_text: fn(&Path) = |file| {
        let update = "UPDATE archived SET payload = CAST(x'ff' AS TEXT) WHERE id = 7";
        rusqlite::Connection::open(file)
            .unwrap()
            .execute(update, [])
            .unwrap();
    };
    for damage in [overwrite_page, spoil_text] {
        let (site, copy) = (filled(binary), Site::new(binary));
        damage(&site.file);
        let checked = history(&site, &["--check"]);
        checked.assert_code(1);
        assert!(
            mentions(&checked, "is damaged or incomplete"),
            "{checked:?}"
        );
        back_up(&site, &copy).assert_error("made no backup");
        assert_eq!(names(copy.folder.path()), ["keys"]);
    }
}

/// SQLite can't create the file `-shm` here, as on a read-only disk.
fn a_backup_contains_the_log_or_fails(binary: &Binary) {
    let site = filled(binary);
    let mut server = site.start("--keep 1y");
    post(&server, ALICE, "family", "only in the log");
    server.signal(black_box::Signal::KILL);
    server.wait();
    let shared = site.folder.path().join("history.db-shm");
    fs::remove_file(&shared).unwrap();
    std::os::unix::fs::symlink("missing/file", shared).unwrap();
    let copy = Site::new(binary);
    back_up(&site, &copy).assert_code(0);
    let exported = history(&copy, &["--export", "family"]);
    assert!(exported.stdout.last().unwrap().contains("only in the log"));
    // Even root can't read a folder as a file.
    let log = site.folder.path().join("history.db-wal");
    fs::remove_file(&log).unwrap();
    fs::create_dir_all(log.join("content")).unwrap();
    back_up(&site, &Site::new(binary)).assert_error("can't read the latest messages");
}

fn only_a_terminal_shows_progress(binary: &Binary) {
    let (site, copy) = (filled(binary), Site::new(binary));
    assert!(back_up(&site, &Site::new(binary)).stderr.is_empty());
    let socket = site.folder.path().join("socket");
    let [file, copy, socket] = [&site.file, &copy.file, &socket].map(|path| path.to_str().unwrap());
    let _server = site.start(&format!("--keep 1y --control {socket}"));
    for (args, stage) in [
        (
            &["history", file, "--backup", copy][..],
            "Copying messages: 0 %",
        ),
        (&["history", copy, "--check"], "Checking messages: 0 %"),
        (
            &["history", copy, "--forget", "family"],
            "Removing messages",
        ),
        (
            &["erase", "-y", "-c", "family", "--control", socket],
            "Rewriting the file",
        ),
    ] {
        let screen = Terminal::start(env!("CARGO_BIN_EXE_foreground"), binary, args).expect_exit(0);
        assert!(screen.concat().contains(stage), "{screen:?}");
    }
}
