//! `mles --check-config` without other options: checks the file of `mles setup`, or the installed service with its
//! user, its variables and its options.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use mles_server::base::installation::unit::Unit;
use mles_server::base::installation::{SERVICE_CONFIG, owner, usual_config};
use mles_server::base::terminal::{exit_code, one_line, say};

use crate::serve;
use crate::shared::installation::Installation;

/// Returns `None` unless this is the service's program, and has no settings of its own to check.
pub(super) fn run() -> Option<ExitCode> {
    if !std::env::args_os().skip(1).eq(["--check-config"]) {
        return None;
    }
    if let Some(file) = own_file() {
        say(&format!(
            "note: checking the settings from mles setup, in '{}'",
            file.display()
        ));
        return Some(exit_code(Err(serve::execute_with(
            &file,
            ["--check-config".into()],
        ))));
    }
    if std::env::vars_os().any(|(name, _)| name.as_encoded_bytes().starts_with(b"MLES_")) {
        return None;
    }
    let Some(Service {
        unit,
        user,
        command,
    }) = own_service()
    else {
        note_unchecked_file();
        return None;
    };
    if !rustix::process::geteuid().is_root() {
        say("note: this checks only the defaults; to check the service, use sudo");
        return None;
    }
    say(&format!(
        "note: checking the service as the user {user}: {}",
        command.join(" ")
    ));
    Some(check(&unit, &user, &command).unwrap_or_else(|why| {
        say(&format!("error: can't check the service: {why}"));
        ExitCode::from(2)
    }))
}

/// The file of `mles setup`, unless it belongs to the service.
fn own_file() -> Option<PathBuf> {
    let installation = Installation::find(None, &|name| std::env::var_os(name)).ok()?;
    let file = installation.file().filter(|_| !installation.is_named)?;
    (file != Path::new(SERVICE_CONFIG)).then(|| file.to_owned())
}

struct Service {
    unit: Unit,
    user: String,
    command: Vec<String>,
}

/// The installed service, if it runs this program.
fn own_service() -> Option<Service> {
    let unit = Unit::read(Path::new("/"))?;
    let user = unit.words("User").pop()?;
    let command = unit.words("ExecStart");
    // Without an option, the check would start itself again.
    let [program, _, ..] = &command[..] else {
        return None;
    };
    let is_own = Path::new(program).canonicalize().ok()? == std::env::current_exe().ok()?;
    is_own.then_some(Service {
        unit,
        user,
        command,
    })
}

/// Other commands find the file of `mles setup` by themselves, but the server does not.
fn note_unchecked_file() {
    if let Some(file) = usual_config(&|name| std::env::var_os(name)).filter(|file| file.exists()) {
        let file = one_line(&file.to_string_lossy());
        say(&format!(
            "note: this checks only the defaults; to check your settings, add --config '{file}'"
        ));
    }
}

fn check(unit: &Unit, user: &str, command: &[String]) -> Result<ExitCode, String> {
    if command.iter().any(|word| word.contains('$')) {
        return Err("its command contains a variable: use mles restart --check".to_owned());
    }
    let ids =
        owner::account(user).ok_or_else(|| format!("the user {user} does not exist: create it"))?;
    let groups = Vec::from_iter(ids.groups.iter().map(u32::to_string));
    // The standard library can't set supplementary groups, which often give access to a certificate.
    let output = Command::new("setpriv")
        .args([
            "--reuid",
            user,
            "--regid",
            &groups[0],
            "--groups",
            &groups.join(","),
        ])
        .args(command)
        .arg("--check-config")
        .env_clear()
        .envs(unit.variables()?)
        .current_dir(
            unit.words("WorkingDirectory")
                .last()
                .map_or("/", String::as_str),
        )
        .output()
        .map_err(|error| format!("can't run setpriv, which is part of util-linux: {error}"))?;
    // A closed pipe is not an error.
    let _ = io::stdout().write_all(&output.stdout);
    let _ = io::stderr().write_all(&output.stderr);
    for word in String::from_utf8_lossy(&output.stdout).split([' ', ',']) {
        if let Some(setting) = unit.setting_that_hides(Path::new(word)) {
            say(&format!(
                "warning: {setting} hides '{word}' from the service: move it, for example to /srv"
            ));
        }
    }
    Ok(ExitCode::from(if output.status.success() { 0 } else { 2 }))
}
