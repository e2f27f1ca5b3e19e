//! What `mles status` and the metrics say about replicas (`spec/replicas.md`).

use black_box::{Pair, Tool, wait_until};

use super::restores::Machine;
use super::status::problem_in;
use super::*;

black_box::pairs!(both_servers_name_what_the_replica_lacks);

black_box::shared!(
    a_replica_is_missed_until_it_is_removed,
    an_open_and_full_replica_causes_warnings_on_both_servers,
    full_archives_with_equal_limits_cause_no_warning,
    a_deletion_reaches_a_copy_that_only_the_replica_has_archived,
    an_ordinary_peer_does_not_count_as_protection,
    the_stored_list_of_replicas_survives_a_restore,
);

const OPTIONS: &str = "--keep 1y --metrics 127.0.0.1:0";

fn has_sample(server: &Server, sample: &str) -> bool {
    server
        .ask_metrics("GET /metrics")
        .text()
        .lines()
        .any(|line| line == sample)
}

fn copies(site: &Site, server: &Server) -> Value {
    site.status(server)["archive"]["copies"].take()
}

fn a_replica_is_missed_until_it_is_removed(binary: &Binary) {
    let [site, spare] = [binary; 2].map(Site::new);
    let config = site.folder.file("mles.toml", "");
    let start = || {
        site.launch(OPTIONS)
            .args(&["--config", &config])
            .below(&[])
            .start()
    };
    let follow = |main: &Server| {
        spare
            .launch(OPTIONS)
            .line("--replica")
            .below(&[main])
            .start()
    };
    let main = start();
    let replica = follow(&main);
    post(&main, BOB, "family", "one");
    let sent = column(&pages(&main, BOB, "family", ""), "time").remove(0);
    for (site, server, copy) in [(&site, &main, "there"), (&spare, &replica, "here")] {
        wait_until(
            "a confirmation",
            || copies(site, server),
            |copies| {
                copies[0][copy]["until"].as_str() > Some(&sent) && copies[0][copy]["backlog"] == 0
            },
        );
        until("no problems", || {
            has_sample(server, "mles_replica_problems 0")
        });
    }
    let name = copies(&site, &main)[0]["name"].as_str().unwrap().to_owned();
    let remove = |main: &Server| {
        let home = main.home().path().to_str().unwrap();
        let variables = [("XDG_DATA_HOME", home), ("MLES_CONFIG", &config)];
        Tool::start(binary, &["replica", "remove", &name], &variables).wait()
    };
    assert!(mentions(&remove(&main), "still connected"));
    let mistyped = ["replica", "remove", &name, "--config", "mlse.toml"];
    let refused = Tool::start(binary, &mistyped, &[]).wait();
    assert!(mentions(&refused, "does not exist"), "{refused:?}");
    until("the replica is remembered", || {
        is_on_disk(&site.folder.path().join("history.db-replicas.json"), &name)
    });

    main.stop().assert_code(0);
    spare.problem(&replica, "replica_away");
    assert!(
        spare
            .control(&replica, "status")
            .stdout
            .concat()
            .contains("our copy   has its whole archive up to")
    );
    replica.stop().assert_code(0);
    let main = start();
    assert!(site.problem(&main, "replica_away").contains(&name));
    assert!(has_sample(
        &main,
        &format!("mles_replica_linked{{name=\"{name}\"}} 0")
    ));
    assert!(has_sample(&main, "mles_replica_problems 1"));

    let replica = follow(&main);
    site.wait_for_end_of(&main, "replica_away");
    replica.stop().assert_code(0);
    site.problem(&main, "replica_away");
    assert!(mentions(&remove(&main), "Removed"));
    main.stop().assert_code(0);
    let main = start();
    wait_until(
        "the archive's figures",
        || copies(&site, &main),
        Value::is_array,
    );
    assert_eq!(copies(&site, &main), serde_json::json!([]));
}

fn both_servers_name_what_the_replica_lacks(pair: &Pair) {
    let [site, spare] = [&pair.0, &pair.1].map(Site::new);
    let main = site.launch(OPTIONS).below(&[]).start();
    let video = post(&main, BOB, "family", photo("video", 300_000));
    post(&main, BOB, "garden", "roses");
    post(&main, BOB, "meter", "17");
    let options = "--replica --keep family=1y --keep meter=7d --max-message 128KiB";
    let replica = spare.launch(options).below(&[&main]).start();
    for (site, server, copy) in [(&site, &main, "there"), (&spare, &replica, "here")] {
        let read = || copies(site, server)[0][copy].clone();
        wait_until("three lacks", read, |copy| copy["lacking"] == 3);
        assert_eq!(
            column(read()["examples"].as_array().unwrap(), "reason"),
            ["payload", "channel", "retention"]
        );
        let text = site.problem(server, "replica_lacking");
        for part in [
            &format!("{video} (300000 bytes) in 'family'"),
            "channel 'garden'",
            "older messages of 'meter'",
        ] {
            assert!(text.contains(part), "{text}");
        }
    }
    let name = &copies(&site, &main)[0]["name"];
    assert!(has_sample(
        &main,
        &format!("mles_replica_lacking_channels{{name={name},copy=\"there\"}} 3")
    ));
    main.stop().assert_code(0);
    spare.problem(&replica, "replica_away");
    assert!(
        spare
            .problem(&replica, "replica_lacking")
            .contains("'garden'")
    );
}

