//! `mles backup` and `mles restore`.

use std::collections::BTreeMap;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::process::Command;
use std::sync::Arc;

use black_box::{Random, Tool};

use super::*;
use crate::push::service::Service;

black_box::shared!(
    a_new_machine_continues_where_the_backup_was_made,
    a_restore_revives_keys_and_messages_only_on_request,
    an_unusable_backup_changes_nothing,
    a_shared_key_is_neither_dropped_nor_revived,
    an_empty_backup_does_not_hide_the_good_one,
    damage_on_the_server_costs_only_the_damaged_item,
    options_and_variables_are_restored_into_a_container,
    what_earlier_versions_have_saved_is_restored,
);

black_box::suite!(
    #[ignore = "needs strace: run by .ci/run deep"]
    a_killed_backup_damages_no_earlier_one,
    #[ignore = "needs strace: run by .ci/run deep"]
    a_killed_restore_loses_nothing,
);

pub(super) struct Machine {
    binary: Binary,
    home: Arc<TempDir>,
}

impl Machine {
    pub(super) fn empty(binary: &Binary) -> Self {
        Self {
            binary: *binary,
            home: Arc::new(TempDir::new()),
        }
    }

    pub(super) fn set_up(binary: &Binary) -> Self {
        let machine = Self::empty(binary);
        fs::create_dir(machine.path("")).unwrap();
        machine.home.file(
            "mles/mles.toml",
            "# Ours\nkeys = 'keys'\nkeep = '1y'\nlimit = 1\n",
        );
        machine.home.file(
            "mles/keys",
            format!("admin {ADMIN} read+write+moderate *\nbob {BOB} read+write *\n"),
        );
        machine
    }

    /// A stopped server with a photo and two texts. Returns the photo's id too.
    pub(super) fn filled(binary: &Binary) -> (Self, String) {
        let machine = Self::set_up(binary);
        let server = machine.start("");
        let id = fill(&server);
        server.stop().assert_code(0);
        (machine, id)
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.home.path().join("mles").join(name)
    }

    pub(super) fn launch(&self, launch: Launch) -> Launch {
        launch
            .home(&self.home)
            .args(&["--config", self.path("mles.toml").to_str().unwrap()])
    }

    pub(super) fn start(&self, options: &str) -> Server {
        self.launch(Launch::new(&self.binary)).line(options).start()
    }

