//! The options with which a command finds the control socket of a running server.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::Args;
use mles_server::base::installation;
use mles_server::base::variables::Env;
use mles_server::config::Exit;
use mles_server::operate::control::{Client, Location};
use mles_server::settings::Settings;

use crate::shared::installation::Installation;

// A doc comment would replace the description of each command that uses this.
#[derive(Args, Default)]
pub(crate) struct ServerLocation {
    /// Use the server on this port, if several servers are running.
    #[arg(short, long, value_name = "PORT", conflicts_with = "control")]
    port: Option<u16>,

    /// Use this control socket, if the server was started with --control. MLES_CONTROL also sets it.
    #[arg(long, value_name = "FILE")]
    control: Option<PathBuf>,
}

// The same for a command that needs nothing else from the settings.
#[derive(Args)]
pub(crate) struct RunningServer {
    /// The server's configuration file. You can also set MLES_CONFIG.
    /// [default: /etc/mles/mles.toml or ~/.local/share/mles/mles.toml]
    #[arg(long, value_name = "FILE", verbatim_doc_comment)]
    pub(crate) config: Option<PathBuf>,

    #[command(flatten)]
    pub(crate) location: ServerLocation,
}

impl RunningServer {
    pub(crate) fn resolve(self, env: Env<'_>) -> Result<Location, Exit> {
        if let Some(found) = self.location.named(self.config.clone(), env) {
            let Some(settings) = found.settings(env) else {
                let source = self.config.map_or("MLES_CONFIG", |_| "--config");
                let file = found.config_file.display();
                return Err(Exit::mistake(format!("{source}: can't read '{file}'")));
            };
            return Ok(self.location.restrict_to(found.config_file, &settings, env));
        }

        let usual = self.location.resolve(env);
        if !matches!(usual, Location::Search { port: None, .. }) {
            return Ok(usual);
        }
        let found = Installation::find(None, env).ok();
        let control = found.and_then(|found| found.settings(env)?.control);
        let of_settings = control.map(Location::Socket);
        let running = of_settings.filter(|socket| !Client::find_all(socket).is_empty());
        Ok(running.unwrap_or(usual))
    }
}

impl ServerLocation {
    pub(crate) fn is_given(&self) -> bool {
        self.port.is_some() || self.control.is_some()
    }

    /// The server that the operator has named by its configuration file. `config` is the argument of `--config`.
    /// `--port` and `--control` override `MLES_CONFIG`, as every option overrides a variable.
    fn named(&self, config: Option<PathBuf>, env: Env<'_>) -> Option<Installation> {
        if config.is_none() && self.is_given() {
            return None;
        }
        let found = Installation::find(config, env).ok()?;
        found.is_named.then_some(found)
    }

    /// Accepts only the server that has read `file`. A port or a socket proves nothing, because two files can name
    /// the same one.
    fn restrict_to(self, file: PathBuf, settings: &Settings, env: Env<'_>) -> Location {
        let places = if self.is_given() {
            vec![self.resolve(env)]
        } else {
            let directories = installation::socket_directories(env);
            let usual = Location::Search {
                directories,
                port: None,
            };
            vec![self.resolve_with(settings, env), usual]
        };
        Location::Configured { file, places }
    }

    /// Without an option, the socket in the server's settings counts.
    pub(crate) fn resolve_with(mut self, settings: &Settings, env: Env<'_>) -> Location {
        if self.port.is_none() && self.control.is_none() {
            self.control.clone_from(&settings.control);
        }
        self.resolve(env)
    }

    /// The same, but among several servers it chooses the one that has read these settings. `config` is the
    /// argument of `--config`.
    pub(crate) fn choose_by(
        self,
        config: Option<OsString>,
        settings: &Settings,
        env: Env<'_>,
    ) -> Location {
        if let Some(found) = self.named(config.map(PathBuf::from), env) {
            return self.restrict_to(found.config_file, settings, env);
        }

        let location = self.resolve_with(settings, env);
        let mut servers = Client::find_all(&location);
        let Some(file) = settings.file.as_ref().filter(|_| servers.len() > 1) else {
            return location;
        };

        servers.retain(|server| server.uses_file(file) == Ok(true));
        match &servers[..] {
            [server] => Location::Socket(server.socket().to_owned()),
            _ => location,
        }
    }

    pub(crate) fn resolve(self, env: &dyn Fn(&str) -> Option<OsString>) -> Location {
        let port = self.port;
        let variable =
            mles_server::base::variables::variable("MLES_CONTROL", env).filter(|_| port.is_none());
        if let Some(path) = self.control.or(variable.map(PathBuf::from)) {
            return Location::Socket(path);
        }

        let directories = installation::socket_directories(env);
        Location::Search { directories, port }
    }
}

/// The server that uses this configuration file, or no file if this one does not exist.
pub(crate) fn running_server(settings: &Settings, path: &Path, env: Env<'_>) -> Option<Client> {
    let real = |path: &Path| path.canonicalize().ok();
    let uses_file = |server: &Client| {
        server.status().is_ok_and(|status| {
            status.config.and_then(|config| real(config.as_ref())) == real(path)
        })
    };
    all_servers(settings, env).into_iter().find(uses_file)
}

pub(crate) fn all_servers(settings: &Settings, env: Env<'_>) -> Vec<Client> {
    Client::find_all(&ServerLocation::default().resolve_with(settings, env))
}
