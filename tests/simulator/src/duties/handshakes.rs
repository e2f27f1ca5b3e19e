//! Connections before their first frame, and the handshakes of links (O1, G1.2, G1.3).

use mles_sansio::{Frame, Key, Nonces, Role, auth};

use super::frames::{Handshake, fields_of, quote};
use super::tree::{CLOCKS_AGREE, PATH_IS_LIMITED, PATH_MAX, SKEW_MAX};
use super::{Conn, Debts, Duty, Monitor, PEER_KEY, Reaction, Span, Verdict, require};
use crate::ledger::Violation;
use crate::plan::{SECOND, Time};

const TIMEOUT: Time = 10 * SECOND;
pub(super) const LINKS_MAX: usize = 64;
const HAS_FORM: Duty =
    "a handshake contains the sender's uid, clock and largest payload (O1.2, O1.11)";
const PROVES_KEY: Duty = "a handshake proves the peer key (O1.4)";
const REFUSES_RING: Duty = "a node refuses exactly itself and the nodes on its path (R1.1)";
const HAS_ROOM: Duty = "a node accepts 64 links, and any probe (O1.9)";
const PROBE_ENDS: Duty = "both ends close a probe after the reply (O1.10)";
const MERGES: Duty =
    "a new link is kept only if it replaces the upstream link or merges two trees (G1.3)";

#[derive(Clone)]
pub(super) struct Opening {
    since: Span,
    pub(super) nonces: Option<Nonces>,
    /// The peer that the node has dialed.
    pub(super) peer: Option<usize>,
    is_probe: bool,
    has_extensions: bool,
}

impl Opening {
    pub(super) fn is_dialed(&self) -> bool {
        self.peer.is_some()
    }

    fn duty(&self) -> Duty {
        match self.nonces {
            Some(_) => "the handshakes have 10 s (O1.8)",
            None => "a client has 10 s for its header (H3.1, H3.2)",
        }
    }
}

pub(super) fn link_hash(uid: &str, channel: &str, nonces: Nonces) -> u64 {
    auth::link_hash(uid, channel, Key::new(PEER_KEY.as_bytes()).as_ref(), nonces)
}

/// The duty that a node breaks if it refuses a good handshake with this code.
pub(super) fn duty_to_accept(code: u16) -> Duty {
    match code {
        4001 => PROVES_KEY,
        4002 => "a new link replaces the old one of the same dialer (O1.6)",
        4004 => HAS_ROOM,
        4010 => REFUSES_RING,
        4011 => "clocks may differ by ten minutes, and a path may have 64 nodes (O1.7, R1.7)",
        _ => "a valid handshake is accepted (O1.3, O1.11)",
    }
}

impl Monitor {
    pub(super) fn open(&mut self, conn: Conn, role: Role) {
        let (nonces, peer) = match role {
            Role::Dialed { peer, nonces } => {
                self.must_greet(conn, nonces, "the dialer sends the first handshake (O1.2)");
                (Some(nonces), Some(peer.0 as usize))
            }
            Role::Peer(nonces) => (Some(nonces), None),
            Role::Accepted | Role::Translated | Role::Bridged { .. } => (None, None),
        };
        self.openings.insert(
            conn,
            Opening {
                since: self.now,
                nonces,
                peer,
                is_probe: false,
                has_extensions: false,
            },
        );
    }

    fn must_greet(&mut self, conn: Conn, nonces: Nonces, duty: Duty) {
        self.answer.owed.push((conn, Reaction::Handshake, duty));
        self.answer.handshakes.insert(conn, nonces);
    }

    pub(super) fn read_first(&mut self, conn: Conn, frame: &Frame) {
        let fields = fields_of(frame);
        let opening = self.openings[&conn].clone();
        if fields["peer"] != true && !opening.is_dialed() {
            self.openings.remove(&conn);
            return self.read_header(conn, fields);
        }
        let Some(nonces) = opening.nonces else {
            return self.must_close(
                conn,
                4011,
                "a handshake needs the nonces of the upgrade (O1.1)",
            );
        };
        let Some(mut handshake) = Handshake::parse(&fields) else {
            return self.must_close(conn, 4012, HAS_FORM);
        };
        if handshake.auth != Some(link_hash(&handshake.uid, &handshake.channel, nonces)) {
            self.must_close(conn, 4001, PROVES_KEY);
        } else if handshake.uid == self.settings.uid {
            self.must_close(conn, 4010, REFUSES_RING);
        } else if handshake.ts.abs_diff(self.clock()) > SKEW_MAX {
            self.must_close(conn, 4011, CLOCKS_AGREE);
        } else if handshake.path.len() > PATH_MAX {
            self.must_close(conn, 4011, PATH_IS_LIMITED);
        } else if let Some(peer) = opening.peer {
            handshake.is_probe = opening.is_probe;
            handshake.has_extensions &= opening.has_extensions;
            self.read_reply(conn, peer, &handshake);
        } else {
            self.read_request(conn, nonces, &handshake);
        }
    }