    /// `MLES_CONFIG` keeps the commands away from a package that is installed on this machine.
    fn variables(&self) -> [(&'static str, String); 2] {
        [
            ("XDG_DATA_HOME", self.home.path()),
            ("MLES_CONFIG", &self.path("mles.toml")),
        ]
        .map(|(name, path)| (name, path.display().to_string()))
    }

    fn run_with(&self, line: &str, more: &[(&str, &str)]) -> Ended {
        let own = self.variables();
        let variables = own
            .iter()
            .map(|(name, value)| (*name, &**value))
            .chain(more.iter().copied());
        Tool::start(
            &self.binary,
            &Vec::from_iter(line.split_whitespace()),
            &Vec::from_iter(variables),
        )
        .wait()
    }

    pub(super) fn run(&self, line: &str) -> Ended {
        self.run_with(line, &[])
    }

    #[track_caller]
    pub(super) fn back_up(&self, directory: &Path) -> PathBuf {
        let ended = self.run(&format!("backup {}", directory.display()));
        ended.assert_code(0);
        PathBuf::from(&ended.stdout[0])
    }

    pub(super) fn restore(&self, backup: &Path, options: &str) -> Ended {
        self.run(&format!("restore {} {options}", backup.display()))
    }

    /// Runs a command, and lists its system calls that change files. `kill_at` is one such call, and its number.
    fn trace(
        &self,
        command: &str,
        path: &Path,
        kill_at: Option<&(String, usize)>,
    ) -> Vec<(String, usize)> {
        let calls = "trace=/^(mkdir|rename|unlink|link|fsync|write|pwrite|l?chown|rmdir)";
        let kill =
            kill_at.map(|(call, number)| format!("--inject={call}:signal=KILL:when={number}"));
        let log = self.home.path().join("trace");
        let mut strace = Command::new("strace");
        strace
            .args(["-e", calls, "-o"])
            .arg(&log)
            .args(kill)
            .arg(self.binary.path());
        let output = strace
            .arg(command)
            .arg(path)
            .envs(self.variables())
            .output()
            .unwrap();
        assert_eq!(
            output.status.code(),
            kill_at.is_none().then_some(0),
            "{kill_at:?}: {output:?}"
        );
        let mut counts = BTreeMap::new();
        let log = fs::read_to_string(log).unwrap();
        let calls = log.lines().filter_map(|line| Some(line.split_once('(')?.0));
        calls
            .map(|call| {
                (
                    call.to_owned(),
                    *counts
                        .entry(call)
                        .and_modify(|count| *count += 1)
                        .or_insert(1),
                )
            })
            .collect()
    }
}

fn fill(server: &Server) -> String {
    let id = post(server, BOB, "family", photo("birthday", 50_000));
    post(server, BOB, "family", "one");
    post(server, BOB, "family", "two");
    id
}

pub(super) fn texts(server: &Server, key: &str) -> Vec<String> {
    let mut texts = column(&pages(server, key, "family", ""), "payload");
    texts.retain(|text| text != "-");
    texts
}

pub(super) fn has_photo(server: &Server, id: &str) -> bool {
    ask(server, ADMIN, &format!("GET family/messages/{id}")).body == photo("birthday", 50_000)
}

pub(super) fn files(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for path in fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path())
    {
        if path.is_dir() {
            found.extend(files(&path));
        } else if path.is_file() {
            found.insert(path.clone(), fs::read(path).unwrap());
        }
    }
    found
}

pub(super) fn photo_in(folder: &Path) -> PathBuf {
    files(&folder.join("history.db-files"))
        .pop_first()
        .unwrap()
        .0
}

fn alter(file: &Path, offset: u64) {
    fs::File::options()
        .write(true)
        .open(file)
        .unwrap()
        .write_all_at(b"rotten", offset)
        .unwrap();
}

#[track_caller]
pub(super) fn assert_says(ended: &Ended, code: i32, text: &str) {
    ended.assert_code(code);
    assert!(mentions(ended, text), "{ended:#?}");
}

fn a_new_machine_continues_where_the_backup_was_made(binary: &Binary) {
    let (old, disk, service) = (Machine::set_up(binary), TempDir::new(), Service::new());
    let port = black_box::unused_port().to_string();
    let server = old
        .launch(service.launch(binary))
        .args(&["--port", &port])
        .start();
    let id = fill(&server);
    crate::push::join(&server, ("alice", ADMIN), "family", service.member("phone")).leave();
    until("the subscription is stored", || {
        is_on_disk(&old.path("push.json"), "phone")
    });
    let trusted = disk.file("trusted.pem", fs::read(old.path("local.pem")).unwrap());
    let args = [
        "sub",
        &server.url(),
        "--ca",
        &trusted,
        "--channel",
        "family",
        "--last",
        "1",
    ];
    let reader = Tool::start(binary, &args, &[("MLES_KEY", BOB)]);
    reader.stdout().wait_for("two");
    let push_key = server.get("/mles/push-key").body;

    let [first, second] = [(); 2].map(|()| old.back_up(disk.path()));
    let inode = |folder: &Path| photo_in(folder).metadata().unwrap().ino();
    assert_eq!(inode(&first), inode(&second));
    assert_ne!(inode(&first), inode(&old.path("")));
    for path in files(&second).keys().chain([&second]) {
        assert_eq!(path.metadata().unwrap().mode() & 0o77, 0, "{path:?}");
    }
    drop((server, old));

    let new = Machine::empty(binary);
    let restored = new.restore(disk.path(), "");
    assert_says(&restored, 0, "These keys are now valid: admin, bob");
    assert_says(&restored, 0, "revoked or replaced");
    assert_says(
        &restored,
        0,
        &format!("--config {}", new.path("mles.toml").display()),
    );
    assert_ne!(inode(&second), inode(&new.path("")));
    let server = new
        .launch(service.launch(binary))
        .args(&["--port", &port])
        .start();
    assert!(has_photo(&server, &id));
    assert_eq!(server.get("/mles/push-key").body, push_key);
    post(&server, BOB, "family", "three");
    assert_eq!(service.accept("phone")["text"], "three");
    reader.stdout().wait_for("three");
    assert_eq!(reader.stdout().lines(), ["two", "three"]);
    assert_eq!(texts(&server, BOB), ["one", "two", "three"]);
}

