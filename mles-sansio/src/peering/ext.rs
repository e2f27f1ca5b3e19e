//! What the extensions add to the tree: a backbone is always the root (spec: G2).

use super::Peering;
use crate::context::Context;
use crate::types::NodeId;

impl Peering {
    /// Whether this node's tree never merges with the tree of this root.
    pub(super) fn ext_stays_apart(&self, cx: &Context, root: NodeId) -> bool {
        root.is_backbone() && self.ext_refuses_turns(cx) // G2.2
    }

    /// Whether this peer has to replace the upstream, even within one tree.
    pub(super) fn ext_prefers(&self, peer: NodeId) -> bool {
        let upstream = self.links.upstream_link();
        peer.is_backbone() && upstream.is_some_and(|link| !link.node_id.is_backbone()) // G2.4
    }

    /// Whether this node has to be the upper end of a link that it has dialed.
    pub(super) fn ext_turns_new_link(&self, cx: &Context, peer: NodeId) -> bool {
        !self.ext_prefers(peer) && self.ext_refuses_turns(cx) // G2.2
    }

    pub(super) fn ext_refuses_turns(&self, cx: &Context) -> bool {
        self.root(cx.node_id).is_backbone() // G2.3
    }
}
