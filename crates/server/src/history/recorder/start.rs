//! Starts the recorder with the storage that the server's settings name.

use std::path::PathBuf;
use std::sync::Arc;

use mles_sansio::Now;
use mles_sansio::history::{Input, TrustedTime};

use super::Recorder;
use crate::Node;
use crate::base::inbox::Inbox;
use crate::history::base::counters::HistoryFile;
use crate::history::base::platform::Machine;
use crate::history::config::ArchiveSettings;
use crate::history::readers::remote::RemoteArchive;
use crate::peers::registry::PeerRegistry;

impl Recorder {
    /// Restores the history from `--history-file`, and starts the thread that writes it. Call it before anybody can
    /// connect. The thread sends its messages to `inbox`.
    ///
    /// No state of the file is an error: then the log says so, and the server runs without it.
    ///
    /// # Errors
    /// One line that says what to do: this program can't have such a file.
    pub(crate) fn start(
        node: &mut Node,
        file: Option<(PathBuf, &Arc<HistoryFile>)>,
        archive: &ArchiveSettings,
        peers: &Arc<PeerRegistry>,
        inbox: &Inbox,
    ) -> Result<Self, String> {
        let Some(address) = &archive.server else {
            return Self::start_file(node, file, archive, inbox);
        };
        let key = node.config().peering.key.as_ref();
        let remote = RemoteArchive::start(address, &archive.retentions, key, peers, inbox)?;
        let without_archive = ArchiveSettings {
            is_closed: archive.is_closed,
            ..ArchiveSettings::default()
        };
        Ok(Self {
            remote: Some(remote),
            ..Self::start_file(node, file, &without_archive, inbox)?
        })
    }

    #[cfg_attr(
        not(feature = "history"),
        expect(unused_variables, reason = "no writer")
    )]
    fn start_file(
        node: &mut Node,
        file: Option<(PathBuf, &Arc<HistoryFile>)>,
        archive: &ArchiveSettings,
        inbox: &Inbox,
    ) -> Result<Self, String> {
        let Some((path, counters)) = file else {
            // Without stored messages, nothing speaks against the clock.
            let (trusted, unix) = (Some(TrustedTime::at(0)), Machine::default().unix());
            node.step(
                Now {
                    unix,
                    ..Now::default()
                },
                Input::RestoreTime { trusted, newest: 0 },
            )
            .for_each(drop);
            return Ok(Self::default());
        };
        #[cfg(feature = "history")]
        return super::storage::start(path, archive, node, counters, inbox.clone()).map(
            |recorder| Self {
                inbox: inbox.clone(),
                ..recorder
            },
        );
        #[cfg(not(feature = "history"))]
        Err(format!(
            "--history-file '{}': this program was built without SQLite; leave the option out, or build it with the \
             feature history",
            path.display()
        ))
    }
}