/// Revokes Bob's key, deletes the photo, and adds a text.
fn change_after_the_backup(machine: &Machine, id: &str) {
    let server = machine.start("");
    machine.run("revoke bob").assert_code(0);
    assert_eq!(
        ask(&server, ADMIN, &format!("DELETE family/messages/{id}")).status,
        204
    );
    post(&server, ADMIN, "family", "after the backup");
    assert_eq!(
        machine.run("erase --rewrite-only").stdout,
        ["Rewrote the history file."]
    );
    server.stop().assert_code(0);
}

fn a_restore_revives_keys_and_messages_only_on_request(binary: &Binary) {
    let ((machine, id), disk) = (Machine::filled(binary), TempDir::new());
    let backup = machine.back_up(disk.path());
    change_after_the_backup(&machine, &id);
    // The second restore must work without the settings, and with only the tombstones.
    for _ in 0..2 {
        assert_says(
            &machine.restore(&backup, ""),
            0,
            "unless you add --revive-keys: bob",
        );
        assert!(!is_on_disk(&machine.path(""), "birthday"));
        assert!(is_on_disk(&machine.path(""), "after the backup"));
        let server = machine.start("");
        assert_eq!(texts(&server, ADMIN), ["one", "two"]);
        assert_ne!(ask(&server, BOB, "GET family/messages").status, 200);
        server.stop().assert_code(0);
        fs::remove_file(machine.path("mles.toml")).unwrap();
        let database = rusqlite::Connection::open(machine.path("history.db")).unwrap();
        database.execute("DELETE FROM deletion", []).unwrap();
    }
    fs::write(machine.path("keys"), "a typo").unwrap();
    assert_says(&machine.restore(&backup, ""), 1, "fix this key file");
    machine
        .restore(&backup, "--revive-keys --revive-messages")
        .assert_code(0);
    let server = machine.start("");
    let ids = column(&pages(&server, ADMIN, "family", ""), "id");
    assert!(has_photo(&server, &ids[0]) && !has_photo(&server, &id));
    assert_eq!(texts(&server, BOB), ["one", "two"]);
}

fn a_shared_key_is_neither_dropped_nor_revived(binary: &Binary) {
    let (machine, disk) = (Machine::set_up(binary), TempDir::new());
    let shared = disk.file("shared", "for-everybody");
    let server = machine.start(&format!("--key-file {shared}"));
    let backup = machine.back_up(disk.path());
    server.stop().assert_code(0);
    let status =
        |machine: &Machine| ask(&machine.start(""), "for-everybody", "GET family/messages").status;
    assert_says(&machine.restore(&backup, ""), 0, "have no shared key");
    assert_eq!(status(&machine), 401);

    fs::remove_file(shared).unwrap();
    let new = Machine::empty(binary);
    let restored = new.run_with(
        &format!("restore {}", backup.display()),
        &[("MLES_KEY", "of-a-client")],
    );
    assert_says(&restored, 3, "are both given");
    assert_eq!(status(&new), 200);
}

