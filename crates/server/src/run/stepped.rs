//! A server without threads and sockets, for `tests/simulator`. The simulator steps each part in place of its thread.

use std::cell::RefCell;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::Receiver;
use std::time::Instant;

use mles_sansio::history::{Archive, Fetch, Retentions};
use mles_sansio::publish::Caller;
use mles_sansio::unstable::{Found, Page, PageRequest};
use mles_sansio::{Config, EntryId, Frame, Now, Output, Seed, header};

use crate::Node;
use crate::base::inbox::Inbox;
use crate::history::base::claim::Owner;
use crate::history::base::counters::HistoryFile;
use crate::history::base::location::folder_of;
use crate::history::base::node_setup::NodeSetup;
use crate::history::base::platform::{Machine, Platform};
use crate::history::base::selection::Filter;
use crate::history::config::ArchiveSettings;
use crate::history::file::pool::ReadPool;
use crate::history::file::salvage::check;
use crate::history::handle::History;
use crate::history::handle::erase::Eraser;
use crate::history::handle::reading::Replay;
use crate::history::handle::submission::Submission;
use crate::history::queue::Queue;
use crate::history::readers::fetches::answer_fetch;
use crate::history::recorder::Recorder;
use crate::history::recorder::start::OwnFile;
use crate::history::recorder::storage::Storage;
use crate::history::writer::Writer;
use crate::run::driver::{Driver, SideEffect};

/// The node's thread.
#[derive(Debug)]
pub struct MainLoop {
    /// The node.
    pub node: Node,
    recorder: Recorder,
    inbox: Inbox,
}

/// The threads of readers, requests and commands. A method that waits calls [`Platform::before_wait`].
#[derive(Debug)]
pub struct Services {
    history: History,
    counters: Arc<HistoryFile>,
    queue: Arc<Queue>,
    readers: Arc<ReadPool>,
    fetches: Receiver<Fetch>,
}

/// Restores a node from its history file. Returns `None` while another server owns that file.
pub fn start(
    config: Config,
    seed: &Seed,
    path: PathBuf,
    retentions: Retentions,
    bytes: u64,
    is_replica: bool,
    platform: Arc<dyn Platform>,
) -> Result<Option<(MainLoop, Writer, Services)>, String> {
    let owner = Owner::default();
    let claim = owner.claim(&path);
    if claim.is_err_and(|error| error.kind() == ErrorKind::WouldBlock) {
        return Ok(None);
    }

    let settings = ArchiveSettings {
        retentions: Arc::new(retentions),
        bytes,
        is_replica,
        is_closed: true,
        ..ArchiveSettings::default()
    };
    let inbox = Inbox::default();
    let queue = Arc::new(Queue::new(inbox.clone(), Machine(platform)));
    let archive = Some(Archive {
        // With a small scale, a few readers exhaust it.
        catch_up_bytes: queue.machine.scale().of(8 << 20),
        ..settings.for_node(true)
    });
    let setup = NodeSetup {
        config: Config { archive, ..config },
        seed: *seed,
    };
    let counters = Arc::<HistoryFile>::default();
    let file = OwnFile {
        path,
        owner,
        counters: counters.clone(),
    };
    let (node, storage) = Storage::open(file, &settings, &setup, &queue)?;
    let Storage {
        recorder,
        writer,
        readers,
        fetches,
    } = storage.ok_or("the file belongs to another program")?;
    let services = Services {
        history: recorder.share(&inbox),
        counters,
        queue,
        readers,
        fetches,
    };
    Ok(Some((
        MainLoop {
            node,
            recorder,
            inbox,
        },
        writer,
        services,
    )))
}

impl MainLoop {
    /// Handles the messages in the inbox, as one iteration of a runtime does. Returns `None` if there were none.
    pub fn handle_inbox(
        &mut self,
        now: Now,
        mut execute: impl FnMut(Output),
    ) -> Option<Vec<SideEffect>> {
        let (mut messages, effects) = (Vec::new(), RefCell::new(Vec::new()));
        self.inbox.take(&mut messages);
        messages.first()?;
        let collect = |effect| effects.borrow_mut().push(effect);
        let mut driver = Driver::new(&mut self.node, &mut self.recorder, &collect);
        for message in messages {
            drop(driver.handle_message(now, message, &mut execute));
        }
        driver.finish_iteration();
        Some(effects.into_inner())
    }

    /// Completes the history file after a shutdown.
    pub fn finish(self, deadline: Instant) {
        self.inbox.close();
        self.recorder.finish(&self.node, deadline);
    }
}

