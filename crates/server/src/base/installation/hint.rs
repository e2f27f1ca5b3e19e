//! Commands that the user can paste into another terminal, even if the program is not on PATH.

use std::ffi::OsString;
use std::path::{PathBuf, absolute};

use super::{is_service, usual_config};
use crate::base::user::User;
use crate::base::variables::IMAGE_VARIABLE;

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
pub fn program() -> String {
    if std::env::var_os(IMAGE_VARIABLE).is_some() {
        return "docker exec -it mles mles".to_owned();
    }

    let env = |name: &str| std::env::var_os(name);
    let uses_sudo = match User::CALLER.is_root() {
        true => env("SUDO_USER").is_some(),
        false => config_file().is_some_and(|file| is_service(&file, &env)),
    };
    let sudo = if uses_sudo { "sudo " } else { "" };
    format!("{sudo}{}", program_word(started_as()))
}

/// A command for the same configuration and key file as this process.
pub fn command(words: &str) -> String {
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
pub fn show_links(who: &str) -> String {
    let url = value("--url").map(|url| format!(" --url {}", shell_word(url)));
    command(&format!(
        "invite {} --show{}",
        shell_word(who.to_owned()),
        url.unwrap_or_default()
    ))
}

/// The configuration file that this process reads, if any.
pub fn config_file() -> Option<PathBuf> {
    let usual = usual_config(&|name| std::env::var_os(name));
    file("--config", "MLES_CONFIG").or(usual.filter(|_| file("--keys", "MLES_KEYS").is_none()))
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

/// The command that started this program, quoted for a shell.
pub(crate) fn program_word(started_as: Option<OsString>) -> String {
    let name = started_as.and_then(|name| name.into_string().ok());
    let name = name.filter(|name| !name.is_empty());
    shell_word(name.unwrap_or_else(|| "mles".to_owned()))
}

/// Quotes a name for a shell, if necessary.
pub fn shell_word(name: String) -> String {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"/._-".contains(&byte);
    if name.bytes().all(plain) {
        name
    } else {
        format!("'{}'", name.replace('\'', "'\\''"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_printed_command_can_be_pasted() {
        let shown = |name: &str| program_word(Some(name.into()));
        assert_eq!(shown("target/release/mles"), "target/release/mles");
        assert_eq!(shown("mles"), "mles");
        assert_eq!(shown("/opt/my server/mles"), "'/opt/my server/mles'");
        assert_eq!(shown("it's/mles"), "'it'\\''s/mles'");
        assert_eq!(program_word(None), "mles");
    }
}
