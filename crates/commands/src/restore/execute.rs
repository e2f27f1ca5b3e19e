//! Stops the server, restores its files, and says how to continue.

use std::cell::Cell;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, ExitCode};

use mles_server::backup::restore_journal;
use mles_server::base::installation::hint::shell_word;
use mles_server::base::installation::{data_directory, hint, owner};
use mles_server::base::terminal::say;
use mles_server::base::user::User;
use mles_server::base::variables::Env;
use mles_server::history::file::lock::Lock;
use mles_server::operate::control::{Client, Location};
use mles_server::settings::Settings;

use super::Options;
use crate::restore::replace;
use crate::restore::replace::{Choice, Keys, Report, Restore, Stop, newest};
use crate::shared::installation::{Installation, Launcher};
use crate::shared::progress::with_progress;
use crate::shared::{Arguments, Failure, arguments, key_file};

const NO_DIRECTORY: &str = "there is no data directory: set HOME or XDG_DATA_HOME";

pub(crate) fn run(args: Arguments, env: Env<'_>) -> Result<ExitCode, Failure> {
    let options: Options = arguments::parse(args)?;
    let installed = Installation::find(options.config.clone(), env)?.complete()?;
    let config_file = &*installed.config_file;
    let variables: Env<'_> = &|name| installed.variable(name, env);
    let failed = |why| format!("nothing was restored: {why}");
    let _owner = owner(&installed, variables).map_err(failed)?.enter();
    let has_stopped = Cell::new(false);
    let report = match replace_files(&options, &installed, variables, &has_stopped) {
        Ok(report) => report,
        Err(Stop { why, choices }) => {
            let why = match (restore_journal(config_file).exists(), has_stopped.get()) {
                (true, _) => {
                    format!("the restore is unfinished, so fix this error and repeat it: {why}")
                }
                (false, true) => format!(
                    "nothing was restored, and the server is stopped until you run 'sudo systemctl start mles': {why}"
                ),
                (false, false) => failed(why),
            };
            say(&format!("error: {why}"));
            choices.iter().for_each(|choice| offer(choice, &options));
            return Ok(ExitCode::FAILURE);
        }
    };

    match &report.history {
        Some(history) => say(&format!("Restored the backup ({}).", history.summary())),
        None if options.take_over => {
            say("Installed the main server's settings and keys, and kept the archive.")
        }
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
    say(&format!("    {}", start_command(config_file, variables)));
    Ok(key_file::status(can_start && report.damage.is_empty()))
}

fn replace_files(
    options: &Options,
    installed: &Installation,
    env: Env<'_>,
    has_stopped: &Cell<bool>,
) -> Result<Report, Stop> {
    let config_file = &*installed.config_file;
    if config_file.is_dir() {
        return Err(format!(
            "--config: '{}' is a directory: give a name such as mles.toml",
            config_file.display()
        )
        .into());
    }
    let owner = User::current();
    let installer = &owner.or_caller(&config_file.with_file_name(""));
    let backup = options
        .path
        .as_ref()
        .map(|path| newest::find(&owner.resolve(path).path))
        .transpose()?;
    let finished = replace::finish_interrupted(config_file, installer)?;
    for folder in &finished {
        say(&format!(
            "Finished an interrupted restore. The files from before it are in '{}'.",
            folder.display()
        ));
    }
    match &backup {
        Some(backup) => say(&format!("Restoring '{}'.", backup.display())),
        None if !finished.is_empty() => return Ok(Report::default()),
        None => {}
    }

    let mut current = owner
        .or_caller(config_file)
        .act(|| Settings::of_file(Some(config_file), env).inventory);
    if installed.service.is_none() {
        // The server may start without this shell's MLES_KEY, and must not be open then.
        current.secrets.clear();
    }
    let data_directory = current
        .data_directory
        .as_deref()
        .ok_or(NO_DIRECTORY.to_owned())?;
    let other = data_directory.join("mles.toml");
    if installed.is_named
        && other.exists()
        && other.canonicalize().ok() != config_file.canonicalize().ok()
    {
        return Err(format!(
            "the certificates and push data in '{}' belong to another server: set XDG_DATA_HOME to a new directory",
            data_directory.display()
        ).into());
    }
    with_progress("Verifying the backup", |progress| {
        let restore = Restore {
            backup: backup.as_deref(),
            config_file,
            data_directory,
            current: &current,
            env,
            installer,
            keys: options
                .revive_keys
                .then_some(Keys::Revived)
                .or(options.keep_keys.then_some(Keys::Current)),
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
                let stopped =
                    User::CALLER.act(|| Command::new("systemctl").args(["stop", "mles"]).output());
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
fn owner(installed: &Installation, env: Env<'_>) -> Result<User, String> {
    if installed.service.is_some() && !User::CALLER.is_root() {
        return Err(
            "run this command with sudo, or give --config FILE to restore a server of your own"
                .to_owned(),
        );
    }
    if let Some(name) = installed
        .service
        .as_ref()
        .and_then(|service| service.user.as_ref())
    {
        let missing = || format!("the user {name} does not exist: finish the installation first");
        return User::new(owner::account(name).ok_or_else(missing)?);
    }
    match owner::of_data(&data_directory(env).ok_or(NO_DIRECTORY)?)? {
        owner if owner.is_root() => owner::of_settings(&installed.config_file),
        owner => Ok(owner),
    }
}

/// Prints a command that decides a conflict, and keeps the options of this one.
fn offer(choice: &Choice, options: &Options) {
    let mut words = vec!["restore".to_owned()];
    if let Some(backup) = &choice.backup {
        words.push(shell_word(backup.display().to_string()));
        let given = [
            ("--keep-keys", options.keep_keys && choice.option.is_none()),
            ("--revive-keys", options.revive_keys),
            ("--revive-messages", options.revive_messages),
            ("--allow-damage", options.allow_damage),
        ];
        words.extend(
            given
                .iter()
                .filter(|(_, is_given)| *is_given)
                .map(|(name, _)| (*name).to_owned()),
        );
    }
    words.extend(choice.option.map(str::to_owned));
    words.extend(
        options
            .config
            .iter()
            .flat_map(std::path::absolute)
            .map(|file| format!("--config {}", shell_word(file.display().to_string()))),
    );
    say(&format!("{}:", choice.purpose));
    say(&format!("    {} {}", hint::program(), words.join(" ")));
}

/// Prints what would keep the server from starting here, such as an address of the former machine.
fn check_settings(installed: &Installation) -> bool {
    // The server's user can run the program by this path, even if it can't reach the program's folder.
    let mut command = Command::new("/proc/self/exe");
    command.arg0("mles").arg("--check-config");
    let checked = match installed.service {
        Some(_) => User::CALLER.act(|| command.output()),
        None => command.arg("--config").arg(&installed.config_file).output(),
    };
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
fn start_command(config_file: &Path, env: Env<'_>) -> String {
    let read = |env| Settings::of_file(Some(config_file), env);
    let written = read(&|_| None);
    let listening = written.listen.addresses()[0];
    let page = written
        .public_url
        .unwrap_or_else(|| format!("https://{listening}"));
    Launcher::of(config_file, env).start_command(config_file, &read(env), &page)
}
