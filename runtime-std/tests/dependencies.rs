//! This package must not depend on an executor.

#![expect(clippy::unwrap_used, reason = "a test that can't go on fails")]

use std::process::Command;

/// The dependencies of a package.
fn tree(package: &str) -> Vec<String> {
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| env!("CARGO").into());
    let output = Command::new(cargo)
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .args(["tree", "--offline", "--locked", "--package", package])
        .args(["--edges", "normal,build", "--prefix", "none"])
        .output()
        .unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors}");
    let lines = String::from_utf8(output.stdout).unwrap();
    let name = |line: &str| line.split(' ').next().unwrap().to_owned();
    lines.lines().map(name).collect()
}

/// Executors, their reactors and helpers.
fn is_async(name: &str) -> bool {
    let prefixes = ["async-", "futures", "tokio", "smol"];
    let names = [
        "polling",
        "blocking",
        "event-listener",
        "embassy-executor",
        "pollster",
        "runtime-smol",
        "glommio",
        "monoio",
        "compio",
    ];
    names.contains(&name) || prefixes.iter().any(|prefix| name.starts_with(prefix))
}

/// What the ACME library has of them: types and timers, and no runtime. The server runs its futures on a thread.
const OF_ACME: [&str; 3] = ["async-trait", "futures-core", "tokio"];

#[test]
fn no_executor_in_the_tree() {
    let found: Vec<_> = tree("runtime-std")
        .into_iter()
        .filter(|name| is_async(name) && !OF_ACME.contains(&&**name))
        .collect();
    assert!(found.is_empty(), "{found:?}");
    // runtime-smol has some, which proves that the check works.
    let of_smol = tree("runtime-smol");
    for name in ["smol", "async-executor", "polling"] {
        assert!(of_smol.iter().any(|it| it == name), "{name}");
        assert!(is_async(name));
    }
}
