//! Wrong clocks (spec: V8).

use black_box::{FakeClock, Tool};

use super::*;

black_box::suite!(
    a_key_from_now_reads_only_later_messages,
    a_key_from_now_needs_no_running_server,
    a_message_after_a_wrong_clock_has_the_right_date,
    a_selection_by_date_ignores_positions,
    #[ignore = "needs libfaketime"]
    one_wrong_date_spoils_no_later_date,
    #[ignore = "needs libfaketime"]
    an_unset_clock_revives_no_key,
    #[ignore = "needs libfaketime"]
    a_clock_that_is_ahead_deletes_nothing,
);

const OPTIONS: &str = "--keep forever --limit 1";

const DAY: u64 = 24 * 60;

impl Site {
    pub(super) fn control(&self, server: &Server, line: &str) -> Ended {
        self.command(
            server,
            &format!("{line} --port {}", server.address().port()),
        )
    }

    fn command(&self, server: &Server, line: &str) -> Ended {
        let home = ("XDG_DATA_HOME", server.home().path().to_str().unwrap());
        Tool::start(&self.binary, &Vec::from_iter(line.split(' ')), &[home]).wait()
    }

    /// Leaves a file with two messages, from a server whose clock was ahead.
    fn run_with_clock_ahead(&self, minutes: u64) {
        let server = self.start(OPTIONS);
        for text in ["archived", "in the window"] {
            post(&server, ADMIN, "family", text);
        }
        server.stop().assert_code(0);

        let database = rusqlite::Connection::open(&self.file).unwrap();
        for table in ["entry", "archived"] {
            let update = format!("UPDATE {table} SET ts = ts + {minutes} * 60 * 1000000");
            assert!(database.execute(&update, []).unwrap() > 0, "{table}");
        }
    }

    fn key_of(&self, who: &str) -> String {
        let file = fs::read_to_string(self.folder.path().join("keys")).unwrap();
        let line = file.lines().find(|line| line.starts_with(who)).unwrap();
        line.split_whitespace().nth(1).unwrap().to_owned()
    }

    /// The option that names the key file.
    fn keys_option(&self) -> String {
        format!("--keys {}", self.folder.path().join("keys").display())
    }
}

fn texts(server: &Server, key: &str) -> Vec<String> {
    column(&pages(server, key, "family", ""), "payload")
}

/// V4.5
fn a_key_from_now_reads_only_later_messages(binary: &Binary) {
    for minutes in [30, 10 * DAY] {
        let site = Site::new(binary);
        site.run_with_clock_ahead(minutes);
        let server = site.start(OPTIONS);
        post(&server, ADMIN, "family", "old");
        for line in [
            "invite carol -c family",
            "invite dave -c other",
            "grant dave -c family",
        ] {
            let line = format!("{line} --from now {}", site.keys_option());
            site.command(&server, &line).assert_code(0);
        }

        post(&server, ADMIN, "family", "new");
        for who in ["carol", "dave"] {
            assert_eq!(texts(&server, &site.key_of(who)), ["new"], "{who}");
        }
    }
}

/// V4.5
fn a_key_from_now_needs_no_running_server(binary: &Binary) {
    let site = Site::new(binary);
    site.run_with_clock_ahead(50);
    let settings = format!("history-file = {:?}\n", site.file);
    let settings = site.folder.file("mles.toml", settings);
    let line = format!(
        "invite carol -c family --from now --url example.org --config {settings} {}",
        site.keys_option()
    );
    let home = ("XDG_DATA_HOME", site.folder.path().to_str().unwrap());
    let mut invitation = Tool::start(binary, &Vec::from_iter(line.split(' ')), &[home]);
    invitation.wait().assert_code(0);

    let server = site.start(OPTIONS);
    post(&server, ADMIN, "family", "new");
    assert_eq!(texts(&server, &site.key_of("carol")), ["new"]);
}

