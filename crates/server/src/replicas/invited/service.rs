//! The main server's side: answers its invited replicas, and knows the state of their copies.

use std::collections::HashMap;
use std::fmt;
use std::net::IpAddr;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use mles_common::io::file::NamedFile;
use mles_common::io::thread::lock;
use mles_common::tls::fingerprint;
use serde::de::DeserializeOwned;

use super::callers::{Callers, REUSED};
use super::copy::{self, Version};
use super::list::{self, Entry};
use super::receipts::{self, Receipts};
use super::wire::{Challenge, Credential, Report, Request, Terms, Update, Verdict};
use super::{State, sha256, to_json};
use crate::config::inventory::Inventory;
use crate::history::base::counters::HistoryFile;
use crate::history::config::ArchiveSettings;
use crate::push::counters::PushCounters;
use crate::replicas::backup_record::Record;
use crate::replicas::bundle::{Bundle, DATA};
use crate::tls::CertificateResolver;

/// Anyone can cause a refusal, so the log gets at most one in this time.
const REFUSAL_LOG_INTERVAL: Duration = Duration::from_secs(600);

/// The parts of the main server that its replies describe.
pub(crate) struct MainServer {
    pub(crate) certificates: Arc<CertificateResolver>,
    pub(crate) history_file: Arc<HistoryFile>,
    pub(crate) push: Arc<PushCounters>,
}

pub(crate) struct Replicas {
    /// It is read for each request, so a change needs no restart.
    list: NamedFile,
    inventory: Inventory,
    terms: Terms,
    server: MainServer,
    /// Its lock also ensures that only one bundle is being collected at a time.
    receipts: Mutex<Receipts>,
    /// By the hash of each replica's secret.
    callers: Mutex<HashMap<String, Callers>>,
    last_logged_refusal: Mutex<Option<Instant>>,
}

/// It contains secrets.
impl fmt::Debug for Replicas {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Replicas").finish_non_exhaustive()
    }
}

pub(crate) enum Refusal {
    Malformed,
    NotInvited,
    OtherCertificate,
    /// The status says why.
    Unavailable,
}

impl Replicas {
    pub(crate) fn new(
        list: &NamedFile,
        inventory: &Inventory,
        archive: &ArchiveSettings,
        peering: &mles_sansio::peering::Config,
        server: MainServer,
    ) -> Result<Arc<Self>, String> {
        let directory = inventory.data_directory.as_ref();
        let directory =
            directory.ok_or("--replicas needs a data directory: set HOME or XDG_DATA_HOME")?;
        let peer_key = peering.key.as_ref();
        Ok(Arc::new(Self {
            list: list.clone(),
            inventory: inventory.clone(),
            terms: Terms {
                peer_key: peer_key
                    .ok_or("--replicas needs a peer key")?
                    .as_bytes()
                    .to_vec(),
                keep: archive.rules(),
                keep_bytes: archive.bytes,
                max_message: peering.max_payload,
                archive_bytes: 0,
            },
            server,
            receipts: Mutex::new(Receipts::read(directory)),
            callers: Mutex::default(),
            last_logged_refusal: Mutex::default(),
        }))
    }

    pub(crate) fn answer(&self, request: &[u8], client: IpAddr) -> Result<Vec<u8>, Refusal> {
        let answer = self.execute(request, client);
        if let Err(Refusal::NotInvited) = answer {
            self.log_refusal(client);
        }
        answer
    }

    fn execute(&self, request: &[u8], client: IpAddr) -> Result<Vec<u8>, Refusal> {
        // A stranger's request is parsed only into flat strings.
        let Credential { secret } = parse(request)?;
        let Some(secret) = secret else {
            return self.vouch(&parse(request)?);
        };
        let replica = self.admit(&secret)?;

        match parse(request)? {
            Request::Vouch(_) => Err(Refusal::Malformed),
            Request::Terms { .. } => Ok(to_json(&Terms {
                archive_bytes: self.archive_bytes().unwrap_or(0),
                ..self.terms.clone()
            })),
            Request::Poll { report, .. } => {
                let reply = self.poll(&replica, report, client);
                // A replica that was removed in the meantime must not get the file with the next peer key.
                self.admit(&secret)?;
                Ok(reply)
            }
        }
    }

    fn poll(&self, replica: &Entry, report: Report, client: IpAddr) -> Vec<u8> {
        if !self.callers(replica, |callers| callers.admit(report.run, Instant::now())) {
            return self.reply(Verdict::Failed(REUSED.to_owned()));
        }

        let updated = self
            .update(replica, report.stored, client)
            .map_err(|why| on_main_server(&why));
        let failure = updated.as_ref().err().cloned().or(report.failure);
        self.callers(replica, |callers| callers.failure = failure);
        updated.unwrap_or_else(|why| self.reply(Verdict::Failed(why)))
    }

    fn callers<T>(&self, replica: &Entry, work: impl FnOnce(&mut Callers) -> T) -> T {
        work(lock(&self.callers).entry(replica.hash.clone()).or_default())
    }

    fn log_refusal(&self, client: IpAddr) {
        let mut last = lock(&self.last_logged_refusal);
        if last.is_none_or(|last| last.elapsed() >= REFUSAL_LOG_INTERVAL) {
            *last = Some(Instant::now());
            tracing::warn!("--replicas: refused {client}, whose invitation is unknown or removed");
        }
    }

