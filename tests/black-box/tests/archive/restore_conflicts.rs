//! A restore that has more than one backup, or more than one key file, to choose from.

use std::time::UNIX_EPOCH;

use super::restores::{Machine, assert_says, files, texts};
use super::*;

black_box::shared!(
    conflicting_keys_stop_the_restore_until_the_operator_chooses,
    a_date_alone_revives_no_key,
    the_backup_of_a_rehearsal_revives_no_deleted_key,
    a_renamed_or_packed_backup_is_not_passed_over,
    a_manifest_installs_only_the_files_of_settings,
);

pub(super) fn edit_manifest(backup: &Path, change: impl FnOnce(&mut Value)) {
    let path = backup.join("backup.json");
    let mut manifest = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    change(&mut manifest);
    fs::write(path, manifest.to_string()).unwrap();
}

fn admitted(machine: &Machine) -> [bool; 2] {
    let server = machine.start("");
    [ADMIN, BOB].map(|key| ask(&server, key, "GET family/messages").status == 200)
}

fn conflicting_keys_stop_the_restore_until_the_operator_chooses(binary: &Binary) {
    let (main, _) = Machine::filled(binary);
    let disk = TempDir::new();
    let spare = Machine::empty(binary);
    spare.restore(&main.back_up(disk.path()), "").assert_code(0);
    spare.run("revoke admin").assert_code(3);
    post(&spare.start(""), BOB, "family", "only on the spare machine");
    main.run("revoke bob").assert_code(3);
    let backup = main.back_up(disk.path());

    let before = files(&spare.path(""));
    let stopped = spare.restore(disk.path(), "");
    for text in [
        "the backup has revoked bob",
        "this machine has revoked admin",
        "--keep-keys",
    ] {
        assert_says(&stopped, 1, text);
    }
    assert!(files(&spare.path("")) == before);

    assert_says(
        &spare.restore(&backup, "--keep-keys"),
        0,
        "messages that the backup lacks (1)",
    );
    assert_eq!(admitted(&spare), [false, true]);
    spare.restore(&backup, "--revive-keys").assert_code(0);
    assert_eq!(admitted(&spare), [true, false]);
}

fn a_date_alone_revives_no_key(binary: &Binary) {
    let (machine, _) = Machine::filled(binary);
    let disk = TempDir::new();
    let backup = machine.back_up(disk.path());
    fs::remove_file(machine.path("history.db-backups.json")).unwrap();
    fs::write(machine.path("keys"), format!("admin {ADMIN} read *")).unwrap();
    fs::File::open(machine.path("keys"))
        .unwrap()
        .set_modified(UNIX_EPOCH)
        .unwrap();
    assert_says(&machine.restore(&backup, ""), 1, "not certain");
}

fn the_backup_of_a_rehearsal_revives_no_deleted_key(binary: &Binary) {
    let (main, _) = Machine::filled(binary);
    let [disk, other_disk] = [(); 2].map(|()| TempDir::new());
    let spare = Machine::empty(binary);
    spare.restore(&main.back_up(disk.path()), "").assert_code(0);
    fs::write(main.path("keys"), format!("admin {ADMIN} read *")).unwrap();
    let keys = fs::File::open(main.path("keys")).unwrap();
    keys.set_modified(UNIX_EPOCH).unwrap();
    main.back_up(disk.path());
    let stopped = main.restore(&spare.back_up(other_disk.path()), "");
    assert_says(&stopped, 1, "another copy");
}

fn a_renamed_or_packed_backup_is_not_passed_over(binary: &Binary) {
    let (machine, _) = Machine::filled(binary);
    let disk = TempDir::new();
    machine.back_up(disk.path());
    post(&machine.start(""), BOB, "family", "three");
    let newest = machine.back_up(disk.path());

    let renamed = PathBuf::from(format!("{} 2", newest.display()));
    let doubled = newest.join(newest.file_name().unwrap());
    for (from, to) in [(&newest, &renamed), (&renamed, &doubled)] {
        fs::create_dir_all(to).unwrap();
        fs::rename(from, to).unwrap();
        let new = Machine::empty(binary);
        new.restore(disk.path(), "").assert_code(0);
        assert_eq!(texts(&new.start(""), BOB), ["one", "two", "three"]);
    }

    edit_manifest(&doubled, |manifest| manifest["format"] = 2.into());
    let refused = machine.restore(&doubled, "--allow-damage");
    assert_says(&refused, 1, "a newer version");
    assert!(!mentions(&refused, "damaged"));

    fs::remove_dir_all(&newest).unwrap();
    fs::write(newest.with_extension("zip"), "PK").unwrap();
    assert_says(&machine.restore(disk.path(), ""), 1, "unpacked");
}

fn a_manifest_installs_only_the_files_of_settings(binary: &Binary) {
    let disk = TempDir::new();
    let backup = Machine::filled(binary).0.back_up(disk.path());
    let new = Machine::empty(binary);
    edit_manifest(&backup, |manifest| {
        manifest["named"]["other"] = manifest["named"]["keys"].clone()
    });
    assert_says(
        &new.restore(&backup, ""),
        1,
        "don't match its setting other",
    );
    fs::write(
        backup.join("backup.json"),
        format!("[{}0]", "0,".repeat(3 << 20)),
    )
    .unwrap();
    assert_says(&new.restore(&backup, ""), 1, "at most 4 MiB");
}
