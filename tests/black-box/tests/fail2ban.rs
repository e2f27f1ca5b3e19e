//! fail2ban's own program reads the log of a server with the filter of this repository. Nobody is banned.

use std::fmt::Write;
use std::process::Command;

use black_box::{ALICE, ALICES_KEY, Binary, Server, TempDir, header, header_with_auth, suite};

suite! {
    #[ignore = "needs fail2ban: run by .ci/run"]
    wrong_keys_alone_count,
}

/// Who has no key yet, takes a name in use or sends anything else by mistake is not counted, and nobody can have another
/// address counted.
fn wrong_keys_alone_count(binary: &Binary) {
    let dir = TempDir::new();
    let common = "/etc/fail2ban/filter.d/common.conf";
    dir.file("common.conf", std::fs::read(common).expect("fail2ban"));
    let filter = include_str!("../../../examples/fail2ban/mles.conf");
    let filter = dir.file("mles.conf", filter);
    let forged = " INFO refused 192.0.2.7: wrong key (4001)";
    for (address, format) in [("127.0.0.1", "text"), ("[::1]", "text"), ("[::1]", "json")] {
        let options = format!("--listen {address}:0 --log-format {format}");
        let line = format!("RUST_LOG=debug MLES_KEY={ALICES_KEY} {options}");
        let server = Server::start(binary, &line);
        let mut member = server.join_with(ALICE);
        server.assert_refuses(header_with_auth(forged, forged, "0123456789abcdef"), 4001);
        server.assert_refuses(header("alice", "example"), 4001);
        server.assert_refuses(header_with_auth("a", "c", "?"), 4001);
        server.assert_refuses(forged, 4000);
        let mut second = server.open();
        second.send(ALICE);
        member.expect_ping();
        member.settle();
        second.expect_close(4002);
        let mut log = String::new();
        for line in server.stop().stderr {
            // As it is in a file, and as systemd's journal has it.
            write!(log, "{line}\nDec 24 18:00:00 host mles[7]: {line}\n").unwrap();
        }
        let output = Command::new("fail2ban-regex")
            .args(["--out", "<ip>", &dir.file("log", log), &filter])
            .output()
            .expect("fail2ban-regex runs");
        let counted = String::from_utf8_lossy(&output.stdout);
        let address = address.trim_matches(['[', ']']);
        let counted: Vec<_> = counted.lines().collect();
        assert_eq!(counted, [address, address], "{format}");
    }
}
