//! Commands that root runs for a server of another user, and backups on disks of their own.

use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::process::Command;

use black_box::{FakeClock, Signal};

use super::restore_conflicts::edit_manifest;
use super::restores::{Machine, assert_says, files, has_photo, photo_in};
use super::*;

black_box::suite!(
    #[ignore = "needs root: run by .ci/run"]
    root_saves_and_restores_the_server_of_another_user,
    #[ignore = "needs root: run by .ci/run"]
    no_command_follows_a_link_of_the_server_to_the_files_of_root,
    #[ignore = "needs root: run by .ci/run"]
    a_server_in_an_unusual_place_cannot_choose_what_root_changes,
    #[ignore = "needs root: run by .ci/run"]
    settings_of_another_owner_are_named_as_the_cause,
    #[ignore = "needs root: run by .ci/run"]
    a_backup_chooses_nothing_that_root_reads_or_creates,
    #[ignore = "needs root and libfaketime: run by .ci/run"]
    a_full_disk_costs_backups_only_if_the_next_one_then_fits,
    #[ignore = "needs libfaketime: run by .ci/run"]
    a_stalled_backup_is_ended,
);

const USER: u32 = 54_321;
const SECRET: &str = "root only-for-root read *\n";

fn run(line: &str, path: &Path) {
    let (program, args) = line.split_once(' ').unwrap();
    assert!(
        Command::new(program)
            .args(args.split(' '))
            .arg(path)
            .status()
            .unwrap()
            .success()
    );
}

fn give_away(machine: &Machine) {
    fs::create_dir_all(machine.path("")).unwrap();
    run("chmod 755", &machine.path(".."));
    run(&format!("chown -R {USER}:{USER}"), &machine.path(""));
}

fn private_folder() -> TempDir {
    let folder = TempDir::new();
    fs::set_permissions(folder.path(), PermissionsExt::from_mode(0o700)).unwrap();
    folder
}

fn replace_with_link(path: &Path, target: impl AsRef<Path>) {
    fs::remove_file(path).unwrap();
    symlink(target, path).unwrap();
}

fn root_saves_and_restores_the_server_of_another_user(binary: &Binary) {
    let (old, id) = Machine::filled(binary);
    give_away(&old);
    let disk = private_folder();
    assert_eq!(old.back_up(disk.path()).metadata().unwrap().uid(), 0);
    let history = format!("history {}", old.path("history.db").display());
    for task in ["--backup", "--export family --files"] {
        old.run(&format!(
            "{history} {task} {}/{}",
            disk.path().display(),
            task.len()
        ))
        .assert_code(0);
    }

    // The operator's links lead to the backups, and to another disk for the history.
    let [new, other] = [(); 2].map(|()| Machine::empty(binary));
    give_away(&new);
    give_away(&other);
    symlink(other.path("history.db"), new.path("history.db")).unwrap();
    let link = private_folder();
    symlink(disk.path(), link.path().join("usb")).unwrap();
    new.restore(&link.path().join("usb"), "").assert_code(0);
    new.run("replica add spare").assert_code(3);

    for machine in [&old, &new, &other] {
        let files = files(&machine.path(""));
        assert!(
            files
                .keys()
                .all(|file| file.metadata().unwrap().uid() == USER),
            "{:?}",
            files.keys()
        );
    }
    assert!(has_photo(&new.start(""), &id));
}

fn no_command_follows_a_link_of_the_server_to_the_files_of_root(binary: &Binary) {
    let (machine, _) = Machine::filled(binary);
    give_away(&machine);
    let [disk, private] = [(); 2].map(|()| private_folder());
    let good = machine.back_up(disk.path());
    let secret = private.file("secret", SECRET);
    fs::copy(
        machine.path("history.db"),
        private.path().join("history.db"),
    )
    .unwrap();
    let before = files(private.path());

    replace_with_link(&machine.path("keys"), &secret);
    replace_with_link(&machine.path("push.key"), &secret);
    machine
        .run(&format!("backup {}", disk.path().display()))
        .assert_code(3);
    assert!(!is_on_disk(disk.path(), SECRET));

    symlink(private.path(), machine.path("backups")).unwrap();
    replace_with_link(
        &machine.path("history.db"),
        private.path().join("history.db"),
    );
    let own = machine.path("").display().to_string();
    for line in [
        "invite eve --channel family",
        "revoke root",
        &format!("backup {own}backups"),
        &format!("history {own}history.db --forget family"),
        &format!("restore {}", good.display()),
    ] {
        assert!(!machine.run(line).status.success(), "{line}");
        assert!(files(private.path()) == before, "{line}");
    }
}

fn a_server_in_an_unusual_place_cannot_choose_what_root_changes(binary: &Binary) {
    let (machine, _) = Machine::filled(binary);
    give_away(&machine);
    let private = private_folder();
    let secret = private.file("secret", SECRET);
    replace_with_link(&machine.path("keys"), &secret);
    let of_root = TempDir::new();
    run("chmod 755", of_root.path());
    let owned = of_root.file("mles.toml", format!("keys = '{secret}'"));
    run(&format!("chown {USER}"), Path::new(&owned));

    // This machine has another data directory.
    let elsewhere = Machine::empty(binary);
    for config in [machine.path("mles.toml").display().to_string(), owned] {
        let ended = elsewhere.run(&format!("invite eve --channel family --config {config}"));
        assert!(!ended.status.success(), "{config}");
        assert_eq!(fs::read_to_string(&secret).unwrap(), SECRET);
    }
}