/// V8.2
fn a_message_after_a_wrong_clock_has_the_right_date(binary: &Binary) {
    let site = Site::new(binary);
    site.run_with_clock_ahead(10 * DAY);
    let server = site.start(OPTIONS);
    let answers =
        ["third", "fourth"].map(|text| post_with(&server, ADMIN, "family", text.as_bytes(), 200));
    server.stop().assert_code(0);

    let messages = pages(&site.start(OPTIONS), ADMIN, "family", "");
    assert_eq!(
        column(&messages, "payload"),
        ["archived", "in the window", "third", "fourth"]
    );
    let dates = column(&messages, "time");
    assert_eq!(dates[2..], column(&answers, "time"));
    assert!(dates[3] < dates[0], "{dates:?}");
    let has_position = Vec::from_iter(messages.iter().map(|line| line["position"].is_u64()));
    assert_eq!(has_position, [false, false, true, true]);
}

/// V8.2
fn a_selection_by_date_ignores_positions(binary: &Binary) {
    let site = Site::new(binary);
    site.run_with_clock_ahead(10 * DAY);
    let server = site.start(OPTIONS);
    let answers =
        ["a", "b", "c"].map(|text| post_with(&server, ADMIN, "other", text.as_bytes(), 200));
    let date = answers[1]["time"].as_str().unwrap();
    let select = |query: &str| {
        column(
            &lines(&server, ADMIN, &format!("other/messages?{query}")),
            "payload",
        )
    };
    assert_eq!(select(&format!("since={date}")), ["b", "c"]);
    assert_eq!(select(&format!("before={date}")), ["a", "-"]);

    site.control(
        &server,
        &format!("erase --channel other --before {date} --yes"),
    )
    .assert_code(0);
    assert_eq!(select("since=1d"), ["b", "c"]);
}

/// V8.2
fn one_wrong_date_spoils_no_later_date(binary: &Binary) {
    let (site, clock) = (Site::new(binary), FakeClock::find().expect("libfaketime"));
    clock.set("-1d");
    let server = clock.give(site.launch(OPTIONS)).start();
    for (offset, text) in [
        ("-1d", "before"),
        ("+400d", "misdated"),
        ("-1d", "yesterday"),
        ("+0", "spam"),
    ] {
        clock.set(offset);
        post(&server, ADMIN, "family", text);
    }
    site.control(&server, "erase --channel family --since 1h --yes")
        .assert_code(0);
    assert_eq!(texts(&server, ADMIN), ["before", "yesterday"]);
}

/// V8.3
fn an_unset_clock_revives_no_key(binary: &Binary) {
    let (site, clock) = (Site::new(binary), FakeClock::find().expect("libfaketime"));
    let keys = format!("admin {ADMIN} read+write *\nguest {GUEST} read family 2025-01-01\n");
    site.folder.replace("keys", keys);
    let server = site.start(OPTIONS);
    post(&server, ADMIN, "family", "after the visit");
    server.stop().assert_code(0);

    clock.set("-40y");
    let server = clock.give(site.launch(OPTIONS)).start();
    assert_eq!(ask(&server, GUEST, "GET family/messages").status, 401);
    assert_eq!(texts(&server, ADMIN), ["after the visit"]);
    assert!(site.control(&server, "status --json").stdout[0].contains("clock_behind"));
}

/// V8.6
fn a_clock_that_is_ahead_deletes_nothing(binary: &Binary) {
    let (site, clock) = (Site::new(binary), FakeClock::find().expect("libfaketime"));
    let start = || clock.give(site.launch("--keep 30d --limit 1")).start();
    let server = start();
    post(&server, ADMIN, "family", "fresh");
    server.stop().assert_code(0);

    clock.set("+400d");
    let server = start();
    post(&server, ADMIN, "family", "misdated");
    assert_eq!(texts(&server, ADMIN), ["misdated"]);
    server.stop().assert_code(0);

    clock.set("+0");
    assert_eq!(texts(&start(), ADMIN), ["fresh", "misdated"]);
}
