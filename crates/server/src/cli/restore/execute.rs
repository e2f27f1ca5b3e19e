//! Stops the server, restores its files, and says how to continue.

use std::cell::Cell;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::{Command, ExitCode};

use rustix::process::geteuid;

use super::Options;
use crate::backup::restore::{self, Owner, Report, Restore, source};
use crate::backup::restore_journal;
use crate::cli::setup::installation::Installation;
use crate::cli::shared::installed::Installed;
use crate::cli::shared::progress::with_progress;
use crate::cli::shared::terminal::say;
use crate::cli::shared::{arguments, key_file};
use crate::cli::{Arguments, Failure};
use crate::config::inventory::{self, Inventory};
use crate::config::layer::Env;
use crate::config::{Exit, Settings};
use crate::control::{Client, Location};
use crate::history::file::lock::Lock;

pub(in crate::cli) fn run(args: Arguments, env: Env<'_>) -> Result<ExitCode, Failure> {
    let options: Options = arguments::parse(args)?;
    let installed = Installed::find(options.config.clone(), env)?;
    let config_file = &*installed.config_file;
    let variables: Env<'_> = &|name| installed.variable(name, env);
    let has_stopped = Cell::new(false);
    let report = replace_files(&options, &installed, variables, &has_stopped).map_err(|why| {
        match (restore_journal(config_file).exists(), has_stopped.get()) {
            (true, _) => format!("the restore is unfinished, so fix this error and repeat it: {why}"),
            (false, true) => format!("nothing was restored, and the server is stopped until you run 'sudo systemctl start mles': {why}"),
            (false, false) => format!("nothing was restored: {why}"),
        }
    })?;

    match &report.history {
        Some(history) => say(&format!("Restored the backup ({}).", history.summary())),
        None => say("Restored the backup, which contains no messages."),
    }
    for folder in &report.set_aside {
        say(&format!(
            "The previous files are in '{}', until you delete that folder.",
            folder.display()
        ));
    }
    report.notes.iter().for_each(|note| say(note));
    report
        .warnings
        .iter()
        .for_each(|warning| say(&format!("warning: {warning}")));
    report
        .damage
        .iter()
        .for_each(|damage| say(&format!("error: {damage}")));
    let can_start = check_settings(&installed);
    say(if can_start {
        "Start the server:"
    } else {
        "Correct the settings, and then start the server:"
    });
    say(&format!("    {}", start_command(config_file, variables)?));
    Ok(key_file::status(can_start && report.damage.is_empty()))
}

fn replace_files(
    options: &Options,
    installed: &Installed,
    env: Env<'_>,
    has_stopped: &Cell<bool>,
) -> Result<Report, String> {
    let config_file = &*installed.config_file;
    if installed.service.is_some() && !geteuid().is_root() {
        return Err(
            "run this command with sudo, or give --config FILE to restore a server of your own"
                .to_owned(),
        );
    }
    if config_file.is_dir() {
        return Err(format!(
            "--config: '{}' is a directory: give a name such as mles.toml",
            config_file.display()
        ));
    }
    let backup = source::find(&options.path)?;
    for folder in restore::finish_interrupted(config_file)? {
        say(&format!(
            "Finished an interrupted restore. The files from before it are in '{}'.",
            folder.display()
        ));
    }
    say(&format!("Restoring '{}'.", backup.display()));
    let mut current = Inventory::of_file(Some(config_file), env).map_err(|exit| exit.stderr)?;
    if installed.service.is_none() {
        // The server may start without this shell's MLES_KEY, and must not be open then.
        current.secrets.clear();
    }
    let data_directory = current
        .data_directory
        .as_deref()
        .ok_or("there is no data directory: set HOME or XDG_DATA_HOME")?;
    let other = data_directory.join("mles.toml");
    if installed.is_named
        && other.exists()
        && other.canonicalize().ok() != config_file.canonicalize().ok()
    {
        return Err(format!(
            "the certificates and push data in '{}' belong to another server: set XDG_DATA_HOME to a new directory",
            data_directory.display()
        ));
    }
    with_progress("Verifying the backup", |progress| {
        let restore = Restore {
            backup: &backup,
            config_file,
            data_directory,
            current: &current,
            env,
            owner: owner(installed, data_directory)?,
            revives_keys: options.revive_keys,
            revives_messages: options.revive_messages,
            accepts_damage: options.allow_damage,
            progress,
        };
        if installed.service.is_none() {
            require_no_server(&restore)?;
        }
        restore.run(&|| {
            // Even a service that is not running may be about to start again.
            if installed.service.is_some() {
                let stopped = Command::new("systemctl").args(["stop", "mles"]).output();
                has_stopped
                    .set(has_stopped.get() || stopped.is_ok_and(|output| output.status.success()));
            }
            require_no_server(&restore)
        })
    })
}

fn require_no_server(restore: &Restore<'_>) -> Result<(), String> {
    let usual = Location::Search {
        directories: vec![restore.data_directory.to_owned()],
        port: None,
    };
    let named = restore
        .current
        .path("control")
        .cloned()
        .map(Location::Socket);
    let servers = named.iter().chain([&usual]).flat_map(Client::find_all);
    if servers.count() > 0 || Lock::is_taken(&restore.history_file()) {
        return Err(format!(
            "a server is using '{}' or the history file: stop that server first",
            restore.data_directory.display()
        ));
    }
    Ok(())
}

/// The user of the service, or else the owner of the data directory, as in a container.
fn owner(installed: &Installed, data_directory: &Path) -> Result<Option<Owner>, String> {
    if !geteuid().is_root() {
        return Ok(None);
    }
    let Some(name) = installed
        .service
        .as_ref()
        .and_then(|service| service.user.as_deref())
    else {
        let directory = data_directory
            .ancestors()
            .find_map(|path| path.metadata().ok());
        return Ok(directory.map(|directory| Owner {
            user: directory.uid(),
            group: directory.gid(),
        }));
    };
    let number = |option| {
        let output = Command::new("id").args([option, name]).output().ok()?;
        String::from_utf8(output.stdout).ok()?.trim().parse().ok()
    };
    let (user, group) = number("-u")
        .zip(number("-g"))
        .ok_or_else(|| format!("the user {name} does not exist: finish the installation first"))?;
    Ok(Some(Owner { user, group }))
}

/// Prints what would keep the server from starting here, such as an address of the former machine.
fn check_settings(installed: &Installed) -> bool {
    let checked = std::env::current_exe().and_then(|program| {
        let mut command = Command::new(program);
        if installed.service.is_none() {
            command.arg("--config").arg(&installed.config_file);
        }
        command.arg("--check-config").output()
    });
    let checked =
        checked.inspect_err(|error| say(&format!("error: can't check the settings: {error}")));
    checked.is_ok_and(|output| {
        let problems = String::from_utf8_lossy(&output.stderr);
        problems
            .lines()
            .filter(|line| !line.starts_with("note: "))
            .for_each(say);
        output.status.success()
    })
}

/// A container publishes the port of the users' links, which the image's variables don't change.
fn start_command(config_file: &Path, env: Env<'_>) -> Result<String, Exit> {
    let read = |env| Settings::read(inventory::arguments(Some(config_file)), env);
    let (written, ..) = read(&|_| None)?;
    let listening = written.config.listen.addresses()[0];
    let page = written
        .public_url
        .unwrap_or_else(|| format!("https://{listening}"));
    Ok(Installation::of(config_file, env).start_command(config_file, &read(env)?.0, &page))
}
