//! Connections and the delivery of packets.

use super::*;

impl Net {
    pub(super) fn find(&self, party: Party) -> Option<(usize, usize)> {
        self.wires.iter().find_map(|(id, wire)| {
            let side = wire.iter().position(|pipe| pipe.to == party)?;
            Some((*id, side))
        })
    }

    fn pipe_mut(&mut self, wire: usize, side: usize) -> &mut Pipe {
        &mut self.wire_mut(wire).expect("a connection")[side]
    }

    pub(crate) fn pipe_to(&mut self, party: Party) -> Option<&mut Pipe> {
        let (wire, side) = self.find(party)?;
        Some(self.pipe_mut(wire, side))
    }

    pub(super) fn pipe_from(&mut self, party: Party) -> Option<&mut Pipe> {
        let (wire, side) = self.find(party)?;
        Some(self.pipe_mut(wire, 1 - side))
    }

    pub(super) fn push(
        &mut self,
        host: usize,
        conn: ConnId,
        packets: impl IntoIterator<Item = Packet>,
    ) {
        if let Some(pipe) = self.pipe_from(Party::Node(host, conn))
            && !pipe.deaf
        {
            pipe.packets.extend(packets);
        }
    }

    /// The id of a new connection.
    pub(super) fn conn(&mut self, host: usize) -> ConnId {
        let next = &mut self.host(host).next_conn;
        *next += 1;
        ConnId(*next - 1)
    }

    pub(super) fn wire(&mut self, parties: [Party; 2]) -> usize {
        let id = self.next_wire;
        self.next_wire += 1;
        let wire = parties.map(|to| Pipe {
            to,
            packets: VecDeque::new(),
            fresh: true,
            held: false,
            deaf: false,
        });
        self.wires.insert(id, Rc::new(wire));
        id
    }

    pub(super) fn wire_mut(&mut self, id: usize) -> Option<&mut Wire> {
        self.wires.get_mut(&id).map(Rc::make_mut)
    }

    /// Directions of connections with a packet to deliver.
    pub(crate) fn deliverable(&self) -> Vec<(usize, usize)> {
        let mut all = Vec::new();
        for (id, wire) in &self.wires {
            for (side, pipe) in wire.iter().enumerate() {
                let held = pipe.held && matches!(pipe.packets.front(), Some(Packet::Frame(_)));
                let stalled = self.older.is_stalled && matches!(pipe.to, Party::Older(_));
                if !pipe.packets.is_empty() && !held && !stalled {
                    all.push((*id, side));
                }
            }
        }
        all
    }

    /// Delivers all packets without advancing the time.
    pub(crate) fn deliver_all(&mut self) {
        while let Some((wire, side)) = self.deliverable().first().copied() {
            self.deliver(wire, side);
        }
    }

    /// Delivers the next packet of a direction.
    pub(crate) fn deliver(&mut self, id: usize, side: usize) {
        let Some(wire) = self.wire_mut(id) else {
            return;
        };
        let Some(packet) = wire[side].packets.pop_front() else {
            return;
        };
        let (to, from) = (wire[side].to, wire[1 - side].to);
        let deaf = wire[side].deaf;
        if packet == Packet::Mark {
            if let Party::Node(host, conn) = from
                && !wire[1 - side].deaf
            {
                self.event(host, Event::Replayed { conn });
            }
            return; // Nothing else has changed.
        }
        if deaf {
            return self.remove_when_closed(id, side, &packet);
        }
        // For a node, this follows the event.
        if !matches!(to, Party::Node(..)) {
            if let Packet::Close(_) = packet {
                self.wires.remove(&id);
            } else if packet == Packet::Lost {
                self.pipe_mut(id, side).deaf = true;
                self.remove_when_closed(id, side, &packet);
            }
        }
        match to {
            Party::Client(client) => match packet {
                Packet::Frame(frame) => self.clients[client].received.push(frame),
                Packet::Ping => {
                    if let Some(pipe) = self.pipe_from(to) {
                        pipe.packets.push_back(Packet::Pong);
                    }
                }
                Packet::Close(code) => {
                    self.clients[client].code = Some(code);
                    self.clients[client].wire = None;
                }
                Packet::Lost => self.clients[client].wire = None,
                Packet::Pong | Packet::Mark => {}
            },
            Party::Older(session) => self.older_hears(session, packet),
            Party::Adapter(session) => self.adapter_hears(session, packet),
            Party::Node(host, conn) => match packet {
                Packet::Frame(frame) => {
                    let pipe = self.pipe_mut(id, side);
                    pipe.held = std::mem::take(&mut pipe.fresh);
                    self.event(host, Event::Frame { conn, frame });
                }
                Packet::Ping => {
                    self.push(host, conn, [Packet::Pong]);
                    self.event(host, Event::Heard { conn });
                }
                Packet::Pong => self.event(host, Event::Pong { conn }),
                Packet::Close(code) => {
                    let how = Ending::CloseFrame(code);
                    self.event(host, Event::Closed { conn, how });
                    self.wires.remove(&id);
                }
                Packet::Lost => {
                    self.pipe_mut(id, side).deaf = true;
                    let how = Ending::Lost;
                    self.leave_all(host, conn);
                    self.event(host, Event::Closed { conn, how });
                    self.remove_when_closed(id, side, &Packet::Lost);
                }
                Packet::Mark => {}
            },
        }
    }

    /// Removes a connection when both ends have forgotten it.
    pub(super) fn remove_when_closed(&mut self, id: usize, side: usize, packet: &Packet) {
        let ended = matches!(packet, Packet::Lost | Packet::Close(_));
        if let Some(wire) = self.wires.get(&id)
            && ended
            && wire[side].deaf
            && wire[1 - side].deaf
        {
            self.wires.remove(&id);
        }
    }

    /// Breaks a connection. Both ends notice, and packets on the way are lost.
    pub(crate) fn cut(&mut self, wire: usize) {
        if let Some(wire) = self.wire_mut(wire) {
            for pipe in wire {
                pipe.packets = [Packet::Lost].into();
            }
        }
    }

    /// The connections between nodes, for which `wanted` is true of the two hosts.
    pub(crate) fn wires_between(&self, wanted: impl Fn(usize, usize) -> bool) -> Vec<usize> {
        let wires = self.wires.iter().filter(|(_, wire)| {
            matches!((wire[0].to, wire[1].to), (Party::Node(a, _), Party::Node(b, _)) if wanted(a, b))
        });
        wires.map(|(id, _)| *id).collect()
    }

    /// Breaks the connections between hosts and engines that do not reach each other.
    pub(crate) fn partition(&mut self, reach: impl Fn(usize, usize) -> bool) {
        for wire in self.wires_between(|a, b| !reach(a, b)) {
            self.cut(wire);
        }
        self.lose_sessions(|host| !reach(host, backbone::FIRST));
    }

    /// A client sends a packet.
    pub(crate) fn send(&mut self, client: usize, packet: Packet) {
        if let Some(pipe) = self.pipe_from(Party::Client(client)) {
            pipe.packets.push_back(packet);
        }
    }

    /// A client forgets its connection, and the node does not notice. What it has sent still arrives.
    pub(crate) fn abandon(&mut self, client: usize) {
        if let Some(pipe) = self.pipe_to(Party::Client(client)) {
            pipe.deaf = true;
        }
    }

    /// Breaks the connection of a client.
    pub(crate) fn part(&mut self, client: usize) {
        if let Some(wire) = self.clients[client].wire {
            self.cut(wire);
        }
    }
}
