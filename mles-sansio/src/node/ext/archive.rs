//! The node's side of the archive, and the losses of its windows (spec: V2, V4, V5.3).

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::deletion::Cause;
use crate::access::{Rights, Sight};
use crate::api::Output;
use crate::channel::Channel;
use crate::channel::ext::{Mark, Noticed, Refill};
use crate::history::log::DeletionLog;
use crate::history::repair::RecentHoles;
use crate::history::{
    self, Archived, Deletion, Fetch, Fetched, Input, Loss, Position, Purpose, Window,
};
use crate::node::Node;
use crate::publish::{Caller, Rejection};
use crate::types::{ConnId, EntryId, GroupId, Name, Now, Record};

impl Node {
    pub(crate) fn handle_history(&mut self, input: Input) {
        match input {
            Input::RestoreDeletion(deletion) => {
                self.cx
                    .ext
                    .stamps
                    .raise(deletion.newest.min(self.cx.ext.clock.counter()));
                self.delete(deletion, Cause::Restored);
            }
            Input::GeneralLoss(loss) => self.record_general_loss(loss),
            Input::RestoreLoss(loss) => self.restore_loss(&loss, None),
            Input::Delete {
                caller,
                message,
                token,
            } => {
                let result = self.delete_for(&caller, &message, token.as_deref());
                let answer = history::Output::Answer(result);
                self.cx.out.emit(Output::History(answer));
            }
            Input::CancelUpload(caller) => self.cancel_upload(&caller),
            Input::Erase(deletion) => self.delete(deletion, Cause::Local),
            Input::Fetched(fetched) => match fetched.id.0 {
                Purpose::CatchUp(conn) => {
                    // The archive can contain copies of which the node has not heard yet.
                    if let Some((newest, _)) = fetched
                        .feed
                        .as_ref()
                        .and_then(|batch| batch.newest.as_ref())
                    {
                        self.cx.ext.stamps.raise(newest.stamp);
                    }
                    self.sessions.handle_fetched(&mut self.cx, conn, *fetched);
                }
                Purpose::Refill(group) => self.finish_refill(group, *fetched),
                Purpose::LiveStub(group, seq) => {
                    self.sessions
                        .confirm_payloads(&mut self.cx, group, seq, &fetched)
                }
                Purpose::Link(conn, _) => {
                    let links = &mut self.peering.links;
                    links.handle_fetched(&mut self.cx, conn, fetched);
                }
                Purpose::Survey(group) => {
                    self.restore_window(group, fetched.messages);
                    let links = &mut self.peering.links;
                    links.handle_survey(&mut self.cx, group, fetched.survey);
                }
                Purpose::Repair(conn, _) => {
                    self.peering
                        .links
                        .handle_repair_fetched(&mut self.cx, conn, *fetched)
                }
                Purpose::Foreign => {}
            },
            Input::StoreFailed => self.cx.ext.stamps.doubt_all(), // Z3.6
            Input::Describe(profile) => {
                if self.cx.ext.archive.profile.as_ref() != Some(&profile) {
                    self.cx.ext.archive.profile = Some(*profile);
                    self.peering.links.queue_reports();
                }
            }
            Input::Repair => {
                self.cx.ext.archive.recent_holes = RecentHoles::default();
                self.peering.links.withdraw_confirmations();
                self.peering.links.repeat_surveys(&mut self.cx);
                self.peering.links.schedule_repair(&self.cx, None);
            }
            Input::RepairLater => self.peering.links.repeat_repairs(&self.cx),
            Input::Offer(channel) => {
                let links = &mut self.peering.links;
                links.record_change(&self.cx, &channel, None);
                links.offer(&self.cx, &channel, None, |_, _| true);
            }
            Input::Copied(id, merge) => self.finish_copies(id, merge.as_deref()),
            Input::Committed { conn, last } => {
                self.sessions.report_commit(&mut self.cx, conn, last)
            }
            Input::Backlog(backlog) => {
                self.sessions.set_backlog(&mut self.cx, backlog);
                self.peering.links.set_backlog(&mut self.cx, backlog);
            }
        }
    }