fn an_open_and_full_replica_causes_warnings_on_both_servers(binary: &Binary) {
    let [site, spare] = [binary; 2].map(Site::new);
    let main = site.launch(OPTIONS).below(&[]).start();
    let options = format!(
        "--replica --keep 1y --keep-bytes 1MiB --history-file {}",
        spare.file.display()
    );
    let replica = Launch::new(binary).line(&options).below(&[&main]).start();
    (0..3).for_each(|_| drop(post(&main, BOB, "family", photo("dog", 400_000))));
    for code in ["replica_open", "replica_full"] {
        assert!(site.problem(&main, code).starts_with("The replica"));
        assert!(spare.problem(&replica, code).starts_with("This server"));
    }

    let read = replica.get("/mles/family/messages?before=now");
    assert_eq!(read.status, 401, "{}", read.text());
    replica.stop().assert_code(0);
    let file = format!("--port 0 --history-file {}", spare.file.display());
    assert!(mentions(
        &Launch::new(binary).line(&file).run(),
        "stored behind keys"
    ));
}

fn full_archives_with_equal_limits_cause_no_warning(binary: &Binary) {
    let [site, spare] = [binary; 2].map(Site::new);
    let options = "--keep 1y --keep-bytes 1MiB";
    let main = site.launch(options).below(&[]).start();
    let replica = spare
        .launch(options)
        .line("--replica")
        .below(&[&main])
        .start();
    for _ in 0..3 {
        let id = post(&main, BOB, "family", photo("dog", 400_000));
        until("a copy", || {
            ask(&replica, BOB, &format!("GET family/messages/{id}")).status == 200
        });
    }
    wait_until(
        "two full archives",
        || copies(&site, &main),
        |copies| copies[0]["there"]["is_full"] == true && copies[0]["here"]["is_full"] == true,
    );
    assert!(problem_in(&site.status(&main), "replica_full").is_none());
}

fn an_ordinary_peer_does_not_count_as_protection(binary: &Binary) {
    let [site, other] = [binary; 2].map(Site::new);
    let main = site.launch(OPTIONS).below(&[]).start();
    let peer = other.launch(OPTIONS).below(&[&main]).start();
    super::replicas::wait_for_comparison(&site, &main);
    let copy = &copies(&site, &main)[0];
    assert!(copy["role"] == "peer" && copy["there"].is_null(), "{copy}");
    peer.stop().assert_code(0);
    until("the peer is forgotten", || {
        copies(&site, &main)[0].is_null()
    });
}

/// A wrong clock has dated the sample in 2100.
fn the_stored_list_of_replicas_survives_a_restore(binary: &Binary) {
    let machine = Machine::set_up(binary);
    let disk = TempDir::new();
    let file = machine.path("history.db-replicas.json");
    let status = || {
        let server = machine.start("");
        let read =
            || serde_json::from_str::<Value>(&machine.run("status --json").stdout[0]).unwrap();
        wait_until("the archive's figures", read, |status| {
            status["archive"].is_object()
        });
        let status = read();
        server.stop().assert_code(0);
        status
    };
    fs::write(&file, "{").unwrap();
    assert!(problem_in(&status(), "replica_record_failed").is_some());
    assert!(
        !machine
            .back_up(disk.path())
            .join("data/replicas.json")
            .exists()
    );

    fs::write(&file, include_str!("replicas-1.json")).unwrap();
    let backup = machine.back_up(disk.path());
    fs::remove_dir_all(machine.path("")).unwrap();
    machine
        .run(&format!("restore {}", backup.display()))
        .assert_code(0);
    let status = status();
    assert!(
        problem_in(&status, "replica_away")
            .unwrap()
            .contains("attic-0a1b2c")
    );
    assert_eq!(
        status["archive"]["copies"][0]["seen"],
        "2100-01-01T00:00:00.000000Z"
    );
}

/// V3.4
fn a_deletion_reaches_a_copy_that_only_the_replica_has_archived(binary: &Binary) {
    let [site, spare] = [binary; 2].map(Site::new);
    let options = "--keep forever --limit 5";
    let main = site.launch(options).below(&[]).start();
    let alone = spare.start(options);
    let upload = request(
        BOB,
        "POST family/upload?uid=bob\nMles-Token: k3v9Qm2xTz8LwPa7",
        b"secret",
    );
    let [id, _] = [&main, &alone].map(|server| {
        let answer: Value = serde_json::from_slice(&server.request(upload.clone()).body).unwrap();
        answer["id"].as_str().unwrap().to_owned()
    });
    (0..8).for_each(|_| drop(post(&alone, ALICE, "family", "later")));
    alone.stop().assert_code(0);
    let deleted = ask(&main, ADMIN, &format!("DELETE family/messages/{id}"));
    assert_eq!(deleted.status, 204);

    let replica = spare
        .launch(options)
        .line("--replica")
        .below(&[&main])
        .start();
    for server in [&main, &replica] {
        until("only the later messages remain", || {
            let mut payloads = column(&pages(server, ADMIN, "family", ""), "payload");
            payloads.retain(|payload| payload != "-");
            payloads == ["later"; 8]
        });
    }
}
