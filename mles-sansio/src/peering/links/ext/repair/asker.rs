//! The end of a link that compares its archive, and stores the copies (spec: V9.3, V9.4, V9.7).
//!
//! ```text
//! Idle ─► Reading ─► Comparing ─► Idle                           the digests are equal, or they differ
//! Idle ─► Reading ─► Getting ─► Receiving ─► Storing ─► Idle     until the span that differs is done
//! ```

use alloc::boxed::Box;
use alloc::vec::Vec;

use super::rounds::{Rounds, Task};
use super::{kept, request};
use crate::context::Context;
use crate::ext::wire::repair_frame::{Answer, CopiesHeader, Request};
use crate::history::repair::{Inventory, Query, Reply, Span, Supply, Wanted};
use crate::history::{
    Archived, Copies, FETCH_BYTES, FetchId, Fetched, Merge, Progress, Retention, Stub,
};
use crate::types::limits::NUMBER_MAX;
use crate::types::{ConnId, EntryId, Instant, Name, Record, Violation};

#[derive(Clone, Debug)]
pub(super) struct Asker {
    pub(super) rounds: Rounds,
    pub(super) state: State,
    pub(super) unsent: Option<Request>,
    /// The end of a span of the current channel that is known to differ.
    pub(super) differs_until: Option<EntryId>,
}

#[derive(Clone, Debug, Default)]
pub(super) enum State {
    #[default]
    Idle,
    /// The peer lists its channels after this name.
    Listing(Name),
    /// The peer lists its changes after this name.
    ListingChanges(Name),
    Reading(FetchId, Name),
    Comparing(Span),
    Getting(Box<Copies>),
    Receiving {
        copies: Box<Copies>,
        header: CopiesHeader,
        cost: u64,
    },
    /// Up to this id.
    Storing(FetchId, EntryId),
}

impl Asker {
    pub(super) fn new(rounds: Rounds) -> Self {
        Self {
            rounds,
            state: State::Idle,
            unsent: None,
            differs_until: None,
        }
    }

    /// Starts the next task if none is running. Returns the time at which that task is due, if that is later.
    pub(super) fn proceed(&mut self, cx: &mut Context, conn: ConnId) -> Option<Instant> {
        while matches!(self.state, State::Idle) {
            match self.rounds.next(cx.now) {
                Task::Wait(until) => return Some(until),
                Task::ListAfter(name) => {
                    (self.unsent, self.state) =
                        (Some(Request::Names(name.clone())), State::Listing(name))
                }
                Task::ListChangesAfter(name) => {
                    self.unsent = Some(Request::Changes(name.clone()));
                    self.state = State::ListingChanges(name);
                }
                Task::Compare { channel, span } => self.read(cx, conn, channel, span),
            }
        }
        None
    }

    fn read(&mut self, cx: &mut Context, conn: ConnId, channel: Name, span: Span) {
        let Some(keep) = kept(cx, &channel) else {
            return self.skip_channel();
        };
        let wanted = Wanted {
            span: Span {
                last: self.differs_until.unwrap_or(span.last),
                ..span
            },
            start: cx.expired_before(Some(keep)),
            max: largest_payload(cx),
            only_latest: keep == Retention::Latest,
        };
        let query = Query::Inventory {
            wanted,
            is_listed: self.differs_until.is_some(),
        };
        self.state = State::Reading(request(cx, conn, &channel, query), channel);
    }

    fn advance(&mut self, last: EntryId) {
        self.differs_until.take_if(|end| *end <= last);
        self.rounds.advance(last);
    }

    /// This archive does not take the current channel.
    fn skip_channel(&mut self) {
        if let Some(findings) = &mut self.rounds.findings {
            findings.note_unkept(); // V10.5
        }
        self.advance(Span::ALL.last);
    }

    /// The peer has messages that it could not archive yet.
    pub(super) fn note_partial(&mut self) {
        // A channel that begins after the first answer to `names` is in the next list of changes (V10.3).
        let is_later_page = matches!(&self.state, State::Listing(after) if !after.is_empty());
        if !is_later_page || self.rounds.findings.is_none() {
            self.rounds.note_incomplete();
        }
    }

    /// The peer has said how long it keeps the current channel.
    pub(super) fn note_retention(&mut self, cx: &Context, peers: Option<Retention>) {
        if let Some(peers) = peers
            && let Some(own) = self.rounds.channel().and_then(|name| kept(cx, name))
            && let Some(findings) = &mut self.rounds.findings
        {
            findings.note_retentions(own, peers);
        }
    }

    fn give_up_channel(&mut self) {
        self.differs_until = None;
        self.rounds.give_up_channel();
    }

