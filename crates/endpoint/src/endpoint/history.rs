//! The history across a restart.

use mles_common::io::random;
use mles_sansio::history::{self, GeneralLoss};
use mles_sansio::{Input, NodeId};

use super::Endpoint;
use crate::{Error, saved};

impl Endpoint {
    /// Returns the history of all channels and the log of deletions as bytes, which
    /// [`restore`](Self::restore) accepts in this version and all later ones. They are at most
    /// about 4 MiB longer than `config.history_bytes`.
    ///
    /// Write them to a new file, sync it, and rename it over the old one. Save at these times:
    ///
    /// - after the shutdown;
    /// - right after `restore`, because the old bytes say that no message has followed them, and
    ///   clients would not learn of the messages that a crash loses;
    /// - regularly, to limit that loss;
    /// - after `Output::History(Deleted)`, because the old file still contains the message. After
    ///   a crash, the endpoint would otherwise replay it until a peer repeats the deletion.
    #[must_use]
    pub fn save(&self) -> Vec<u8> {
        saved::encode(&self.node, self.general_loss, self.has_stopped())
    }

    /// Adds a history from [`save`](Self::save). Call it before the first connection, and then
    /// save again.
    ///
    /// If the bytes are from before the end of a shutdown, later messages may be lost. Clients
    /// that resume, and that ask for notices, are then told of a gap.
    ///
    /// # Errors
    /// The bytes are incomplete or changed, or the system has no random numbers.
    pub fn restore(&mut self, saved: &[u8]) -> Result<(), Error> {
        let saved = saved::decode(saved).ok_or(Error::DamagedHistory)?;
        self.general_loss = match saved.is_final {
            true => saved.general_loss,
            // V2.5
            false => Some(GeneralLoss {
                origin: NodeId(random::nonce().map_err(Error::NoRandomness)?),
                number: 1,
                ts: saved
                    .records
                    .iter()
                    .map(|(_, record)| record.ts + 1)
                    .fold(self.clock.now().unix, u64::max),
            }),
        };

        for deletion in saved.deletions {
            self.input(history::Input::RestoreDeletion(deletion));
        }
        for (channel, record) in saved.records {
            self.input(Input::Restore { channel, record });
        }
        for loss in saved.losses {
            self.input(history::Input::RestoreLoss(loss));
        }
        if let Some(loss) = self.general_loss {
            self.input(history::Input::GeneralLoss(loss));
        }
        Ok(())
    }
}
