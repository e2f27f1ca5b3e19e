//! Opens the history file at the start of a server, and gives the writer and the readers their threads.

use std::path::PathBuf;
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use mles_common::io::thread::{SERVICE, spawn};
use mles_sansio::Now;
use mles_sansio::history::Fetch;

use super::care::Care;
use super::complete::{Comparison, Displaced};
use super::deferral::Deferral;
use super::log::LOG_MAX;
use super::marks::Marks;
use super::{Next, Pending, TRIM_MIN, Writer};
use crate::Node;
use crate::history::archive::readers::{READERS, Readers};
use crate::history::config::ArchiveSettings;
use crate::history::database::Trouble;
use crate::history::platform::Machine;
use crate::history::policy::Policy;
use crate::history::queue::{Batch, Queue};
use crate::history::recorder::{Recorder, WriterHandle};
use crate::history::restore::{is_partly_read, open_first};
use crate::inbox::Inbox;
use crate::observe::metrics::HistoryFile;

/// How long the old server of a rolling update may keep the file before senders are warned.
const HANDOVER_MAX: Duration = Duration::from_secs(60);

/// The parts that use the history file, before they have threads.
pub(crate) struct Storage {
    pub(crate) recorder: Recorder,
    pub(crate) writer: Writer,
    pub(crate) readers: Arc<Readers>,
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
        let machine = &queue.machine;
        let opened = open_first(&path, node, machine);
        let (unix, is_replica) = (machine.unix(), settings.is_replica);
        node.step(
            Now {
                unix,
                ..Now::default()
            },
            mles_sansio::history::Input::EnableRepair { is_replica },
        )
        .for_each(drop);
        let was_in_use = matches!(opened, Err(Trouble::InUse));
        let readers = Arc::new(Readers::new(&path));
        readers.findings.report_to(queue, counters);
        counters.health().path.clone_from(&path);
        let is_keeping = !settings.retentions.keeps_nothing();
        let marks = Marks::new(&path, node);
        let mut writer = Writer {
            path,
            settings: settings.clone(),
            config: node.config().clone(),
            database: None,
            readers: readers.clone(),
            queue: queue.clone(),
            counters: counters.clone(),
            policy: Policy::new(machine.now()),
            pending: Pending::default(),
            comparison: Comparison::default(),
            displaced: Displaced::new(machine.now()),
            deferral: Deferral::default(),
            marks,
            care: Care::new(machine.now()),
            delayed: 0,
            missed_kept: None,
            log_limit: LOG_MAX,
            first_stamps: node.stamps(),
            has_failed: false,
        };
        writer.care.has_unknown_loss =
            matches!(&opened, Err(trouble) if is_partly_read(&writer.path, trouble));
        let started = opened.and_then(|mut database| {
            let held = node.stats().history_bytes;
            database.limit = 2 * held + machine.scale().of(TRIM_MIN);
            let is_complete = held == 0 || !database.is_new();
            writer.database = Some(database);
            writer.open_archive()?;
            match is_complete {
                true => writer.policy.took(machine.now(), false),
                false => writer.policy.found_incomplete(machine.now()),
            }
            Ok(())
        });
        match started {
            Ok(()) => {}
            Err(Trouble::Foreign(why)) if is_keeping => {
                let path = writer.path.display();
                return Err(format!(
                    "--keep: can't use '{path}': {why}; give another --history-file"
                ));
            }
            Err(Trouble::Foreign(why)) => {
                writer.refuse(&why);
                return Ok(None);
            }
            Err(trouble) => writer.fail(trouble),
        }
        // A server that still runs may yet store its messages.
        if (!was_in_use || writer.care.has_unknown_loss)
            && let Some(loss) = writer.inherit_loss()
        {
            let now = Now {
                unix: machine.unix(),
                ..Now::default()
            };
            node.step(now, loss).for_each(drop);
        }
        counters.set_open(true);
        let (requests, fetches) = channel();
        let recorder = Recorder::with(WriterHandle {
            was_in_use,
            handover_deadline: was_in_use.then(|| machine.now() + HANDOVER_MAX),
            reports: Vec::new(),
            queue: queue.clone(),
            reader: readers.clone(),
            fetches: requests,
            batch: Batch::default(),
            node_id: node.uid(),
            no_warning_before: None,
            config: node.config().clone(),
            retentions: settings.retentions.clone(),
            mark: writer.marks.own.clone(),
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
    spawn("history", SERVICE, move || run(storage.writer)).map_err(no_thread)?;
    if !settings.retentions.keeps_nothing() {
        let fetches = Arc::new(Mutex::new(storage.fetches));
        let (slow, waiting) = std::sync::mpsc::channel();
        let (readers, own_queue) = (storage.readers.clone(), queue.clone());
        let answer_slow = move || {
            for fetch in waiting {
                own_queue.inbox.send(readers.answer(fetch, &own_queue));
            }
        };
        spawn("stubs", SERVICE, answer_slow).map_err(no_thread)?;
        for _ in 0..READERS {
            let slow = slow.clone();
            let (readers, fetches, queue) =
                (storage.readers.clone(), fetches.clone(), queue.clone());
            spawn("archive", SERVICE, move || {
                readers.serve(&fetches, &slow, &queue)
            })
            .map_err(no_thread)?;
        }
        spawn("backlog", SERVICE, move || queue.watch()).map_err(no_thread)?;
    }
    Ok(storage.recorder)
}

fn run(mut writer: Writer) {
    loop {
        match writer.step(writer.queue.machine.now()) {
            Next::Now => {}
            Next::Wait(until) => writer.queue.wait_for_work(until),
            Next::Never => return,
        }
    }
}
