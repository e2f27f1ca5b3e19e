//! Keeps `sudo mles setup` from setting up an empty service beside the server that its caller already has.

use std::path::Path;

use mles_server::base::installation::hint::shell_word;
use mles_server::base::installation::{SERVICE_CONFIG, owner};
use mles_server::base::variables::{Env, variable};

use crate::shared::installation::{Installation, Launcher};

/// The lines that say how to move the caller's server into the service, if she has one and the service has no keys.
pub(super) fn move_steps(
    target: &Installation,
    domain: Option<String>,
    env: Env<'_>,
) -> Option<Vec<String>> {
    if target.is_named || Launcher::of(&target.config_file, env) != Launcher::Service {
        return None;
    }
    let home = owner::home_of(variable("SUDO_USER", env)?.to_str()?)?;
    let config = home.join(".local/share/mles/mles.toml");
    let service = target.settings(env)?;
    if !config.exists() || service.keys.is_some() {
        return None;
    }

    let quoted = |path: &Path| shell_word(path.display().to_string());
    let (config, backup) = (quoted(&config), quoted(&home.join("mles-backup")));
    let new_address = domain.map(|domain| {
        let domain = shell_word(domain);
        format!("    sudo mles setup {domain} --change-address")
    });

    let mut lines = vec![
        format!("error: nothing was changed, because you already have a server in {config}."),
        "To move it into the service, with its keys and messages, stop it, and run:".to_owned(),
        format!("    mles backup {backup} --config {config}"),
        format!("    sudo mles restore {backup}"),
    ];
    lines.extend(new_address);
    lines.push("    sudo systemctl restart mles".to_owned());
    lines.push(format!(
        "For a second, empty server, repeat your command with --config {SERVICE_CONFIG}."
    ));
    Some(lines)
}
