//! Promise 3: a notice needs a cause. A notice may be repeated, so only a reader's first one is judged.

use super::{Gap, Ledger, Message, Reader, Violation};
use crate::plan::{Action, Kind};

impl Ledger<'_> {
    pub(super) fn check_notices(&self, reader: &Reader) -> Result<(), Violation> {
        let Some(gap) = reader.gaps.first() else {
            return Ok(());
        };
        let has_cause = !self.is_calm_until(gap.at)
            || reader.has_moved
            || self.lacks_message(reader, gap)
            || self.depends_on_peer(reader, gap)
            || self.is_uncertain_place(reader, gap)
            || self.is_beyond_window(reader, gap);
        if has_cause {
            return Ok(());
        }
        reader.violates(
            "a server that lacks nothing reports no gap",
            "lacks nothing".to_owned(),
        )
    }

    /// Whether the reader lacks a message from before the notice, which its server may not have.
    fn lacks_message(&self, reader: &Reader, gap: &Gap) -> bool {
        let got = reader.got();
        self.messages.iter().enumerate().any(|(number, message)| {
            let is_archived = self.keeps_all(reader.setup.server, message.channel);
            let is_missing = !got.contains(&number) && (!is_archived || !self.is_single());
            // Exception 4: a server cannot know that a lost message was a second copy.
            reader.reads(message.channel)
                && message.copies.iter().any(|copy| copy.at() <= gap.at)
                && (is_missing || message.copies.len() > 1 && !is_archived)
        })
    }

    /// Whether a peer has reported a loss, has supplied older messages, or may know further channels.
    fn depends_on_peer(&self, reader: &Reader, gap: &Gap) -> bool {
        let kind = reader.setup.kind;
        let has_no_vector = kind.is_feed() || kind == Kind::Poller;
        let may_lack_copy = has_no_vector || self.gets_copy_after_reconnect(reader, gap);
        !self.is_single()
            && (self.has_loss_on_link
                || self.has_copies(reader.setup.server, gap.at) && may_lack_copy
                || kind == Kind::FeedOfPrefix)
    }

    /// Repair sends a connected member a notice instead of the copy, which only a later replay contains.
    fn gets_copy_after_reconnect(&self, reader: &Reader, gap: &Gap) -> bool {
        reader.deliveries.iter().any(|delivery| {
            let mut copies = self.messages[delivery.message].copies.iter();
            delivery.connected_at > gap.at
                && copies.any(|copy| copy.at() <= gap.at)
                && self.arrival(reader, delivery.message).is_none()
        })
    }

    /// Whether a poller has resumed with an id that is deleted, or that a message of another origin has overtaken.
    fn is_uncertain_place(&self, reader: &Reader, gap: &Gap) -> bool {
        let before = &reader.deliveries[..gap.place];
        reader.setup.kind == Kind::Poller
            && before.last().is_some_and(|last| {
                let arrival = self.arrival(reader, last.message);
                let mut others = reader
                    .deliveries
                    .iter()
                    .filter(|other| other.id.origin != last.id.origin);
                let follows_deletion = self.messages[last.message].may_be_deleted()
                    && before.iter().any(|other| other.id.origin != last.id.origin)
                    && (self.may_evict(reader) || !self.is_single());
                follows_deletion
                    || others.any(|other| {
                        self.arrival(reader, other.message).cmp(&arrival)
                            != other.position.cmp(&last.position)
                    })
            })
    }

    fn may_evict(&self, reader: &Reader) -> bool {
        let (limits, channel) = (self.setup.limits, reader.setup.channel);
        let messages = self.messages.iter().filter(|it| it.channel == channel);
        messages.count() > limits.window || limits.channel_bytes < self.bytes as u64
    }

    /// Whether a full window has dropped what its server needs to know.
    fn is_beyond_window(&self, reader: &Reader, gap: &Gap) -> bool {
        let may_forget_channel = self.setup.limits.history_bytes < 1 << 20;
        may_forget_channel
            || self.may_evict(reader)
                && (self.knows_only_newest_loss(reader)
                    || self.follows_forgotten_run(reader, gap)
                    || self.follows_emptied_channel(reader, gap))
    }

    /// A server has lost its connections after all messages of a channel were deleted. If the window
    /// has evicted the announcements, the server forgets the channel (M3.9), and may report a gap (V2.3).
    fn follows_emptied_channel(&self, reader: &Reader, gap: &Gap) -> bool {
        let channel = reader.setup.channel;
        let earlier = Vec::from_iter(self.messages.iter().filter(|message| {
            let mut receipts = message.copies.iter().flat_map(|copy| reader.receipts(copy));
            message.channel == channel && receipts.any(|receipt| receipt.at <= gap.at)
        }));
        let are_deleted = |time| {
            let is_deleted = |message: &&Message| message.deleted_at.is_some_and(|at| at <= time);
            !earlier.is_empty() && earlier.iter().all(is_deleted)
        };

        let mut cuts = self.steps.iter().filter(|step| {
            step.action == Action::Cut && step.target == reader.setup.server && step.at <= gap.at
        });
        gap.after.is_some()
            && self.setup.servers[reader.setup.server].keep[channel].is_empty()
            && cuts.any(|cut| are_deleted(cut.at))
    }

    /// Unless an archive has them, a server does not know whether messages preceded an evicted one.
    fn knows_only_newest_loss(&self, reader: &Reader) -> bool {
        let limit = self.setup.limits.channel_bytes;
        self.setup.servers[reader.setup.server].keep[reader.setup.channel] == "latest"
            && limit < self.bytes as u64
    }

    /// A member resumes with an announcement of an earlier run that has left no message on the channel (V2.3).
    fn follows_forgotten_run(&self, reader: &Reader, gap: &Gap) -> bool {
        let is_left = |it: &&Message| it.channel == reader.setup.channel && !it.may_be_deleted();
        let mut left = self
            .messages
            .iter()
            .filter(is_left)
            .flat_map(|it| &it.copies);
        let mut copies = self
            .messages
            .iter()
            .filter(|it| it.channel == reader.setup.channel)
            .flat_map(|it| &it.copies);
        let mut earlier = self.steps.iter().filter(|step| step.at < gap.at);
        earlier.any(|step| step.action == Action::Restart && step.target == reader.setup.server)
            && gap.after.is_some_and(|id| {
                copies.all(|copy| copy.id != id) && left.all(|copy| copy.id.origin != id.origin)
            })
    }
}