fn settings_of_another_owner_are_named_as_the_cause(binary: &Binary) {
    let [settings, data, disk] = [(); 3].map(|()| private_folder());
    run("chmod 755", settings.path());
    let keys = data.file("keys", "bob key-of-bob-0123456789 read *\n");
    let config = settings.file("mles.toml", format!("keys = '{keys}'"));
    run("chmod 644", Path::new(&config));
    run(&format!("chown {USER}"), Path::new(&config));

    let machine = Machine::empty(binary);
    let revoke = format!("revoke bob --config {config}");
    let backup = format!("backup {} --config {config}", disk.path().display());
    for line in [&revoke, &backup] {
        let said = machine.run(line).stderr.concat();
        assert!(
            said.contains(&format!("user {USER}, who owns '{config}'")),
            "{said}"
        );
    }

    run("chown 0", Path::new(&config));
    machine.run(&revoke).assert_code(3);
    assert!(fs::read_to_string(&keys).unwrap().contains("1969-12-31"));
}

fn a_backup_chooses_nothing_that_root_reads_or_creates(binary: &Binary) {
    let [disk, private] = [(); 2].map(|()| private_folder());
    let backup = Machine::filled(binary).0.back_up(disk.path());
    let photo = photo_in(&backup);
    replace_with_link(&photo, private.file("photo", fs::read(&photo).unwrap()));
    fs::rename(backup.join("settings/keys"), backup.join("settings/v1.env")).unwrap();
    edit_manifest(&backup, |manifest| {
        manifest["named"]["keys"][0]["name"] = "v1.env".into();
        let hash = manifest["files"]
            .as_object_mut()
            .unwrap()
            .remove("settings/keys");
        manifest["files"]["settings/v1.env"] = hash.unwrap();
    });

    let new = Machine::empty(binary);
    give_away(&new);
    let settings = TempDir::new();
    run("chmod 755", settings.path());
    let config = settings.file(
        "mles.toml",
        format!("history-file = '{}'", new.path("history.db").display()),
    );
    assert_says(
        &new.restore(&backup, &format!("--allow-damage --config {config}")),
        3,
        "1 payload file",
    );
    assert!(files(&new.path("history.db-files")).is_empty());
    assert!(!settings.path().join("v1.env").exists());
    let keys = settings.path().join("v1.env.txt").metadata().unwrap();
    assert_eq!(
        (keys.uid(), keys.gid(), keys.mode() & 0o777),
        (0, USER, 0o640)
    );
}

fn start_with_backups(
    machine: &Machine,
    launch: Launch,
    clock: &FakeClock,
    disk: &TempDir,
) -> Server {
    let options = format!("--backup {}", disk.path().display());
    machine.launch(clock.give(launch)).line(&options).start()
}

/// A disk of 3 MB in memory.
struct SmallDisk(TempDir);

impl Drop for SmallDisk {
    fn drop(&mut self) {
        let _ = Command::new("umount")
            .arg("-lq")
            .arg(self.0.path())
            .status();
    }
}

fn a_full_disk_costs_backups_only_if_the_next_one_then_fits(binary: &Binary) {
    let machine = Machine::set_up(binary);
    let clock = FakeClock::find().unwrap();
    let disk = SmallDisk(TempDir::new());
    run("mount -t tmpfs -o size=3m tmpfs", disk.0.path());
    let server = start_with_backups(&machine, Launch::new(binary), &clock, &disk.0);
    let next_day = |day: usize| {
        clock.set(&format!("+{}h", day * 25));
        server.signal(Signal::HUP);
        server.log().wait_for_count(day + 1, "the daily backup");
        files(disk.0.path())
    };
    next_day(0);
    for _ in 0..50 {
        post(&server, BOB, "family", "x".repeat(10_000));
    }

    let [.., before] = [1, 2, 3, 4, 5, 6].map(next_day);
    assert_eq!(server.log().count("saved the daily backup"), 7);
    assert!(
        before
            .keys()
            .filter(|file| file.ends_with("backup.json"))
            .count()
            < 7
    );
    post(&server, BOB, "family", photo("video", 4_000_000));
    assert!(next_day(7) == before);
    server.wait_for_warning(&["too little free space"]);
}

/// A lock that nobody releases stands in for a dead share.
fn a_stalled_backup_is_ended(binary: &Binary) {
    let machine = Machine::set_up(binary);
    let clock = FakeClock::find().unwrap();
    let disk = TempDir::new();
    let lock = fs::File::open(disk.path()).unwrap();
    rustix::fs::flock(&lock, rustix::fs::FlockOperation::LockExclusive).unwrap();
    let server = start_with_backups(&machine, Launch::new(binary), &clock, &disk);
    // The day must pass after the start of the backup, which no log line shows.
    let days = std::cell::Cell::new(0);
    until("the backup is ended", || {
        clock.set(&format!("+{}d", days.replace(days.get() + 1)));
        std::thread::sleep(std::time::Duration::from_millis(200));
        server.log().count("stopped responding") > 0
    });
    drop(lock);
    server.signal(Signal::HUP);
    server.log().wait_for("saved the daily backup");
}
