//! Networks with bridges.

use mles_sansio::{BridgeTrouble, Config, Notice};

use crate::common::{self, open_peering_with};
use crate::net::Net;

pub(crate) const ADDRESS: &str = "wss://older.example";

/// The settings of a node with a bridge.
pub(crate) fn config() -> Config {
    open_peering_with(|it| it.bridges = vec![ADDRESS.into()])
}

/// A node with a bridge.
pub(crate) fn net() -> Net {
    Net::of([config()])
}

pub(crate) fn net_with(change: impl FnOnce(&mut Config)) -> Net {
    let mut config = config();
    change(&mut config);
    Net::of([config])
}

/// Eve joins the older server and alice this host, and the bridge opens. Returns alice and eve.
pub(crate) fn meet(net: &mut Net, host: usize) -> (usize, usize) {
    let eve = net.foreign_join("eve", "room");
    let alice = net.join(host, "alice", "room");
    net.settle(5);
    (alice, eve)
}

pub(crate) fn announcement(uid: &str) -> String {
    common::announcement(uid, "room")
}

pub(crate) fn troubles(net: &Net) -> Vec<BridgeTrouble> {
    let mut troubles = Vec::new();
    for (_, notice) in &net.notices {
        if let Notice::BridgeTrouble { trouble, .. } = notice {
            troubles.push(*trouble);
        }
    }
    troubles
}
