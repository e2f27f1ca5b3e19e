//! Reads the history file at the start of a server, and runs the writer.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use mles_sansio::NodeId;

use super::care::Care;
use super::complete::{Comparison, Displaced};
use super::deferral::Deferral;
use super::log::LOG_MAX;
use super::marks::Marks;
use super::policy::Policy;
use super::restore::{Extent, Reading, Restorer};
use super::{Next, Pending, TRIM_MIN, Writer};
use crate::Node;
use crate::base::request_ids::RequestIds;
use crate::history::base::claim::Owner;
use crate::history::base::counters::HistoryFile;
use crate::history::base::location::identity;
use crate::history::base::node_setup::{NodeSetup, start_time};
use crate::history::config::ArchiveSettings;
use crate::history::file::closed;
use crate::history::file::database::Database;
use crate::history::file::pool::ReadPool;
use crate::history::file::trouble::Trouble;
use crate::history::queue::Queue;

/// A new writer, and what the node's thread needs to know of its file.
pub(crate) struct Opened {
    pub(crate) writer: Writer,
    pub(crate) readers: Arc<ReadPool>,
    pub(crate) requests: RequestIds,
    /// The file that marks the history as incomplete.
    pub(crate) mark: PathBuf,
}

impl Writer {
    /// Builds the node from the file. There is no writer if the file must not be used.
    pub(crate) fn open(
        path: PathBuf,
        owner: Owner,
        settings: &ArchiveSettings,
        setup: &NodeSetup,
        counters: &Arc<HistoryFile>,
        queue: &Arc<Queue>,
    ) -> Result<(Node, Option<Opened>), String> {
        closed::check(&path, settings)
            .map_err(|why| format!("can't use '{}': {why}", path.display()))?;
        let mut writer = Self::new(path, owner, settings, setup, counters, queue);

        let (
            Reading {
                mut node, requests, ..
            },
            opened,
        ) = writer.restore(setup);
        match opened.and_then(|database| writer.begin(database, &node)) {
            Ok(()) => {}
            Err(Trouble::Foreign(why)) if !settings.retentions.keeps_nothing() => {
                let path = writer.path.display();
                return Err(format!(
                    "--keep: can't use '{path}': {why}; give another --history-file"
                ));
            }
            Err(Trouble::Foreign(why)) => {
                writer.refuse(&why);
                return Ok((node, None));
            }
            Err(trouble) => {
                if writer.database.is_none() {
                    writer.keep_readable(&trouble);
                }
                writer.fail(trouble);
            }
        }

        writer.care.has_unknown_loss |= writer.marks.find(&writer.path);
        if let Some(loss) = writer.take_unknown_loss() {
            node.step(start_time(&queue.machine), loss).for_each(drop);
        }
        counters.set_open(true);
        let opened = Opened {
            mark: writer.marks.own.clone(),
            readers: writer.readers.clone(),
            requests,
            writer,
        };
        Ok((node, Some(opened)))
    }

    fn new(
        path: PathBuf,
        owner: Owner,
        settings: &ArchiveSettings,
        setup: &NodeSetup,
        counters: &Arc<HistoryFile>,
        queue: &Arc<Queue>,
    ) -> Self {
        let readers = Arc::new(ReadPool::new(&path));
        readers.findings.report_to(queue, counters);
        counters.health().path.clone_from(&path);

        let now = queue.machine.now();
        Self {
            marks: Marks::new(&path, NodeId::of(&setup.seed), &queue.machine),
            path,
            owner,
            known_file: None,
            settings: settings.clone(),
            config: setup.config.clone(),
            database: None,
            readers,
            queue: queue.clone(),
            counters: counters.clone(),
            policy: Policy::new(now),
            pending: Pending::default(),
            comparison: Comparison::default(),
            displaced: Displaced::new(now),
            deferral: Deferral::default(),
            care: Care::new(now),
            delayed: 0,
            missed_kept: None,
            log_limit: LOG_MAX,
            first_stamps: None,
            has_failed: false,
        }
    }

    /// Returns the node, and the file if it can be written.
    fn restore(&mut self, setup: &NodeSetup) -> (Reading, Result<Database, Trouble>) {
        let machine = self.queue.machine.clone();
        let began = machine.now();

        // The salvage of a large file would delay all messages, so it runs later, and ends with a restart.
        let mut whole = self.read_whole(setup);
        if let Err(Trouble::Damaged(why)) = &whole
            && self.is_small()
        {
            self.try_salvage(began, why);
            self.care.standby = None;
            whole = self.read_whole(setup);
        }

        let (reading, opened) = match whole {
            Ok((reading, database)) => (reading, Ok(database)),
            Err(trouble) => {
                let restorer = Restorer {
                    setup,
                    machine: &machine,
                    has_failed: true,
                };
                (
                    restorer.read_without_writing(&self.path, &trouble),
                    Err(trouble),
                )
            }
        };
        let seconds = (machine.now() - began).as_secs_f32();
        reading.log(&self.path, seconds);

        let Reading {
            ref node, extent, ..
        } = reading;
        self.known_file = identity(self.path.metadata()).filter(|_| extent == Extent::Whole);
        self.care.has_unknown_loss |= extent == Extent::Part;
        let is_partly_read = &self.queue.is_partly_read;
        is_partly_read.store(extent != Extent::Whole, Ordering::Relaxed);
        self.first_stamps = node.internals().stamps();
        let counter = node.counter(start_time(&machine));
        self.marks.raise(counter);
        self.marks.unchecked_start = (extent != Extent::Whole).then_some(counter);
        (reading, opened)
    }

    fn read_whole(&self, setup: &NodeSetup) -> Result<(Reading, Database), Trouble> {
        let database = self.open_database()?;
        let restorer = Restorer {
            setup,
            machine: &self.queue.machine,
            has_failed: !self.policy.is_complete(),
        };
        Ok((restorer.read_whole(database.connection())?, database))
    }

    /// Prepares the file that the node has read for its first transaction.
    fn begin(&mut self, database: Database, node: &Node) -> Result<(), Trouble> {
        let database = self.database.insert(database);
        database.limit = 2 * node.stats().history_bytes + self.queue.machine.scale().of(TRIM_MIN);
        let forgotten = database.drop_forgotten();
        self.open_archive().and(forgotten)?;

        if self.policy.is_complete() {
            self.policy.took(self.queue.machine.now(), false);
        }
        Ok(())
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
