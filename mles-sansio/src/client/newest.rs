//! Selects the newest messages of a replay, for servers that ignore `last`.

use alloc::collections::VecDeque;

use super::queue::cost;
use super::{Advance, ClientNotice, ClientOutput};

/// The deliveries from the Nth newest message on, and the advances between them.
#[derive(Clone, Debug, Default)]
pub(super) struct Newest {
    /// N.
    wanted: u64,
    held: VecDeque<ClientOutput>,
    /// Number of messages in `held`.
    messages: u64,
    /// Cost of `held`, in bytes.
    bytes: usize,
    /// Covers what was dropped.
    dropped: Advance,
    /// Whether wanted messages were dropped because of their size.
    has_gap: bool,
}

impl Newest {
    pub(super) fn new(wanted: u64) -> Self {
        Self {
            wanted,
            ..Self::default()
        }
    }

    /// Holds an output back, and drops the oldest ones that exceed a limit.
    pub(super) fn hold(&mut self, output: ClientOutput) {
        self.messages += u64::from(is_message(&output));
        self.bytes += size(&output);
        self.held.push_back(output);
        while (self.messages > self.wanted || self.bytes > HELD_MAX)
            && let Some(oldest) = self.held.pop_front()
        {
            self.has_gap |= is_message(&oldest) && self.messages <= self.wanted;
            self.messages -= u64::from(is_message(&oldest));
            self.bytes -= size(&oldest);
            if let ClientOutput::Advanced(advance) = &oldest {
                self.dropped.merge(advance);
            }
        }
    }

    /// The outputs for the user, at the end of the replay.
    pub(super) fn release(self) -> impl Iterator<Item = ClientOutput> {
        let gap_possible = self.has_gap;
        let gap = ClientOutput::Notice(ClientNotice::Resumed { gap_possible });
        let dropped = Some(self.dropped).filter(|it| *it != Advance::default());
        let first = gap_possible.then_some(gap).into_iter();
        first
            .chain(dropped.map(ClientOutput::Advanced))
            .chain(self.held)
    }
}

fn is_message(output: &ClientOutput) -> bool {
    matches!(output, ClientOutput::Deliver { delivery, .. } if delivery.joined.is_none())
}

fn size(output: &ClientOutput) -> usize {
    let ClientOutput::Deliver { delivery, .. } = output else {
        return size_of::<ClientOutput>();
    };
    cost(&delivery.frame)
}

/// Limit on the held outputs, in bytes.
const HELD_MAX: usize = 64 << 20;
