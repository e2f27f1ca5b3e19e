//! Alerts, reactions and mentions in `talk` (spec/chat.md).

use std::collections::VecDeque;

use mles_client::Envelope;
use mles_sansio::Name;
use mles_sansio::alert::{Alert, Priority, Reaction, mentions, split_reply};
use mles_sansio::unstable::sequence::TAG_PREFIX;

use super::{Chat, TypedCommand};
use crate::client::show;

/// Replies and reactions can refer to this many messages.
const RECENT_MAX: usize = 1000;

/// A reply or a reaction shows this many characters of its message.
const QUOTE_CHARS: usize = 30;

/// The latest messages, oldest first. Only a server with entries gives them ids.
#[derive(Default)]
pub(super) struct RecentMessages(VecDeque<Recent>);

struct Recent {
    id: String,
    sender: Name,
    quote: String,
}

impl RecentMessages {
    fn find(&self, id: &str) -> Option<&Recent> {
        self.0.iter().rfind(|it| it.id == id)
    }

    pub(super) fn add(&mut self, envelope: Option<&Envelope>, text: &str) {
        let Some(envelope) = envelope else {
            return;
        };
        let id = envelope
            .seal
            .map_or_else(|| envelope.id.to_string(), |it| format!("{:032x}", it.id));
        let line = text.lines().next().unwrap_or_default();
        let mut quote: String = line.chars().take(QUOTE_CHARS).collect();
        quote.extend((quote.len() < text.len()).then_some('…'));
        let (sender, quote) = (envelope.uid.clone(), show::one_line(&quote));
        self.0.push_back(Recent { id, sender, quote });
        if self.0.len() > RECENT_MAX {
            self.0.pop_front();
        }
    }
}

impl Recent {
    fn describe(&self) -> String {
        format!("{}: {}", show::name(&self.sender), self.quote)
    }
}

/// A text whose further lines are indented, so that they cannot look like another message.
pub(super) fn printable(text: &str) -> String {
    show::escape_controls(&text.replace("\r\n", "\n")).replace('\n', "\n        ")
}

impl Chat {
    /// A text after its sender's name, as it is printed.
    pub(super) fn message(&mut self, text: &str, envelope: Option<&Envelope>) -> String {
        let Some(reaction) = Reaction::parse(text) else {
            let reply = split_reply(text);
            let shown = reply.and_then(|(text, id)| {
                let original = self.recent.find(id)?.describe();
                Some(format!(
                    "{} {}",
                    printable(text),
                    self.dim(&format!("(to {original})"))
                ))
            });
            let alert = Alert::parse(reply.map_or(text, |(text, _)| text));
            self.recent.add(envelope, alert.title.unwrap_or(alert.text));

            let is_own = envelope.is_some_and(|it| it.uid == self.name);
            let mark =
                (!is_own && mentions(text, &self.name)).then(|| self.styled("7", "[@]") + " ");
            return mark.unwrap_or_default() + &shown.unwrap_or_else(|| self.alert(text));
        };
        let original = self.recent.find(reaction.id);
        let original = original.map_or_else(|| "an earlier message".to_owned(), Recent::describe);
        match show::one_line(reaction.text) {
            text if text.is_empty() => self.dim(&format!("(removed a reaction to {original})")),
            text => format!("{text} {}", self.dim(&format!("(to {original})"))),
        }
    }

    /// A text or a caption with its title and markers.
    pub(super) fn alert(&self, text: &str) -> String {
        let alert = Alert::parse(text);
        if alert.is_plain() {
            return printable(text);
        }
        let is_alarm = alert.priority >= Priority::High;
        let priority = is_alarm.then(|| self.styled("1;31", &format!("[{}]", alert.priority)));
        let title = alert.title.map(|it| self.styled("1", &printable(it)));
        let separator = (title.is_some() && !alert.text.is_empty()).then(|| "-".to_owned());
        let text = (!alert.text.is_empty()).then(|| printable(alert.text));
        let tags = alert
            .tags()
            .filter(|tag| !tag.starts_with(TAG_PREFIX))
            .map(|it| self.dim(&format!("#{}", printable(it))));
        let parts = [priority, title, separator, text].into_iter().flatten();
        Vec::from_iter(parts.chain(tags).chain(alert.link.map(printable))).join(" ")
    }

    /// The command `/react`.
    pub(super) fn react(&mut self, text: &str, name: &Name) -> TypedCommand {
        let Some(original) = self.recent.0.iter().rfind(|it| it.sender != *name) else {
            self.note("There is no message to react to.");
            return TypedCommand::Nothing;
        };
        let message = format!("{text} (reacts to {})", original.id);
        if Reaction::parse(message.trim_start()).is_none() {
            self.note("A reaction has at most 16 characters and no spaces, such as /react 👍");
            return TypedCommand::Nothing;
        }
        let verb = if text.is_empty() {
            "Removing your reaction to"
        } else {
            "Reacting to"
        };
        self.note(&format!("{verb} {}", original.describe()));
        self.send(message.trim_start(), name)
    }
}
