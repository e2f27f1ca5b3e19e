//! Wrong clocks, and `mles trust-clock` (spec: V8).

use black_box::{FakeClock, Tool};

use super::*;

black_box::suite!(
    a_trusted_clock_redates_messages_durably,
    trusting_the_clock_fails_if_the_disk_does,
    the_clock_is_not_trusted_while_the_file_lacks_messages,
    pages_are_refused_while_a_correction_cannot_be_stored,
    a_guest_gets_pages_only_after_the_clock_is_confirmed,
    a_key_from_now_reads_no_message_that_is_dated_ahead,
    no_key_starts_now_while_the_clock_is_in_doubt,
    #[ignore = "needs libfaketime"]
    one_wrong_date_spoils_no_later_date,
    #[ignore = "needs libfaketime"]
    an_unset_clock_cannot_be_trusted,
);

const OPTIONS: &str = "--keep forever --limit 1";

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

    fn reports_lag(&self, server: &Server) -> bool {
        self.control(server, "status --json").stdout[0].contains("clock_behind")
    }

    /// Starts on a file with two messages, from a server whose clock was ten and a half days ahead.
    fn start_after_wrong_clock(&self) -> Server {
        self.start_with_dates_ahead(252 * 60)
    }

    fn start_with_dates_ahead(&self, minutes: u64) -> Server {
        let server = self.start(OPTIONS);
        for text in ["archived", "in the window"] {
            post(&server, ADMIN, "family", text);
        }
        server.stop().assert_code(0);
        let database = rusqlite::Connection::open(&self.file).unwrap();
        for (table, column) in [("entry", "ts"), ("archived", "ts"), ("clock", "date")] {
            let update =
                format!("UPDATE {table} SET {column} = {column} + {minutes} * 60 * 1000000");
            assert!(database.execute(&update, []).unwrap() > 0, "{table}");
        }
        drop(database);
        self.start(OPTIONS)
    }

    /// Runs `mles invite` or `mles grant`.
    fn admit_from_now(&self, server: &Server, line: &str) -> Ended {
        let keys = self.folder.path().join("keys");
        let line = format!("{line} --from now --keys {}", keys.display());
        self.command(server, &line)
    }
}

/// V8.2, V8.4
fn a_trusted_clock_redates_messages_durably(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start_after_wrong_clock();
    server.wait_for_warning(&["251 h behind", "mles trust-clock"]);
    let unconfirmed = site.control(&server, "trust-clock");
    unconfirmed.assert_code(1);
    assert!(
        mentions(&unconfirmed, "days behind") && mentions(&unconfirmed, "add --yes"),
        "{unconfirmed:?}"
    );
    assert!(site.reports_lag(&server));

    let trust = |server: &Server| -> Value {
        let ended = site.control(server, "trust-clock --yes --json");
        ended.assert_code(0);
        serde_json::from_str(&ended.stdout[0]).unwrap()
    };
    assert_eq!(trust(&server)["changed"], true);
    drop(server);

    let server = site.start(OPTIONS);
    assert!(!site.reports_lag(&server));
    let repeated = trust(&server);
    assert_eq!(repeated["changed"], false);
    let messages = pages(&server, ADMIN, "family", "");
    assert_eq!(column(&messages, "payload"), ["archived", "in the window"]);
    assert!(
        messages[1]["time"].as_str() < repeated["clock"].as_str(),
        "{messages:?}"
    );
}

/// Makes the disk fail when nothing waits for it. Returns the id of the last message.
fn fail_after_a_message(server: &Server) -> String {
    let id = post(server, ADMIN, "family", "stored");
    // A reader makes the server finish its batch.
    pages(server, ADMIN, "family", "");
    server.fail_writes();
    id
}

fn trusting_the_clock_fails_if_the_disk_does(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start_after_wrong_clock();
    fail_after_a_message(&server);
    let ended = site.control(&server, "trust-clock --yes");
    ended.assert_code(1);
    assert!(mentions(&ended, "a restart can undo"), "{ended:?}");
}