    /// Messages of another node will never arrive over this link.
    pub(crate) fn record_hole(&mut self, link: ConnId, group: GroupId, loss: Loss) {
        let cx = &mut self.cx;
        let recorded = cx.channels.update(group, |channel| {
            let mark = Mark::of(&loss, Noticed::After(channel.seq));
            channel.history.ext.losses.record_new(mark);
            let accepted = channel.versions.highest(loss.origin).unwrap_or(loss.seq);
            cx.ext.stamps.reserve(loss.seq.saturating_sub(accepted));
            (mark, channel.ext.archive.known_from <= loss.ts)
        });
        if let Some((mark, was_followed)) = recorded {
            cx.ext
                .stamps
                .doubt(&loss.channel, loss.ts, cx.ext.clock.counter()); // Z3.6
            self.sessions.report_live_gap(cx, group, mark.ts); // V2.4
            self.peering.links.report_loss(cx, group, Some(link), mark); // V5.3
            self.peering.links.schedule_repair(cx, Some(&loss.channel)); // V9.11
            let loss = Box::new(loss);
            cx.emit_history(history::Output::Hole { loss, was_followed }); // V4.6
        }
    }

    /// Whether the archive may have messages for the window of a channel, so that a joiner has to wait.
    pub(crate) fn needs_refill(&self, group: GroupId) -> bool {
        let cx = &self.cx;
        // Another server's archive may have messages that are still on their way to this node.
        let channel = cx.local_retention(group).and(cx.channels.get(group));
        channel.is_some_and(|it| it.needs_refill(&cx.config))
    }

    /// Asks the archive for the window, unless it has been asked. The channel must have a member.
    pub(crate) fn refill(&mut self, group: GroupId) {
        let cx = &mut self.cx;
        let channel = cx
            .channels
            .get(group)
            .filter(|it| it.ext.archive.refill == Refill::Due);
        let (Some(keep), Some(channel)) = (cx.retention(group), channel) else {
            return;
        };
        let mut fetch = Fetch::with_purpose(Purpose::Refill(group), channel.name.clone());
        fetch.ask_for_window(&cx.config, cx.expired_before(Some(keep)));
        cx.channels
            .update(group, |it| it.ext.archive.refill = Refill::Requested);
        cx.emit_history(history::Output::Fetch(Box::new(fetch))); // V4.4
    }

    fn restore_window(&mut self, group: GroupId, messages: Vec<Archived>) {
        let Some(channel) = self.cx.channels.get(group).map(|it| it.name.clone()) else {
            return;
        };
        for message in messages {
            let mut record = message.record;
            record.stamp = record.arrival();
            let loss = Loss::new(channel.clone(), record.origin, record.seq, record.ts);
            match message.stub {
                None => self.restore_entry(&channel, record),
                Some(_) if self.internals().holds(&channel, &record) => {}
                Some(_) => {
                    let mark = Mark::of(&loss, Noticed::Earlier).stamped(record.stamp);
                    self.cx
                        .channels
                        .update(group, |channel| channel.history.ext.losses.record(mark));
                }
            }
        }
    }

    fn finish_refill(&mut self, group: GroupId, fetched: Fetched) {
        self.restore_window(group, fetched.messages);
        let next = match fetched.progress {
            history::Progress::Failed => Refill::Due,
            history::Progress::More | history::Progress::End | history::Progress::Behind => {
                Refill::Done
            }
        };
        self.cx
            .channels
            .update(group, |it| it.ext.archive.refill = next);
        if self.peering.links.is_synced(group) {
            self.sessions.end_waiting(&mut self.cx, &[group]);
        }
    }

    /// What the windows of all channels have lost. A store that drops evicted messages keeps this
    /// instead, for [`Node::restore`]. A channel has at most 257 losses.
    pub fn losses(&self) -> impl Iterator<Item = Loss> {
        let channels = self.cx.channels.iter_from(GroupId(0));
        let forgotten = self
            .cx
            .channels
            .forgotten_losses()
            .map(|(name, mark)| mark.to_loss(name));
        channels
            .flat_map(|(_, channel)| channel.losses())
            .chain(forgotten)
    }