fn an_empty_backup_does_not_hide_the_good_one(binary: &Binary) {
    let (new, disk) = (Machine::set_up(binary), TempDir::new());
    let good = Machine::filled(binary).0.back_up(disk.path());
    new.start("").stop().assert_code(0);
    new.back_up(disk.path());
    assert_says(&new.restore(disk.path(), ""), 1, good.to_str().unwrap());
    fs::write(good.join("backup.json"), "").unwrap();
    assert_says(&new.restore(&good, "--allow-damage"), 3, "backup.json");
    assert_eq!(texts(&new.start(""), BOB), ["one", "two"]);
}

fn an_unusable_backup_changes_nothing(binary: &Binary) {
    let ((machine, id), disk) = (Machine::filled(binary), TempDir::new());
    let refuses = |backup: &Path, why: &str| {
        let before = files(&machine.path(""));
        assert_says(&machine.restore(backup, ""), 1, why);
        assert!(files(&machine.path("")) == before);
    };
    refuses(&disk.path().join("typo"), "No such file");
    refuses(disk.path(), "contains no backup");
    refuses(&machine.path(""), "not a backup");
    for name in ["backup.json", "settings/keys", "history.db"] {
        let backup = machine.back_up(disk.path());
        alter(&backup.join(name), 0);
        refuses(&backup, name);
        fs::remove_file(backup.join(name)).unwrap();
        refuses(&backup, name);
    }
    let damaged = machine.back_up(disk.path());
    alter(&photo_in(&damaged), 100);
    refuses(&damaged, &id);

    let next = machine.back_up(disk.path());
    assert!(!is_on_disk(&photo_in(&next), "rotten"));
    assert_says(&machine.restore(&damaged, "--allow-damage"), 3, &id);
    let server = machine.start("");
    assert_eq!(texts(&server, BOB), ["one", "two"]);
    assert_says(&machine.restore(&next, ""), 1, "stop that server first");
}

fn damage_on_the_server_costs_only_the_damaged_item(binary: &Binary) {
    let ((machine, id), disk) = (Machine::filled(binary), TempDir::new());
    machine.back_up(disk.path());
    alter(&photo_in(&machine.path("")), 100);
    // The damage still counts after the server has found it.
    let server = machine.start("");
    assert!(!has_photo(&server, &id));
    server.log().wait_for("photos or files are missing");
    server.stop().assert_code(0);
    assert_says(
        &machine.run(&format!(
            "history {} --check",
            machine.path("history.db").display()
        )),
        1,
        &id,
    );
    let healed = machine.back_up(disk.path());
    assert!(fs::read(photo_in(&healed)).unwrap() == photo("birthday", 50_000));

    alter(&machine.path("history.db"), 0);
    fs::write(machine.path("push.json"), "{").unwrap();
    fs::remove_file(machine.path("keys")).unwrap();
    let other = disk.path().join("other");
    let saved = machine.run(&format!("backup {}", other.display()));
    for item in [&id, "history.db' is damaged", "push.json", "keys'"] {
        assert_says(&saved, 3, item);
    }
    // Without its key file, the server does not start.
    assert_says(
        &Machine::empty(binary).restore(&other, ""),
        3,
        "Correct the settings",
    );
    let new = Machine::set_up(binary);
    assert_says(&new.restore(&other, ""), 3, &id);
    assert_eq!(texts(&new.start(""), BOB), ["one", "two"]);
}

