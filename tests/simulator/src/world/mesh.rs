//! Servers that dial each other must form a tree, even while new dials overtake the frames of their links (spec: P2).

use mles_sansio::{Frame, Node};

use super::World;
use crate::coverage::Rare;
use crate::ledger::Violation;
use crate::plan::mesh::{MESH_TIME, is_mesh};
use crate::plan::{SECOND, Time};

impl World<'_> {
    pub(super) fn is_forming_mesh(&self) -> bool {
        self.setup.port.is_none() && is_mesh(self.setup.seed) && self.now() < MESH_TIME
    }

    /// The extra time that a frame needs meanwhile. Handshakes need none.
    pub(super) fn mesh_delay(&self, frame: &Frame) -> Time {
        let is_handshake = str::from_utf8(&frame.payload)
            .is_ok_and(|text| text.contains(r#""channel":"mles""#) && text.contains(r#""ts":"#));
        if is_handshake { 0 } else { self.line_delay() }
    }

    pub(super) fn line_delay(&self) -> Time {
        SECOND << (self.setup.seed / 20 % 4)
    }

    pub(super) fn await_tree(&mut self) {
        let (mut upstreams, mut changes, mut late_changes) = (self.upstreams(), 0, 0);
        while self.now() + SECOND < MESH_TIME {
            self.run_for(SECOND / 10);
            if std::mem::replace(&mut upstreams, self.upstreams()) != upstreams {
                changes += 1;
                late_changes += usize::from(self.now() + 40 * SECOND > MESH_TIME);
            }
        }
        self.count(Rare::TreeFormsSlowly, changes > 2);
        let root_of = |server| {
            (0..upstreams.len()).fold(server, |below: usize, _| upstreams[below].unwrap_or(below))
        };
        let is_tree = upstreams[root_of(0)].is_none()
            && (0..upstreams.len()).all(|server| root_of(server) == root_of(0));
        if !is_tree || late_changes > 0 {
            let evidence = format!("After {changes} changes, the upstreams are {upstreams:?}.");
            self.early_violation
                .get_or_insert(Violation::new("a stable tree forms", evidence));
        }
    }

    fn upstreams(&self) -> Vec<Option<usize>> {
        let upstream = |node: &Node| node.links().find(|(_, is_above)| !is_above);
        let upstreams = self.processes.iter().map(|process| {
            let (uid, _) = process.inspect(upstream)??;
            self.processes
                .iter()
                .position(|other| other.inspect(Node::uid) == Some(uid))
        });
        upstreams.collect()
    }
}