    /// What a caller may read of its channel's window.
    ///
    /// # Errors
    ///
    /// Why the caller may not read the channel.
    pub fn window(&self, now: Now, caller: &Caller) -> Result<Window, Rejection> {
        let floor = self
            .identify(now, &caller.without_feed(), Rights::Read)?
            .floor();
        let from = floor.position;
        let retentions = self.cx.config.retentions();
        let keep = retentions.and_then(|it| it.kept(&caller.channel));
        let expired_before = keep.map_or(0, |keep| self.cx.ext.clock.expired_before(keep, now));
        let channel = self.cx.channels.by_name(&caller.channel).into_iter();
        let histories = channel.clone().map(|it| &it.history);
        let messages = histories.flat_map(|all| all.messages().filter(|it| !all.is_repeat(it))); // V7.6
        let visible = messages.filter(|it| floor.admits(it) && it.ts >= expired_before); // V4.2, V4.5
        let mut messages: Vec<Record> = visible.cloned().collect();
        messages.sort_unstable_by_key(|it| it.order());
        let mut withheld = Vec::new();
        if let Some(originals) = channel.clone().next().map(Channel::originals) {
            messages.retain(|record| {
                let sight = originals.sight(floor, record); // V11.3
                withheld.extend((sight == Sight::Unknown).then(|| Position::of(record)));
                sight == Sight::Visible
            });
        }
        let skips = channel
            .clone()
            .flat_map(|channel| channel.skips(&self.cx.ext.deletions));
        let skips = skips
            .filter(|skip| skip.ts >= from)
            .chain(withheld)
            .collect();
        let losses = channel.flat_map(Channel::losses);
        Ok(Window {
            messages,
            losses: losses.filter(|loss| loss.ts >= from).collect(), // V4.5
            deleted: self
                .cx
                .ext
                .deletions
                .of(&caller.channel)
                .map(|it| it.range)
                .collect(),
            deleted_times: self
                .cx
                .ext
                .deletions
                .of(&caller.channel)
                .map(|deletion| deletion.newest)
                .collect(),
            skips,
            has_peers: self.cx.config.peering.takes_peers() || self.links().next().is_some(),
            own_server: EntryId::new(self.cx.node_id, 0).server,
            run_start: self.cx.ext.clock.started,
            from,
            floor,
            rules: self.sessions.shared_rules(),
            expired_before,
        })
    }

    /// The record of the deletion that has removed a message, if the log still has it.
    #[must_use]
    pub fn deletion_of(&self, channel: &str, id: EntryId) -> Option<&Deletion> {
        self.cx.ext.deletions.find(channel, id)
    }

    /// Whether the archive has yet to supply the window of a channel (V4.4).
    pub(crate) fn ext_is_refilling(&self, group: GroupId) -> bool {
        let channel = self.cx.channels.get(group);
        channel.is_some_and(|channel| channel.ext.archive.refill == Refill::Requested)
    }

    /// Passes an entry to the runtime's store, if there is one. `link` is where the entry came from.
    #[inline]
    pub(crate) fn emit_store(
        &mut self,
        group: GroupId,
        mut record: Record,
        stored: Option<(Name, Option<Name>)>,
        link: Option<ConnId>,
    ) {
        let Some((channel, who)) = stored else {
            return;
        };
        let cx = &mut self.cx;
        self.peering
            .links
            .offer_entry(cx, (&channel, group), &record, link);
        if record.stamp <= record.ts || !cx.ext.stamps.are_stored() {
            record.stamp = 0;
        }
        cx.out.emit(Output::Store {
            channel,
            record,
            who,
        });
    }
}

impl Channel {
    /// The place before each entry that follows a skipped number, and precedes a loss of its origin. A channel records
    /// only the newest loss, so earlier ones may be there.
    fn skips(&self, deletions: &DeletionLog) -> Vec<Position> {
        if !self
            .history
            .iter()
            .any(|record| self.history.ext.losses.reach(record))
        {
            return Vec::new();
        }
        let held = BTreeSet::from_iter(self.history.iter().map(|record| record.id()));
        let skip = |record: &Record| {
            let mut id = EntryId::new(record.origin, record.seq - 1);
            while let Some(deletion) = deletions.find(&self.name, id) {
                id.number = deletion.range.low.checked_sub(1)?;
            }
            (id.number > 0 && !held.contains(&id)).then(|| Position::new(record.ts - 1, id))
        };
        self.history
            .iter()
            .filter(|record| self.history.ext.losses.reach(record))
            .filter_map(skip)
            .collect()
    }

    fn losses(&self) -> impl Iterator<Item = Loss> {
        let marks = self.history.ext.losses.iter();
        marks.map(|it| it.to_loss(&self.name))
    }
}
