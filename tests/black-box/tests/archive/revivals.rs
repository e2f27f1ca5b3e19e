//! `mles restore --revive-messages`, after a replica has repeated a deletion.

use super::replicas::wait_for_comparison;
use super::restores::Machine;
use super::*;

black_box::shared!(
    erased_messages_return_on_both_servers,
    a_resuming_session_gets_the_older_message_of_a_second_undo
);

fn contents(server: &Server) -> Vec<Value> {
    pages(server, ADMIN, "family", "")
}

fn erased_messages_return_on_both_servers(binary: &Binary) {
    let machine = Machine::set_up(binary);
    let site = Site::new(binary);
    let disk = TempDir::new();
    let start = || machine.launch(Launch::new(binary)).below(&[]).start();
    let follow = |main: &Server| {
        let replica = site.launch("--keep 1y --replica").below(&[main]).start();
        wait_for_comparison(&site, &replica);
        replica
    };

    let mut main = start();
    post(&main, BOB, "family", photo("cat", 50_000));
    let secret = post(&main, BOB, "family", "my PIN");
    let typo = post(&main, BOB, "family", "helo");
    post(&main, BOB, "family", format!("hello (corrects {typo})"));
    assert_eq!(
        ask(&main, ADMIN, &format!("DELETE family/messages/{secret}")).status,
        204
    );
    let untouched = post(&main, BOB, "garden", "roses");
    let original = contents(&main);
    let backup = machine.back_up(disk.path());
    let mut replica = follow(&main);

    // The second restore repeats the first. The third revives messages that were revived before.
    for erases in [true, false, true, false] {
        let former = column(&contents(&main), "id");
        let cursor = column(&lines(&main, ADMIN, "family,garden/feed?last=1"), "cursor")
            .pop()
            .unwrap();
        if erases {
            machine.run("erase --channel family --yes").assert_code(0);
            replica
                .log()
                .wait_for("a peer's deletions have removed 3 of");
        }
        replica.stop().assert_code(0);
        assert!(!mentions(&main.stop(), "a peer's deletions"));
        let restore = machine.run(&format!("restore {} --revive-messages", backup.display()));
        restore.assert_code(0);
        assert!(mentions(&restore, "Revived 3 of"), "{restore:?}");
        main = start();
        replica = follow(&main);

        assert_eq!(
            lines(&main, ADMIN, &format!("family,garden/feed?cursor={cursor}"))[0]["gap"],
            true
        );
        let revived = contents(&main);
        let ids = column(&revived, "id");
        assert_eq!(ids != former, erases);
        assert_eq!(
            column(&revived, "payload"),
            ["-", "helo", &format!("hello (corrects {})", ids[1])]
        );
        for (new, old) in revived.iter().zip(&original) {
            for field in ["time", "uid", "base64", "gap"] {
                assert_eq!(new[field], old[field], "{field}");
            }
        }
        until("the replica has the messages", || {
            contents(&replica) == revived
        });
        assert_eq!(
            column(&lines(&main, ADMIN, "family/messages?since=7d"), "id"),
            ids
        );
        assert_eq!(
            column(&pages(&main, ADMIN, "garden", ""), "id"),
            [&*untouched]
        );
        assert_eq!(
            ask(&main, ADMIN, &format!("GET family/messages/{typo}")).status,
            410
        );
    }
    // A backup verifies all rows and files.
    machine.back_up(disk.path());
}

fn a_resuming_session_gets_the_older_message_of_a_second_undo(binary: &Binary) {
    let machine = Machine::set_up(binary);
    let disk = TempDir::new();
    let keys = fs::read_to_string(machine.path("keys")).unwrap();
    fs::write(machine.path("keys"), keys + "guests - read family\n").unwrap();
    let server = machine.start("");
    let [older, newer, last] =
        ["older", "newer", "last"].map(|text| post(&server, BOB, "family", text));
    let backup = machine.back_up(disk.path());
    let delete_and_undo = |server: Server, id: &str| {
        assert_eq!(
            ask(&server, ADMIN, &format!("DELETE family/messages/{id}")).status,
            204
        );
        server.stop().assert_code(0);
        machine
            .run(&format!("restore {} --revive-messages", backup.display()))
            .assert_code(0);
        machine.start("")
    };

    let server = delete_and_undo(server, &newer);
    let revived = column(&contents(&server), "id").remove(1);
    let server = delete_and_undo(server, &older);
    let ids = column(&contents(&server), "id");
    assert_eq!(ids[1], revived);

    let mut session = server.open();
    let header = serde_json::json!({
        "uid": "bob", "channel": "family",  "entries": "r3v9Qm2xTz8LwPa7", "sent": 0,
        "start": 1, "since": format!("{last} {revived}"),
    });
    session.send(header.to_string());
    let [_token, _answer, first] = [(); 3].map(|()| session.recv().into_text().unwrap());
    assert!(first.ends_with("\nolder"), "{first}");

    let server = delete_and_undo(server, &older);
    assert_eq!(column(&contents(&server), "id"), ids);
}
