//! The simulated sockets: their names, their groups, and the frames that have not been read yet.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use mles_sansio::{ConnId, Event, Frame, GroupId, Name, Role, header};

use crate::Result;

/// Limit on the connections of a node, including those that have ended.
const CONNECTIONS_MAX: usize = 100_000;

/// Limits on the unread frames of all connections together.
const UNREAD_FRAMES_MAX: usize = 1024;
const UNREAD_BYTES_MAX: usize = 64 << 20;

/// How the other end of a connection behaves.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Behaviour {
    /// It answers each ping at once.
    pub(crate) answers: bool,
    /// It takes a replay only when an event says so.
    pub(crate) is_slow: bool,
}

#[derive(Debug)]
pub(crate) struct Connection {
    pub(crate) name: Name,
    pub(crate) behaviour: Behaviour,
    pub(crate) reading: Reading,
    pub(crate) next_sent: Sending,
    role: Role,
    group: Option<GroupId>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Reading {
    FirstFrame,
    /// The node has not resumed the connection yet, or has paused it.
    Stopped,
    Running,
    Ended,
}

/// What the next frame to a connection is.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Sending {
    ClientMessage,
    LinkFrame,
    LinkPayload,
}

#[derive(Debug, Default)]
pub(crate) struct Connections {
    /// A [`ConnId`] is an index into this list.
    all: Vec<Connection>,
    /// The latest connection with each name.
    ids: BTreeMap<Name, ConnId>,
    groups: BTreeSet<(GroupId, ConnId)>,
    unread: VecDeque<(ConnId, Frame)>,
}

impl Connections {
    pub(crate) fn open(&mut self, name: Name, role: Role, behaviour: Behaviour) -> Result<ConnId> {
        if let Ok(conn) = self.find(&name)
            && self.get(conn)?.reading != Reading::Ended
        {
            return Err("a connection with this name is still open".to_owned());
        }
        if self.all.len() == CONNECTIONS_MAX {
            return Err(format!("more than {CONNECTIONS_MAX} connections"));
        }
        let conn = ConnId(self.all.len() as u64);
        self.ids.insert(name.clone(), conn);
        self.all.push(Connection {
            name,
            behaviour,
            reading: Reading::FirstFrame,
            next_sent: match role {
                Role::Dialed { .. } => Sending::LinkFrame,
                Role::Accepted | Role::Translated | Role::Peer(_) | Role::Bridged { .. } => {
                    Sending::ClientMessage
                }
            },
            role,
            group: None,
        });
        Ok(conn)
    }

    pub(crate) fn find(&self, name: &str) -> Result<ConnId> {
        let conn = self.ids.get(name).copied();
        conn.ok_or_else(|| "no connection with this name was opened".to_owned())
    }

    pub(crate) fn get(&mut self, conn: ConnId) -> Result<&mut Connection> {
        let index = usize::try_from(conn.0).ok();
        let connection = index.and_then(|index| self.all.get_mut(index));
        connection.ok_or_else(|| format!("the core refers to the unknown connection {conn}"))
    }

    pub(crate) fn end(&mut self, conn: ConnId) -> Result<()> {
        self.get(conn)?.reading = Reading::Ended;
        self.unread.retain(|(from, _)| *from != conn);
        self.set_group(conn, None)
    }

    pub(crate) fn set_group(&mut self, conn: ConnId, group: Option<GroupId>) -> Result<()> {
        if let Some(former) = std::mem::replace(&mut self.get(conn)?.group, group) {
            self.groups.remove(&(former, conn));
        }
        self.groups.extend(group.map(|group| (group, conn)));
        Ok(())
    }

    pub(crate) fn members(&self, group: GroupId) -> Vec<ConnId> {
        let members = (group, ConnId(0))..=(group, ConnId(u64::MAX));
        self.groups.range(members).map(|(_, conn)| *conn).collect()
    }

    /// A frame has arrived. It stays in the socket until the node reads the connection (H2.3).
    pub(crate) fn receive(&mut self, conn: ConnId, frame: Frame) -> Result<()> {
        self.unread.push_back((conn, frame));
        let bytes: usize = self.unread.iter().map(|(_, it)| it.payload.len()).sum();
        if self.unread.len() > UNREAD_FRAMES_MAX || bytes > UNREAD_BYTES_MAX {
            let limits = format!("{UNREAD_FRAMES_MAX} frames or {UNREAD_BYTES_MAX} bytes");
            return Err(format!("more than {limits} wait to be read"));
        }
        Ok(())
    }

    /// The oldest frame that the node is ready for.
    pub(crate) fn read(&mut self) -> Option<Event> {
        let is_ready = |(conn, _): &(ConnId, Frame)| {
            let connection = self.all.get(conn.0 as usize);
            connection.is_some_and(|it| it.reading != Reading::Stopped)
        };
        let index = self.unread.iter().position(is_ready)?;
        let (conn, frame) = self.unread.remove(index)?;
        let connection = self.get(conn).ok()?;
        if connection.reading == Reading::FirstFrame {
            connection.reading = Reading::Stopped;
            let has_nonces = matches!(connection.role, Role::Peer(_));
            if has_nonces && header::parse(&frame).is_ok_and(|header| header.peer) {
                connection.next_sent = Sending::LinkFrame;
            }
        }
        Some(Event::Frame { conn, frame })
    }
}
