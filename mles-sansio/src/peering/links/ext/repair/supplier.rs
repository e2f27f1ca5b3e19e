//! The end of a link that offers its channels, and answers from its archive (spec: V9.12, V9.5).

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::changes::Changes;
use super::{kept, request};
use crate::context::Context;
use crate::ext::wire::repair_frame::{Answer, CopiesHeader, RepairFrame, Request};
use crate::history::repair::{NAMES_BYTES, Query, Reply, Span, Supply, Wanted};
use crate::history::{Archived, FetchId, Fetched, Progress};
use crate::peering::links::outgoing::Batch;
use crate::types::{ConnId, Name, Violation};

#[derive(Clone, Debug, Default)]
pub(super) struct Supplier {
    /// The channels that the peer has not asked about since their last offer.
    pub(super) offered: BTreeSet<Name>,
    pub(super) unsent_offers: Vec<Name>,
    pub(super) state: State,
    /// Present if V10 applies to the link.
    pub(super) changes: Option<Changes>,
}

#[derive(Clone, Debug, Default)]
pub(super) enum State {
    #[default]
    Idle,
    Reading(FetchId, Name),
    /// The answer to a request for changes.
    Listed(Answer),
    /// Without a reply, the archive has failed.
    Ready {
        channel: Name,
        reply: Option<Reply>,
        is_partial: bool,
    },
}

impl Supplier {
    /// The peer finds the channels beyond `most` in its daily round.
    pub(super) fn offer(&mut self, channel: &Name, most: usize) {
        if self.offered.len().max(self.unsent_offers.len()) < most
            && self.offered.insert(channel.clone())
        {
            self.unsent_offers.push(channel.clone());
        }
    }

    pub(super) fn handle_request(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        asked: Request,
        max_payload: u64,
    ) -> Result<(), Violation> {
        if !matches!(self.state, State::Idle) {
            return Err(Violation::LinkFrame); // V9.2
        }
        if let Request::Compare(channel, wanted, _) | Request::Get(channel, wanted, _) = &asked
            && wanted.span.after == Span::ALL.after
        {
            self.offered.remove(channel);
        }
        let ready = |channel, reply| State::Ready {
            channel,
            reply: Some(reply),
            is_partial: false,
        };
        self.state = match asked {
            Request::Changes(after) => {
                let changes = self.changes.as_mut().ok_or(Violation::LinkFrame)?; // V10.1
                if after.is_empty() {
                    cx.ext.archive.repair_requests += 1;
                    changes.begin_list(cx.ext.archive.repair_requests, cx.now); // V10.2
                }
                State::Listed(
                    changes
                        .list_after(&after)
                        .map_or(Answer::Failed, Answer::Changed),
                )
            }
            Request::Names(after) => {
                // V9.12: a comparison of all channels replaces the offers, but omits a channel without messages.
                // That channel's later messages need a new offer.
                if after.is_empty() {
                    self.offered.clear();
                }
                let query = Query::Names(cx.config.retentions().cloned().unwrap_or_default());
                State::Reading(request(cx, conn, &after, query), Name::default())
            }
            // V9.14: the archive may still contain a channel that is no longer kept, but does not serve it.
            Request::Compare(channel, ..) if kept(cx, &channel).is_none() => {
                ready(channel, Reply::IsSame(true))
            }
            Request::Get(channel, wanted, inventory) if kept(cx, &channel).is_none() => {
                let nothing = Supply {
                    last: wanted.span.last,
                    messages: Vec::new(),
                    deleted: Vec::new(),
                    holes: inventory.holes,
                    withheld: Vec::new(),
                    has_new_damage: false,
                };
                ready(channel, Reply::Supply(nothing))
            }
            Request::Compare(channel, wanted, digest) => State::Reading(
                request(cx, conn, &channel, Query::Compare(wanted, digest)),
                channel,
            ),
            Request::Get(channel, wanted, inventory) => {
                let query = Query::Supply(
                    Wanted {
                        max: wanted.max.min(max_payload),
                        ..wanted
                    },
                    inventory,
                );
                State::Reading(request(cx, conn, &channel, query), channel)
            }
        };
        Ok(())
    }

