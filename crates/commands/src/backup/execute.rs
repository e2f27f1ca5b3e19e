//! Finds the server, saves it, and reports the result.

use std::io::{self, Write};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::ExitCode;

use mles_server::backup::save::{Destination, Saved};
use mles_server::backup::{daily, save, stall};
use mles_server::base::installation::{SERVICE_CONFIG, SERVICE_DIRECTORY, owner};
use mles_server::base::terminal::{one_line, say};
use mles_server::base::user::User;
use mles_server::base::variables::Env;
use mles_server::config::Exit;
use mles_server::config::inventory::Inventory;
use mles_server::operate::control::{Client, Status};
use mles_server::replicas::protection::{INCOMPLETE, complete_until};
use mles_server::settings::Settings;

use super::Options;
use crate::shared::installation::Installation;
use crate::shared::progress::with_progress;
use crate::shared::server_location::RunningServer;
use crate::shared::{Arguments, Failure, arguments, key_file};

pub(crate) fn run(args: Arguments, env: Env<'_>) -> Result<ExitCode, Failure> {
    let options: Options = arguments::parse(args)?;
    let directory = &options.directory.clone().or_else(|| {
        let found = Installation::find(options.config.clone(), env).ok()?;
        found.settings(env)?.backup
    });
    let missing = "give the directory for the backup, because the server has no setting backup";
    let directory = directory
        .as_ref()
        .ok_or_else(|| Exit::mistakes(&[missing.to_owned()]))?;
    if options.daily {
        daily::run(directory)?;
        return Ok(ExitCode::SUCCESS);
    }
    let Found {
        inventory,
        status,
        owner,
    } = find(options, env)?;
    let saved = with_progress("Saving the settings", |progress| {
        let _writer = owner.or_caller(directory).enter();
        let destination = Destination::open(directory, owner.clone(), progress)
            .map_err(|error| save::explain(directory, &error))?;
        User::CALLER.act(stall::exit_if_stalled)?;
        destination.save_once(&inventory, progress)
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
        if let Some(time) = mles_server::replicas::invited::copy::time(history_file) {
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
        made.is_temporary.then(|| "this backup vanishes with a restart: copy it to a disk".to_owned()),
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
    if !made.damage.is_empty()
        && let Some(cause) = owner::blame_settings(&owner)
    {
        say(&format!("note: {cause}"));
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

/// The server to save.
struct Found {
    inventory: Inventory,
    status: Status,
    /// The server chooses the paths of its inventory, so only its own user may open them.
    owner: User,
}

/// Asks the running server, and reads the settings only if none runs. The status is then empty.
fn find(options: Options, env: Env<'_>) -> Result<Found, Failure> {
    if options.server.is_given() {
        let server = RunningServer {
            config: options.config,
            location: options.server,
        };
        return Ok(ask(&Client::find(&server.resolve(env)?)?)?);
    }
    let installed = Installation::find(options.config, env)?.complete()?;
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
    let _reader = owner::of_settings(&installed.config_file)?.enter();
    let variables: Env<'_> = &|name| installed.variable(name, env);
    let file = installed.file();
    let location = options
        .server
        .resolve_with(&Settings::of_file(file, variables), env);
    let mut servers = Client::find_all(&location);
    if installed.is_named {
        servers.retain(|server| server.uses_file(&installed.config_file) == Ok(true));
    }
    match (&servers[..], file) {
        ([], None) => Err(
            "no server is running: start the server, or give its settings with --config FILE"
                .to_owned()
                .into(),
        ),
        ([], Some(file)) => {
            let settings = Settings::load(
                ["mles".into(), "--config".into(), file.into()].into_iter(),
                variables,
            )?;
            let data = settings.inventory.data_directory.as_deref();
            let owner = match data.filter(|_| User::current().is_root()) {
                Some(directory) => owner::of_path(directory)?,
                None => User::current(),
            };
            Ok(Found {
                inventory: settings.inventory,
                status: Status::default(),
                owner,
            })
        }
        ([server], Some(file)) if server.status()?.config.is_none() => {
            let file = file.display();
            Err(format!("the running server does not use '{file}': choose that server with --port, or give --config {file}").into())
        }
        ([server], _) => Ok(ask(server)?),
        _ => Ok(ask(&Client::find(&location)?)?),
    }
}

fn ask(server: &Client) -> Result<Found, String> {
    let owner = user_of(server)?;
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
    Ok(Found {
        inventory,
        status,
        owner,
    })
}

/// A user who can't reach its own socket runs with other mounts, as with systemd's `DynamicUser`.
/// Only root can read the files of such a server.
fn user_of(server: &Client) -> Result<User, String> {
    let socket = server.socket();
    let owner = owner::of_path(socket)?;
    match socket.symlink_metadata() {
        Ok(file) if owner.is_root() => Ok(owner::of_file(&file)?.or_caller(socket)),
        _ => Ok(owner),
    }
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
