//! Devices that join while another server still has the subscriptions (spec: N1.5).

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::Subscribers;
use crate::api::Name;
use crate::context::Context;
use crate::push::{SUBSCRIPTIONS_MAX, Services, Stored};
use crate::wire::push::{SERVER_ID_MAX, Tag};

/// The last request for each tag and endpoint.
#[derive(Clone, Default, Hash)]
pub(super) struct Requests(BTreeMap<(u64, Name), Request>);

#[derive(Clone, Hash)]
struct Request {
    /// As in [`Stored`].
    joined: u64,
    /// `None` ends the subscription.
    wanted: Option<Stored>,
}

impl Requests {
    pub(super) fn note(&mut self, tag: u64, endpoint: &Name, joined: u64, wanted: Option<Stored>) {
        let id = (tag, endpoint.clone());
        if self.0.len() < SUBSCRIPTIONS_MAX || self.0.contains_key(&id) {
            self.0.insert(id, Request { joined, wanted });
        }
    }
}

impl Subscribers {
    pub(super) fn await_takeover(&mut self, services: Services, server_id: u64) {
        if self.services.is_none() {
            self.services = Some(services);
            self.server_id = server_id & SERVER_ID_MAX;
            self.takeover = Some(Requests::default());
        }
    }

    pub(super) fn cancel_takeover(&mut self) {
        if self.takeover.take().is_some() {
            self.services = None;
        }
    }

    /// Applies what has happened during the wait to the restored subscriptions.
    pub(super) fn take_over(&mut self, cx: &mut Context) {
        let Some(Requests(requests)) = self.takeover.take() else {
            return;
        };
        for ((tag, endpoint), Request { joined, wanted }) in requests {
            // Both servers accept connections, so the device may have joined the other one later.
            if self
                .tagged(tag)
                .is_some_and(|stored| stored.joined > joined)
            {
                continue;
            }
            let Some(wanted) = wanted else {
                self.turn_off(cx, tag, &endpoint);
                continue;
            };
            self.dormant.remove(&tag);
            if let Some(former) = self.by_tag.get(&tag).cloned() {
                self.remove(cx, &former);
            }
            self.restore(cx, wanted);
        }
        let channels = self
            .audiences
            .keys()
            .filter_map(|group| cx.channels.get(*group));
        let entries = channels.flat_map(|channel| channel.known_entries());
        let joins = entries.filter_map(|record| Some((Tag::of(record)?, record.ts)));
        for (tag, ts) in Vec::from_iter(joins) {
            self.joined_elsewhere(cx, tag, ts); // N4.2
        }
    }
}
