//! The options with which a command finds the control socket of a running server.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use clap::Args;

use crate::config::layer::Env;
use crate::config::{Exit, Settings};
use crate::control::{Client, Location};
use crate::installation::{self, Installation};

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
    location: ServerLocation,
}

impl RunningServer {
    /// `--port`, `--control` and `MLES_CONTROL` come first. If the settings lead to no running server, only `--config`
    /// keeps the command from using any other one.
    pub(crate) fn resolve(self, env: Env<'_>) -> Result<Location, Exit> {
        let usual = self.location.resolve(env);
        let Location::Search {
            directories,
            port: None,
        } = &usual
        else {
            return Ok(usual);
        };
        let is_required = self.config.is_some();
        let Some((installation, settings)) = Installation::read(self.config, env) else {
            return match is_required {
                true => Err(Exit::mistakes(&[
                    "--config: can't read this file".to_owned()
                ])),
                false => Ok(usual),
            };
        };

        let of_settings = settings.control.clone().map(Location::Socket);
        let mut servers = Vec::from_iter(of_settings.iter().flat_map(Client::find_all));
        if servers.is_empty() && installation.is_named {
            servers = Client::find_all(&usual);
            servers.retain(|server| uses_file(server, &installation.config_file));
        }

        Ok(match (&servers[..], of_settings) {
            ([server], _) => Location::Socket(server.socket().to_owned()),
            (_, Some(socket)) if is_required => socket,
            (_, None) if is_required => unused_port(directories.clone(), &settings)?,
            (_, Some(_) | None) => usual,
        })
    }
}

/// Where a stopped server would be, so that the command reports its absence.
fn unused_port(directories: Vec<PathBuf>, settings: &Settings) -> Result<Location, Exit> {
    let addresses = settings.config.listen.addresses();
    let port = addresses.first().map(SocketAddr::port);
    let location = Location::Search { directories, port };
    if Client::find_all(&location).is_empty() {
        return Ok(location);
    }

    Err(Exit::mistakes(&[
        "--config: the server on this file's port uses other settings: to choose that server, give --port".to_owned(),
    ]))
}

/// Whether a running server has read this configuration file.
pub(crate) fn uses_file(server: &Client, file: &Path) -> bool {
    let real = |path: &Path| path.canonicalize().ok();
    let config = server.status().ok().and_then(|status| status.config);
    config.is_some_and(|config| real(config.as_ref()) == real(file))
}

impl ServerLocation {
    #[cfg(feature = "history")]
    pub(crate) fn is_given(&self) -> bool {
        self.port.is_some() || self.control.is_some()
    }

    /// Without an option, the socket in the server's settings counts.
    pub(crate) fn resolve_with(mut self, settings: &Settings, env: Env<'_>) -> Location {
        if self.port.is_none() && self.control.is_none() {
            self.control.clone_from(&settings.control);
        }
        self.resolve(env)
    }

    /// The same, but among several servers it chooses the one that has read these settings.
    pub(crate) fn choose_by(self, settings: &Settings, env: Env<'_>) -> Location {
        let location = self.resolve_with(settings, env);
        let mut servers = Client::find_all(&location);
        let Some(file) = settings.file.as_ref().filter(|_| servers.len() > 1) else {
            return location;
        };

        servers.retain(|server| uses_file(server, file));
        match &servers[..] {
            [server] => Location::Socket(server.socket().to_owned()),
            _ => location,
        }
    }

    pub(crate) fn resolve(self, env: &dyn Fn(&str) -> Option<OsString>) -> Location {
        let port = self.port;
        let variable = installation::variable("MLES_CONTROL", env).filter(|_| port.is_none());
        if let Some(path) = self.control.or(variable.map(PathBuf::from)) {
            return Location::Socket(path);
        }

        let directories = installation::socket_directories(env);
        Location::Search { directories, port }
    }
}
