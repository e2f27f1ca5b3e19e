//! The released functions that parse the command line of one command. A new command needs none.

use std::ffi::OsString;

use super::{Action, Arguments, erase, find, grant, history, invite, secret, setup};
use crate::config::{
    CommandConfig, ControlCommand, EraseCommand, Exit, HistoryCommand, Invitation, InviteCommand,
    SecretCommand,
};

fn load_if<T>(
    name: &str,
    args: impl Iterator<Item = OsString>,
    load: impl FnOnce(Arguments) -> Result<T, Exit>,
) -> Result<Option<T>, Exit> {
    let found = find(args).filter(|(row, _)| row.name == name);
    found.map(|(_, args)| load(args)).transpose()
}

impl CommandConfig {
    /// What these arguments (the first is the program's name) ask for; `None` if they are for another command.
    ///
    /// # Errors
    /// `--help`, `--version`, or what is wrong.
    pub fn load(
        args: impl Iterator<Item = OsString>,
        env: &dyn Fn(&str) -> Option<OsString>,
    ) -> Result<Option<Self>, Exit> {
        match find(args).map(|(row, args)| (row.action, args)) {
            Some((Action::Client(load), args)) => load(args, env).map(Some),
            Some(_) | None => Ok(None),
        }
    }
}

impl ControlCommand {
    /// What these arguments (the first is the program's name) ask for; `None` if they are for another command.
    ///
    /// # Errors
    /// `--help`, `--version`, or what is wrong.
    pub fn load(
        args: impl Iterator<Item = OsString>,
        env: &dyn Fn(&str) -> Option<OsString>,
    ) -> Result<Option<Self>, Exit> {
        match find(args).map(|(row, args)| (row.action, args)) {
            Some((Action::Control(load), args)) => load(args, env).map(Some),
            Some(_) | None => Ok(None),
        }
    }
}

impl EraseCommand {
    /// What these arguments (the first is the program's name) ask for; `None` if they are for another command.
    ///
    /// # Errors
    /// `--help`, `--version`, or what is wrong.
    pub fn load(
        args: impl Iterator<Item = OsString>,
        env: &dyn Fn(&str) -> Option<OsString>,
    ) -> Result<Option<Self>, Exit> {
        load_if("erase", args, |args| erase::load(args, env))
    }
}

impl InviteCommand {
    /// What these arguments (the first is the program's name) ask for; `None` if they are for another command.
    ///
    /// # Errors
    /// `--help`, `--version`, or what is wrong.
    pub fn load(
        args: impl Iterator<Item = OsString>,
        env: &dyn Fn(&str) -> Option<OsString>,
    ) -> Result<Option<Self>, Exit> {
        load_if("invite", args, |args| invite::load(args, env))
    }
}

impl Invitation {
    /// The invitation of [`InviteCommand::load`].
    ///
    /// # Errors
    /// `--help`, `--version`, or what is wrong.
    pub fn load(
        args: impl Iterator<Item = OsString>,
        env: &dyn Fn(&str) -> Option<OsString>,
    ) -> Result<Option<Self>, Exit> {
        match InviteCommand::load(args, env)? {
            Some(command) if command.show || command.replace.is_some() => Err(Exit::mistakes(&[
                "this program does not support --show or --replace: run mles or mles-std"
                    .to_owned(),
            ])),
            command => Ok(command.map(|command| command.invitation)),
        }
    }
}

impl SecretCommand {
    /// What these arguments (the first is the program's name) ask for; `None` if they are for another command.
    ///
    /// # Errors
    /// `--help`, `--version`, or what is wrong.
    pub fn load(args: impl Iterator<Item = OsString>) -> Result<Option<Self>, Exit> {
        load_if("secret", args, secret::load)
    }
}

impl HistoryCommand {
    /// What these arguments (the first is the program's name) ask for; `None` if they are for another command.
    ///
    /// # Errors
    /// `--help`, `--version`, or what is wrong, in one line.
    pub fn load(args: impl Iterator<Item = OsString>) -> Result<Option<Self>, Exit> {
        let request = load_if("history", args, |args| history::load(args, &|_| None))?;
        if let Some(request) = &request
            && (request.checks || request.files.is_some())
        {
            let option = if request.checks { "--check" } else { "--files" };
            return Err(Exit::mistakes(&[format!(
                "{option}: this program does not support it: run mles or mles-std"
            )]));
        }
        Ok(request.map(|request| request.command))
    }
}

impl grant::GrantCommand {
    /// Like [`EraseCommand::load`].
    pub fn load(
        args: impl Iterator<Item = OsString>,
        env: &dyn Fn(&str) -> Option<OsString>,
    ) -> Result<Option<Self>, Exit> {
        load_if("grant", args, |args| {
            grant::load(args, env, jiff::Timestamp::now())
        })
    }
}

impl setup::SetupCommand {
    /// Like [`EraseCommand::load`].
    pub fn load(
        args: impl Iterator<Item = OsString>,
        env: &dyn Fn(&str) -> Option<OsString>,
    ) -> Result<Option<Self>, Exit> {
        load_if("setup", args, |args| setup::load(args, env))
    }
}

impl history::HistoryRequest {
    /// Like [`EraseCommand::load`].
    pub fn load(args: impl Iterator<Item = OsString>) -> Result<Option<Self>, Exit> {
        load_if("history", args, |args| history::load(args, &|_| None))
    }
}
