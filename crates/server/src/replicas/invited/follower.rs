//! The replica's side: keeps its copy and its peer key current.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use mles_common::io::address::Address;
use mles_common::io::file::{self, NamedFile, with_suffix};
use mles_common::io::random;
use mles_common::io::thread::lock;
use mles_sansio::Key;
use serde::{Deserialize, Serialize};
use signal_hook::consts::SIGUSR2;

use super::client::{Client, Error, Idle};
use super::copy::{self, Version};
use super::invitation::Invitation;
use super::wire::{self, Report, Update, Verdict};
use super::{State, to_json};
use crate::base::periodic;
use crate::base::periodic::Trigger;
use crate::base::terminal::one_line;
use crate::keys::config::KeySource;
use crate::peers::config::Peering;
use crate::peers::registry::PeerRegistry;
use crate::replicas::bundle;
use crate::replicas::bundle::at;
use crate::replicas::lineage::Lineage;

const PAUSE: Duration = Duration::from_secs(2);

/// The pause grows with each failure, up to this time.
const PAUSE_MAX: Duration = Duration::from_secs(30);

/// Both servers read all files for each poll, so the pause grows by a second for this many bytes.
const BYTES_PER_SECOND: usize = 256 << 10;

/// What has changed on the main server since the setup. A service can't write to its own settings.
#[derive(Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Access {
    peer_key: Vec<u8>,
    fingerprint: Option<[u8; 32]>,
    pub backups: Lineage,
}

impl Access {
    pub fn path(history_file: &Path) -> PathBuf {
        with_suffix(history_file, "-main-access.json")
    }

    /// The next poll replaces a lost file.
    pub fn read(history_file: &Path) -> Self {
        let bytes = bundle::read(&Self::path(history_file)).unwrap_or_default();
        serde_json::from_slice(&bytes).unwrap_or_default()
    }

    pub(crate) fn apply_peer_key(history_file: Option<&Path>, peering: &mut Peering) {
        let access = history_file.map(Self::read);
        if let Some(key) = access.and_then(|access| Key::new(&access.peer_key)) {
            peering.key = KeySource::Environment(key);
        }
    }
}

pub(crate) struct Follower {
    invitation: Invitation,
    address: Address,
    history_file: PathBuf,
    peers: Arc<PeerRegistry>,
    /// The key that the link uses until the next restart.
    peer_key: Option<Key>,
    /// The result of the last poll, and when that result is too old to be believed.
    state: Mutex<(State, Instant)>,
}

/// It contains secrets.
impl fmt::Debug for Follower {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Follower").finish_non_exhaustive()
    }
}

/// What the thread carries from one poll to the next.
#[derive(Default)]
struct Progress {
    idle: Idle,
    failure: Option<String>,
    size: usize,
    run: Option<u64>,
}

impl Follower {
    pub(crate) fn new(
        invitation: &NamedFile,
        peering: &Peering,
        history_file: Option<&Path>,
        peers: &Arc<PeerRegistry>,
        peer_key: Option<&Key>,
    ) -> Result<Arc<Self>, String> {
        let needed = peering.peers.first().zip(history_file);
        let (address, history_file) =
            needed.ok_or("--replica-invitation needs --peer and --keep")?;
        if let Some(fingerprint) = Access::read(history_file).fingerprint {
            peers.trust.vouch(fingerprint);
        }
        Ok(Arc::new(Self {
            invitation: Invitation::read(invitation)?,
            address: address.clone(),
            history_file: history_file.to_owned(),
            peers: peers.clone(),
            peer_key: peer_key.cloned(),
            state: Mutex::new((State::Outdated, Instant::now())),
        }))
    }

    pub(crate) fn name(&self) -> &str {
        &self.invitation.name
    }

    pub(crate) fn banner(&self) -> String {
        format!(
            "Replica      {}, a copy of {} that admits no client\n",
            self.invitation.name, self.address
        )
    }

    pub(crate) fn state(&self) -> (String, State) {
        let (state, expiry) = lock(&self.state).clone();
        let is_stale = state == State::Current && expiry < Instant::now();
        (
            self.invitation.name.clone(),
            if is_stale { State::Outdated } else { state },
        )
    }

    pub(crate) fn start(self: Arc<Self>) -> Result<Trigger, String> {
        let mut progress = Progress {
            run: random::nonce().ok().map(|nonce| nonce as u64),
            ..Progress::default()
        };
        let mut backoff = Duration::ZERO;
        periodic::start("replica", Duration::ZERO, move |_| {
            let mut poll = || self.poll(&mut progress);
            // The second poll confirms a new copy at once.
            let state = match poll() {
                Ok(None) => poll(),
                other => other,
            };
            let state = state.map_or_else(State::Failed, |state| state.unwrap_or(State::Current));
            backoff = if matches!(state, State::Failed(_)) {
                PAUSE_MAX.min(backoff + PAUSE)
            } else {
                Duration::ZERO
            };
            let pause =
                PAUSE.max(backoff) + Duration::from_secs((progress.size / BYTES_PER_SECOND) as u64);
            self.publish(state, Instant::now() + pause + PAUSE_MAX);
            pause
        })
    }

    fn publish(&self, state: State, expiry: Instant) {
        let (before, _) = std::mem::replace(&mut *lock(&self.state), (state.clone(), expiry));
        match state.problem(self.name()) {
            _ if before == state => {}
            Some((_, text)) => tracing::warn!("{}", one_line(&text)),
            None => tracing::info!("the copy of the main server's settings and keys is current"),
        }
    }

    /// Returns `None` if it has stored a new copy.
    fn poll(&self, progress: &mut Progress) -> Result<Option<State>, String> {
        let stored = copy::read(&self.history_file).ok();
        progress.size = stored.as_ref().map_or(0, bundle::Bundle::size);
        let report = Report {
            stored: stored.map(|bundle| Version::of(&bundle)),
            failure: progress.failure.clone(),
            run: progress.run,
        };
        let client = Client {
            address: &self.address,
            invitation: &self.invitation,
            trust: &self.peers.trust,
        };
        let reply = client.poll(report, &mut progress.idle)?;
        let (update, files) =
            wire::split::<Update>(&reply).ok_or_else(|| client.about(Error::OtherVersion))?;
        let stored = self.store(&update, files);
        progress.failure = stored.clone().err();
        stored?;
        if Key::new(&update.peer_key) != self.peer_key {
            // The signal starts a restart, whose result is in the log.
            let _ = signal_hook::low_level::raise(SIGUSR2);
            return Err(
                "the main server has a new peer key, so the replica has to restart".to_owned(),
            );
        }
        match update.verdict {
            Verdict::Current => Ok(Some(State::Current)),
            Verdict::Replace => Ok(None),
            Verdict::Conflict => Ok(Some(State::Conflict)),
            Verdict::Failed(why) => Err(why),
        }
    }

    fn store(&self, update: &Update, files: &[u8]) -> Result<(), String> {
        let write =
            |path: PathBuf, content: &[u8]| file::replace(&path, content).map_err(at(&path));
        if matches!(update.verdict, Verdict::Replace) {
            copy::parse(files)?;
            write(copy::path(&self.history_file), files)?;
        }
        let before = Access::read(&self.history_file);
        let access = Access {
            backups: match update.verdict {
                Verdict::Current | Verdict::Replace => update.backups.clone(),
                Verdict::Conflict | Verdict::Failed(_) => before.backups.clone(),
            },
            peer_key: update.peer_key.clone(),
            fingerprint: self.peers.trust.vouched(),
        };
        if access != before {
            write(Access::path(&self.history_file), &to_json(&access))?;
        }
        Ok(())
    }
}