fn the_clock_is_not_trusted_while_the_file_lacks_messages(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start_after_wrong_clock();
    server.fail_writes();
    post(&server, ADMIN, "family", "unstored");

    let ended = site.control(&server, "trust-clock --yes");
    ended.assert_code(1);
    assert!(mentions(&ended, "nothing was changed"), "{ended:?}");
    assert!(site.reports_lag(&server));
    let messages = pages(&server, ADMIN, "family", "last=1");
    assert_eq!(
        column(&messages, "payload"),
        ["archived", "in the window", "unstored"]
    );
}

/// V6.1
fn pages_are_refused_while_a_correction_cannot_be_stored(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start_after_wrong_clock();
    let id = fail_after_a_message(&server);

    site.control(&server, "trust-clock --yes").assert_code(1);
    for before in [&id, "now"] {
        let response = ask(
            &server,
            ADMIN,
            &format!("GET family/messages?before={before}"),
        );
        assert_eq!(response.status, 503, "{}", response.text());
    }
    server.wait_for_warning(&["dates in the future"]);
    post(&server, ADMIN, "other", "with a right date");
    let messages = pages(&server, ADMIN, "other", "last=1");
    assert_eq!(column(&messages, "payload"), ["with a right date"]);
}

/// V6.1, V8.3
fn a_guest_gets_pages_only_after_the_clock_is_confirmed(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start_after_wrong_clock();
    let response = ask(&server, GUEST, "GET family/messages?before=now");
    assert_eq!(response.status, 503, "{}", response.text());
    assert!(response.text().contains("clock may be wrong"));

    site.control(&server, "trust-clock --yes").assert_code(0);
    post(&server, ADMIN, "family", "new");
    let messages = pages(&server, GUEST, "family", "");
    assert_eq!(column(&messages, "payload"), ["new"]);
}

/// V4.5: the server tolerates dates that are less than an hour ahead.
fn a_key_from_now_reads_no_message_that_is_dated_ahead(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start_with_dates_ahead(30);
    let lines = [
        "invite carol -c family",
        "invite dave -c other",
        "grant dave -c family",
    ];
    for line in lines {
        let ended = site.admit_from_now(&server, line);
        ended.assert_code(0);
        assert!(mentions(&ended, "no messages until"), "{ended:?}");
    }

    post(&server, ADMIN, "family", "new");
    let file = fs::read_to_string(site.folder.path().join("keys")).unwrap();
    for who in ["carol", "dave"] {
        let line = file.lines().find(|line| line.starts_with(who)).unwrap();
        let key = line.split_whitespace().nth(1).unwrap();
        let messages = pages(&server, key, "family", "");
        assert_eq!(column(&messages, "payload"), ["new"], "{who}");
    }
}

fn no_key_starts_now_while_the_clock_is_in_doubt(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start_after_wrong_clock();
    let keys = site.folder.path().join("keys");
    let before = fs::read(&keys).unwrap();
    let run = |line| site.admit_from_now(&server, line);
    for command in ["invite carol -c family", "grant guest -c other"] {
        let refused = run(command);
        refused.assert_code(1);
        assert!(mentions(&refused, "mles trust-clock"), "{refused:?}");
    }
    assert_eq!(fs::read(&keys).unwrap(), before);

    site.control(&server, "trust-clock --yes").assert_code(0);
    run("invite carol -c family").assert_code(0);
}

/// V8.3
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
    assert_eq!(
        column(&pages(&server, ADMIN, "family", ""), "payload"),
        ["before", "misdated", "yesterday"]
    );
}

/// V8.3
fn an_unset_clock_cannot_be_trusted(binary: &Binary) {
    let (site, clock) = (Site::new(binary), FakeClock::find().expect("libfaketime"));
    let server = clock.give(site.launch(OPTIONS)).start();
    post(&server, ADMIN, "family", "before");
    clock.set("-40y");
    let ended = site.control(&server, "trust-clock --yes");
    ended.assert_code(1);
    assert!(mentions(&ended, "before 2020"), "{ended:?}");
    assert!(site.reports_lag(&server));
}
