//! The servers whose archives repair this one, or did so until their link ended.

use std::net::{IpAddr, Ipv6Addr};

use mles_sansio::Node;
use mles_sansio::unstable::protection::{Coverage, Profile, protections};

/// Limit on the servers that are remembered while they are away.
pub(super) const REMEMBERED_MAX: usize = 64;

/// Limit on a name, in characters (V10.4).
const NAME_MAX: usize = 128;

#[derive(Clone, Debug)]
pub(crate) struct Partner {
    /// It is unique, and needs no escaping in a terminal or a metric.
    pub(crate) name: String,
    /// Whether another link has the same name, as after a crash whose link has not timed out yet.
    pub(super) is_duplicate: bool,
    pub(super) role: Role,
    pub(super) address: IpAddr,
    pub(crate) is_linked: bool,
    /// When it was last linked, in microseconds since 1970.
    pub(super) seen: u64,
    /// `None` if it has reported nothing to this run.
    pub(crate) state: Option<State>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Replica,
    /// The server that this replica copies.
    Upstream,
    Peer,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct State {
    pub(super) profile: Profile,
    pub(crate) there: Coverage,
    pub(crate) here: Coverage,
}

impl Role {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Replica => "replica",
            Self::Upstream => "upstream",
            Self::Peer => "peer",
        }
    }
}

impl Partner {
    pub(super) fn is_replica_named(&self, name: &str) -> bool {
        self.role == Role::Replica && self.name == name
    }

    pub(super) fn is_remembered(&self) -> bool {
        self.role == Role::Replica && !self.is_duplicate
    }
}

/// The current links. `is_replica` describes this server.
pub(super) fn linked(node: &Node, is_replica: bool, now: u64) -> Vec<Partner> {
    let reports = Vec::from_iter(protections(node));
    let partners = node.internals().repairs().map(|link| {
        let report = reports.iter().find(|report| report.node == link.node);
        let address = Ipv6Addr::from_bits(link.source.0).to_canonical();
        let name = report.map(|report| plain_name(&report.profile.name));
        let role = if is_replica && link.is_upstream {
            Role::Upstream
        } else if report.is_some_and(|report| report.is_replica) {
            Role::Replica
        } else {
            Role::Peer
        };
        Partner {
            name: name
                .filter(|name| !name.is_empty())
                .unwrap_or_else(|| address.to_string()),
            is_duplicate: false,
            role,
            address,
            is_linked: true,
            seen: now,
            state: report.cloned().map(|report| State {
                profile: report.profile,
                there: report.there,
                here: report.here,
            }),
        }
    });
    partners.collect()
}

/// A replica stays until the operator removes it, and an upstream until there is another link.
pub(super) fn update(known: &mut Vec<Partner>, mut linked: Vec<Partner>) {
    for index in 1..linked.len() {
        if linked[..index]
            .iter()
            .any(|other| other.name == linked[index].name)
        {
            linked[index].name += &format!("#{}", index + 1);
            linked[index].is_duplicate = true;
        }
    }
    let has_original = linked.iter().any(|partner| partner.role != Role::Replica);
    known.retain_mut(|partner| {
        partner.is_linked = false;
        let stays = partner.is_remembered() || partner.role == Role::Upstream && !has_original;
        stays && linked.iter().all(|other| other.name != partner.name)
    });
    known.truncate(REMEMBERED_MAX);
    known.append(&mut linked);
    known.sort_by(|one, other| one.name.cmp(&other.name));
}

pub(super) fn plain_name(name: &str) -> String {
    let plain = |c: char| {
        if c.is_alphanumeric() || "-.:".contains(c) {
            c
        } else {
            '_'
        }
    };
    name.chars().take(NAME_MAX).map(plain).collect()
}
