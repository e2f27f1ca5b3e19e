//! Keeps `talk` from writing plain text to a private channel whose secret it lacks (Y4.3).

use mles_client::{Event, MessageAge, Options, Update};
use mles_common::secret::{could_be_private, looks_sealed};
use mles_sansio::Kind;

use crate::client::options::CommandConfig;

/// Examines the replay of a channel whose name could be that of a private one.
pub(crate) struct MissingSecret {
    /// Whether the user has to wait for the end of the replay before anything is sent.
    pub(crate) is_possible: bool,
}

impl MissingSecret {
    pub(crate) fn new(config: &CommandConfig, options: &Options) -> Self {
        let is_possible = config.link.secret.is_none() && could_be_private(&options.config.channel);
        Self { is_possible }
    }

    /// # Errors
    /// The replay has a sealed message.
    pub(crate) fn check(&mut self, update: &Update) -> Result<(), String> {
        self.is_possible &= !matches!(update, Update::Status(Event::CaughtUp { .. }));
        if let Update::Message(message) = update
            && self.is_possible
            && message.age != MessageAge::Live
            && message.frame.kind == Kind::Binary
            && looks_sealed(&message.frame.payload)
        {
            return Err(
                "this is a private channel: join it with the link that contains its secret"
                    .to_owned(),
            );
        }
        Ok(())
    }
}
