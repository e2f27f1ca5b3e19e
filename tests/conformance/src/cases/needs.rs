//! Which cases say nothing of a server that fails another one, so that they need not be tried.

use super::Case;

/// A case, and those that get no further than it does.
pub const NEEDS: &[(&str, &str)] = &[
    (
        "J1.2/ping-at-once",
        "J1.2 J1.3 J1.4 J1.5 J1.6 J1.7 J1.10 H2.2 H2.3/behind-the-wait H2.3/not-before-the-join \
         H2.3/no-pong-before-the-join X1.1/4002-taken X1.2/4002-taken X1.3/4002-taken",
    ),
    (
        "L2.2/others-on-the-channel",
        "L2.1 L2.2 L2.4 L2.5 L2.6 L2.7 L3.1 L3.2 L3.3 L3.4 L3.5 J1.9 J2.3/behind-a-long-replay J2.4 \
         L3.6/live-messages-wait-behind-it X1.1/4008-lagging X1.2/4008-lagging X1.3/4008-lagging X1.5/ahead-of-the-outbox",
    ),
    (
        "L3.1/has-a-bound",
        "L2.4 L2.5 L2.6 L2.7/prefix-of-live-messages L2.7/prefix-of-replay-and-live-messages L3.3 L3.4 \
         X1.1/4008-lagging X1.2/4008-lagging X1.3/4008-lagging",
    ),
    // These cases turn a link to become the server's upstream.
    (
        "G1.5/answers",
        "C1.1/for-a-client C1.1/for-a-lower-end C1.2 C1.3/history C1.3/interest-first C1.3/left-when-synchronised \
         C1.4/highest-seq-of-each-origin C1.5/ignored-before-it C1.5/silent-before-it C1.7/synchronised-first \
         C1.7/sent-first C1.8/refused-is-not-joined C1.8/counts-as-synchronised C1.8/tried-again \
         F1.4/done-of-a-channel-left S3.1/behind-the-upstreams S3.1/upstream-refuses S3.2 W1.1/gets-the-upstreams-history \
         W1.1/nothing-meanwhile W1.1/heard-meanwhile W1.1/two-seconds W1.2 W1.3 W1.4 W1.5 W1.6 E3.1/during-the-wait \
         R1.1/on-its-path R1.2/behind-its-upstreams R1.2/ring R1.3/greatest-cuts R1.3/others-do-not \
         R1.4/told-to-lower-ends R1.5 R1.6 G1.4 G1.5 G1.7 G1.8",
    ),
];

/// Whether there are cases that need this one.
#[must_use]
pub fn is_needed(case: &Case) -> bool {
    NEEDS.iter().any(|(needed, _)| case.name == *needed)
}

/// What a case needs, in the order of the table.
pub fn needed_by(case: &Case) -> impl Iterator<Item = &'static str> {
    let found = NEEDS.iter().filter(|(needed, cases)| {
        let mut cases = cases.split_whitespace();
        case.name != *needed && cases.any(|which| case.is_named_by(which))
    });
    found.map(|(needed, _)| *needed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_sides_are_cases() {
        let all = crate::cases::all();
        for (needed, cases) in NEEDS {
            assert!(
                all.iter().any(|case| case.name == *needed),
                "{needed} is no case"
            );
            for which in cases.split_whitespace() {
                assert!(
                    all.iter().any(|case| case.is_named_by(which)),
                    "{which} is no case"
                );
            }
        }
    }
}
