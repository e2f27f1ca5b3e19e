//! Tells a command which other servers its work has not reached.

use std::net::Ipv6Addr;
use std::time::{Duration, Instant};

use mles_sansio::unstable::protection::protections;

use super::Operator;
use super::protocol::Unreached;
use crate::replicas::invited::State;
use crate::replicas::protection::Report;

/// How long a command waits for the replicas.
const COPY_TIMEOUT: Duration = Duration::from_secs(6);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

const ABSENT_PEERS: &str = "the peers that are not connected now";

impl Operator {
    pub(super) fn unreached(&self, of_keys: bool) -> Result<Unreached, String> {
        let invited = self
            .replication()?
            .invited
            .into_iter()
            .map(|(name, _)| name);
        let mut unreached = Unreached {
            servers: self.other_servers(invited.collect())?,
            ..Unreached::default()
        };
        if of_keys {
            let backups = self.meter.sources.backups.as_ref();
            unreached.backup = backups.and_then(|backups| backups.keys.wait().err());
            unreached.replicas = self.wait_for_replicas()?;
        }
        Ok(unreached)
    }

    /// Waits for the connected replicas to copy the keys. Returns the replicas that still have an outdated copy.
    fn wait_for_replicas(&self) -> Result<Vec<String>, String> {
        let deadline = Instant::now() + COPY_TIMEOUT;
        loop {
            let Report {
                invited, partners, ..
            } = self.replication()?;
            let is_behind = |state: &State| {
                !matches!(state, State::Current | State::PushPending | State::Missing)
            };
            let behind = Vec::from_iter(
                invited
                    .into_iter()
                    .filter(|(_, state)| is_behind(state))
                    .map(|(name, _)| name),
            );

            let may_copy = partners
                .iter()
                .any(|partner| partner.is_linked && behind.contains(&partner.name));
            if !may_copy || Instant::now() > deadline {
                return Ok(behind);
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// The archives that may have messages which this one has not copied yet.
    pub(super) fn archives_ahead(&self, has_holes: bool) -> Result<Vec<String>, String> {
        let mut archives = self.replication()?.partners_ahead(has_holes);
        if has_holes
            && self.settings.has_peers()
            && self.node.inspect(|node, _| node.links().next().is_none())?
        {
            archives.push(ABSENT_PEERS.to_owned());
        }
        Ok(archives)
    }

    /// The servers with clients of their own. An invited replica admits none.
    fn other_servers(&self, invited: Vec<String>) -> Result<Vec<String>, String> {
        let peering = &self.settings.peering;
        let has_backbone = peering.backbone.is_some();
        let mut servers = self.node.inspect(move |node, _| {
            let replicas = protections(node)
                .filter(|it| it.is_replica && invited.iter().any(|name| *name == *it.profile.name));
            let replicas = Vec::from_iter(replicas.map(|replica| replica.node));
            let is_database = |peer| has_backbone && node.upstream() == Some(peer);

            let peers = node
                .internals()
                .link_sources()
                .filter(|(peer, _)| !replicas.contains(peer) && !is_database(*peer));
            let peers = peers.map(|(_, source)| {
                format!("the peer {}", Ipv6Addr::from_bits(source.0).to_canonical())
            });
            let bridges = node
                .config()
                .bridges
                .iter()
                .map(|bridge| format!("the bridged server {bridge}"));
            Vec::from_iter(peers.chain(bridges))
        })?;

        if has_backbone {
            servers.push("the other servers of the shared database".to_owned());
        } else if servers.is_empty() && self.settings.has_peers() {
            servers.push(ABSENT_PEERS.to_owned());
        }
        Ok(servers)
    }

    fn replication(&self) -> Result<Report, String> {
        let replication = &self.meter.sources.replication;
        replication
            .monitor
            .iter()
            .try_for_each(|monitor| monitor.refresh())?;
        Ok(replication.report().unwrap_or_default())
    }
}
