//! The newest message of each origin that a channel has lost (spec: V2.1).

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};

use crate::history::{GeneralLoss, Loss};
use crate::types::{Entry, EntryId, Name, NodeId};

/// Limit on the origins with a loss. It matches the default limit on a version vector.
const ORIGINS_MAX: usize = 257;

#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Losses {
    own: Vec<Mark>,
    /// Losses from before the channel was last forgotten, and those that concern all channels.
    pub(crate) inherited: Vec<Mark>,
    /// While members wait for their replay: the own losses without the evictions of that time (W1.3).
    despite_wait: Option<Box<Losses>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Mark {
    pub(crate) origin: NodeId,
    pub(crate) seq: u64,
    pub(crate) ts: u64,
    pub(crate) noticed: Noticed,
    /// The highest stamp among the lost messages that this server has had. It is not below `ts`.
    pub(crate) stamp: u64,
}

impl Hash for Mark {
    /// Only feeds depend on stamps.
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.origin, self.seq, self.ts, self.noticed).hash(state);
    }
}

/// When this node learned of a loss.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Noticed {
    /// After it had given this sequence number on the channel.
    After(u64),
    /// In an earlier run.
    Earlier,
}

impl From<GeneralLoss> for Mark {
    fn from(GeneralLoss { origin, number, ts }: GeneralLoss) -> Self {
        Self {
            origin,
            seq: number,
            ts,
            stamp: ts,
            noticed: Noticed::Earlier,
        }
    }
}

impl Mark {
    pub(crate) fn of(loss: &Loss, noticed: Noticed) -> Self {
        Self {
            origin: loss.origin,
            seq: loss.seq,
            ts: loss.ts,
            stamp: loss.ts,
            noticed,
        }
    }

    pub(crate) fn of_entry(entry: &Entry, noticed: Noticed) -> Self {
        Self {
            origin: entry.origin,
            seq: entry.seq,
            ts: entry.ts,
            stamp: entry.ts,
            noticed,
        }
    }

    /// Raises the stamp.
    pub(crate) fn stamped(mut self, stamp: u64) -> Self {
        self.stamp = self.stamp.max(stamp);
        self
    }

    pub(crate) fn to_loss(self, channel: &Name) -> Loss {
        Loss::new(channel.clone(), self.origin, self.seq, self.ts)
    }

    pub(crate) fn id(&self) -> EntryId {
        EntryId::new(self.origin, self.seq)
    }
}

impl Losses {
    /// Records a loss, unless a later one of its origin is known.
    #[inline]
    pub(crate) fn record(&mut self, mark: Mark) {
        if let Some(losses) = &mut self.despite_wait {
            losses.record(mark);
        }
        match self.own.iter_mut().rfind(|it| it.origin == mark.origin) {
            Some(known) if known.seq >= mark.seq => *known = known.stamped(mark.stamp),
            Some(known) => *known = mark.stamped(known.stamp),
            None => self.add_origin(mark),
        }
    }

    /// The same for a loss that has just occurred. It also advances the date of a later loss, which can be too early if a
    /// peer did not know which messages it lacked (V4.6).
    pub(crate) fn record_new(&mut self, mark: Mark) {
        if let Some(losses) = &mut self.despite_wait {
            losses.record_new(mark);
        }
        self.record_eviction(mark);
    }

    /// The same for a message that the window has dropped. Waiting members still get that message.
    #[inline]
    pub(crate) fn record_eviction(&mut self, mark: Mark) {
        match self
            .own
            .iter_mut()
            .rfind(|known| known.origin == mark.origin)
        {
            Some(known) if known.seq >= mark.seq => {
                known.ts = known.ts.max(mark.ts);
                known.stamp = known.stamp.max(mark.stamp);
            }
            Some(known) => *known = mark.stamped(known.stamp),
            None => self.add_origin(mark),
        }
    }

    /// Like [`record_new`](Self::record_new), but a message that this run has lost again counts as this run's loss.
    pub(crate) fn renew(&mut self, mark: Mark) {
        self.record_new(mark);
        let is_same =
            |known: &&mut Mark| known.id() == mark.id() && known.noticed == Noticed::Earlier;
        if let Some(known) = self.own.iter_mut().find(is_same) {
            known.noticed = mark.noticed;
        }
    }

    #[cold]
    fn add_origin(&mut self, mark: Mark) {
        let oldest = (0..self.own.len()).min_by_key(|at| self.own[*at].ts);
        if let Some(oldest) = oldest.filter(|_| self.own.len() == ORIGINS_MAX) {
            self.own.remove(oldest);
        }
        self.own.reserve_exact(1); // Most channels have one origin.
        self.own.push(mark);
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Mark> + Clone {
        self.own.iter().chain(&self.inherited)
    }

    /// The losses that are not inherited. Each origin has at most one.
    pub(crate) fn own(&self) -> impl Iterator<Item = &Mark> + Clone {
        self.own.iter()
    }

    /// The channel has got its first waiting member, or has lost its last one.
    pub(crate) fn set_waiting(&mut self, is_waiting: bool) {
        self.despite_wait = is_waiting.then(|| {
            Box::new(Self {
                own: self.own.clone(),
                ..Self::default()
            })
        });
    }

    /// The losses that even the member with the longest wait has.
    pub(super) fn despite_wait(&self) -> impl Iterator<Item = &Mark> {
        let losses = self.despite_wait.as_deref().unwrap_or(self);
        losses.own.iter().chain(&self.inherited)
    }

    /// Whether a loss ends with this entry, or with a later one of its origin.
    pub(crate) fn reach(&self, entry: &Entry) -> bool {
        self.iter()
            .any(|mark| mark.origin == entry.origin && mark.seq >= entry.seq)
    }

    /// A peer supplies a message. It has reported its own losses before (V5.3), so an inherited one is obsolete.
    /// Returns the inherited loss that includes the message.
    #[inline]
    pub(crate) fn recover(&mut self, entry: &Entry) -> Option<Mark> {
        let reaches = |mark: &&Mark| mark.origin == entry.origin && mark.seq >= entry.seq;
        let lost = *self.inherited.iter().find(reaches)?;
        self.inherited
            .retain(|mark| (mark.origin, mark.seq) != (entry.origin, entry.seq));
        Some(lost)
    }

    /// Gives a restored loss the stamp that it had in the previous run.
    pub(super) fn restore_stamp(&mut self, server: u64, stamp: u64) {
        for mark in self.own.iter_mut().chain(&mut self.inherited) {
            if mark.id().server == server {
                *mark = mark.stamped(stamp);
            }
        }
    }
}
