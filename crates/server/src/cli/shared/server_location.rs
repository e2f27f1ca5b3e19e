//! The options with which a command finds the control socket of a running server.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::Args;

use crate::config::Settings;
use crate::config::layer::Env;
use crate::control::Location;
use crate::installation;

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