    /// `takes` says whether this end copies a channel that it does not archive yet.
    pub(super) fn handle_fetched(
        &mut self,
        cx: &Context,
        fetched: Fetched,
        takes: impl Fn(&str) -> bool,
    ) {
        let State::Reading(id, channel) = &self.state else {
            return;
        };
        if *id != fetched.id {
            return;
        }
        let channel = channel.clone();
        self.state = State::Idle;
        let (wanted, inventory) = match (fetched.repair.map(|reply| *reply), fetched.progress) {
            (_, Progress::Behind) => return self.rounds.pause(cx.now.mono),
            (
                Some(Reply::Inventory {
                    is_archived: false, ..
                }),
                Progress::End,
            ) if !takes(&channel) => return self.skip_channel(), // V9.3
            (
                Some(Reply::Inventory {
                    wanted, inventory, ..
                }),
                Progress::End,
            ) => (wanted, inventory),
            _ => return self.give_up_channel(),
        };
        if self.rounds.is_at_change()
            || self.differs_until.is_none() && inventory != Inventory::default()
        {
            self.rounds.count_span();
            self.unsent = Some(Request::Compare(channel, wanted, inventory.digest()));
            self.state = State::Comparing(wanted.span);
            return;
        }
        if wanted.max < largest_payload(cx) {
            self.rounds.note_incomplete();
        }
        let supply = Supply {
            last: wanted.span.last,
            messages: Vec::new(),
            deleted: Vec::new(),
            holes: Vec::new(),
            withheld: Vec::new(),
            has_new_damage: false,
        };
        let (id, asked) = (fetched.id, inventory.holes.clone());
        self.differs_until.get_or_insert(wanted.span.last);
        self.unsent = Some(Request::Get(channel.clone(), wanted, inventory));
        self.state = State::Getting(Box::new(Copies {
            id,
            channel,
            wanted,
            asked,
            supply,
        }));
    }

    pub(super) fn handle_answer(&mut self, answer: Answer, now: Instant) -> Result<(), Violation> {
        match (core::mem::take(&mut self.state), answer) {
            _ if self.unsent.is_some() => return Err(Violation::LinkFrame),
            (State::Listing(after), Answer::Channels(names))
                if [&after]
                    .into_iter()
                    .chain(&names)
                    .is_sorted_by(|one, next| one < next) =>
            {
                self.rounds.add_listed(names);
            }
            (State::Listing(_), Answer::Failed) => {
                self.rounds.note_incomplete();
                self.rounds.add_listed(Vec::new());
            }
            (State::ListingChanges(after), Answer::Changed(changed))
                if [&after]
                    .into_iter()
                    .chain(changed.channels.iter().map(|(name, _)| name))
                    .is_sorted_by(|one, next| one < next) =>
            {
                self.rounds.add_changed(changed, now);
            }
            (State::ListingChanges(_), Answer::Failed) => self.rounds.give_up_changes(),
            (State::Comparing(_), Answer::Differs) if self.rounds.is_at_change() => {
                self.rounds.widen_change()
            }
            (State::Comparing(span), Answer::Same) => self.advance(span.last),
            (State::Comparing(span), Answer::Differs) => self.differs_until = Some(span.last),
            (State::Comparing(_) | State::Getting(_), Answer::Failed) => self.give_up_channel(),
            (State::Getting(copies), Answer::Copies(header))
                if copies.wanted.span.contains(header.last) =>
            {
                self.state = State::Receiving {
                    copies,
                    header,
                    cost: 0,
                };
            }
            _ => return Err(Violation::LinkFrame), // V9.2
        }
        Ok(())
    }

    pub(super) fn is_receiving(&self) -> bool {
        matches!(self.state, State::Receiving { .. })
    }

    pub(super) fn handle_message(
        &mut self,
        channel: &Name,
        record: Record,
    ) -> Result<(), Violation> {
        let State::Receiving {
            copies,
            header,
            cost,
        } = &mut self.state
        else {
            return Err(Violation::LinkFrame);
        };
        let (id, messages) = (record.id(), &mut copies.supply.messages);
        let after = messages
            .last()
            .map_or(copies.wanted.span.after, |previous| previous.record.id());
        if *channel != copies.channel
            || !(Span {
                after,
                last: header.last,
            })
            .contains(id)
            || *cost >= FETCH_BYTES
        {
            return Err(Violation::LinkFrame); // V9.5
        }
        *cost += record.cost();
        let size = header
            .stubs
            .binary_search_by_key(&id, |(id, _)| *id)
            .ok()
            .map(|index| header.stubs[index].1);
        messages.push(Archived {
            stub: size.map(Stub::lost),
            ..record.into()
        });
        Ok(())
    }

    /// Returns an answer that has arrived completely, and has to be stored.
    pub(super) fn take_copies(&mut self, cx: &Context) -> Option<Box<Copies>> {
        let is_complete = matches!(&self.state, State::Receiving { copies, header, .. } if copies.supply.messages.len() as u64 == header.count);
        let State::Receiving {
            mut copies, header, ..
        } = is_complete.then(|| core::mem::take(&mut self.state))?
        else {
            return None;
        };
        let supply = &mut copies.supply;
        (supply.last, supply.deleted, supply.holes) = (header.last, header.deleted, header.holes);
        if let Some(findings) = &mut self.rounds.findings {
            findings.note_withheld(&header.withheld);
        }
        if supply.postpone_future(&copies.asked, cx.ext.clock.counter()) {
            self.rounds.note_incomplete();
        }
        if supply.messages.is_empty() && supply.deleted.is_empty() {
            self.rounds.count_span();
            if supply
                .holes
                .iter()
                .filter(|end| end.ts >= copies.wanted.start)
                .eq(&copies.asked)
            {
                self.advance(header.last);
                return None;
            }
        }
        self.state = State::Storing(copies.id, header.last);
        Some(copies)
    }

    pub(super) fn handle_copied(&mut self, id: FetchId, merge: Option<&Merge>) {
        let State::Storing(awaited, last) = self.state else {
            return;
        };
        if awaited != id {
            return;
        }
        self.state = State::Idle;
        let Some(merge) = merge else {
            return self.give_up_channel();
        };
        self.rounds.status.copied += (merge.messages.len() + merge.payloads.len()) as u64;
        self.advance(last);
    }
}

fn largest_payload(cx: &Context) -> u64 {
    cx.config.peering.max_payload.min(NUMBER_MAX - 1)
}