    /// Returns an answer of the archive that this end has not asked for.
    pub(super) fn handle_fetched(&mut self, fetched: Fetched) -> Option<Fetched> {
        let channel = match &self.state {
            State::Reading(id, channel) if *id == fetched.id => channel.clone(),
            State::Reading(..) | State::Idle | State::Listed(_) | State::Ready { .. } => {
                return Some(fetched);
            }
        };
        let (reply, is_partial) = (
            fetched.repair.map(|reply| *reply),
            fetched.progress != Progress::End,
        );
        self.state = State::Ready {
            channel,
            reply,
            is_partial,
        };
        None
    }

    pub(super) fn write_offer(&mut self, cx: &Context, batch: &mut Batch) {
        let (mut names, mut bytes) = (Vec::new(), 0);
        while bytes < NAMES_BYTES
            && let Some(name) = self.unsent_offers.pop()
        {
            bytes += name.len() + 3;
            names.push(name);
        }
        if !names.is_empty() {
            batch.put(RepairFrame::Offer(names).compose(cx.node_id));
        }
    }

    /// The channel of the answer that is ready. For a list, the name is empty.
    pub(super) fn answered_channel(&self) -> Option<Name> {
        match &self.state {
            State::Ready { channel, .. } => Some(channel.clone()),
            State::Listed(_) => Some(Name::default()),
            State::Idle | State::Reading(..) => None,
        }
    }

    /// The messages of the answer that is ready.
    pub(super) fn copies(&self) -> &[Archived] {
        let State::Ready {
            reply: Some(Reply::Supply(supply)),
            ..
        } = &self.state
        else {
            return &[];
        };
        &supply.messages
    }

    pub(super) fn write_answer(&mut self, cx: &Context, batch: &mut Batch) {
        let (channel, reply, mut is_partial) = match core::mem::take(&mut self.state) {
            State::Ready {
                channel,
                reply,
                is_partial,
            } => (channel, reply, is_partial),
            State::Listed(answer) => {
                let frame = RepairFrame::Answer {
                    answer,
                    is_partial: false,
                    keep: None,
                };
                return batch.put(frame.compose(cx.node_id));
            }
            State::Idle | State::Reading(..) => unreachable!("the caller has checked the state"),
        };
        let protects = self.changes.is_some();
        let keep = kept(cx, &channel).filter(|_| protects && !channel.is_empty()); // V10.5
        let mut messages = Vec::new();
        let answer = match reply {
            Some(Reply::Names(names)) => Answer::Channels(names),
            Some(Reply::IsSame(true)) => Answer::Same,
            Some(Reply::IsSame(false)) => Answer::Differs,
            Some(Reply::Supply(supply)) => {
                is_partial |= protects && supply.has_new_damage; // V10.3
                messages = supply.messages;
                messages.retain(|message| {
                    cx.ext
                        .deletions
                        .find(&channel, message.record.id())
                        .is_none()
                }); // V3.1
                let stubs = messages
                    .iter()
                    .filter_map(|message| Some((message.record.id(), message.stub?.size)))
                    .collect();
                Answer::Copies(CopiesHeader {
                    last: supply.last,
                    count: messages.len() as u64,
                    stubs,
                    deleted: supply.deleted,
                    holes: supply.holes,
                    withheld: if protects {
                        supply.withheld
                    } else {
                        Vec::new()
                    },
                })
            }
            Some(Reply::Inventory { .. }) | None => Answer::Failed,
        };
        batch.put(
            RepairFrame::Answer {
                answer,
                is_partial,
                keep,
            }
            .compose(cx.node_id),
        );
        for message in messages {
            batch.put_message(channel.clone(), message.record);
        }
    }
}
