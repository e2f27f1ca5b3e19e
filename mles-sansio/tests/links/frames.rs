//! Frames of links, written without the core's help.

use mles_sansio::{NodeId, Nonces, auth};

pub(crate) const NONCES: Nonces = Nonces {
    dialer: 1,
    acceptor: 2,
};

fn list(path: &[NodeId]) -> String {
    let path: Vec<String> = path.iter().map(|node| format!(r#""{node}""#)).collect();
    path.join(",")
}

pub(crate) fn handshake(uid: NodeId, path: &[NodeId], ts: u64) -> String {
    let hash = auth::link_hash(&uid.to_string(), "any", None, NONCES);
    let names = format!(r#""uid":"{uid}","channel":"any","auth":"{hash:016x}""#);
    let path = list(path);
    format!(r#"{{{names},"peer":true,"path":[{path}],"ts":{ts},"max":1000}}"#)
}

pub(crate) fn path(uid: NodeId, path: &[NodeId]) -> String {
    format!(r#"{{"uid":"{uid}","peer":true,"path":[{}]}}"#, list(path))
}

pub(crate) fn turn(uid: NodeId) -> String {
    format!(r#"{{"uid":"{uid}","peer":true,"path":[],"turn":true}}"#)
}

pub(crate) fn join(uid: NodeId, channel: &str, have: &[(NodeId, u64)]) -> String {
    let have = have.iter().map(|(node, seq)| format!(r#""{node}":{seq}"#));
    let have = have.collect::<Vec<_>>().join(",");
    format!(r#"{{"uid":"{uid}","channel":"{channel}","peer":true,"have":{{{have}}}}}"#)
}

pub(crate) fn done(uid: NodeId, channel: &str) -> String {
    format!(r#"{{"uid":"{uid}","channel":"{channel}","peer":true,"done":true}}"#)
}

pub(crate) fn leave(uid: NodeId, channel: &str) -> String {
    format!(r#"{{"uid":"{uid}","channel":"{channel}","peer":false}}"#)
}

pub(crate) fn label(uid: &str, channel: &str, origin: NodeId, seq: u64, ts: u64) -> String {
    format!(r#"{{"uid":"{uid}","channel":"{channel}","node":"{origin}","seq":{seq},"ts":{ts}}}"#)
}
