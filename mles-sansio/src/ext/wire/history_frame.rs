//! Syntax of the frames that carry deletions and losses on a link (spec: V5).

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::history::{Deletion, Loss};
use crate::types::{Frame, Kind, Name, NodeId};
use crate::wire::header::HEADER_MAX;
use crate::wire::json::{self, Value};
use crate::wire::link_frame::{LINK_HEADER_MAX, hex128};

/// A frame that only ends with `"history":1` exchange.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum HistoryFrame {
    /// The digest of the sender's deletion log; 0 if the log is empty (V5.2).
    Digest(u64),
    /// A record of the deletion log (V5.2).
    Deletion(Deletion),
    /// Messages of one channel that the sender cannot supply. The list is not empty (V5.3).
    Lost(Vec<Loss>),
}

impl HistoryFrame {
    /// Composes the frame. `uid` is the sender.
    #[must_use]
    pub fn compose(&self, uid: NodeId) -> Frame {
        Frame::text(match self {
            Self::Digest(digest) => {
                format!(r#"{{"uid":"{uid}","peer":true,"deletions":"{digest:016x}"}}"#)
            }
            Self::Deletion(deletion) => {
                let fields = deletion.shared_fields();
                format!(r#"{{"uid":"{uid}","peer":true,{fields}}}"#)
            }
            Self::Lost(losses) => {
                let mut channel = String::new();
                json::escape(losses.first().map_or("", |it| &it.channel), &mut channel);
                let field = |it: &Loss| format!(r#""{}":[{},{}]"#, it.origin, it.seq, it.ts);
                let lost = losses.iter().map(field).collect::<Vec<_>>().join(",");
                format!(r#"{{"uid":"{uid}","channel":"{channel}","peer":true,"lost":{{{lost}}}}}"#)
            }
        })
    }

    /// Parses a frame, and returns it with its sender. `None` if it is invalid or of another kind.
    #[must_use]
    pub fn parse(frame: &Frame) -> Option<(NodeId, Self)> {
        let text = text_of(frame)?;
        let names = ["uid", "peer", "channel", "deletions", "lost"];
        let [uid, peer, channel, digest, lost] = json::members(text, names).ok()?;
        let uid = NodeId(hex128(&uid?.into_string()?)?);
        let parsed = if let Some(digest) = digest {
            let digits = digest.into_string().filter(|it| it.len() == 16)?;
            Self::Digest(u64::from_str_radix(&digits, 16).ok()?)
        } else if let Some(lost) = lost {
            let channel = channel?.into_string().filter(|it| it.len() <= HEADER_MAX)?;
            Self::Lost(parse_losses(&channel.into(), &lost)?)
        } else {
            let mut deletion = Deletion::parse(text)?;
            deletion.hashes.clear();
            Self::Deletion(deletion)
        };
        (peer? == Value::Bool(true)).then_some((uid, parsed))
    }
}

pub(super) fn text_of(frame: &Frame) -> Option<&str> {
    let is_header = frame.kind == Kind::Text && frame.payload.len() <= LINK_HEADER_MAX;
    core::str::from_utf8(&frame.payload)
        .ok()
        .filter(|_| is_header)
}

fn parse_losses(channel: &Name, lost: &Value<'_>) -> Option<Vec<Loss>> {
    let Value::Other(object) = lost else {
        return None;
    };
    let mut losses = Vec::new();
    json::object(object, |origin, pair| {
        losses.push(parse_loss(channel, origin.bytes(), &pair));
    })
    .ok()?;
    let losses: Option<Vec<_>> = losses.into_iter().collect();
    losses.filter(|losses| !losses.is_empty())
}

fn parse_loss(channel: &Name, origin: &[u8], pair: &Value<'_>) -> Option<Loss> {
    let origin = NodeId(hex128(core::str::from_utf8(origin).ok()?)?);
    let Value::Other(array) = pair else {
        return None;
    };
    let mut numbers = Vec::new();
    json::array(array, |it| numbers.push(it.into_number())).ok()?;
    let [Some(seq @ 1..), Some(ts @ 1..)] = numbers[..] else {
        return None;
    };
    Some(Loss::new(channel.clone(), origin, seq, ts))
}
