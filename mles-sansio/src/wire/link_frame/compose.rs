//! Composes frames of a link (spec: F1).

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::{Label, LinkFrame};
use crate::types::{Frame, NodeId};
use crate::wire::ext::ext_start_field;
use crate::wire::json;

impl LinkFrame {
    /// Composes the frame: members in the order of the specification, without white space (F1.1).
    #[must_use]
    pub fn compose(&self) -> Frame {
        Frame::text(match self {
            Self::Handshake(it) => {
                let (uid, channel, path) = (it.uid, quoted(&it.channel), nodes(&it.path));
                let auth = it.auth.as_ref().map(|auth| quoted(auth.reveal()));
                let auth = auth.map_or(String::new(), |auth| format!(r#","auth":{auth}"#));
                let (ts, max, ext) = (it.ts, it.max, it.ext);
                let probe = if it.probe { r#","probe":true"# } else { "" };
                format!(
                    r#"{{"uid":"{uid}","channel":{channel}{auth},"peer":true,"path":[{path}],"ts":{ts},"max":{max}{ext}{probe}}}"#
                )
            }
            Self::Path { uid, path, turn } => {
                let (path, turn) = (nodes(path), if *turn { r#","turn":true"# } else { "" });
                format!(r#"{{"uid":"{uid}","peer":true,"path":[{path}]{turn}}}"#)
            }
            Self::Join {
                uid,
                channel,
                have,
                ext,
            } => {
                let have = have.iter().map(|(node, seq)| format!(r#""{node}":{seq}"#));
                let (channel, have) = (quoted(channel), have.collect::<Vec<_>>().join(","));
                let ext = ext_start_field(*ext);
                format!(
                    r#"{{"uid":"{uid}","channel":{channel},"peer":true,"have":{{{have}}}{ext}}}"#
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
            Self::Ext(ext) => ext.ext_compose(),
            Self::Message(label) => return label.compose(),
        })
    }
}

impl Label {
    /// Composes the label of a message.
    #[must_use]
    pub fn compose(&self) -> Frame {
        let (uid, channel) = (quoted(&self.uid), quoted(&self.channel));
        let (node, seq, ts) = (self.origin, self.seq, self.ts);
        let ext = &self.ext;
        Frame::text(format!(
            r#"{{"uid":{uid},"channel":{channel},"node":"{node}","seq":{seq},"ts":{ts}{ext}}}"#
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
