//! A client that checks each delivery, and resumes from its position after its node has restarted.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use mles_sansio::envelope::{self, Enveloped};
use mles_sansio::{EntryId, Frame, NodeId, Record};
use serde_json::{Value, json};

use crate::checks::{Checked, require};
use crate::store::ROOM;

pub(crate) const MESSAGE: &str = "message";
const LIVE: &str = "live";

#[derive(Clone, Default, Hash)]
pub(crate) struct Member {
    pub(crate) sent: Vec<Record>,
    pub(crate) received: BTreeSet<EntryId>,
    /// Whether a message was sent before the member's replay. A first replay reports no gap (V2.2).
    pub(crate) is_late: bool,
    pub(crate) knows_of_gap: bool,
    pub(crate) knows_of_deletion: bool,
    /// The highest number of each server, with its time.
    position: BTreeMap<u64, (u64, u64)>,
    /// The highest number of each server in this session.
    in_session: BTreeMap<u64, u64>,
    pub(crate) is_live: bool,
}

impl Member {
    /// Starts a session, and returns its header.
    pub(crate) fn join(&mut self, uid: &str) -> Frame {
        self.in_session.clear();
        self.is_live = false;
        let mut header =
            json!({"uid": uid, "channel": ROOM, "entries": uid, "notices": "", "live": LIVE});
        let mut position = Vec::from_iter(&self.position);
        position.sort_by_key(|(_, (_, ts))| Reverse(*ts));
        let ids = position
            .iter()
            .map(|(server, (number, _))| format!("{server:012x}.{number}"));
        if !position.is_empty() {
            header["since"] = Vec::from_iter(ids).join(" ").into();
        }
        header.to_string().into()
    }

    pub(crate) fn receive(&mut self, frame: &Frame, node: NodeId) -> Checked {
        let Some(Enveloped::Entry { envelope, .. }) = envelope::split(frame) else {
            let notice: Value = serde_json::from_slice(&frame.payload).unwrap_or_default();
            self.is_live |= frame.payload == LIVE;
            self.knows_of_gap |= notice["gap"] == true;
            self.knows_of_deletion |= notice["deleted"][0].is_object();
            return Ok(());
        };
        let id = envelope.id;
        require(
            id != EntryId::new(node, id.number),
            "P1: a session receives its own message",
        )?;
        let previous = self.in_session.insert(id.server, id.number);
        require(
            previous < Some(id.number),
            "P1, P5: a message is repeated or late",
        )?;
        let highest = self.position.entry(id.server).or_default();
        if id.number <= highest.0 {
            return require(
                self.is_live,
                "E4.1: a replay repeats what the position covers",
            );
        }
        *highest = (id.number, envelope.ts);
        self.received.insert(id);
        Ok(())
    }
}