    fn read_request(&mut self, conn: Conn, nonces: Nonces, handshake: &Handshake) {
        if self.path.contains(&handshake.uid) {
            if !handshake.is_probe {
                self.suspect_upstream();
            }
            return self.must_close(conn, 4010, REFUSES_RING);
        }
        let replaced = self
            .links
            .iter()
            .filter(|(_, link)| link.uid == handshake.uid);
        let replaced = Vec::from_iter(replaced.map(|(conn, _)| *conn));
        if !handshake.is_probe && self.links.len() - replaced.len() >= LINKS_MAX {
            return self.must_close(conn, 4004, HAS_ROOM);
        }
        self.must_greet(
            conn,
            nonces,
            "the acceptor replies to a valid handshake or probe (O1.3, O1.10)",
        );
        if handshake.is_probe {
            return self.must_close(conn, 1000, PROBE_ENDS);
        }
        for old in replaced {
            self.must_close(old, 4002, duty_to_accept(4002));
        }
        self.add_link(conn, handshake, None);
    }

    fn read_reply(&mut self, conn: Conn, peer: usize, reply: &Handshake) {
        self.dialer.uids.insert(peer, reply.uid.clone());
        let upstream = self.upstream();
        let replaced = upstream.filter(|old| self.links[old].uid == reply.uid);
        let is_below = reply.path.contains(&self.settings.uid);
        let is_same_tree = is_below || reply.root() == self.root();
        if let Some(old) = replaced
            && !reply.is_probe
            && (!is_below || self.answer.closes.contains_key(&old))
        {
            let before = self.dialer.clone();
            self.must_close(old, 4002, MERGES);
            if is_below {
                self.must_close(conn, 1000, MERGES);
            } else {
                self.add_dialed_link(conn, peer, reply);
            }
            // A node need not count this as a lost upstream and as two changes of its root.
            return self.dialer.allow_also(&before, self.now);
        }
        if is_same_tree || replaced.is_some() {
            self.pause_probes(is_same_tree);
        }
        if is_below {
            self.must_close(
                conn,
                1000,
                "the dialer closes a connection to a node below itself (O1.3)",
            );
        } else if reply.is_probe {
            self.must_close(conn, 1000, PROBE_ENDS);
            if upstream.is_none() || !is_same_tree {
                let must_dial = upstream.is_some() && replaced.is_none() && !self.is_turning();
                self.dialer.find_other_tree(peer, must_dial, self.now);
            }
        } else if upstream.is_some() && is_same_tree {
            self.must_close(conn, 1000, MERGES);
        } else if self.is_turning()
            && (upstream.is_some() || self.answer.closes.get(&conn) == Some(&1000))
        {
            self.must_close(
                conn,
                1000,
                "a node does not merge while its turn is outstanding (G1.3, G1.6)",
            );
        } else {
            self.add_dialed_link(conn, peer, reply);
        }
    }

    fn add_dialed_link(&mut self, conn: Conn, peer: usize, reply: &Handshake) {
        self.dialer.attempt = None;
        self.add_link(conn, reply, Some(peer));
        self.set_upstream(conn, &reply.path);
    }

    pub(super) fn check_handshake(&mut self, conn: Conn, nonces: Nonces, frame: &Frame) -> Verdict {
        let sent = format!("sent {} on c{conn}", quote(frame));
        let handshake = Handshake::parse(&fields_of(frame))
            .filter(|handshake| handshake.uid == self.settings.uid && frame.payload.len() <= 4096)
            .ok_or_else(|| Violation::new(HAS_FORM, format!("{sent}.")))?;
        let hash = link_hash(&handshake.uid, &handshake.channel, nonces);
        require!(
            handshake.auth == Some(hash),
            PROVES_KEY,
            "{sent}, but the hash is {hash:016x}."
        );
        require!(
            handshake.ts.abs_diff(self.clock()) <= SECOND,
            HAS_FORM,
            "{sent}, but its clock shows {}.",
            self.clock()
        );
        require!(
            handshake.path == self.path,
            "a handshake contains the sender's current path (O1.2, R1.2, R1.5)",
            "{sent}, but its path is {:?}.",
            self.path
        );
        self.max = handshake.max;
        if let Some(link) = self.links.get_mut(&conn) {
            link.has_extensions &= handshake.has_extensions;
        }
        if let Some(opening) = self.openings.get_mut(&conn) {
            opening.is_probe = handshake.is_probe;
            opening.has_extensions = handshake.has_extensions;
            if let Some((is_probe, duty)) = self.dialer.attempt.and_then(|attempt| attempt.purpose)
            {
                require!(handshake.is_probe == is_probe, duty, "{sent}.");
            }
        }
        Ok(())
    }

    pub(super) fn check_close_of_opening(&self, conn: Conn, code: u16) -> Verdict {
        if let Some(opening) = self.openings.get(&conn) {
            require!(
                self.now.may_be_after(opening.since, TIMEOUT),
                opening.duty(),
                "closed c{conn} too early, with {code}."
            );
            require!(
                code == 4003 || opening.is_dialed(),
                opening.duty(),
                "closed c{conn} with {code} instead of 4003."
            );
        }
        Ok(())
    }

    pub(super) fn debts_of_openings(&self, debts: &mut Debts) {
        for (conn, opening) in &self.openings {
            if self.now.ends_after(opening.since, TIMEOUT) {
                debts.add(opening.duty(), format!("closed c{conn}"));
            }
        }
    }
}
