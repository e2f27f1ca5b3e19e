//! Sends a large payload ahead of its message, in parts between which other channels pass (spec: V10.6).
//!
//! The frames of the payload's channel are held back meanwhile, so that they keep their order. A link transfers one
//! payload at a time.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::context::Context;
use crate::ext::wire::repair_frame::RepairFrame;
use crate::peering::links::link::Link;
use crate::peering::links::outgoing::Batch;
use crate::types::{Frame, GroupId, Kind, Name, Record, Violation};

#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct OutgoingParts {
    /// The size of a part. `None` if the link carries no parts.
    size: Option<usize>,
    transfer: Option<Transfer>,
    /// The channels that continue after the transfer.
    pub(super) waiting: Vec<GroupId>,
}

#[derive(Clone, Debug, Hash)]
struct Transfer {
    channel: Name,
    payload: Bytes,
    sent: usize,
    held: Vec<Frame>,
}

impl OutgoingParts {
    pub(crate) fn new(cx: &Context, is_enabled: bool) -> Self {
        let size = (cx.config.peering.link_bytes / 4).clamp(1 << 10, 128 << 10) as usize;
        Self {
            size: is_enabled.then_some(size),
            ..Self::default()
        }
    }

    pub(super) fn is_busy(&self) -> bool {
        self.transfer.is_some()
    }

    fn is_large(&self, frame: &Frame) -> bool {
        self.size.is_some_and(|size| frame.payload.len() > size)
    }

    /// Whether a message has to wait for the end of the transfer.
    pub(super) fn delays(&self, record: &Record) -> bool {
        self.is_busy() && self.is_large(&record.frame)
    }

    /// Whether a channel has frames that wait for the end of the transfer.
    pub(super) fn holds(&self, cx: &Context, channel: &str) -> bool {
        self.transfer.as_ref().is_some_and(|transfer| {
            *transfer.channel == *channel
                || cx
                    .channels
                    .id(channel)
                    .is_some_and(|group| self.waiting.contains(&group))
        })
    }

    pub(super) fn wait(&mut self, group: GroupId) {
        if !self.waiting.contains(&group) {
            self.waiting.push(group);
        }
    }

    /// Holds back the frames of a channel, which begin at `start`, if they contain a large payload.
    pub(super) fn divert(&mut self, cx: &Context, channel: &Name, batch: &mut Batch, start: usize) {
        let Some(index) = batch.ext.take() else {
            return;
        };
        if self.is_busy() || !self.is_large(&batch.frames[index]) {
            return;
        }
        let mut held = batch.split_off(start);
        let payload = core::mem::take(&mut held[index - start].payload);
        let label = index - start - 1;
        held.insert(label, RepairFrame::Assemble.compose(cx.node_id)); // V10.6
        self.transfer = Some(Transfer {
            channel: channel.clone(),
            payload,
            sent: 0,
            held,
        });
    }
}

impl Link {
    /// Adds the next part. The frames that were held back follow the last one.
    pub(super) fn write_part(&mut self, cx: &Context, batch: &mut Batch) {
        let parts = &mut self.ext.outgoing_parts;
        let Some((transfer, part_size)) = parts.transfer.as_mut().zip(parts.size) else {
            return;
        };
        let size = transfer.payload.len();
        let end = size.min(transfer.sent + part_size);
        batch.put(RepairFrame::Part { size: size as u64 }.compose(cx.node_id));
        batch.put(Frame::binary(transfer.payload.slice(transfer.sent..end)));
        transfer.sent = end;
        let Some(transfer) = parts.transfer.take_if(|_| end == size) else {
            return;
        };
        transfer.held.into_iter().for_each(|frame| batch.put(frame));
        let mut waiting = core::mem::take(&mut parts.waiting);
        // The other channels get the next transfer.
        let served = cx.channels.id(&transfer.channel);
        waiting.sort_by_key(|group| Some(*group) == served);
        waiting
            .into_iter()
            .for_each(|group| self.queue_channel(group));
        if let Some(repair) = &mut self.ext.repair {
            repair.has_work = true;
        }
    }

    /// Adds the rest of the transfer, because a turn must not overtake the frames of a channel.
    pub(crate) fn ext_write_all_parts(&mut self, cx: &Context, batch: &mut Batch) {
        while self.ext.outgoing_parts.is_busy() {
            self.write_part(cx, batch);
        }
    }
}

/// The parts that have arrived on a link.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct IncomingParts {
    payload: Vec<u8>,
    size: usize,
    /// Whether the next frame is a part.
    pub(crate) is_awaited: bool,
    /// Whether the payload belongs to the next message.
    is_assembled: bool,
}

impl IncomingParts {
    pub(super) fn announce(&mut self, cx: &Context, size: u64) -> Result<(), Violation> {
        let size = usize::try_from(size)
            .ok()
            .filter(|_| size <= cx.config.peering.max_payload);
        let size = size.ok_or(Violation::LinkPayloadTooBig)?; // F1.5
        if self.payload.is_empty() {
            self.size = size;
        }
        self.is_awaited = true;
        require(self.size == size && !self.is_assembled)
    }

    pub(crate) fn add(&mut self, part: &Frame) -> Result<(), Violation> {
        let missing = self.size - self.payload.len();
        require(part.payload.len() <= missing)?;
        self.is_awaited = false;
        self.payload
            .try_reserve_exact(missing)
            .map_err(|_| Violation::LinkPayloadTooBig)?;
        self.payload.extend_from_slice(&part.payload);
        Ok(())
    }

    pub(super) fn assemble(&mut self) -> Result<(), Violation> {
        self.is_assembled = true;
        require(self.payload.len() == self.size)
    }

    /// Gives a message its payload, if that was sent ahead.
    #[inline]
    pub(crate) fn complete(&mut self, frame: &mut Frame) -> Result<(), Violation> {
        if self.is_assembled {
            let payload = core::mem::take(self).payload;
            require(frame.payload.is_empty())?;
            require(frame.kind != Kind::Text || str::from_utf8(&payload).is_ok())?;
            frame.payload = payload.into();
        }
        Ok(())
    }
}

fn require(is_valid: bool) -> Result<(), Violation> {
    is_valid.then_some(()).ok_or(Violation::LinkFrame) // V10.6
}
