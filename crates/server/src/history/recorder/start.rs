//! Starts the recorder with the storage that the server's settings name.

use mles_sansio::Now;
use mles_sansio::history::{Input, TrustedTime};

use super::Recorder;
use crate::history::base::platform::Machine;
use crate::history::config::ArchiveSettings;
use crate::history::readers::remote::RemoteArchive;
use crate::inbox::Inbox;
use crate::program::startup::Startup;

impl Recorder {
    /// Restores the history from `--history-file`, and starts the thread that writes it. Call it before anybody can
    /// connect. The thread sends its messages to `inbox`.
    ///
    /// No state of the file is an error: then the log says so, and the server runs without it.
    ///
    /// # Errors
    /// One line that says what to do: this program can't have such a file.
    pub(crate) fn start(
        ready: &mut Startup,
        archive: &ArchiveSettings,
        inbox: &Inbox,
    ) -> Result<Self, String> {
        let Some(address) = &archive.server else {
            return Self::start_file(ready, archive, inbox);
        };
        let remote = RemoteArchive::start(address, &archive.retentions, ready, inbox)?;
        let without_archive = ArchiveSettings {
            is_closed: archive.is_closed,
            ..ArchiveSettings::default()
        };
        Ok(Self {
            remote: Some(remote),
            ..Self::start_file(ready, &without_archive, inbox)?
        })
    }

    #[cfg_attr(
        not(feature = "history"),
        expect(unused_variables, reason = "no writer")
    )]
    fn start_file(
        ready: &mut Startup,
        archive: &ArchiveSettings,
        inbox: &Inbox,
    ) -> Result<Self, String> {
        let Some(path) = ready.config.history_file.clone() else {
            // Without stored messages, nothing speaks against the clock.
            let (trusted, unix) = (Some(TrustedTime::at(0)), Machine::default().unix());
            ready
                .node
                .step(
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
        return super::storage::start(
            path,
            archive,
            &mut ready.node,
            ready.meter.history_file(),
            inbox.clone(),
        )
        .map(|recorder| Self {
            inbox: inbox.clone(),
            ..recorder
        });
        #[cfg(not(feature = "history"))]
        Err(format!(
            "--history-file '{}': this program was built without SQLite; leave the option out, or build it with the \
             feature history",
            path.display()
        ))
    }
}
