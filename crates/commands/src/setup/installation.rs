//! Tells the operator how to continue after `mles setup`, which depends on how the program is installed.

use std::ffi::OsStr;
use std::path::Path;

use mles_common::io::address::Address;
use mles_common::link::Link;
use mles_sansio::access::Channels;
use mles_server::base::installation::{SERVICE_DIRECTORY, hint, usual_config};
use mles_server::base::variables::Env;
use mles_server::keys::config::KeySource;
use mles_server::keys::patterns;
use mles_server::run::listen;
use mles_server::settings::Settings;

use crate::shared::installation::{Installation, Launcher};
use crate::shared::server_location::{all_servers, running_server};

impl Launcher {
    pub(super) fn notes(self, settings: &Settings, is_running: bool) -> Vec<String> {
        let config = &settings;
        let is_self_signed = config.local_mode()
            && config.behind_proxy.plain.is_empty()
            && config.behind_proxy.trusted.is_empty();
        let notes = [
            (
                config.acme.is_some(),
                "To get its certificate, the server must be reachable from the Internet on TCP port 443. By starting it, you accept the terms of the certificate authority.",
            ),
            (
                is_self_signed,
                "The certificate is self-signed, so each browser warns once. Notifications, iPhones and iPads require a trusted certificate.",
            ),
            (
                config.key != KeySource::None,
                "warning: the shared key stays valid, and allows all channels",
            ),
            (
                settings.private_channels == 0,
                "warning: private-channels is 0, so invited users can't pair devices or create private channels",
            ),
            (
                settings.archive.retentions.keeps_nothing(),
                "warning: this server has no archive, so it forgets older messages",
            ),
            (
                settings.problem_channel.is_some(),
                "To hear of the server's problems, open their channel on your page, and turn on notifications.",
            ),
            (
                cfg!(feature = "history") && settings.inventory.path("backup").is_none(),
                "For a daily backup, add the setting backup = \"DIR\".",
            ),
        ];
        let mut notes = Vec::from_iter(
            notes
                .into_iter()
                .filter(|(applies, _)| *applies)
                .map(|(_, note)| note.to_owned()),
        );
        if self == Self::Manual && !is_running {
            notes.extend(
                listen::advice_before_start(config).map(|advice| format!("warning: {advice}")),
            );
        }
        notes
    }

    /// `page` is the address at which users reach the server.
    pub(crate) fn start_command(self, path: &Path, settings: &Settings, page: &str) -> String {
        let usual = Installation::find(None, &|name| std::env::var_os(name));
        let is_usual = usual.is_ok_and(|usual| !usual.is_named && usual.config_file == path);
        let program = match self {
            Self::Manual if is_usual => return format!("{} serve", hint::program()),
            Self::Service => return "sudo systemctl restart mles".to_owned(),
            Self::Container => docker_run(path, settings, page),
            Self::Manual => hint::program(),
        };
        format!("{program} --config {}", quoted(path))
    }

    /// `restart` contains the options that select the running server, if there is one.
    pub(super) fn next_steps(
        self,
        path: &Path,
        settings: &Settings,
        link: &Link,
        restart: Option<String>,
        env: Env<'_>,
    ) -> Vec<String> {
        let config = format!(" --config {}", quoted(path));
        let mles = match self {
            Self::Service => "sudo mles".to_owned(),
            Self::Container | Self::Manual => hint::program(),
        };
        let introduction = match restart {
            Some(_) => "The server uses its previous settings until you restart it:",
            None => "Start the server:",
        };
        let start = match restart {
            Some(options) => format!("{mles} restart{options}"),
            None => self.start_command(path, settings, &link.address),
        };
        let is_default = usual_config(env).as_deref() == Some(path);
        let config = if is_default { "" } else { &config };
        let channel = quoted(patterns::write(&Channels::One(
            link.channel.as_deref().unwrap_or("family").into(),
        )));
        let is_bob = link
            .name
            .as_ref()
            .is_some_and(|name| name.eq_ignore_ascii_case("Bob"));
        let friend = if is_bob {
            "carol --name Carol"
        } else {
            "bob --name Bob"
        };
        vec![
            introduction.to_owned(),
            format!("    {start}"),
            "Then open your link, and invite a friend:".to_owned(),
            format!("    {mles} invite {friend} --channel {channel}{config}"),
        ]
    }
}

/// The options of `mles restart`, if a server is running with this configuration file.
pub(super) fn restart_options(settings: &Settings, path: &Path, env: Env<'_>) -> Option<String> {
    let server = running_server(settings, &path.canonicalize().ok()?, env)?;
    let servers = all_servers(settings, env);
    Some(match servers.len() == 1 && settings.control.is_none() {
        true => String::new(),
        false => format!(" --control {}", quoted(server.socket())),
    })
}

fn docker_run(path: &Path, settings: &Settings, page: &str) -> String {
    let inner = settings.listen.addresses()[0].port();
    let address = Address::parse_typed(page).ok();
    let outer = address
        .as_ref()
        .and_then(|address| address.uri.port_u16())
        .unwrap_or(443);
    let is_local =
        address.is_some_and(|address| matches!(&*address.name.to_str(), "localhost" | "127.0.0.1"));
    let interface = if is_local { "127.0.0.1:" } else { "" };
    let mut volumes = format!("--volume mles:{SERVICE_DIRECTORY}");
    if let Some(directory) = path
        .parent()
        .filter(|_| !path.starts_with(SERVICE_DIRECTORY))
    {
        volumes += &format!(" --volume {0}:{0}", quoted(directory));
    }
    format!(
        "docker run --detach --name mles --restart unless-stopped --publish {interface}{outer}:{inner} {volumes} mles"
    )
}

/// A word for a shell.
fn quoted(word: impl AsRef<OsStr>) -> String {
    hint::shell_word(word.as_ref().to_string_lossy().into_owned())
}
