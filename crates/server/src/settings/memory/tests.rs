use super::*;
use crate::config::Exit;

fn load(line: &str) -> Result<Settings, Exit> {
    let args = ["mles"].into_iter().chain(line.split_whitespace());
    Settings::load(args.map(Into::into), &|_| None)
}

/// M4.6, L3.10
#[test]
fn the_budgets_fit_and_hold_the_largest_message() {
    for memory in [64, 96, 256, 512, 4096] {
        for threads in [1, 4, 16] {
            let settings = load(&format!("--memory {memory}MiB --threads {threads}")).unwrap();
            let (config, budgets) = (&settings, settings.budgets.unwrap());
            assert!(budgets.incoming(0) >= 2 * config.max_message);
            let in_transit = (1 + threads) * budgets.incoming(0) as u64;
            let of_archive = budgets.backlog() + budgets.catch_ups() + budgets.responses();
            let sessions = u64::from(config.max_sessions.unwrap()) * SESSION;
            assert!(
                PROGRAM + in_transit + of_archive + sessions + config.history.bytes < memory * MIB
            );
        }
    }
}

#[test]
fn the_limit_of_the_package_allows_messages_of_the_default_size() {
    assert_eq!(
        load("--memory 512MiB --threads 2").unwrap().max_message,
        16 << 20
    );
}

#[test]
fn defaults_make_room_for_an_explicit_setting() {
    let [plain, tight] =
        ["", "--max-message 14MiB"].map(|line| load(&format!("--memory 256MiB {line}")).unwrap());
    assert_eq!(tight.max_message, 14 << 20);
    assert!(tight.history.bytes < plain.history.bytes);
}

#[test]
fn a_conflict_names_both_settings_and_a_limit_that_works() {
    for other in [
        "--max-message 16MiB",
        "--history-bytes 64MiB",
        "--max-sessions 9000",
        "--threads 64",
    ] {
        let error = load(&format!("--memory 96MiB {other}")).unwrap_err().stderr;
        assert!(
            error.contains("--memory: 96MiB") && error.contains(other),
            "{error}"
        );
        let (needed, _) = error
            .split_once("raise memory to ")
            .unwrap()
            .1
            .split_once(',')
            .unwrap();
        let settings = load(&format!("--memory {needed} {other}")).unwrap();
        // 96MiB alone allows 384.
        assert!(settings.max_sessions > Some(350), "{other}");
    }
}

#[test]
fn settings_that_squeeze_the_defaults_cause_a_warning() {
    let warnings = |line| load(line).unwrap().warnings.concat();
    assert!(
        warnings("--memory 512MiB --threads 2 --max-sessions 10000").contains("messages of 512KiB")
    );
    assert_eq!(
        warnings("--memory 2GiB --threads 2 --max-message 100MiB"),
        ""
    );
    assert_eq!(warnings("--memory 64MiB --threads 2"), "");
}

#[test]
fn a_wrong_value_is_reported_once() {
    let error = load("--memory 96MiB --max-message much")
        .unwrap_err()
        .stderr;
    assert_eq!(error.matches("--max-message").count(), 1, "{error}");
}

#[test]
fn budgets_above_the_control_group_cause_a_warning() {
    let warns = |line, limit| warning(&load(line).unwrap(), limit * MIB).is_some();
    assert!(warns("--threads 2", 400));
    assert!(!warns("--threads 2", 600));
    assert!(!warns("--memory 256MiB", 400));
    assert!(warns("--memory 512MiB", 400));
}

#[test]
fn a_lowered_message_limit_causes_a_warning_only_with_peers() {
    let warns = |line| !load(line).unwrap().warnings.is_empty();
    assert!(warns("--memory 96MiB --peer wss://example.org"));
    assert!(!warns(
        "--memory 96MiB --peer wss://example.org --max-message 1MiB"
    ));
    assert!(!warns("--memory 96MiB"));
}

#[test]
fn the_lowest_limit_of_either_version_of_cgroups_counts() {
    let limit = |groups: &str, files: &[(&str, &str)]| {
        group_limit_in(&|path| match path.strip_prefix("/sys/fs/cgroup/") {
            Some(path) => Some(format!(
                "{}\n",
                files.iter().find(|(name, _)| *name == path)?.1
            )),
            None => Some(groups.to_owned()),
        })
    };
    let service = [
        ("a/memory.max", "900"),
        ("a/b/memory.max", "max"),
        ("a/b/memory.high", "700"),
    ];
    assert_eq!(limit("0::/a/b\n", &service), Some(700));
    assert_eq!(limit("0::/a/c\n", &service), Some(900));
    let hybrid = "5:cpu,cpuacct:/\n4:memory:/docker/x\n0::/\n";
    for (file, expected) in [
        (("memory/docker/x/memory.limit_in_bytes", "500"), Some(500)),
        (("memory/memory.limit_in_bytes", "600"), Some(600)),
        (
            ("memory/memory.limit_in_bytes", "9223372036854771712"),
            None,
        ),
    ] {
        assert_eq!(limit(hybrid, &[file]), expected);
    }
}
