//! Links and the tree that they make, as the server sees to them that dials (peering.md, sections 2, 8 and 9).
//! What the server says goes up here, to the tester.

use super::*;

pub(crate) fn mutants() -> Vec<Mutant> {
    let others = [
        bridges::mutants(),
        pitfalls::started(),
        access::mutants(),
        feeds::with_rules(),
        push::with_service(),
    ]
    .concat();
    [
        runtimes(),
        choosing(),
        opening(),
        lower_end(),
        merging(),
        others,
    ]
    .concat()
}

/// Each trouble with a peer ends the server, and it is started again.
const RESTARTS: &str = r#"while :; do
    (sh -c 'echo $PPID'; RIGHT) 2>&1 | { read server; grep -qE 'link .* closed|WARN peer'; kill $server; }
done"#;

fn runtimes() -> Vec<Mutant> {
    const GIVES_UP: &str = "(sh -c 'echo $PPID'; RIGHT) 2>&1 | { read server; grep -q 'WARN peer'; kill -STOP $server; sleep 60; }";
    vec![
        run_wrong("never learns that a dial has failed", GIVES_UP).noticed_by("U1.2/closed-port"),
        run_wrong(
            "hangs in a dial",
            "(RIGHT) & sleep 8; kill -STOP $!; sleep 60",
        )
        .noticed_by("O1.8/mute-port O1.8/mute-after-tls"),
        mutant("has a fixed seed", || {
            link::rewrites(Up, Passing::is_handshake, |head, _| {
                head["uid"] = json!("7".repeat(32))
            })
        })
        .noticed_by("O1.2/new-uid-after-a-restart"),
    ]
}

