//! Finds the server, saves it, and reports the result.

use std::io::{self, Write};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::ExitCode;

use super::Options;
use crate::backup::daily;
use crate::backup::save::{self, Destination, Saved};
use crate::cli::shared::installed::Installed;
use crate::cli::shared::key_file_location::SERVICE_CONFIG;
use crate::cli::shared::progress::with_progress;
use crate::cli::shared::server_location::SERVICE_DIRECTORY;
use crate::cli::shared::terminal::{one_line, say};
use crate::cli::shared::{arguments, key_file};
use crate::cli::{Arguments, Failure};
use crate::config::Settings;
use crate::config::inventory::{self, Inventory};
use crate::config::layer::Env;
use crate::control::{Client, Status};
use crate::protection::{INCOMPLETE, complete_until};

pub(in crate::cli) fn run(args: Arguments, env: Env<'_>) -> Result<ExitCode, Failure> {
    let options: Options = arguments::parse(args)?;
    let directory = &options.directory.clone();
    if options.daily {
        daily::run(directory)?;
        return Ok(ExitCode::SUCCESS);
    }
    let (inventory, status) = find(options, env)?;
    let saved = with_progress("Saving the settings", |progress| {
        let destination = Destination::open(directory, progress)
            .map_err(|error| save::explain(directory, &error))?;
        destination.save(None, &inventory, progress)
    });
    let Saved {
        made,
        history,
        recorded,
    } = saved.map_err(|why| format!("made no backup: {why}"))?;

    let _ = writeln!(io::stdout(), "{}", one_line(&made.folder.to_string_lossy()));
    match &history {
        Some(history) => say(&format!(
            "Saved and verified the backup ({}).",
            history.summary()
        )),
        None => say("Saved and verified the backup, without any messages."),
    }
    if let Some(history_file) = inventory.history_of_invited_replica() {
        if let Some(time) = time_of_copy(history_file) {
            say(&format!(
                "This is a backup of the main server. The last change of its settings and keys arrived at {time:.0}."
            ));
        }
        report_replica(&status);
    } else if let Some(file) = &inventory.config_file {
        say(&format!(
            "The server's settings come from '{}'.",
            file.display()
        ));
    }
    for item in left_out(&inventory) {
        say(&format!("The backup does not contain {item}."));
    }
    if made.shares_disk {
        say("The backup is on the server's own disk, so copy it to another disk or machine.");
    }
    let is_open = made
        .folder
        .metadata()
        .is_ok_and(|folder| folder.mode() & 0o077 != 0);
    let warnings = [
        is_open.then(|| {
            "this disk lets other users read the backup and its keys: mount it with uid=USER,umask=077"
                .to_owned()
        }),
        recorded
            .err()
            .map(|why| format!("mles status will not show this backup: {why}")),
        history.and_then(|history| history.warning()),
    ];
    for warning in warnings.iter().flatten() {
        say(&format!("warning: {warning}"));
    }
    for damage in &made.damage {
        say(&format!("error: the backup is incomplete: {damage}"));
    }
    Ok(key_file::status(made.damage.is_empty()))
}

/// A backup of a replica is only as complete as the replica was before it.
fn report_replica(status: &Status) {
    let archive = status.archive.as_ref();
    match archive.and_then(|archive| complete_until(&archive.copies)) {
        Some(until) => say(&format!("It contains all archived messages up to {until}.")),
        None => say(&format!("warning: {INCOMPLETE}")),
    }
    for problem in &status.problems {
        if problem.code.starts_with("settings_copy") || problem.code.starts_with("replica_") {
            say(&format!("warning: {}", problem.text));
        }
    }
}

fn time_of_copy(history_file: &Path) -> Option<jiff::Timestamp> {
    let copy = crate::invited::copy::path(history_file).metadata().ok()?;
    copy.modified().ok()?.try_into().ok()
}

/// Asks the running server, and reads the settings only if none runs. The status is then empty.
fn find(options: Options, env: Env<'_>) -> Result<(Inventory, Status), Failure> {
    if options.server.is_given() {
        return Ok(ask(&Client::find(&options.server.resolve(env))?)?);
    }
    let installed = Installed::find(options.config, env)?;
    if installed.service.is_some()
        && Path::new(SERVICE_DIRECTORY)
            .read_dir()
            .is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied)
    {
        return Err(
            "run this command with sudo, or choose a server of your own with --port or --config"
                .to_owned()
                .into(),
        );
    }
    let variables: Env<'_> = &|name| installed.variable(name, env);
    let file = Some(&*installed.config_file).filter(|file| installed.is_named || file.exists());
    let location = options.server.resolve_with(
        &Settings::read(inventory::arguments(file), variables)?.0,
        env,
    );
    let mut servers = Client::find_all(&location);
    if installed.is_named {
        let real = |path: &Path| path.canonicalize().ok();
        servers.retain(|server| {
            let config = server.status().ok().and_then(|status| status.config);
            config.is_some_and(|config| real(config.as_ref()) == real(&installed.config_file))
        });
    }
    match (&servers[..], file) {
        ([], None) => Err(
            "no server is running: start the server, or give its settings with --config FILE"
                .to_owned()
                .into(),
        ),
        ([], Some(_)) => {
            let settings = Settings::load(inventory::arguments(file), variables, &|_| Vec::new())?;
            Ok((settings.inventory, Status::default()))
        }
        ([server], Some(file)) if server.status()?.config.is_none() => {
            let file = file.display();
            Err(format!("the running server does not use '{file}': choose that server with --port, or give --config {file}").into())
        }
        ([server], _) => Ok(ask(server)?),
        _ => Ok(ask(&Client::find(&location)?)?),
    }
}

fn ask(server: &Client) -> Result<(Inventory, Status), String> {
    let inventory = server.inventory()?;
    let status = server.status().unwrap_or_default();
    for problem in &status.problems {
        if problem.code == "settings_changed" {
            say(
                "warning: the backup contains the settings in use, without the changes since the server's start",
            );
        } else if problem.severity == "error" {
            say(&format!(
                "warning: the server reports an error: {}",
                problem.text
            ));
        }
    }
    Ok((inventory, status))
}

fn left_out(inventory: &Inventory) -> Vec<String> {
    let website = inventory
        .path("wwwroot")
        .map(|root| format!("the website in '{}'", root.display()));
    let mut items = Vec::from_iter(website);
    for (key, item) in [
        ("backbone", "the shared database"),
        ("archive-server", "the archive of the archive server"),
    ] {
        items.extend(inventory.settings.contains(key).then(|| item.to_owned()));
    }
    if inventory.config_file.as_deref() == Some(Path::new(SERVICE_CONFIG)) {
        let others = [
            "/etc/systemd/system/mles.service.d",
            "/etc/mles/v1.env",
            "/etc/fail2ban/jail.d/mles.local",
        ];
        items.extend(
            others
                .iter()
                .filter(|path| Path::new(path).exists())
                .map(|path| format!("'{path}'")),
        );
    }
    items
}
