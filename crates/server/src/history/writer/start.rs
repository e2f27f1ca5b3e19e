//! Opens the history file at the start of a server, and runs the writer.

use std::path::PathBuf;
use std::sync::Arc;

use mles_sansio::Now;

use super::care::Care;
use super::complete::{Comparison, Displaced};
use super::deferral::Deferral;
use super::log::LOG_MAX;
use super::marks::Marks;
use super::policy::Policy;
use super::restore::{is_partly_read, open_first};
use super::{Next, Pending, TRIM_MIN, Writer};
use crate::Node;
use crate::history::base::counters::HistoryFile;
use crate::history::config::ArchiveSettings;
use crate::history::file::closed;
use crate::history::file::pool::ReadPool;
use crate::history::file::trouble::Trouble;
use crate::history::queue::Queue;

/// A new writer, and what the node's thread needs to know of its file.
pub(crate) struct Opened {
    pub(crate) writer: Writer,
    pub(crate) readers: Arc<ReadPool>,
    /// The file that marks the history as incomplete.
    pub(crate) mark: PathBuf,
    /// Whether another server had the file.
    pub(crate) was_in_use: bool,
}

impl Writer {
    /// Restores the history. Returns `None` if the file must not be used.
    pub(crate) fn open(
        path: PathBuf,
        settings: &ArchiveSettings,
        node: &mut Node,
        counters: &Arc<HistoryFile>,
        queue: &Arc<Queue>,
    ) -> Result<Option<Opened>, String> {
        closed::check(&path, settings)
            .map_err(|why| format!("can't use '{}': {why}", path.display()))?;
        let machine = &queue.machine;
        let opened = open_first(&path, node, machine);
        let was_in_use = matches!(opened, Err(Trouble::InUse));
        let readers = Arc::new(ReadPool::new(&path));
        readers.findings.report_to(queue, counters);
        counters.health().path.clone_from(&path);
        let is_keeping = !settings.retentions.keeps_nothing();
        let marks = Marks::new(&path, node, machine);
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
        Ok(Some(Opened {
            mark: writer.marks.own.clone(),
            writer,
            readers,
            was_in_use,
        }))
    }

    /// The writer's thread.
    pub(crate) fn run(mut self) {
        loop {
            match self.step(self.queue.machine.now()) {
                Next::Now => {}
                Next::Wait(until) => self.queue.wait_for_work(until),
                Next::Never => return,
            }
        }
    }
}