fn choosing() -> Vec<Mutant> {
    vec![
        run_wrong(
            "goes through its peers from the last to the first",
            r#"MLES_PEER=$(echo "$MLES_PEER" | tr , '\n' | tac | paste -sd,); export MLES_PEER; RIGHT"#,
        )
        .noticed_by("U1.1/in-order"),
        run_wrong(
            "dials two peers at a time",
            r#"(MLES_PEER=${MLES_PEER#*,}; MLES_LISTEN=127.0.0.1:0; export MLES_PEER MLES_LISTEN; RIGHT) & RIGHT"#,
        )
        .noticed_by("U1.1/one-at-a-time"),
        run_wrong(
            "leaves a peer out",
            r#"MLES_PEER=${MLES_PEER%%,*},${MLES_PEER##*,}; export MLES_PEER; RIGHT"#,
        )
        .noticed_by("U1.2"),
        run_wrong("begins anew all the time", RESTARTS).noticed_by("U1.3"),
        // No link opens and the list is long, so each wait is the one between two peers.
        // A restart would be too slow on a busy machine.
        Mutant {
            command: r#"MLES_PEER=$(seq -s, -f "$MLES_PEER/%g" 12); export MLES_PEER; RIGHT"#,
            ..mutant("never doubles its backoff", || link::loses(Down, |_| true))
        }
        .noticed_by("U1.3/lost-soon U1.3/doubles-with-each-pass"),
        run_wrong("begins anew once", "(RIGHT) & sleep 2; kill $!; RIGHT").noticed_by("U1.4"),
run_wrong("reads its peers only once", r#"MLES_PEER=$(cat "$MLES_PEERS_FILE"); unset MLES_PEERS_FILE; RIGHT"#).noticed_by("U1.5"),
        run_wrong(
            "probes its peers in another order",
            r#"IFS=,; set -- $MLES_PEER; unset IFS; MLES_PEER="$1,$3,$2"; export MLES_PEER; RIGHT"#,
        )
        .noticed_by("G1.1/in-order"),
    ]
}

fn opening() -> Vec<Mutant> {
    vec![
        // The proxy accepts any certificate.
        run_wrong(
            "verifies no certificate",
            "MLES_PEER_CA=PROXY_CERTIFICATE; RIGHT",
        )
        .noticed_by("O1.12"),
        mutant("closes nothing", || never_closes(Up)).noticed_by("O1 G1.3 R1"),
        mutant("asks for neither a nonce nor a subprotocol", || {
            request(|request, _| {
                let without_nonce = request.clone().without("Mles-Nonce");
                *request = without_nonce.without("Sec-WebSocket-Protocol");
            })
        })
        .noticed_by("O1.1/dialer-nonce O1.1/dialer-is-a-client"),
        mutant("gives its clock in milliseconds, and no proof", || {
            link::rewrites(Up, Passing::is_handshake, |head, _| {
                head["ts"] = json!(number(head, "ts") / 1000);
                head["auth"] = json!("0");
            })
        })
        .noticed_by("O1.2/dialer-handshake O1.4/dialer-proves"),
        mutant("waits for the joins of the other end", || {
            link::loses(Up, |passing| passing.has("have"))
        })
        .noticed_by("O1.2/dialer-waits O1.3/dialer-is-the-lower-end R1.7/dialer-63-nodes"),
        mutant("has clients wait for an upstream before its reply", || {
            // It takes its own proxy for the upstream, which does not answer its joins.
            link::learns_nonces().and(link::filter(Up, |passing, wires| {
                if passing.is_handshake() {
                    let mut reply = passing.head.clone();
                    reply["uid"] = json!("00000000000000000000000000000001");
                    reply["channel"] = json!("mles");
                    link::prove(&mut reply, mles_conformance::PEER_KEY, wires);
                    say(Down, wires, &reply);
                }
                passing.is_handshake()
            }))
        })
        .noticed_by("W1.1"),
    ]
}

fn lower_end() -> Vec<Mutant> {
    vec![
        run_wrong("dials nobody", "unset MLES_PEER; RIGHT").noticed_by("U1.1/dials"),
        mutant("sends no messages upstream", || {
            link::loses(Up, Passing::is_message)
        })
        .noticed_by("S1.2/dialer-both-ways"),
        mutant("drops the messages of its upstream", || {
            link::loses(Down, Passing::is_message)
        })
        .noticed_by("S1.2/dialer-both-ways"),
        mutant("ignores the `have` of a reply", || empties_have(Down))
            .noticed_by("S1.3/dialer-only-what-it-lacks"),
        mutant("joins with an empty `have`", || empties_have(Up))
            .noticed_by("C1.4/dialer-after-a-loss"),
        mutant("assumes that a new upstream has its history", || {
            let notes = link::rewrites(Up, is_join, |head, wires| {
                wires.notes.value = head["have"].clone()
            });
            notes.and(link::rewrites(Down, is_join, |head, wires| {
                head["have"] = wires.notes.value.clone()
            }))
        })
        .noticed_by("C1.3/dialer-restores-history"),
        mutant("joins only channels that its own clients have used", || {
            link::loses(Up, |passing| passing.head["have"] == json!({}))
        })
        .noticed_by("C1.1/dialer-for-a-lower-end"),
        mutant("replays without waiting for its upstream", || {
            // The proxy answers each join at once, in the name of the upstream.
            let withholds = link::filter(Down, |passing, wires| {
                if passing.is_handshake() {
                    wires.notes.value = passing.head["uid"].clone();
                }
                !is_join(passing) && !passing.has("done")
            });
            withholds.and(link::rewrites(Up, is_join, |head, wires| {
                let uid = wires.notes.value.clone();
                say(Down, wires, &join(&uid, head, &head["have"]));
                say(Down, wires, &done(&uid, head));
            }))
        })
        .noticed_by("W1.1/dialer-waits-for-history W1.1/dialer-two-seconds"),
        mutant("ignores the path in a reply", || {
            link::rewrites(Down, Passing::is_handshake, |head, _| {
                head["path"] = json!([])
            })
        })
        .noticed_by("R1.2/dialer-path"),
        mutant("ignores a new path of its upstream", || {
            link::loses(Down, links::is_path)
        })
        .noticed_by("R1.4/dialer-new-path"),
    ]
}

/// Whether a frame is a join, or the reply to one.
fn is_join(passing: &Passing) -> bool {
    passing.has("have")
}

fn empties_have(to: Direction) -> Hooks {
    link::rewrites(to, is_join, |head, _| head["have"] = json!({}))
}

fn merging() -> Vec<Mutant> {
    vec![
        mutant("does not recognise a backbone", || {
            replaces(Down, "ffffffffffffffff", "eeeeeeeeeeeeeeee")
        })
        .noticed_by("G2"),
        mutant("dials every peer to stay", || {
            link::rewrites(Up, Passing::is_handshake, links::no_probe)
        })
        .noticed_by("G1.1/begins-soon"),
        mutant("does not look whether its root has changed", || {
            link::loses(Down, links::is_path)
        })
        .noticed_by("G1.1/anew-with-each-change G1.9"),
        mutant("merges again and again with the tree that it is in", || {
            link::rewrites(Down, Passing::is_handshake, |head, _| {
                head["path"] = json!([])
            })
        })
        .noticed_by("G1.10"),
        mutant("only probes", || {
            link::rewrites(Up, Passing::is_handshake, |head, _| {
                head["probe"] = json!(true)
            })
        })
        .noticed_by("G1.2"),
        mutant("has two upstreams", || {
            link::loses(Up, |passing| passing.has("turn"))
        })
        .noticed_by("G1.3/turns-the-old-link"),
        mutant("takes its turn for answered", || {
            let ignores = link::filter(Down, |passing, wires| {
                wires.notes.value = passing.head["uid"].clone();
                !passing.has("turn")
            });
            ignores.and(link::changes(Up, |passing, wires| {
                if passing.has("turn") {
                    let turn =
                        json!({"uid": wires.notes.value, "peer": true, "path": [], "turn": true});
                    say(Down, wires, &turn);
                }
            }))
        })
        .noticed_by("G1.6"),
    ]
}
