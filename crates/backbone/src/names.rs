//! Names the channels that match the prefixes of a node (spec: Z5, G2.10).

use mles_sansio::access::ReservedName;
use mles_sansio::unstable::prefix_frame::{PrefixFrame, Prefixes};
use mles_sansio::{Name, NodeId};

use crate::Action;

/// The prefixes of a node whose handshake has `"prefixes":true`.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Names {
    backbone: NodeId,
    prefixes: Prefixes,
}

impl Names {
    pub(crate) fn new(backbone: NodeId) -> Self {
        let prefixes = Prefixes::default();
        Self { backbone, prefixes }
    }

    pub(crate) fn handle_want(&mut self, prefixes: Prefixes) -> Vec<Action> {
        self.prefixes = prefixes;
        if !self.prefixes.is_empty() {
            return vec![Action::ListChannels { cursor: 0 }];
        }
        let mut actions = self.announce(Vec::new(), Some(true));
        actions.push(Action::IgnoreChannels);
        actions
    }

    /// Passes a part of the engine's list on, and asks for the next part.
    pub(crate) fn handle_list(&self, names: Vec<Name>, cursor: u64) -> Vec<Action> {
        let mut actions = self.announce(names, (cursor == 0).then_some(true));
        actions.extend((cursor != 0).then_some(Action::ListChannels { cursor }));
        actions
    }

    /// Private channels are included, because an archive needs them. Personal ones are never kept.
    pub(crate) fn announce(&self, mut names: Vec<Name>, complete: Option<bool>) -> Vec<Action> {
        names.retain(|it| {
            self.prefixes.matches(it) && ReservedName::of(it) != Some(ReservedName::Personal)
        });
        let frames = PrefixFrame::found(names, complete).into_iter();
        let send = |it: PrefixFrame| Action::Send(it.compose(self.backbone).into());
        frames.map(send).collect()
    }
}
