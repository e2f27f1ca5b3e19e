//! The setting `backup`, and backups in the status and the metrics.

use black_box::Signal;

use super::restores::Machine;
use super::*;

black_box::shared!(
    the_status_shows_a_manual_backup_or_its_absence,
    daily_backups_remove_only_their_own_and_notice_a_missing_disk,
);

#[track_caller]
fn assert_status(machine: &Machine, is_failing: bool, text: &str) {
    let status = machine.run("status");
    let has = |text: &str| status.stdout.iter().any(|line| line.contains(text));
    assert!(
        has(text) && has("warning: The daily backup") == is_failing,
        "{status:#?}"
    );
}

fn has_metric(server: &Server, sample: &str) -> bool {
    server
        .ask_metrics("GET /metrics")
        .text()
        .lines()
        .any(|line| line == sample)
}

fn the_status_shows_a_manual_backup_or_its_absence(binary: &Binary) {
    let (machine, disk) = (Machine::set_up(binary), TempDir::new());
    let server = machine.start("--metrics 127.0.0.1:0");
    assert_status(&machine, false, "Backup       none");
    assert!(has_metric(&server, "mles_backup_last_good_seconds 0"));
    let backup = machine.back_up(disk.path());
    assert_status(
        &machine,
        false,
        &format!("ago in {}, on the server's own disk", backup.display()),
    );
    assert!(!has_metric(&server, "mles_backup_last_good_seconds 0"));
}

fn daily_backups_remove_only_their_own_and_notice_a_missing_disk(binary: &Binary) {
    let (machine, disk) = (Machine::set_up(binary), TempDir::new());
    let directory = disk.path().join("backups");
    let server = machine.start(&format!(
        "--metrics 127.0.0.1:0 --backup {}",
        directory.display()
    ));
    let record = machine.path("history.db-backups.json");
    let next_day = |count, line| {
        let mut fields: Value = serde_json::from_slice(&fs::read(&record).unwrap()).unwrap();
        fields["last_daily"]["time"] =
            (fields["last_daily"]["time"].as_i64().unwrap() - 86_400).into();
        fs::write(&record, fields.to_string()).unwrap();
        server.signal(Signal::HUP);
        server.log().wait_for_count(count, line);
    };
    server.log().wait_for("saved the daily backup");
    let manual = machine.back_up(&directory);
    let foreign = directory.join("mles-2020-01-01-000000");
    fs::create_dir(&foreign).unwrap();
    for day in 2..=10 {
        next_day(day, "saved the daily backup");
    }
    // The first daily backup stays as a weekly one. The directory also contains its marker.
    assert_eq!(fs::read_dir(&directory).unwrap().count(), 7 + 1 + 2 + 1);
    assert!(manual.exists() && foreign.exists());
    let lines = machine.run("status").stdout;
    assert!(
        lines.iter().any(|line| line.ends_with("; daily")),
        "{lines:#?}"
    );
    machine.back_up(&disk.path().join("elsewhere"));
    let schedule = format!("; daily in {}", directory.display());
    assert_status(&machine, false, &schedule);

    let away = disk.path().join("away");
    fs::rename(&directory, &away).unwrap();
    fs::create_dir(&directory).unwrap();
    next_day(1, "seems not to be mounted");
    assert_status(&machine, true, "seems not to be mounted");
    assert!(has_metric(&server, "mles_backup_failing 1"));
    // This succeeds only if the directory is still empty.
    fs::rename(away, &directory).unwrap();
    next_day(11, "saved the daily backup");
    assert!(has_metric(&server, "mles_backup_failing 0"));

    fs::write(machine.path("push.json"), "{").unwrap();
    next_day(1, "is incomplete");
    assert_status(&machine, true, "push.json");
}
