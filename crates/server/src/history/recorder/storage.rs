//! Connects the recorder, the writer and the readers of a history file, and starts their threads.

use std::path::PathBuf;
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use mles_common::io::thread::{SERVICE, spawn};
use mles_sansio::history::Fetch;

use super::{Recorder, WriterHandle};
use crate::Node;
use crate::base::inbox::Inbox;
use crate::history::base::counters::HistoryFile;
use crate::history::base::platform::Machine;
use crate::history::config::ArchiveSettings;
use crate::history::file::pool::{READERS, ReadPool};
use crate::history::queue::{Batch, Queue};
use crate::history::readers::fetches::{answer_fetch, serve};
use crate::history::writer::Writer;
use crate::history::writer::start::Opened;

/// How long the old server of a rolling update may keep the file before senders are warned.
const HANDOVER_MAX: Duration = Duration::from_secs(60);

/// The parts that use the history file, before they have threads.
pub(crate) struct Storage {
    pub(crate) recorder: Recorder,
    pub(crate) writer: Writer,
    pub(crate) readers: Arc<ReadPool>,
    pub(crate) fetches: Receiver<Fetch>,
}

impl Storage {
    /// Restores the history. Returns `None` if the file must not be used.
    pub(crate) fn open(
        path: PathBuf,
        settings: &ArchiveSettings,
        node: &mut Node,
        counters: &Arc<HistoryFile>,
        queue: &Arc<Queue>,
    ) -> Result<Option<Self>, String> {
        let Some(opened) = Writer::open(path, settings, node, counters, queue)? else {
            return Ok(None);
        };
        let Opened {
            writer,
            readers,
            mark,
            was_in_use,
        } = opened;
        let (requests, fetches) = channel();
        let recorder = Recorder::with(WriterHandle {
            was_in_use,
            handover_deadline: was_in_use.then(|| queue.machine.now() + HANDOVER_MAX),
            reports: Vec::new(),
            queue: queue.clone(),
            reader: readers.clone(),
            fetches: requests,
            batch: Batch::default(),
            node_id: node.uid(),
            no_warning_before: None,
            config: node.config().clone(),
            retentions: settings.retentions.clone(),
            mark,
        });
        Ok(Some(Self {
            recorder,
            writer,
            readers,
            fetches,
        }))
    }
}

/// Restores the history and starts the threads, unless the file must not be used.
pub(crate) fn start(
    path: PathBuf,
    settings: &ArchiveSettings,
    node: &mut Node,
    counters: &Arc<HistoryFile>,
    inbox: Inbox,
) -> Result<Recorder, String> {
    let queue = Arc::new(Queue::new(inbox, Machine::default()));
    let Some(storage) = Storage::open(path, settings, node, counters, &queue)? else {
        return Ok(Recorder::default());
    };
    let no_thread = |error| format!("cannot start a thread: {error}");
    spawn("history", SERVICE, move || storage.writer.run()).map_err(no_thread)?;
    if !settings.retentions.keeps_nothing() {
        let fetches = Arc::new(Mutex::new(storage.fetches));
        let (slow, waiting) = std::sync::mpsc::channel();
        let (readers, own_queue) = (storage.readers.clone(), queue.clone());
        let answer_slow = move || {
            for fetch in waiting {
                own_queue
                    .inbox
                    .send(answer_fetch(&readers, fetch, &own_queue));
            }
        };
        spawn("stubs", SERVICE, answer_slow).map_err(no_thread)?;
        for _ in 0..READERS {
            let slow = slow.clone();
            let (readers, fetches, queue) =
                (storage.readers.clone(), fetches.clone(), queue.clone());
            spawn("archive", SERVICE, move || {
                serve(&readers, &fetches, &slow, &queue)
            })
            .map_err(no_thread)?;
        }
        spawn("backlog", SERVICE, move || queue.watch()).map_err(no_thread)?;
    }
    Ok(storage.recorder)
}
