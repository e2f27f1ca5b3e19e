//! Building the program under test.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{LazyLock, Mutex};

use crate::lock;

/// A server program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Binary {
    /// The name of its binary.
    pub name: &'static str,
}

/// The server on smol.
pub const SMOL: Binary = Binary { name: "mles" };

/// The server without async.
pub const STD: Binary = Binary { name: "mles-std" };

/// A program that contains the server, through `runtime_smol::host::Server`: an example, which is not shipped.
pub const EMBEDDED: Binary = Binary { name: "embedded" };

/// The programs of a network: its nodes are of the first and the second by turns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Pair(pub Binary, pub Binary);

impl Pair {
    /// The program of the node with this number.
    #[must_use]
    pub fn node(&self, number: usize) -> &Binary {
        match number % 2 {
            0 => &self.0,
            _ => &self.1,
        }
    }
}

impl Binary {
    /// Whether as many threads as `--threads` says serve all connections; else each has its own until it is a session.
    #[must_use]
    pub fn has_io_threads(&self) -> bool {
        *self == SMOL
    }

    /// Where the program is. The first call in a process has cargo build it, in the profile and the
    /// target directory of the running test, so that it is never older than its source.
    /// `BLACK_BOX_MLES` and `BLACK_BOX_MLES_STD` name other programs, such as packaged ones.
    #[must_use]
    pub fn path(&self) -> PathBuf {
        let other = match *self {
            SMOL => std::env::var_os("BLACK_BOX_MLES"),
            STD => std::env::var_os("BLACK_BOX_MLES_STD"),
            _ => None,
        };
        if let Some(path) = other {
            return path.into();
        }
        static BUILT: LazyLock<Mutex<HashMap<Binary, PathBuf>>> = LazyLock::new(Mutex::default);
        let mut built = lock(&BUILT);
        built.entry(*self).or_insert_with(|| self.build()).clone()
    }

    fn build(&self) -> PathBuf {
        let cargo = std::env::var_os("CARGO").unwrap_or_else(|| env!("CARGO").into());
        let mut command = Command::new(cargo);
        command
            .current_dir(env!("CARGO_MANIFEST_DIR"))
            // These options select the features of `cargo test --workspace`, so that nothing is compiled again.
            .args(["build", "--workspace", "--examples"])
            .args(
                (*self != EMBEDDED)
                    .then_some(["--bin", self.name])
                    .into_iter()
                    .flatten(),
            )
            .args(["--message-format", "json-render-diagnostics"])
            .args(place());
        // What cargo tells the test about its package is no business of the build: build scripts
        // that look at it would run again each time.
        for (name, _) in std::env::vars_os() {
            let text = name.to_string_lossy();
            let is_about = |kind| text.starts_with(&format!("CARGO_{kind}_"));
            if ["PKG", "MANIFEST", "BIN", "CRATE"].iter().any(is_about) {
                command.env_remove(&name);
            }
        }
        let output = command.output().expect("cargo runs");
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{command:?}: {errors}");
        let messages = String::from_utf8(output.stdout).unwrap();
        let executable = messages.lines().find_map(|line| self.executable(line));
        executable.unwrap_or_else(|| panic!("{command:?} names no executable: {messages}"))
    }

    /// The path in one of cargo's messages, if it is about this program.
    fn executable(&self, message: &str) -> Option<PathBuf> {
        let message: serde_json::Value = serde_json::from_str(message).ok()?;
        let target = message.get("target")?;
        let kind = target.get("kind")?.get(0)?;
        let is_it = target.get("name")? == self.name && (kind == "bin" || kind == "example");
        let path = message.get("executable")?.as_str()?;
        is_it.then(|| PathBuf::from(path))
    }
}

/// The options that have cargo build where, and how, the running test was built:
/// its path is `TARGET_DIR[/TRIPLE]/PROFILE/deps/NAME`.
fn place() -> Vec<String> {
    let test = std::env::current_exe().unwrap();
    let profile = test.parent().and_then(Path::parent).unwrap();
    let name = |path: &Path| path.file_name().unwrap().to_str().unwrap().to_owned();
    let mut options = vec!["--profile".to_owned()];
    options.push(match name(profile).as_str() {
        "debug" => "dev".to_owned(),
        other => other.to_owned(),
    });
    let mut target = profile.parent().unwrap();
    // Cargo keeps this file in the root of each target directory, whoever made that.
    if !target.join(".rustc_info.json").exists() {
        options.extend(["--target".to_owned(), name(target)]);
        target = target.parent().unwrap();
    }
    options.extend(["--target-dir".to_owned(), target.display().to_string()]);
    options
}