    /// The hashes sign certificates, so the time of a comparison must not reveal them either.
    fn admit(&self, secret: &str) -> Result<Entry, Refusal> {
        let hashed_twice = sha256(sha256(secret.as_bytes()).as_bytes());
        self.find(|entry| sha256(entry.hash.as_bytes()) == hashed_twice)
    }

    fn find(&self, matches: impl Fn(&Entry) -> bool) -> Result<Entry, Refusal> {
        let entries = list::read(&self.list).map_err(|_| Refusal::Unavailable)?;
        entries.into_iter().find(matches).ok_or(Refusal::NotInvited)
    }

    fn vouch(&self, challenge: &Challenge) -> Result<Vec<u8>, Refusal> {
        let replica = self.find(|entry| entry.name == challenge.name)?;
        let own = self.server.certificates.all();
        if !own
            .iter()
            .any(|own| fingerprint(own.certificate()) == challenge.fingerprint)
        {
            return Err(Refusal::OtherCertificate);
        }
        Ok(challenge.proof(&replica.hash))
    }

    fn archive_bytes(&self) -> Option<u64> {
        let storage = self.server.history_file.report(&Default::default());
        Some(storage.health.archive?.bytes)
    }

    fn update(
        &self,
        replica: &Entry,
        stored: Option<Version>,
        client: IpAddr,
    ) -> Result<Vec<u8>, String> {
        let mut receipts = lock(&self.receipts);
        let bundle = self.collect();
        receipts.forget_if_lost();
        let is_foreign = stored
            .as_ref()
            .is_some_and(|stored| !receipts.knows(stored));
        let receipt = receipts.of(&replica.hash);
        receipt.stored.clone_from(&stored);
        receipt.is_foreign = is_foreign;
        receipt.sent = None;
        receipts.save()?;

        let mut bundle = bundle?;
        let present = Some(Version::of(&bundle));
        if stored == present {
            receipts.of(&replica.hash).is_foreign = false;
            return Ok(self.reply(Verdict::Current));
        }
        if is_foreign {
            return Ok(self.reply(Verdict::Conflict));
        }
        receipts.of(&replica.hash).sent = present;
        bundle.files.insert(
            format!("{DATA}{}", receipts::FILE),
            receipts.save()?.to_vec(),
        );
        let mut reply = self.reply(Verdict::Replace);
        copy::compose(bundle, &mut reply)?;
        if self.callers(replica, |callers| callers.address.replace(client)) != Some(client) {
            let name = &replica.name;
            tracing::info!("sending the settings and keys to the replica {name} at {client}");
        }
        Ok(reply)
    }

    fn reply(&self, verdict: Verdict) -> Vec<u8> {
        let peer_key = self.terms.peer_key.clone();
        let backups = Record::read(&self.inventory).lineage;
        let mut line = to_json(&Update {
            peer_key,
            verdict,
            backups,
        });
        line.push(b'\n');
        line
    }

    /// Only the running server knows whether there must be a key for notifications.
    fn collect(&self) -> Result<Bundle, String> {
        let has_push = self.server.push.is_on.load(Ordering::Relaxed);
        let bundle = copy::collect(&self.inventory)?;
        if has_push && !bundle.files.contains_key(&format!("{DATA}push.key")) {
            return Err("the file push.key is missing: copy it from a backup, or restart the server to create a new key".to_owned());
        }
        Ok(bundle)
    }

    /// Compares what each replica has confirmed with the files as they are now.
    pub(crate) fn states(&self) -> Result<Vec<(String, State)>, String> {
        let entries = list::read(&self.list)?;
        let mut receipts = lock(&self.receipts);
        let present = self.collect().map(|bundle| Version::of(&bundle));
        let callers = lock(&self.callers);
        let states = entries.into_iter().map(|Entry { name, hash }| {
            let receipt = receipts.of(&hash);
            let failure = callers.get(&hash).and_then(|callers| {
                let reuse = callers.is_reused(Instant::now()).then(|| REUSED.to_owned());
                reuse.or(callers.failure.clone())
            });
            let state = match (&present, &receipt.stored, failure) {
                (Err(why), ..) => State::Failed(on_main_server(why)),
                (.., Some(why)) => State::Failed(why),
                (_, None, _) => State::Missing,
                _ if receipt.is_foreign => State::Conflict,
                (Ok(present), Some(stored), _) => compare(present, stored, receipt.sent.as_ref()),
            };
            (name, state)
        });
        Ok(states.collect())
    }

    /// Ends a conflict in favour of this server. Returns whether there was one.
    pub(crate) fn overwrite(&self, name: &str) -> Result<bool, String> {
        let replica = list::read(&self.list)?
            .into_iter()
            .find(|entry| entry.name == name);
        let replica = replica.ok_or("no invited replica has this name: mles status lists them")?;
        let mut receipts = lock(&self.receipts);
        let was_foreign = std::mem::take(&mut receipts.of(&replica.hash).is_foreign);
        receipts.save()?;
        Ok(was_foreign)
    }
}

/// The replica has either the version that it has confirmed, or the one that was sent since.
fn compare(present: &Version, stored: &Version, sent: Option<&Version>) -> State {
    let possible = [stored, sent.unwrap_or(stored)];
    if possible
        .iter()
        .any(|version| version.settings != present.settings)
    {
        State::Outdated
    } else if possible == [present; 2] {
        State::Current
    } else {
        State::PushPending
    }
}

fn parse<T: DeserializeOwned>(request: &[u8]) -> Result<T, Refusal> {
    serde_json::from_slice(request).map_err(|_| Refusal::Malformed)
}

fn on_main_server(why: &str) -> String {
    format!("on the main server, {why}")
}
