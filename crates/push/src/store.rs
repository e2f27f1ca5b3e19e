//! `push.json`: a copy of the node's subscriptions, which a thread rewrites when they change.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Condvar, Mutex};
use std::time::Duration;

use data_encoding::HEXLOWER;
use mles_common::io::file::replace;
use mles_common::io::thread::lock;
use mles_sansio::push::Subscription;
use mles_server::observe::metrics::PushCounters;
use serde_json::{Value, json};

use crate::queue::{Id, id};

#[derive(Debug)]
pub(crate) struct Store {
    path: PathBuf,
    /// Never locked while the disk is in use.
    state: Mutex<State>,
    changed: Condvar,
    /// Locked during a write, so that an older state never replaces a newer one.
    writing: Mutex<()>,
    counters: Arc<PushCounters>,
}

#[derive(Debug)]
struct State {
    subscriptions: BTreeMap<Id, Arc<Subscription>>,
    is_dirty: bool,
}

impl Store {
    /// Reads the file, if there is one. A damaged file stays as it is.
    ///
    /// # Errors
    /// A clause that says what to do.
    pub(crate) fn open(path: PathBuf, counters: Arc<PushCounters>) -> Result<Self, String> {
        let shown = path.display();
        let stored = match std::fs::read(&path) {
            Ok(text) => parse(&text).ok_or_else(|| {
                format!(
                    "'{shown}' is damaged, or from a later version: restore it from a backup or delete it, and restart"
                )
            })?,
            Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
            Err(error) => return Err(format!("can't read '{shown}': {error}")),
        };
        let subscriptions = stored.into_iter().map(|it| (id(&it), Arc::new(it)));
        let state = State {
            subscriptions: subscriptions.collect(),
            is_dirty: false,
        };
        let count = state.subscriptions.len() as u64;
        counters.subscriptions.store(count, Ordering::Relaxed);
        Ok(Self {
            path,
            state: Mutex::new(state),
            changed: Condvar::new(),
            writing: Mutex::default(),
            counters,
        })
    }

    pub(crate) fn subscriptions(&self) -> Vec<Arc<Subscription>> {
        lock(&self.state).subscriptions.values().cloned().collect()
    }

    /// A phone renews its subscription whenever it is unlocked. The file notes that once a day.
    pub(crate) fn insert(&self, new: &Arc<Subscription>) {
        let mut state = lock(&self.state);
        let is_known = state.subscriptions.get(&id(new)).is_some_and(|old| {
            let mut renewed = Subscription::clone(old);
            renewed.renewed = new.renewed;
            renewed == **new && old.renewed.abs_diff(new.renewed) < DAY_MICROS
        });
        if !is_known {
            state.subscriptions.insert(id(new), new.clone());
            self.mark_dirty(&mut state);
        }
    }

    pub(crate) fn remove(&self, subscription: &Subscription) {
        let mut state = lock(&self.state);
        state.subscriptions.remove(&id(subscription));
        self.mark_dirty(&mut state);
    }

    fn mark_dirty(&self, state: &mut State) {
        state.is_dirty = true;
        let count = state.subscriptions.len() as u64;
        self.counters.subscriptions.store(count, Ordering::Relaxed);
        self.changed.notify_one();
    }

    /// Saves changes until the process ends.
    pub(crate) fn run(&self) {
        loop {
            drop(
                self.changed
                    .wait_while(lock(&self.state), |it| !it.is_dirty),
            );
            let bytes = self.save();
            std::thread::sleep(Duration::from_secs(1 + bytes as u64 / BYTES_PER_SECOND));
        }
    }

    /// Replaces the file if it is outdated, and returns the bytes that this took. After a failure it stays outdated.
    pub(crate) fn save(&self) -> usize {
        let _writing = lock(&self.writing);
        if !std::mem::take(&mut lock(&self.state).is_dirty) {
            return 0;
        }
        let text = compose(&self.subscriptions());
        let written = replace(&self.path, text.as_bytes());
        lock(&self.state).is_dirty |= written.is_err();
        let (shown, is_outdated) = (self.path.display(), &self.counters.is_file_outdated);
        match (
            is_outdated.swap(written.is_err(), Ordering::Relaxed),
            written,
        ) {
            (false, Err(error)) => tracing::warn!(
                "can't write '{shown}': {error}; notifications go on, and the server tries again"
            ),
            (true, Ok(())) => tracing::info!("'{shown}' is up to date again"),
            (false, Ok(())) | (true, Err(_)) => {}
        }
        text.len()
    }
}

/// One line for each subscription.
fn compose(subscriptions: &[Arc<Subscription>]) -> String {
    let line = |it: &Arc<Subscription>| {
        let object = json!({
            "channel": *it.channel,
            "uid": *it.uid,
            "endpoint": *it.endpoint,
            "p256dh": *it.p256dh,
            "auth": *it.auth,
            "key_hash": it.key_hash.map(|hash| HEXLOWER.encode(&hash)),
            "renewed": it.renewed / MICROS,
        });
        format!("\n{object}")
    };
    let lines: Vec<_> = subscriptions.iter().map(line).collect();
    let lines = lines.join(",");
    format!("{{\"version\":{VERSION},\"subscriptions\":[{lines}\n]}}\n")
}

fn parse(text: &[u8]) -> Option<Vec<Subscription>> {
    let file: Value = serde_json::from_slice(text).ok()?;
    let subscription = |it: &Value| {
        let name = |member: &str| it[member].as_str().map(Into::into);
        let key_hash = match it["key_hash"].as_str() {
            Some(hex) => Some(HEXLOWER.decode(hex.as_bytes()).ok()?.try_into().ok()?),
            None => None,
        };
        Some(Subscription {
            channel: name("channel")?,
            uid: name("uid")?,
            endpoint: name("endpoint")?,
            p256dh: name("p256dh")?,
            auth: name("auth")?,
            key_hash,
            renewed: it["renewed"].as_u64()?.checked_mul(MICROS)?,
        })
    };
    let all = file["subscriptions"].as_array();
    let all = all.filter(|_| file["version"] == VERSION)?;
    all.iter().map(subscription).collect()
}

const VERSION: u64 = 1;

/// In a second.
const MICROS: u64 = 1_000_000;

const DAY_MICROS: u64 = 24 * 60 * 60 * MICROS;

/// Limit on the average rate of writing, whatever clients do.
const BYTES_PER_SECOND: u64 = 100_000;
