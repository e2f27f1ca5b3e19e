//! Plans that a person writes, edit by edit: the scenes, and what the user of the page does.

use super::{Action, HOUR, Limits, Plan, Properties, ReaderSetup, ServerSetup, Setup, Step, Time};
use crate::port::PortSetup;

const SERVERS_MAX: usize = 8;
const CLIENTS_MAX: usize = 16;
const STEPS_MAX: usize = 200;
/// In characters.
const NAME_MAX: usize = 12;
const TEXT_MAX: usize = 100;

/// On a stage, servers start by a step, all lines are equally fast, and clients do without entries.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Stage {
    /// One for each member.
    pub(crate) names: Vec<String>,
    /// The `choice` of [`Action::Say`] is an index into this list.
    pub(crate) texts: Vec<String>,
}

/// Each number is a server, except for the client of `Say`.
#[derive(Clone, Copy)]
pub(crate) enum Edit<'a> {
    AddServer,
    AddPeer(usize, usize),
    AddClient(usize, &'a str),
    Say(usize, &'a str),
    Cut(usize, usize),
    Heal(usize, usize),
    Crash(usize),
    Start(usize),
    Wipe(usize),
}

fn require(condition: bool, error: &str) -> Result<(), String> {
    condition.then_some(()).ok_or_else(|| error.to_owned())
}

fn check_text(what: &str, text: &str, most: usize) -> Result<(), String> {
    let is_valid =
        !text.trim().is_empty() && text.chars().count() <= most && !text.contains(char::is_control);
    require(
        is_valid,
        &format!("{what} must have 1 to {most} printable characters."),
    )
}

impl Plan {
    /// The port, if there is one, is server 0.
    pub(crate) fn empty_stage(port: Option<&PortSetup>) -> Self {
        let server = |index| ServerSetup {
            peers: Vec::new(),
            keep: vec![""],
            skew: 0,
            is_replica: false,
            is_port: index == 0 && port.is_some(),
        };
        let setup = Setup {
            seed: 0,
            servers: (0..SERVERS_MAX).map(server).collect(),
            channels: 1,
            members: Vec::new(),
            watchers: Vec::new(),
            limits: Limits::USUAL,
            properties: Properties::Peering,
            port: port.cloned(),
            stage: Some(Stage::default()),
        };
        Self {
            setup,
            steps: Vec::new(),
        }
    }

    /// Replaces everything from a time on with one step.
    pub(crate) fn edit(&mut self, at: Time, edit: Edit) -> Result<(), String> {
        self.steps.retain(|step| step.at < at);
        require(
            self.steps.len() < STEPS_MAX && at <= HOUR,
            &format!(
                "A run is limited to {STEPS_MAX} changes and one hour. Go back in time, or choose a scene."
            ),
        )?;
        let count = |action| {
            self.steps
                .iter()
                .filter(|step| step.action == action)
                .count()
        };
        let (servers, clients) = (count(Action::AddServer), count(Action::Join));
        let stage = self.setup.stage.as_mut().expect("the plan has a stage");
        stage.names.truncate(clients);
        self.setup.members.truncate(clients);
        let server =
            |index| require(index < servers, "That server does not exist.").map(|()| index);
        let pair = |action, one, other| -> Result<_, String> {
            require(one != other, "Choose two different servers.")?;
            Ok((action, server(one)?, server(other)?))
        };
        let (action, target, choice) = match edit {
            Edit::AddServer => {
                require(
                    servers < SERVERS_MAX,
                    &format!("The limit is {SERVERS_MAX} servers."),
                )?;
                (Action::AddServer, servers, 0)
            }
            Edit::AddClient(index, name) => {
                require(
                    clients < CLIENTS_MAX,
                    &format!("The limit is {CLIENTS_MAX} clients."),
                )?;
                check_text("A name", name, NAME_MAX)?;
                require(
                    stage.names.iter().all(|other| other != name),
                    "That name is taken.",
                )?;
                self.setup
                    .members
                    .push(ReaderSetup::usual(server(index)?, 0));
                stage.names.push(name.to_owned());
                (Action::Join, clients, 0)
            }
            Edit::Say(client, text) => {
                require(client < clients, "Add a client first.")?;
                check_text("A message", text, TEXT_MAX)?;
                stage.texts.push(text.to_owned());
                (Action::Say, client, stage.texts.len() - 1)
            }
            Edit::AddPeer(one, other) => pair(Action::AddPeer, one, other)?,
            Edit::Cut(one, other) => pair(Action::CutLine, one, other)?,
            Edit::Heal(one, other) => pair(Action::HealLine, one, other)?,
            Edit::Crash(index) => (Action::Kill, server(index)?, 0),
            Edit::Start(index) => (Action::Start, server(index)?, 0),
            Edit::Wipe(index) => (Action::Wipe, server(index)?, 0),
        };
        self.steps.push(Step {
            at,
            action,
            target,
            channel: 0,
            count: 1,
            size: 0,
            lasts: 0,
            choice,
        });
        Ok(())
    }
}

impl Setup {
    pub(crate) fn name_on_stage(&self, member: usize) -> Option<String> {
        self.stage.as_ref()?.names.get(member).cloned()
    }

    pub(crate) fn describe(&self, step: &Step) -> String {
        match (&self.stage, step.action) {
            (Some(stage), Action::Join) => {
                format!(
                    "{} connects to server {}.",
                    stage.names[step.target], self.members[step.target].server
                )
            }
            (Some(stage), Action::Say) => format!(
                "{} sends “{}”.",
                stage.names[step.target], stage.texts[step.choice]
            ),
            _ => step.to_string(),
        }
    }
}
