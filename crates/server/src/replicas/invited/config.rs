//! The settings `replicas` and `replica-invitation`.

use mles_common::io::file::NamedFile;

use crate::config::check::Check;
use crate::history::config::ArchiveSettings;
use crate::keys::config::KeySource;
use crate::peers::config::Peering;

impl Check {
    pub(crate) fn replicas(&mut self, peering: &Peering) -> Option<NamedFile> {
        if peering.key == KeySource::None {
            self.lacks(
                "replicas",
                "a peer key: set MLES_PEER_KEY or --peer-key-file",
            );
        }
        self.file("replicas")
    }

    pub(crate) fn replica_invitation(
        &mut self,
        peering: &Peering,
        has_keys: bool,
        archive: &ArchiveSettings,
    ) -> Option<NamedFile> {
        const KEY: &str = "replica-invitation";
        if !archive.is_replica || peering.peers.len() != 1 {
            self.lacks(KEY, "--replica, and the main server as its only --peer");
        } else if has_keys || self.given("replicas").is_some() {
            self.lacks(
                KEY,
                "a server without clients and replicas of its own: remove --keys, the shared key and --replicas, or use \
                 mles backup and mles restore to make this the main server",
            );
        }
        self.file(KEY)
    }
}
