//! Composes frames of a link (spec: F1).

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::{ExtensionFields, Label, LinkFrame};
use crate::api::{Frame, NodeId, Sent};
use crate::wire::json;

impl LinkFrame {
    /// Composes the frame: members in the order of the specification, without white space (F1.1).
    #[must_use]
    pub fn compose(&self) -> Frame {
        self.compose_with(ExtensionFields::default())
    }

    pub(crate) fn compose_with(&self, fields: ExtensionFields) -> Frame {
        let ExtensionFields {
            offers,
            start,
            sent,
        } = fields;
        Frame::text(match self {
            Self::Handshake(it) => {
                let (uid, channel, path) = (it.uid, quoted(&it.channel), nodes(&it.path));
                let auth = it.auth.as_ref().map(|auth| quoted(auth.reveal()));
                let auth = auth.map_or(String::new(), |auth| format!(r#","auth":{auth}"#));
                let (ts, max) = (it.ts, it.max);
                let probe = if it.probe { r#","probe":true"# } else { "" };
                format!(
                    r#"{{"uid":"{uid}","channel":{channel}{auth},"peer":true,"path":[{path}],"ts":{ts},"max":{max}{probe}{offers}}}"#
                )
            }
            Self::Path { uid, path, turn } => {
                let (path, turn) = (nodes(path), if *turn { r#","turn":true"# } else { "" });
                format!(r#"{{"uid":"{uid}","peer":true,"path":[{path}]{turn}}}"#)
            }
            Self::Join { uid, channel, have } => {
                let have = have.iter().map(|(node, seq)| format!(r#""{node}":{seq}"#));
                let (channel, have) = (quoted(channel), have.collect::<Vec<_>>().join(","));
                let start = start.map_or(String::new(), |start| format!(r#","start":{start}"#));
                format!(
                    r#"{{"uid":"{uid}","channel":{channel},"peer":true,"have":{{{have}}}{start}}}"#
                )
            }
            Self::Done { uid, channel } => {
                let channel = quoted(channel);
                format!(r#"{{"uid":"{uid}","channel":{channel},"peer":true,"done":true}}"#)
            }
            Self::Leave { uid, channel } => {
                let channel = quoted(channel);
                format!(r#"{{"uid":"{uid}","channel":{channel},"peer":false}}"#)
            }
            Self::Message(label) => return label.compose(sent),
        })
    }
}

impl Label {
    /// Composes the header of a message, with `sent` if it has one (E3.6).
    #[must_use]
    pub fn compose(&self, sent: Option<Sent>) -> Frame {
        let (uid, channel) = (quoted(&self.uid), quoted(&self.channel));
        let (node, seq, ts) = (self.origin, self.seq, self.ts);
        let sent = sent.map_or(String::new(), |sent| format!(r#","sent":"{sent}""#));
        Frame::text(format!(
            r#"{{"uid":{uid},"channel":{channel},"node":"{node}","seq":{seq},"ts":{ts}{sent}}}"#
        ))
    }
}

/// The elements of a path.
fn nodes(path: &[NodeId]) -> String {
    let nodes: Vec<_> = path.iter().map(|node| format!(r#""{node}""#)).collect();
    nodes.join(",")
}

fn quoted(text: &str) -> String {
    let mut out = String::with_capacity(text.len() + 2);
    out.push('"');
    json::escape(text, &mut out);
    out + "\""
}
