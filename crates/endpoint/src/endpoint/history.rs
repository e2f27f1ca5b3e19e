//! The history across a restart.

use std::fmt::Display;
use std::task::Context;
use std::time::Duration;

use futures_lite::FutureExt;
use futures_lite::future::Boxed;
use mles_common::io::random;
use mles_sansio::history::{self, GeneralLoss};
use mles_sansio::{Input, NodeId};

use super::{Endpoint, Outcome};
use crate::journal::Journal;
use crate::timer::Timer;
use crate::wake::Owner;
use crate::{Change, Error, saved};

/// The pause after a failure of the host's store.
const RETRY_DELAY: Duration = Duration::from_secs(5);

/// The host's store, and what it lacks.
pub(super) struct Store {
    pub(super) journal: Journal,
    purge_timer: Timer,
    write: Box<dyn FnMut(Change) -> Boxed<Result<(), String>> + Send>,
}

impl Endpoint {
    /// Restores the history, and keeps it in your file or database from now on. Call it once, before
    /// the first connection.
    ///
    /// `stored` is everything that you have stored, joined in order. It is empty at the first start.
    /// The result of [`save`](Self::save) works too.
    ///
    /// The endpoint calls `store` with one [`Change`] at a time, and serves its clients meanwhile. A
    /// message is therefore delivered before it is stored. After a crash, clients that resume learn that
    /// messages may be missing, and the commands and libraries of Mles send their last messages again.
    ///
    /// Only the history is stored. By default, that is the last 200 messages of each channel
    /// (`config.history_limit`), until the channel has been unused for 30 days (`config.history_expiry`).
    ///
    /// Most changes append only what is new. The endpoint replaces everything at these times:
    ///
    /// - when the stored bytes have doubled, and have grown by at least 1 MiB;
    /// - within a minute of a deletion, or an hour of a channel's expiry, so that the text is gone;
    /// - at the first start, and after a crash;
    /// - 5 seconds after `store` has failed. It logs the error, and tries until it succeeds.
    ///
    /// After a shutdown, [`next`](Self::next) returns `None` only when everything is stored. While
    /// `store` fails, that has no time limit, so let a second signal end your program. Only one endpoint
    /// at a time may use a store.
    ///
    /// # Errors
    /// The bytes are damaged, the first call of `store` has failed, or the system has no random
    /// numbers. The endpoint ignores a last append that a crash has left incomplete.
    pub async fn keep_history<F, E>(
        &mut self,
        stored: &[u8],
        mut store: impl FnMut(Change) -> F + Send + 'static,
    ) -> Result<(), Error>
    where
        F: Future<Output = Result<(), E>> + Send + 'static,
        E: Display,
    {
        let was_empty = self.node.records_after(None).next().is_none();
        let can_continue = !stored.is_empty() && self.restore_saved(stored)?;
        let journal = match was_empty && can_continue {
            true => Journal::after_shutdown(stored.len(), self.save().len()),
            false => Journal::default(),
        };

        let write = Box::new(move |change| {
            let written = store(change);
            async { written.await.map_err(|error| error.to_string()) }.boxed()
        });
        self.store = Some(Store {
            journal,
            purge_timer: self.sleeper.timer(),
            write,
        });
        self.node.begin_storing();

        // Until this write, the stored bytes may say that no message follows them.
        if let Some(written) = self.write_change()
            && let Err(error) = written.await
        {
            self.replace_stored();
            return Err(Error::NotStored(error));
        }
        Ok(())
    }

    /// Returns the history of all channels and the log of deletions as bytes, for example for a
    /// backup. They are at most about 4 MiB longer than `config.history_bytes`, and open in this
    /// version and all later ones.
    #[must_use]
    pub fn save(&self) -> Vec<u8> {
        saved::encode(&self.node, self.general_loss, self.has_stopped())
    }

    /// Adds a history from [`save`](Self::save), without storing it. Call it before the first
    /// connection. To keep the history across restarts, use [`keep_history`](Self::keep_history) instead.
    ///
    /// If the bytes are from before the end of a shutdown, later messages may be lost. Clients
    /// that resume, and that ask for notices, are then told of a gap. Bytes from after a shutdown state that
    /// the history is complete. Replace them with a new `save` before the first connection, or clients
    /// would not learn what the next crash loses.
    ///
    /// # Errors
    /// The bytes are incomplete or changed, or the system has no random numbers.
    pub fn restore(&mut self, saved: &[u8]) -> Result<(), Error> {
        self.restore_saved(saved).map(drop)
    }

    /// Returns whether the next run can append to the bytes.
    fn restore_saved(&mut self, saved: &[u8]) -> Result<bool, Error> {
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
        Ok(saved.is_final && saved.has_blocks)
    }

    /// Gives the host the next change, unless it is still storing the previous one.
    pub(super) fn store_next(&mut self, cx: &mut Context<'_>) {
        let Some(Store {
            journal,
            purge_timer,
            ..
        }) = &mut self.store
        else {
            return;
        };
        if journal
            .purge_at
            .is_some_and(|at| purge_timer.is_due(at, cx))
        {
            journal.replace_next();
        }

        if self.openings.contains_key(&Owner::Store) {
            return;
        }
        let Some(written) = self.write_change() else {
            return;
        };

        let sleeper = self.sleeper.clone();
        let outcome = async move {
            let Err(error) = written.await else {
                return Outcome::Stored;
            };
            tracing::error!("cannot store the history: {error}; trying again in {RETRY_DELAY:?}");
            sleeper
                .within(RETRY_DELAY, std::future::pending::<()>())
                .await;
            Outcome::NotStored
        };
        self.begin(Owner::Store, outcome.boxed());
    }

    /// Starts the write of the next change, if there is one.
    fn write_change(&mut self) -> Option<Boxed<Result<(), String>>> {
        let has_stopped = self.has_stopped();
        let (node, loss) = (&self.node, self.general_loss);
        let store = self
            .store
            .as_mut()
            .filter(|store| store.journal.has_change(has_stopped))?;

        let save = || saved::encode(node, loss, has_stopped);
        let change = store
            .journal
            .take_change(has_stopped, save, |items| items.end(node, loss, true));
        Some((store.write)(change))
    }

    /// Makes the next change a replacement.
    pub(super) fn replace_stored(&mut self) {
        if let Some(store) = &mut self.store {
            store.journal.replace_next();
        }
    }

    /// Whether the host's store has everything, including the end of the run.
    pub(super) fn is_stored(&self) -> bool {
        let is_behind = |store: &Store| store.journal.has_change(true);
        !self.openings.contains_key(&Owner::Store) && !self.store.as_ref().is_some_and(is_behind)
    }
}
