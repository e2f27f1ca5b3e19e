//! The file in which a server remembers its alerts and its unclean stops. Without that file, only a restart forgets them.

use std::path::{Path, PathBuf};
use std::sync::Mutex;

use data_encoding::HEXLOWER;
use jiff::Timestamp;
use mles_common::io::file::{self, NamedFile, with_suffix};
use mles_common::io::thread::lock;
use serde::{Deserialize, Serialize};

use super::tracker::{DAY, Tracker};
use crate::base::problem::Code;
use crate::history::base::location::directory_of;
use crate::push::counters::PushCounters;
use crate::settings::Settings;
use crate::tls::self_signed::host_name;

const BYTES_MAX: u64 = 1 << 20;

/// This many unclean stops within a day are a problem.
const CRASHES_MAX: usize = 3;

/// The file lists at most this many.
const CRASHES_KEPT: usize = 1000;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Memory {
    /// Tells apart the servers that share a channel.
    tag: Option<String>,
    /// It stays set after a crash.
    is_running: bool,
    /// When the server has started after one, in seconds since 1970.
    crashes: Vec<i64>,
    /// The channel that has the alerts of `subjects`.
    channel: Option<String>,
    subjects: Tracker,
    /// The push services that accept nothing.
    refusing: Vec<String>,
}

#[derive(Debug)]
pub(crate) struct Alerts {
    pub(crate) tag: String,
    path: Option<PathBuf>,
    memory: Mutex<Memory>,
    /// Whether the channel may have open alerts that the file lacks.
    pub(super) is_incomplete: bool,
    /// It is held during a write, so the status never takes it.
    writing: Mutex<()>,
}

impl Alerts {
    pub(crate) fn open(settings: &Settings, port: u16, push: &PushCounters) -> Self {
        let beside_history = settings
            .history
            .file
            .as_ref()
            .map(|it| with_suffix(it, "-problems.json"));
        let directory = settings
            .problem_channel
            .as_ref()
            .and(settings.inventory.data_directory.as_ref());
        let path =
            beside_history.or_else(|| Some(directory?.join(format!("problems-{port}.json"))));
        let mut memory = path.as_deref().and_then(read).unwrap_or_default();

        memory.crashes.retain(is_recent);
        if memory.is_running {
            memory.crashes.insert(0, Timestamp::now().as_second());
            memory.crashes.truncate(CRASHES_KEPT);
        }
        memory.is_running = true;
        // Only the thread for alerts keeps this list current.
        memory
            .refusing
            .retain(|_| settings.problem_channel.is_some());
        push.restore_refusing(&memory.refusing);
        let keeps_messages = settings.history.file.is_some() || settings.peering.is_on();
        if !keeps_messages || memory.channel.as_deref() != settings.problem_channel.as_deref() {
            (memory.channel, memory.subjects) = Default::default();
        }
        memory.subjects.restart();
        // A lone server also recognizes its alerts after a move.
        let tag = match settings.peering.is_on() {
            true => memory.tag.get_or_insert_with(|| new_tag(settings)).clone(),
            false => "server".to_owned(),
        };

        let is_incomplete = memory.channel.is_none();
        let mut alerts = Self {
            tag,
            path,
            memory: memory.into(),
            is_incomplete,
            writing: Mutex::default(),
        };
        alerts.is_incomplete |= !alerts.save();
        alerts
    }

    /// `channel` is given once the tracker has its open alerts.
    pub(super) fn note(&self, channel: Option<&str>, push: &PushCounters) {
        let mut memory = lock(&self.memory);
        memory.channel = channel.map(str::to_owned);
        memory.refusing = push.refusing();
    }

    pub(super) fn track<T>(&self, work: impl FnOnce(&mut Tracker) -> T) -> T {
        work(&mut lock(&self.memory).subjects)
    }

    pub(crate) fn open_causes(&self) -> Vec<Code> {
        self.track(|tracker| tracker.open_causes().collect())
    }

    /// The number of unclean stops in the last day, if that is too high.
    pub(crate) fn repeated_crashes(&self) -> Option<usize> {
        let count = lock(&self.memory)
            .crashes
            .iter()
            .filter(|it| is_recent(it))
            .count();
        (count >= CRASHES_MAX).then_some(count)
    }

    /// Returns whether the file is current. The status reports a disk that fails.
    pub(super) fn save(&self) -> bool {
        let _writing = lock(&self.writing);
        let memory = lock(&self.memory).clone();
        let bytes = serde_json::to_vec(&memory).expect("all keys are strings");
        let write = |path: &Path| read(path) == Some(memory) || file::replace(path, &bytes).is_ok();
        // A missing directory may belong to a disk that is not mounted yet.
        let has_directory = |path: &&Path| directory_of(path).is_dir();
        self.path
            .as_deref()
            .filter(has_directory)
            .is_some_and(write)
    }

    /// Records a clean stop.
    pub(crate) fn close(&self) {
        lock(&self.memory).is_running = false;
        self.save();
    }
}

fn read(path: &Path) -> Option<Memory> {
    serde_json::from_slice(&NamedFile::new("", path).read(BYTES_MAX).ok()?).ok()
}

fn is_recent(time: &i64) -> bool {
    Timestamp::now().as_second().abs_diff(*time) < DAY
}

/// The tag stays the same on this machine, even if it can't be stored.
fn new_tag(settings: &Settings) -> String {
    let machine = std::fs::read("/etc/machine-id").unwrap_or_default();
    let history_file = settings.history.file.as_ref();
    let history_file = history_file.and_then(|file| std::path::absolute(file).ok());
    let addresses = settings.listen.addresses();

    let description = format!(
        "{machine:?} {:?} {history_file:?} {addresses:?}",
        host_name()
    );
    let digest = ring::digest::digest(&ring::digest::SHA256, description.as_bytes());
    HEXLOWER.encode(&digest.as_ref()[..3])
}
