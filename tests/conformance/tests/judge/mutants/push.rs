//! Servers whose key for notifications is wrong.

use super::*;
use crate::hooks::http::{answers, omits_field};

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("pads its key", || {
            answers(|_, response| {
                let padded = format!("{}=", response.text().trim());
                *response = Response::new(200).saying(&padded);
            })
        })
        .noticed_by("N1.5"),
        mutant("does not name its push services", || {
            omits_field("Mles-Push-Services")
        })
        .noticed_by("N1.6"),
    ]
}

/// For a server that the tester starts with a push service.
pub(super) fn with_service() -> Vec<Mutant> {
    vec![
        run_wrong(
            "subscribes a write-only key",
            r#"sed -i 's/ write / read+write /' "$MLES_KEYS"; RIGHT"#,
        )
        .noticed_by("N1.1"),
        mutant("takes any `for` for `all`", || {
            replaces(Up, r#""some""#, r#""all""#)
        })
        .noticed_by("N1.2"),
        mutant("knows a service by its port", || {
            replaces(Up, "127.0.0.1", "localhost")
        })
        .noticed_by("N1.3/unknown-host"),
        mutant("follows a redirect", || {
            answers(|request, response| {
                if response.status == 307 {
                    std::net::TcpStream::connect(request.all("Host").next().unwrap()).unwrap();
                }
            })
        })
        .noticed_by("N1.3/redirect"),
        mutant("ignores status 410", || http::changes_status(410, 201)).noticed_by("N3.3"),
        mutant("announces the field `push`", || {
            replaces(
                Down,
                r#"{"uid":"alice""#,
                r#"{"push":{"endpoint":""},"uid":"alice""#,
            )
        })
        .noticed_by("N1.4"),
        mutant("notifies a device that is present", || {
            changes(Down, |frame, wires| {
                if wires.uid == "alice" && is_text(frame, "end") {
                    wires.end(Up);
                }
            })
        })
        .noticed_by("N2.1"),
        mutant("notifies of each message", || {
            replaces(Up, "two", "two (priority high)")
        })
        .noticed_by("N2.2"),
        mutant("counts a sent message as seen", || {
            changes(Down, |frame, wires| {
                if is_text(frame, "one") {
                    wires.send(Up, Frame::pong(""));
                }
            })
        })
        .noticed_by("N2.3"),
        mutant("knows no titles", || replaces(Up, "**", "")).noticed_by("N2.4"),
        mutant("knows no priorities", || replaces(Up, "(priority", "(")).noticed_by("N2.6 N2.7"),
        mutant("ignores `only`", || {
            replaces(Up, r#""only""#, r#""ignored""#)
        })
        .noticed_by("N2.8"),
        mutant("never unsubscribes", || {
            replaces(Up, r#""none""#, r#""ignored""#)
        })
        .noticed_by("N3.1"),
        mutant("forgets the key of a subscription", || {
            on_header(|frame, wires| {
                if wires.uid == "alice" {
                    let mut header = parsed(frame);
                    let auth = mles_conformance::hash(&[
                        "alice",
                        &wires.channel,
                        "member-0123456789abcdef",
                    ]);
                    header["auth"] = json!(format!("{auth:016x}"));
                    *frame = Frame::text(header.to_string());
                }
            })
        })
        .noticed_by("N3.2"),
        mutant("leaves a channel that has only a subscription", || {
            link::loses(Up, |frame| frame.is_message())
        })
        .noticed_by("N4.1"),
        mutant("ignores tags", || replaces(Up, r#""sent""#, r#""ignored""#)).noticed_by("N4.2"),
        mutant("ignores `seen`", || {
            replaces(Up, r#""seen""#, r#""ignored""#)
        })
        .noticed_by("Y2.2"),
    ]
}