fn options_and_variables_are_restored_into_a_container(binary: &Binary) {
    let (site, disk, new) = (Site::new(binary), TempDir::new(), Machine::empty(binary));
    let folder = site.folder.path().display();
    let options = format!(
        "--keep 1y --keep cam=7d --limit 1 --wwwroot {folder} --control {folder}/socket --public-url https://example.org:9000/"
    );
    let server = site
        .launch(&options)
        .env("MLES_KEY", "only-in-a-variable")
        .start();
    let id = fill(&server);
    let saved = new.run(&format!(
        "backup {} --control {folder}/socket",
        disk.path().display()
    ));
    assert_says(&saved, 0, "does not contain the website");
    drop((server, site));

    let history = new.path("history.db").display().to_string();
    let image = [
        ("MLES_IN_CONTAINER", "1"),
        ("MLES_PORT", "8443"),
        ("MLES_HISTORY_FILE", &history),
    ];
    let restored = new.run_with(&format!("restore {}", disk.path().display()), &image);
    assert_says(&restored, 0, "--publish 9000:8443");
    assert_says(&restored, 0, "wwwroot is now a comment");
    let server = new.start("");
    assert!(has_photo(&server, &id));
    assert_eq!(texts(&server, "only-in-a-variable"), ["one", "two"]);
    assert_eq!(ask(&server, "wrong", "GET family/messages").status, 401);
}

fn what_earlier_versions_have_saved_is_restored(binary: &Binary) {
    for sample in ["backup-by-hand", "backup-1"] {
        let machine = Machine::empty(binary);
        let backup = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("tests/archive")
            .join(sample);
        assert_says(&machine.restore(&backup, ""), 0, "now valid: admin, bob");
        assert!(machine.path("push.key").exists());
        let server = machine.start("");
        assert_eq!(texts(&server, BOB), ["one", "two"]);
        assert!(has_photo(
            &server,
            &column(&pages(&server, BOB, "family", ""), "id")[0]
        ));
    }
}

/// Every rename, and 50 random calls.
fn moments(mut calls: Vec<(String, usize)>) -> Vec<(String, usize)> {
    let mut chosen = Vec::from_iter(calls.extract_if(.., |(call, _)| call.starts_with("rename")));
    let mut random = Random(1);
    chosen.extend((0..50).map(|_| calls.swap_remove(random.below(calls.len() as u64) as usize)));
    chosen
}

fn a_killed_backup_damages_no_earlier_one(binary: &Binary) {
    let ((machine, _), disk) = (Machine::filled(binary), TempDir::new());
    let first = machine.back_up(disk.path());
    let before = files(&first);
    for moment in moments(machine.trace("backup", disk.path(), None)) {
        machine.trace("backup", disk.path(), Some(&moment));
        assert!(files(&first) == before, "{moment:?}");
        Machine::empty(binary)
            .restore(disk.path(), "")
            .assert_code(0);
        machine.back_up(disk.path());
        let mut names = fs::read_dir(disk.path()).unwrap();
        assert!(
            names.all(|entry| entry.unwrap().path().extension().is_none()),
            "{moment:?}"
        );
    }
}

fn a_killed_restore_loses_nothing(binary: &Binary) {
    let ((original, id), disk) = (Machine::filled(binary), TempDir::new());
    let backup = original.back_up(disk.path());
    change_after_the_backup(&original, &id);
    let (saved, old) = (files(&backup), files(&original.path("")));
    drop(original);
    let copy = || {
        let machine = Machine::set_up(binary);
        for (path, content) in &old {
            fs::write(machine.path("").join(path.file_name().unwrap()), content).unwrap();
        }
        machine
    };
    for moment in moments(copy().trace("restore", &backup, None)) {
        let machine = copy();
        machine.trace("restore", &backup, Some(&moment));
        if machine.path("mles.toml.restore").exists() {
            assert!(!machine.launch(Launch::new(binary)).run().status.success());
        }
        assert_says(&machine.restore(&backup, ""), 0, "--revive-keys: bob");
        let present = Vec::from_iter(files(&machine.path("")).into_values());
        assert!(
            old.values().all(|content| present.contains(content)),
            "{moment:?}"
        );
        assert!(
            files(&backup) == saved && !is_on_disk(&machine.path(""), "birthday"),
            "{moment:?}"
        );
        assert_eq!(texts(&machine.start(""), ADMIN), ["one", "two"]);
    }
}
