//! Subjects that a command runs: clients, and servers that dial.

use std::cmp::Reverse;
use std::sync::{Arc, LazyLock, Mutex};
use std::time::Duration;

use black_box::{Binary, SMOL, STD, TempDir};
use mles_conformance::report::Status;
use mles_conformance::{Case, Limits, Program, Stop, Subject, run_one};

use crate::choice::{chosen, slice};
use crate::hooks::{Hooks, response};
use crate::mutants::{Mutant, clients, dialers, mutant, paired, run_wrong};
use crate::proxy::{Entry, Proxy};
use crate::turn::turn;
use crate::{
    Wrong, assert_none, at_a_time, cases_that, in_a_crowd, not_failed, not_passed, passed,
    until_right, until_said, wrong,
};

/// A kind of subject, and the cases about it.
pub(crate) struct Kind {
    is_about: fn(&Case) -> bool,
    /// The command that runs a right one.
    right: fn(&Binary) -> String,
    mutants: fn() -> Vec<Mutant>,
    /// Commands that do nothing, or connect and say nothing; `RIGHT` stands for the command that is right.
    silent: [&'static str; 2],
    subject: fn(Arc<Program>) -> Subject,
}

pub(crate) const CLIENTS: Kind = Kind {
    is_about: Case::is_about_clients,
    right: |binary| {
        let options = r#""$MLES_URL" --uid "$MLES_UID" --channel "$MLES_CHANNEL" --ca "$MLES_CA""#;
        format!("{} talk {options}", binary.path().display())
    },
    mutants: clients::mutants,
    silent: [
        "cat > /dev/null",
        "exec bash -c 'exec 3<>/dev/tcp/127.0.0.1/${MLES_URL##*:}; cat <&3'",
    ],
    subject: Subject::Client,
};

pub(crate) const DIALERS: Kind = Kind {
    is_about: Case::is_about_dialers,
    right: |binary| {
        let (files, program) = (FILES.path().display(), binary.path());
        let program = program.display();
        format!(r#"XDG_DATA_HOME="{files}/$$"; export XDG_DATA_HOME; exec {program}"#)
    },
    mutants: dialers::mutants,
    silent: [
        "(unset MLES_PEER MLES_PEERS_FILE MLES_BRIDGE; RIGHT) & wait",
        "(unset MLES_PEER MLES_PEERS_FILE MLES_BRIDGE; RIGHT) & exec bash -c 'exec 3<>/dev/tcp/127.0.0.1/${MLES_PEER##*:}; cat <&3'",
    ],
    subject: Subject::Dialer,
};

/// The certificates that servers make for themselves.
static FILES: LazyLock<TempDir> = LazyLock::new(TempDir::new);

/// The file with the certificate of the proxies.
static PROXY_CERTIFICATE: LazyLock<String> = LazyLock::new(|| {
    FILES.file("proxy.pem", mles_conformance::wire::certificate());
    FILES.path().join("proxy.pem").display().to_string()
});

#[test]
fn verdicts_on_clients_are_right() {
    CLIENTS.judge();
}

#[test]
fn verdicts_on_dialers_are_right() {
    DIALERS.judge();
}

/// Our waits vary by a quarter, so these speeds of the clock bring them close to both bounds of U1.3.
#[test]
#[ignore = "needs faketime"]
fn delays_near_the_bounds_pass() {
    let names = [
        "U1.3/doubles-with-each-pass",
        "U1.3/lost-soon",
        "U1.3/between-entries",
        "G1.1/in-order",
    ];
    for speed in ["1.45", "0.65"] {
        let library = "/usr/$LIB/faketime/libfaketimeMT.so.1";
        let command = format!("export LD_PRELOAD='{library}' FAKETIME='+0 x{speed}'; RIGHT").leak();
        let variant = run_wrong("has other delays", command);
        let subject = DIALERS.subject(STD, variant, Duration::from_secs(2));
        for case in cases_that(|case| names.contains(&&*case.name)) {
            let verdict = run_one(&subject, &case);
            assert_eq!(
                verdict.status(),
                Status::Pass,
                "{speed}: {:?}",
                verdict.result
            );
        }
    }
}

#[test]
fn bridges_are_optional() {
    let case = &cases_that(|case| case.name == "B1.1/header")[0];
    for command in [
        "unset MLES_BRIDGE; RIGHT",
        r#"[ -z "$MLES_BRIDGE" ] || exit 2; RIGHT"#,
    ] {
        let subject = DIALERS.subject(
            STD,
            run_wrong("has no bridges", command),
            Duration::from_secs(2),
        );
        let verdict = run_one(&subject, case);
        assert_eq!(verdict.status(), Status::Skip, "{:?}", verdict.result);
    }
}

#[test]
fn rules_are_judged_only_if_the_server_reads_them() {
    let plain = run_wrong("has one key", "unset MLES_KEYS; RIGHT");
    let case = &cases_that(|case| case.name == "A5.1/read-only")[0];
    let verdict = run_one(&DIALERS.subject(STD, plain, CALM), case);
    assert_eq!(verdict.status(), Status::Skip, "{:?}", verdict.result);
}

#[test]
fn a_client_that_starts_late_fails_no_case() {
    let late = run_wrong("starts late", "sleep 600; RIGHT");
    let subject = CLIENTS.subject(STD, late, Duration::from_millis(5));
    for case in cases_that(Case::is_about_clients) {
        assert_eq!(
            run_one(&subject, &case).status(),
            Status::Inconclusive,
            "{case:?}"
        );
    }
}

/// Whether a case is about entries in clients.
fn needs_entries(case: &Case) -> bool {
    case.is_about_clients()
        && (case.clause().document == "entries.md"
            || [
                "J2.6/client-changes-servers",
                "V1.5/client-start",
                "X2.4/client-too-large",
            ]
            .contains(&&*case.name))
}

/// Whether a case is about private channels in clients.
fn needs_secret(case: &Case) -> bool {
    case.is_about_clients()
        && (case.clause().document == "private.md" || case.clause_id() == "Y4.2")
}

/// Asserts that the client skips all these cases for one reason, which names the extension.
fn assert_lacks(client: Mutant, cases: &[Case], extension: &str) {
    let _turn = turn();
    let subject = CLIENTS.subject(STD, client, CALM);
    let first = run_one(&subject, &cases[0]).result;
    let start = format!("the client does not have {extension}");
    assert!(
        matches!(&first, Err(Stop::Skip(why)) if why.starts_with(&start)),
        "{first:?}"
    );
    assert_none(&at_a_time(4, &cases[1..], |case| {
        let verdict = run_one(&subject, case);
        (verdict.result != first).then(|| wrong(&verdict, client.what))
    }));
}

#[test]
fn entries_are_optional_for_clients() {
    let client = mutant("does not ask for entries", || {
        response(|response, _| *response = response.clone().without("Mles-Entries"))
    });
    assert_lacks(client, &cases_that(needs_entries), "entries");
}

#[test]
fn private_channels_are_optional_for_clients() {
    let cases = cases_that(needs_secret);
    let ignores = run_wrong("ignores the secret", "unset MLES_SECRET; RIGHT");
    assert_lacks(ignores, &cases, "private channels");
    let refuses = run_wrong("cannot encrypt", r#"[ -z "$MLES_SECRET" ] && RIGHT"#);
    assert_lacks(refuses, &cases[..1], "private channels");
}

/// A client of `spec/examples`. `PYTHON` names a Python that has `websockets`.
fn example(script: &str) -> Subject {
    let examples = concat!(env!("CARGO_MANIFEST_DIR"), "/../../spec/examples");
    let command = format!(r#"no_proxy=localhost "${{PYTHON:-python3}}" -B '{examples}/{script}'"#);
    let mut program = Program::new(&command);
    program.patience = CALM;
    Subject::Client(Arc::new(program))
}

#[test]
#[ignore = "needs Python's websockets: run by .ci/run deep"]
fn the_example_is_right_as_a_first_client() {
    let subject = example("first_client.py");
    let is_original = mles_conformance::cases::original::includes;
    let cases = cases_that(|case| case.is_about_clients() && is_original(case));
    assert_none(&at_a_time(2, &cases, |case| {
        not_passed(&until_right(|| run_one(&subject, case)), "first_client.py")
    }));
}

/// Asserts that an example passes every case, except that it skips those that it `lacks`.
fn assert_example_passes(script: &str, lacks: fn(&Case) -> bool) {
    let subject = example(script);
    let _turn = turn();
    assert_none(&at_a_time(8, &cases_that(Case::is_about_clients), |case| {
        if lacks(case) {
            let verdict = run_one(&subject, case);
            return (verdict.status() != Status::Skip).then(|| wrong(&verdict, script));
        }
        not_passed(&until_right(|| run_one(&subject, case)), script)
    }));
}

#[test]
#[ignore = "needs Python's websockets: run by .ci/run deep"]
fn the_example_is_right_as_a_client() {
    assert_example_passes("client.py", |it| needs_entries(it) || needs_secret(it));
}

#[test]
#[ignore = "needs Python's websockets: run by .ci/run deep"]
fn the_example_is_right_as_a_client_with_entries() {
    assert_example_passes("client_entries.py", needs_secret);
}

/// Whom a case is tried on.
#[derive(Clone, Copy)]
enum Whom {
    Right(Binary),
    Mutant(Mutant),
    Silent(&'static str),
}

impl Kind {
    /// The cases, each with its mutants.
    pub(crate) fn pairs(&self) -> Vec<(Case, Mutant)> {
        paired(cases_that(self.is_about), &(self.mutants)())
    }

    /// Our programs pass every case through a proxy that changes nothing; the mutants fail; silent subjects do not pass.
    fn judge(&self) {
        const TOGETHER: usize = 40;
        let mut trials = Vec::new();
        for case in chosen(cases_that(self.is_about), |case| (case, lasts(case))) {
            trials.extend([SMOL, STD].map(|binary| (case.clone(), Whom::Right(binary))));
        }
        for case in slice(cases_that(self.is_about), |case| (case, lasts(case))) {
            // The silent dialers are right towards clients.
            if case.is_about_clients() || case.needs_peers() {
                trials.extend(self.silent.map(|it| (case.clone(), Whom::Silent(it))));
            }
        }
        for (case, mutant) in slice(self.pairs(), |(case, _)| (case, lasts(case))) {
            trials.push((case, Whom::Mutant(mutant)));
        }
        // What lasts longest begins first.
        trials.sort_by_cached_key(|(case, _)| Reverse(lasts(case)));
        let _turn = turn();
        let wrong = in_a_crowd(TOGETHER, &trials, |(case, whom)| self.wrong(case, *whom));
        assert_none(&wrong);
    }

    fn wrong(&self, case: &Case, whom: Whom) -> Option<Wrong> {
        let run = |binary, mutant, patience| run_one(&self.subject(binary, mutant, patience), case);
        match whom {
            // The proxy would hide the certificate of the case.
            Whom::Right(binary) if ["T1.7", "O1.12"].contains(&case.clause_id()) => {
                let mut program = Program::new(&(self.right)(&binary));
                program.patience = CALM;
                not_passed(
                    &run_one(&(self.subject)(Arc::new(program)), case),
                    binary.name,
                )
            }
            Whom::Right(binary) => {
                let verdict = until_right(|| run(binary, mutant("is right", Hooks::default), CALM));
                not_passed(&verdict, binary.name)
            }
            Whom::Mutant(mutant) => {
                let verdict = until_said(|| run(STD, mutant, BRISK));
                not_failed(&verdict, &format!("who {}", mutant.what))
            }
            Whom::Silent(command) => {
                let silent = run_wrong("does nothing", command);
                passed(&run(STD, silent, Duration::from_millis(500)), command)
            }
        }
    }

    /// The mutant of this program, with its proxy between it and the tester.
    fn subject(&self, binary: Binary, mutant: Mutant, patience: Duration) -> Subject {
        let command = mutant
            .command
            .replace("PROXY_CERTIFICATE", &PROXY_CERTIFICATE);
        let mut program = Program::new(&command.replace("RIGHT", &(self.right)(&binary)));
        program.patience = patience;
        let proxies = Mutex::new(Vec::new());
        program.via = Some(Box::new(move |tester| {
            let proxy = Proxy::start(tester, Entry::default(), mutant.hooks);
            let address = proxy.addresses()[0];
            proxies.lock().unwrap().push(proxy);
            address
        }));
        (self.subject)(Arc::new(program))
    }
}

/// How long a case takes at least.
fn lasts(case: &Case) -> Duration {
    (case.lasts)(&Limits::default())
}

/// How long what has to happen at once may take: if it has to come, on a machine that may be busy, and if it is missed.
const CALM: Duration = Duration::from_secs(20);
const BRISK: Duration = Duration::from_secs(4);
