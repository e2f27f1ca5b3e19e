//! The frames of a replay with envelopes (spec: E1, E2).

use alloc::boxed::Box;
use alloc::vec::Vec;

use crate::channel::history::{History, ReplayContent, Stored};
use crate::envelope;
use crate::ext::wire::replay;
use crate::history::Stub;
use crate::types::{Frame, Position, Record};

/// How an entry appears in a replay with envelopes.
pub(crate) enum Form {
    Omitted,
    Entry,
    /// As the receipt of the joiner's message with this number.
    Receipt(u64),
    /// Without its payload.
    Stub(Stub),
}

impl ReplayContent {
    /// Puts frames before those of the window.
    pub(crate) fn after(mut self, mut prefix: Vec<Frame>) -> Self {
        if !prefix.is_empty() {
            self.own_cost += prefix.iter().map(|it| it.payload.len() as u64).sum::<u64>();
            prefix.append(&mut self.frames);
            self.frames = prefix;
        }
        self
    }
}

impl History {
    /// The frames of a replay with envelopes.
    pub(crate) fn enveloped_frames<'a>(
        &mut self,
        evicted: impl Iterator<Item = &'a Record>,
        form: impl Fn(&Record) -> Form,
    ) -> ReplayContent {
        let mut content = ReplayContent::default();
        let mut frames = Vec::new();
        let mut own = |frame: Frame| {
            content.own_cost += frame.payload.len() as u64;
            frame
        };
        let repeats = Vec::from_iter(self.repeats());
        for stored in self.lists.iter_mut().flatten() {
            let frame = match form(&stored.record) {
                Form::Omitted => continue,
                Form::Entry | Form::Stub(_) if repeats.contains(&stored.record.id()) => continue, // V7.6
                Form::Entry => stored.enveloped(),
                Form::Receipt(number) => own(envelope::receipt(&stored.record, number)),
                Form::Stub(stub) => own(replay::stub(&stored.record, stub)),
            };
            frames.push((stored.record.order(), frame));
        }
        for record in evicted {
            let frame = match form(record) {
                Form::Omitted => continue,
                Form::Entry => {
                    content.evicted_cost += record.cost();
                    envelope::entry(record)
                }
                Form::Receipt(number) => own(envelope::receipt(record, number)),
                Form::Stub(stub) => own(replay::stub(record, stub)),
            };
            frames.push((record.order(), frame));
        }
        order_by_number(&mut frames); // E1.7
        frames.sort_unstable_by_key(|(position, _)| *position);
        content.frames = frames.into_iter().map(|(_, frame)| frame).collect();
        content
    }
}

impl Stored {
    /// The frame with its envelope. All replays share it, and the payload is kept only once.
    fn enveloped(&mut self) -> Frame {
        let record = &mut self.record;
        let frame = self.ext.get_or_insert_with(|| {
            let frame = envelope::entry(record);
            let start = frame.payload.len() - record.frame.payload.len();
            record.entry.frame.payload = frame.payload.slice(start..);
            Box::new(frame)
        });
        Frame::clone(frame)
    }
}

/// Distributes the positions of each origin over its frames in the order of their numbers. That
/// changes something only if the origin's clock was set back.
fn order_by_number(frames: &mut [(Position, Frame)]) {
    let mut positions: Vec<Position> = frames.iter().map(|(position, _)| *position).collect();
    positions.sort_unstable_by_key(|&(ts, origin, seq)| (origin, ts, seq));
    frames.sort_unstable_by_key(|&((_, origin, seq), _)| (origin, seq));
    for (frame, position) in frames.iter_mut().zip(positions) {
        frame.0 = position;
    }
}
