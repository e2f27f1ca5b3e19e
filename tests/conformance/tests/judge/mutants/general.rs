//! Servers that are wrong in what many clauses are about: who is let in, who is closed, and with which code.

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("closes no session", || never_closes(Down)).noticed_by(CLOSED),
        mutant("refuses every header", || {
            closes(4000, "The header is not right.", |frame, _| {
                is_data(frame) && frame.fin
            })
        })
        .noticed_by(ACCEPTED),
        mutant("closes with a code of its own", || {
            on(Down, Opcode::CLOSE, |frame, _| {
                *frame = Frame::close(3999, &frame.as_close().reason)
            })
        })
        .noticed_by(CODED),
        mutant("has one status for every request", || {
            response(|response, _| *response = Response::refusal(418, ""))
        })
        .noticed_by(ANSWERED),
    ]
}

/// Where somebody is closed, or refused.
const CLOSED: &str = "\
    A1.3/end-left-out A1.4 A2.1 A2.2/wrong A2.4/wrong A2.5 A3.2 F1.1 F1.2 F1.4 F1.6 H1.1/binary \
    H1.1/binary-fragments H1.2 H1.3 H1.4 H1.5 H1.7 H1.8 H1.9 H1.10/auth-lone-surrogate H1.11 H1.12 H2.1 \
    H3.1/no-header H3.2 H4.2 H4.3 J1.3/newcomer-closed J1.4 J1.5/incumbent-closed J1.7/third-session J1.9 \
    K1.2/closed K1.4/closed-from-the-join M2.3/counts M4.2 M4.4 M4.5 O1.1 O1.2 O1.4 O1.5 O1.6/comes-again O1.7 \
    O1.8/nothing-comes O1.10 O1.11 R1.1/itself R1.7/65-nodes U1.6/silence X1.1 X1.3 X1.4 X1.9 X1.11 \
    X1.13/half-a-hello X1.14 X1.16";

/// Where a header is accepted.
const ACCEPTED: &str = "\
    A1.1 A1.3 A2.2/right A2.3 A2.4/right H1.1 H1.2/all-escapes H1.2/around H1.2/del-raw H1.2/pretty H1.2/spaced \
    H1.3/compact H1.3/escaped-name H1.3/order H1.5/auth H1.6 H1.7/depth-16-arrays H1.7/depth-16-mixed \
    H1.7/depth-16-objects H1.8/lone-surrogate-names H1.8/normalised-alike H1.8/same-name-elsewhere \
    H1.9/control-in-name H1.9/surrogate-pair H1.9/surrogate-pair-upper H1.9/unknown-nul H1.10 H2.1/size-4096 \
    H2.1/uid-longest H2.4 H4.1 M1.4 O1.2/longest O1.3/reply O1.4/either-case O1.4/leading-zeros R1.7/64-nodes";

/// Where it is the code that counts.
const CODED: &str = "\
    C1.8/only-in-place-of-the-reply F1.4/done-is-false F1.4/handshake-from-above F1.4/path-of-another-node \
    F1.4/path-of-names F1.4/reply-that-nobody-asked-for F1.4/turn-from-above F1.4/turn-is-a-number \
    F1.5/above-the-own-max G1.4/but-for-faults L2.5 L3.3 L3.9 M4.6/closed-with-4004 O1.9/64-links \
    O1.11/length-before-path R1.1/on-its-path R1.3 R1.7 S1.4/greatest W1.6 X1.1/1012-restart X1.1/4008-lagging \
    X1.3/4008-lagging X1.8";

/// Where a request gets an answer in HTTP.
const ANSWERED: &str = "\
    O1.1/nonce-in-the-response T1.5/upgrade T2.2 T2.5 T2.6 T2.7 X1.11/16-kib";
