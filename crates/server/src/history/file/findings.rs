//! Passes the damage that readers and the daily check find to the writer, which repairs it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};

use mles_common::io::thread::lock;

use super::payload_file::{PayloadFile, Verdict};
use super::payloads::FileId;
use super::trouble::Trouble;
use crate::history::base::counters::HistoryFile;
use crate::history::queue::Queue;

#[derive(Debug, Default)]
pub(crate) struct Findings {
    writer: OnceLock<(Arc<Queue>, Arc<HistoryFile>)>,
    /// Payload files about which the writer has to learn something.
    payloads: Mutex<BTreeMap<FileId, (PayloadFile, Verdict)>>,
    /// Payload files without a row.
    pub(crate) orphans: Mutex<Vec<FileId>>,
}

impl Findings {
    pub(crate) fn report_to(&self, queue: &Arc<Queue>, counters: &Arc<HistoryFile>) {
        self.writer
            .get_or_init(|| (queue.clone(), counters.clone()));
    }

    /// Takes the result of a query. Call it while the file can't be replaced.
    pub(crate) fn note(&self, error: Option<&Trouble>) {
        let Some((_, counters)) = self.writer.get() else {
            return;
        };
        let mut health = counters.health();
        let is_new = match error {
            Some(Trouble::Damaged(why)) => health.damage.replace(why.clone()).is_none(),
            Some(other) => health.read_error.replace(other.to_string()).is_none(),
            None => {
                health.read_error = None;
                false
            }
        };
        drop(health);
        if is_new {
            self.wake_writer();
        }
    }

    pub(crate) fn note_payload(&self, file: PayloadFile, verdict: Verdict) {
        let mut payloads = lock(&self.payloads);
        if payloads.insert(file.id, (file, verdict)).is_none() && payloads.len() == 1 {
            drop(payloads);
            self.wake_writer();
        }
    }

    pub(crate) fn note_orphans(&self, files: Vec<FileId>) {
        if !files.is_empty() {
            *lock(&self.orphans) = files;
            self.wake_writer();
        }
    }

    pub(crate) fn take_payloads(&self, most: usize) -> Vec<(PayloadFile, Verdict)> {
        let mut payloads = lock(&self.payloads);
        std::iter::from_fn(|| payloads.pop_first())
            .take(most)
            .map(|(_, finding)| finding)
            .collect()
    }

    fn wake_writer(&self) {
        if let Some((queue, _)) = self.writer.get() {
            drop(queue.commit(None));
        }
    }
}
