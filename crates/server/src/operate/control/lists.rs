//! Produces the rows of `mles who`, `mles channels` and `mles messages`. The node copies a part at a time, and this
//! thread does the rest of the work.

use std::net::{IpAddr, Ipv6Addr};

use data_encoding::BASE64;
use mles_connection::json::time;
use mles_sansio::access::{Denial, Rights};
use mles_sansio::control::{ChannelInfo, Filter, SessionInfo};
use mles_sansio::publish::Rejection;
use mles_sansio::{Kind, Name, Source};

use super::operator::Operator;
use super::rows::{ChannelRow, ClientRow, MessageRow};
use crate::history::base::selection::Filter as MessageSelection;
use crate::history::handle::latest::Attributed;
use crate::web::http_senders::HttpSender;

/// The rows that the node copies at once.
const PART: usize = 1000;

/// The messages that the node counts at once, unless one channel has more.
const COUNTED: u64 = 50_000;

/// A row contains no larger payload. In bytes.
const PAYLOAD_MAX: u64 = 64 << 10;

/// Takes a row. An error ends the list.
pub(super) type Emit<'a, T> = &'a mut dyn FnMut(T) -> Result<(), String>;

impl Operator {
    pub(super) fn list_clients(
        &self,
        filter: &Filter,
        emit: Emit<'_, ClientRow>,
    ) -> Result<(), String> {
        let mut last = None;
        loop {
            let filter = filter.clone();
            let (unix, part, next) = self.node.inspect(move |node, now| {
                let mut part = Vec::from_iter(node.sessions_after(now, last).take(PART));
                let next = part.get(PART - 1).map(|it| it.conn);
                part.retain(|it| node.internals().is_selected(&filter, it));
                (now.unix, part, next)
            })?;
            part.iter().try_for_each(|it| emit(session_row(it, unix)))?;
            last = next;
            if last.is_none() {
                break;
            }
        }
        let mut senders = self.http_senders.list();
        senders.retain(|it| {
            let caller = &it.caller;
            filter.matches(it.who.as_deref(), &it.uid, &caller.channel, caller.source)
        });
        let senders = self.node.inspect(move |node, now| {
            let with_state = senders.into_iter().map(|it| {
                let answer = node.identify(now, &it.caller, Rights::Write);
                let is_slowed = matches!(answer, Err(Rejection::Denied(why)) if why.denial == Denial::RateExceeded);
                (it, is_slowed)
            });
            Vec::from_iter(with_state)
        })?;
        let mut rows = senders
            .iter()
            .map(|(it, is_slowed)| sender_row(it, *is_slowed));
        rows.try_for_each(emit)
    }

    pub(super) fn list_channels(&self, emit: Emit<'_, ChannelRow>) -> Result<(), String> {
        let file = self.history.file.as_ref();
        self.history.flush(""); // Deferred messages of all channels count too.
        let mut archived = file.and_then(|(_, reader)| reader.count_messages().ok());
        let is_kept = |name: &str| {
            self.history.remote.is_none() && self.history.retentions.kept(name).is_some()
        };
        let mut last = None;
        loop {
            let part = self.node.inspect(move |node, _| {
                let (mut part, mut counted) = (Vec::<ChannelInfo>::new(), 0);
                for channel in node.channels_after(last).take(PART) {
                    counted += channel.messages;
                    part.push(channel);
                    if counted >= COUNTED {
                        break;
                    }
                }
                part
            })?;
            last = part.last().map(|it| it.group);
            if last.is_none() {
                break;
            }
            for it in part {
                emit(ChannelRow {
                    channel: it.name.to_string(),
                    sessions: it.sessions,
                    messages: it.messages,
                    bytes: it.bytes,
                    archived: archived.as_mut().and_then(|counts| {
                        counts.remove(&*it.name).or(is_kept(&it.name).then_some(0))
                    }),
                })?;
            }
        }
        // These channels are not in memory.
        archived
            .into_iter()
            .flatten()
            .try_for_each(|(channel, count)| {
                emit(ChannelRow {
                    channel,
                    sessions: 0,
                    messages: 0,
                    bytes: 0,
                    archived: Some(count),
                })
            })
    }

    pub(super) fn list_messages(
        &self,
        filter: &MessageSelection,
        count: usize,
        emit: Emit<'_, MessageRow>,
    ) -> Result<(), String> {
        let channel = filter.channel.as_deref().map(Name::from);
        let channel = channel.ok_or("the list of messages needs a channel")?;
        let name = channel.clone();
        let window = self.node.inspect(move |node, _| {
            let messages = node.internals().messages_of(&name);
            Vec::from_iter(messages.map(|(record, who)| (record.clone(), who.cloned())))
        })?;
        let latest = self.history.latest((&channel, &window), filter, count)?;
        latest.into_iter().map(message_row).try_for_each(emit)
    }
}

pub(super) fn address(source: Source) -> IpAddr {
    Ipv6Addr::from_bits(source.0).to_canonical()
}

/// `unix` is the current time in microseconds since 1970.
fn session_row(it: &SessionInfo, unix: u64) -> ClientRow {
    let state = match (it.is_lagging, it.is_slowed) {
        (true, _) => "lagging",
        (false, true) => "slowed",
        (false, false) => "ok",
    };
    let via = if it.is_watcher {
        "follower"
    } else {
        "websocket"
    };
    ClientRow {
        who: it.who.as_deref().map(str::to_owned),
        uid: it.uid.to_string(),
        channel: it.channel.to_string(),
        address: address(it.source).to_string(),
        via: via.to_owned(),
        connected: time(unix.saturating_sub(it.age.as_micros() as u64)),
        messages: it.messages,
        bytes: it.bytes,
        state: state.to_owned(),
    }
}

fn sender_row(it: &HttpSender, is_slowed: bool) -> ClientRow {
    ClientRow {
        who: it.who.as_deref().map(str::to_owned),
        uid: it.uid.to_string(),
        channel: it.caller.channel.to_string(),
        address: address(it.caller.source).to_string(),
        via: "http".to_owned(),
        connected: time(it.since),
        messages: it.messages,
        bytes: it.bytes,
        state: if is_slowed { "slowed" } else { "ok" }.to_owned(),
    }
}

fn message_row((message, who): Attributed) -> MessageRow {
    let (record, frame) = (&message.record, &message.record.frame);
    let size = message
        .stub
        .map_or(frame.payload.len() as u64, |stub| stub.size);
    let content = (message.stub.is_none() && size <= PAYLOAD_MAX).then_some(&frame.payload);
    let (kind, text, bytes) = match frame.kind {
        Kind::Text => ("text", content, None),
        Kind::Binary => ("binary", None, content),
    };
    MessageRow {
        id: record.id().to_string(),
        time: time(record.date()),
        who,
        uid: record.uid.to_string(),
        kind: kind.to_owned(),
        payload: text.map(|it| String::from_utf8_lossy(it).into_owned()),
        base64: bytes.map(|it| BASE64.encode(it)),
        size,
    }
}
