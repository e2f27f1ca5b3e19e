//! Puts the commit into the program's version, if it is built in a checkout of its repository.

use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    // Only that of the workspace: a repository in which somebody has unpacked the source knows nothing of it.
    let repository = Path::new("../../.git");
    let git = |args: &[&str]| {
        let mut command = Command::new("git");
        let output = command.arg("--git-dir").arg(repository).args(args).output();
        let output = output.ok().filter(|output| output.status.success())?;
        Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
    };
    let mut version = env!("CARGO_PKG_VERSION").to_owned();
    // Not `--short`, whose length depends on what else is in the repository.
    if let Some(commit) = git(&["rev-parse", "HEAD"])
        .as_ref()
        .and_then(|it| it.get(..9))
    {
        version += &format!(" ({commit})");
    }
    println!("cargo::rustc-env=VERSION_OF_BUILD={version}");
    // The first changes with each commit; the second is there where the first is not kept.
    for file in ["logs/HEAD", "HEAD"] {
        let path = git(&["rev-parse", "--git-path", file]);
        if let Some(path) = path.filter(|path| Path::new(path).exists()) {
            println!("cargo::rerun-if-changed={path}");
        }
    }
}
