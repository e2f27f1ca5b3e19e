//! What must hold whenever a network has settled.

use mles_sansio::{EntryId, Record};

use crate::bounds::Restart;
use crate::host::Host;
use crate::network::{End, Network, State};
use crate::store::ROOM;
use crate::trees::is_forest;

/// The error names the violated property.
pub(crate) type Checked<T = ()> = Result<T, &'static str>;

pub(crate) fn require(holds: bool, violation: &'static str) -> Checked {
    if holds { Ok(()) } else { Err(violation) }
}

impl Network<'_> {
    pub(crate) fn is_link(&self, state: &State, end: End) -> bool {
        self.host(state, end.host)
            .node
            .internals()
            .link(end.conn())
            .is_some()
    }

    /// Whether each connected part is a tree whose links have nothing to do. Probes may go on.
    pub(crate) fn is_settled(&self, state: &State) -> bool {
        state
            .ends
            .iter()
            .all(|(end, queue)| self.cache.queues[*queue].is_empty() || !self.is_link(state, *end))
            && self
                .hosts(state)
                .all(|host| host.runtime.writing.is_empty() && !host.waits_for_repair())
            && is_forest(
                &Vec::from_iter(self.hosts(state).map(|host| &host.node)),
                self.lists,
            )
    }

    pub(crate) fn check_messages(&self, state: &State) -> Checked {
        let hosts = Vec::from_iter(self.hosts(state));
        let mut repairs = hosts
            .iter()
            .flat_map(|host| host.node.internals().repairs());
        require(
            repairs.all(|repair| !repair.is_running),
            "V9.3: a comparison never ends",
        )?;
        let restart = self
            .bounds
            .events
            .restart
            .filter(|_| state.events.restart.is_none());
        let outcome = Outcome {
            hosts: &hosts,
            was_apart: self.failures(state) > 0 || !self.bounds.starts_settled(),
            may_forget_deletion: matches!(restart, Some(Restart::Crash | Restart::WithoutStore)),
            has_lost_data: restart.is_some_and(|restart| restart != Restart::WithStore),
        };
        let members = hosts.iter().flat_map(|host| &host.runtime.member);
        require(
            members.clone().all(|member| member.is_live),
            "W1.2: a member still waits for its replay",
        )?;
        let mut sent = Vec::from_iter(members.flat_map(|member| &member.sent));
        let expected = self.bounds.events.messages - state.events.messages;
        require(
            sent.len() == usize::from(expected),
            "M1.4: a message is not accepted",
        )?;
        sent.sort_by_key(|message| message.order());
        for (newer, message) in sent.into_iter().rev().enumerate() {
            if outcome.is_deleted(message.id()) {
                outcome.check_deleted(message.id())?;
            } else if outcome.has_survived(message) {
                let is_newest = newer < self.bounds.window;
                outcome.check_delivered(message, is_newest)?;
                if self.bounds.has_archives {
                    require(
                        hosts.iter().all(|host| holds(host, message.id())),
                        "V9: an archive lacks a message",
                    )?;
                } else if is_newest {
                    let mut interested = hosts.iter().filter(|host| host.runtime.member.is_some());
                    require(
                        interested.all(|host| holds(host, message.id())),
                        "P4, P6: a window lacks a newest message",
                    )?;
                }
            }
        }
        Ok(())
    }
}

fn holds(host: &Host, id: EntryId) -> bool {
    host.messages().iter().any(|entry| entry.id() == id)
}

fn knows_deletion(host: &Host, id: EntryId) -> bool {
    host.node
        .deletions()
        .any(|deletion| deletion.range.contains(id))
}

struct Outcome<'a> {
    hosts: &'a [&'a Host],
    was_apart: bool,
    has_lost_data: bool,
    may_forget_deletion: bool,
}

impl Outcome<'_> {
    /// A deletion can be lost together with the only node that knew it.
    fn is_deleted(&self, id: EntryId) -> bool {
        self.hosts
            .iter()
            .any(|host| host.runtime.erased == Some(id))
            && (!self.may_forget_deletion || self.hosts.iter().any(|host| knows_deletion(host, id)))
    }

    /// The same applies to a message.
    fn has_survived(&self, message: &Record) -> bool {
        !self.has_lost_data
            || self
                .hosts
                .iter()
                .any(|host| host.node.uid() == message.origin || holds(host, message.id()))
    }

    fn check_deleted(&self, id: EntryId) -> Checked {
        for host in self.hosts {
            require(knows_deletion(host, id), "V5.2: a node lacks a deletion")?;
            let is_in_window = host.node.history(ROOM).any(|entry| entry.id() == id);
            require(
                !is_in_window && !holds(host, id),
                "V3.1: a node keeps a deleted message",
            )?;
            if let Some(member) = &host.runtime.member {
                require(
                    member.knows_of_deletion || !member.received.contains(&id),
                    "V3.3: a member is not told of a deletion",
                )?;
            }
        }
        Ok(())
    }

    fn check_delivered(&self, message: &Record, is_newest: bool) -> Checked {
        for member in self.hosts.iter().flat_map(|host| &host.runtime.member) {
            if !member.sent.contains(message) && !member.received.contains(&message.id()) {
                require(!is_newest, "P3: a member lacks a newest message")?;
                require(self.was_apart, "S1.6: a working link loses a message")?;
                require(
                    member.knows_of_gap || member.is_late,
                    "V2.4: a member lacks a message without a gap notice",
                )?;
            }
        }
        Ok(())
    }
}