impl Services {
    /// The node's inbox.
    pub fn inbox(&self) -> &Inbox {
        &self.history.inbox
    }

    /// Returns a function that says whether the writer's thread has been woken.
    pub fn writer_signal(&self) -> impl Fn() -> bool + Send + use<> {
        let queue = self.queue.clone();
        move || queue.has_changed()
    }

    /// Checks whether the writer hangs. Returns when to check again.
    pub fn watch(&self, now: Instant) -> Option<Instant> {
        self.queue.watch_once(now)
    }

    /// The codes of the errors that `mles status` reports for the history file.
    pub fn errors(&self) -> Vec<&'static str> {
        let problems = self
            .counters
            .report(&self.queue.machine)
            .problems(Some(&self.queue));
        problems
            .iter()
            .filter(|(code, _)| code.is_error())
            .map(|(code, _)| code.name())
            .collect()
    }

    /// Whether the server accepts `mles invite --from now`.
    pub fn knows_all_positions(&self) -> bool {
        self.history.knows_all_positions()
    }

    /// Runs the daily check of the file now.
    pub fn check_file(&self) {
        let folder = folder_of(&self.counters.health().path);
        let _ = check::check(&self.readers, &folder, true, 0); // The readers report every error.
    }

    /// The node's next request for the archive.
    pub fn next_fetch(&self) -> Option<Fetch> {
        self.fetches.try_recv().ok()
    }

    /// Answers that request.
    pub fn answer(&self, fetch: Fetch) -> mles_sansio::Input {
        answer_fetch(&self.readers, fetch, &self.queue).into()
    }

    /// `POST /mles/CHANNEL`. Returns the message's id and position, and whether the status is 200, or `None` after a
    /// refusal.
    pub fn publish(&self, caller: Caller, frame: Frame) -> Option<(EntryId, u64, bool)> {
        let submission = Submission {
            caller,
            frame,
            request_id: None,
            needs_room: false,
        };
        let outcome = self.history.publish(&submission).ok()?;
        Some((outcome.receipt.id, outcome.receipt.ts, outcome.is_stored))
    }

    /// `GET /mles/CHANNEL/messages?before=`
    pub fn page(&self, caller: Caller, request: PageRequest<'_>) -> Option<Page> {
        let reading = self.history.reading(caller).ok()?;
        let mut page = reading.page(request, u64::MAX).ok()?;
        reading
            .load(&mut Vec::from_iter(&mut page.messages), request.stubs)
            .ok()?;
        Some(page)
    }

    /// `GET /mles/CHANNEL/messages?since=`, with ids or a time. Returns the header of its session.
    pub fn watcher_header(
        &self,
        caller: &Caller,
        since: &[EntryId],
        start: Option<u64>,
    ) -> Option<Frame> {
        // No channel of a simulation is long enough for that gap.
        let (fields, _) = self
            .history
            .replay_fields(
                caller,
                Replay {
                    since,
                    start,
                    ..Replay::default()
                },
            )
            .ok()?;
        let header = mles_sansio::unstable::compose_watcher(
            "http",
            &caller.channel,
            caller.key.as_ref(),
            None,
            since,
        )?;
        match fields.is_empty() {
            true => Some(header),
            false => header::with_members(&header, &fields),
        }
    }

    /// `DELETE /mles/CHANNEL/messages/ID`. Returns whether the status is 204, or `None` if nothing was deleted.
    pub fn delete(&self, caller: Caller, id: EntryId) -> Option<bool> {
        let reading = self.history.reading(caller).ok()?;
        let Found::Message(message) = reading.view.find(id).ok()? else {
            return None;
        };
        let others = reading.view.other_versions(&message).ok()?;
        reading.delete(id, Some(message.record), others, None).ok()
    }

    /// `mles erase --channel`, with `--name` or `--since`. Returns whether it has succeeded, or `None` if it has done
    /// nothing.
    pub fn erase(&self, channel: &str, name: Option<String>, since: Option<u64>) -> Option<bool> {
        let mut filter = Filter {
            channel: Some(channel.to_owned()),
            name,
            since,
            ..Filter::default()
        };
        // The command counts first, and deletes nothing that is newer than what it has counted.
        let eraser = Eraser(self.history.clone());
        filter.until = Some(eraser.count(&filter).ok()?.newest);
        Some(eraser.erase(&filter, true, &drop).ok()?.stored.is_ok())
    }
}
