//! A table of groups for runtimes that need no special one.

use alloc::collections::{BTreeMap, BTreeSet};

use crate::api::{Notice, Output};
use crate::types::{ConnId, GroupId};

/// Finds the recipients of each [`Output::Broadcast`].
///
/// Pass every output to [`update`](Self::update) before you execute it. The
/// [front page](crate#the-duties-of-a-runtime) has an example.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Groups {
    members: BTreeSet<(GroupId, ConnId)>,
    by_conn: BTreeMap<ConnId, GroupId>,
}

impl Groups {
    /// Applies [`Output::Join`] and [`Output::Leave`], and forgets a session that is closed or lost.
    pub fn update(&mut self, output: &Output) {
        if let Output::Join { conn, group } = *output {
            self.remove(conn);
            self.members.insert((group, conn));
            self.by_conn.insert(conn, group);
        } else if let Output::Leave { conn, .. }
        | Output::Close { conn, .. }
        | Output::Notice(Notice::Left { conn, .. }) = *output
        {
            self.remove(conn);
        }
    }

    /// The members of a group, without `except`.
    pub fn recipients(
        &self,
        group: GroupId,
        except: Option<ConnId>,
    ) -> impl Iterator<Item = ConnId> {
        let members = self
            .members
            .range((group, ConnId(0))..=(group, ConnId(u64::MAX)));
        members
            .map(|(_, conn)| *conn)
            .filter(move |conn| Some(*conn) != except)
    }

    fn remove(&mut self, conn: ConnId) {
        if let Some(group) = self.by_conn.remove(&conn) {
            self.members.remove(&(group, conn));
        }
    }
}
