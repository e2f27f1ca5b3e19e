//! Commands that the user can paste into another terminal, even if the program is not on PATH.

use std::ffi::OsString;
use std::path::{PathBuf, absolute};

use super::{Launcher, data_directory, usual_config};
use crate::config::Settings;
use crate::config::layer::Env;
use crate::config::variables::IMAGE_VARIABLE;
use crate::program::banner::{self, shell_word};
use crate::user::User;

/// The first argument of this process, in a form that works in any directory.
pub(crate) fn started_as() -> Option<OsString> {
    let name = std::env::args_os().next()?;
    let is_path = name.as_encoded_bytes().contains(&b'/');
    Some(
        absolute(&name)
            .ok()
            .filter(|_| is_path)
            .map_or(name, Into::into),
    )
}

/// This program, as its operator runs it.
pub(crate) fn program() -> String {
    if std::env::var_os(IMAGE_VARIABLE).is_some() {
        return "docker exec -it mles mles".to_owned();
    }

    let env = |name: &str| std::env::var_os(name);
    let uses_sudo = match User::CALLER.is_root() {
        true => env("SUDO_USER").is_some(),
        false => config_file().is_some_and(|file| Launcher::of(&file, &env) == Launcher::Service),
    };
    let sudo = if uses_sudo { "sudo " } else { "" };
    format!("{sudo}{}", banner::program(started_as()))
}

/// A command for the same configuration and key file as this process.
pub(crate) fn command(words: &str) -> String {
    let keys = file("--keys", "MLES_KEYS");
    let usual = usual_config(&|name| std::env::var_os(name)).filter(|_| keys.is_none());
    let config = file("--config", "MLES_CONFIG").filter(|path| Some(path) != usual.as_ref());
    let mut command = format!("{} {words}", program());
    for (option, path) in [("--config", config), ("--keys", keys)] {
        command.extend(
            path.map(|path| format!(" {option} {}", shell_word(path.display().to_string()))),
        );
    }
    command
}

/// The command that shows the links of `who` again.
pub(crate) fn show_links(who: &str) -> String {
    let url = value("--url").map(|url| format!(" --url {}", shell_word(url)));
    command(&format!(
        "invite {} --show{}",
        shell_word(who.to_owned()),
        url.unwrap_or_default()
    ))
}

/// The configuration file that this process reads, if any.
pub(crate) fn config_file() -> Option<PathBuf> {
    let usual = usual_config(&|name| std::env::var_os(name));
    file("--config", "MLES_CONFIG").or(usual.filter(|_| file("--keys", "MLES_KEYS").is_none()))
}

/// Warns an operator who has run `mles setup`, but starts an open server without that configuration.
pub(crate) fn unused_config_warning(settings: &Settings, env: Env<'_>) -> Option<String> {
    let path = data_directory(env)?.join("mles.toml");
    let is_unused = settings.file.is_none() && !settings.config.has_keys() && path.exists();
    is_unused.then(|| {
        format!(
            "this server requires no key, because it does not use the settings from mles setup; to use them, run mles serve, \
             or add --config {}",
            shell_word(path.display().to_string())
        )
    })
}

fn file(option: &str, variable: &str) -> Option<PathBuf> {
    absolute(value(option).or_else(|| std::env::var(variable).ok())?).ok()
}

fn value(option: &str) -> Option<String> {
    let mut words = std::env::args_os().map(|word| word.to_string_lossy().into_owned());
    let word = words.find(|word| word.split('=').next() == Some(option))?;
    word.split_once('=')
        .map(|(_, value)| value.to_owned())
        .or_else(|| words.next())
}
