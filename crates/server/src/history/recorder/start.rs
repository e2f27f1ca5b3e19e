//! Builds the node, and starts the recorder with the storage that the server's settings name.

use std::path::PathBuf;
use std::sync::Arc;

use super::Recorder;
use crate::Node;
use crate::base::inbox::Inbox;
use crate::history::base::claim::Owner;
use crate::history::base::counters::HistoryFile;
use crate::history::base::node_setup::NodeSetup;
use crate::history::config::ArchiveSettings;
use crate::history::readers::remote::RemoteArchive;
use crate::peers::registry::PeerRegistry;

/// The history file of a server that is starting.
#[cfg_attr(
    not(feature = "history"),
    expect(dead_code, reason = "this build opens no history file")
)]
pub(crate) struct OwnFile {
    pub(crate) path: PathBuf,
    pub(crate) owner: Owner,
    pub(crate) counters: Arc<HistoryFile>,
}

impl Recorder {
    /// Builds the node from `--history-file`, and starts the thread that writes that file. The thread sends its
    /// messages to `inbox`.
    ///
    /// No state of the file is an error: then the log and the status say so, and the server runs without it.
    ///
    /// # Errors
    /// One line that says what to do: this program can't have such a file.
    pub(crate) fn start(
        setup: &NodeSetup,
        file: Option<OwnFile>,
        archive: &ArchiveSettings,
        peers: &Arc<PeerRegistry>,
        inbox: &Inbox,
    ) -> Result<(Node, Self), String> {
        let Some(address) = &archive.server else {
            return Self::start_file(setup, file, archive, inbox);
        };

        let key = setup.config.peering.key.as_ref();
        let remote = RemoteArchive::start(address, &archive.retentions, key, peers, inbox)?;
        let without_archive = ArchiveSettings {
            is_closed: archive.is_closed,
            ..ArchiveSettings::default()
        };
        let (node, mut recorder) = Self::start_file(setup, file, &without_archive, inbox)?;
        recorder.remote = Some(remote);
        Ok((node, recorder))
    }

    #[cfg_attr(
        not(feature = "history"),
        expect(unused_variables, reason = "no writer")
    )]
    fn start_file(
        setup: &NodeSetup,
        file: Option<OwnFile>,
        archive: &ArchiveSettings,
        inbox: &Inbox,
    ) -> Result<(Node, Self), String> {
        let Some(file) = file else {
            return Ok((setup.without_file(), Self::default()));
        };
        #[cfg(feature = "history")]
        return super::storage::start(file, archive, setup, inbox);
        #[cfg(not(feature = "history"))]
        Err(format!(
            "--history-file '{}': this program was built without SQLite; leave the option out, or build it with the \
             feature history",
            file.path.display()
        ))
    }
}
