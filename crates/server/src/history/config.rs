//! The settings of the history and the archive.

use std::path::PathBuf;
use std::sync::Arc;

use mles_common::io::address::Address;
use mles_common::io::file::create_private_folder;
use mles_common::io::text::is_blank;
use mles_sansio::access::Channels;
use mles_sansio::history::{Archive, RepairRole, Retention, Retentions};

use crate::base::installation::data_directory;
use crate::base::time;
use crate::base::units::{GIB, show_size};
use crate::base::variables::Env;
use crate::config::check::{Check, WRONG, joined};
use crate::config::table;
use crate::keys::config::KeySource;
use crate::keys::patterns;
use crate::peers::config::Peering;

/// The limits of the history, and its file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistorySettings {
    /// Messages kept per channel (M3.3).
    pub limit: u32,
    /// Bytes kept per channel (M3.6), at most `bytes`.
    pub channel_bytes: u64,
    /// Bytes kept in all channels together (M3.7).
    pub bytes: u64,
    /// The database that keeps the history when the server restarts.
    pub file: Option<PathBuf>,
}

impl HistorySettings {
    /// The largest size of the file, in bytes. It may have as much that is not needed any more as the
    /// history itself, in pages that are half full.
    pub(crate) fn file_max(&self) -> u64 {
        4 * self.bytes + (64 << 20)
    }
}

/// Which messages the archive keeps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ArchiveSettings {
    /// The rules of `--keep`. If there is a rule, [`HistorySettings::file`] is set.
    pub retentions: Arc<Retentions>,
    /// The maximum size of the archive.
    pub bytes: u64,
    /// Whether the archive gets all kept channels of the upstream.
    pub(crate) is_replica: bool,
    /// Whether the server has keys, or admits no client.
    pub is_closed: bool,
    /// The directory of the history file, if `--keep` has implied that file.
    pub data_directory: Option<PathBuf>,
    /// The server that has the archive, unless that is this server. [`HistorySettings::file`] may then be unset.
    pub server: Option<Address>,
}

impl Default for ArchiveSettings {
    /// No channel is kept.
    fn default() -> Self {
        Self {
            retentions: Arc::default(),
            bytes: 4 * GIB,
            is_replica: false,
            is_closed: false,
            data_directory: None,
            server: None,
        }
    }
}

impl ArchiveSettings {
    /// What the node has to know of the archive. The history file answers all of its requests.
    pub(crate) fn for_node(&self, has_file: bool) -> Archive {
        let role = match self.is_replica {
            true => RepairRole::Replica,
            false => RepairRole::Server,
        };
        Archive {
            retentions: self.retentions.clone(),
            reports_storage: has_file,
            serves_feeds: has_file,
            repair: has_file.then_some(role),
            ..Archive::default()
        }
    }

    /// Creates the directory of an implied history file.
    ///
    /// # Errors
    /// One line that says what to do.
    pub(crate) fn create_directory(&self) -> Result<(), String> {
        let Some(directory) = &self.data_directory else {
            return Ok(());
        };
        let created = create_private_folder(directory);
        created.map_err(|error| {
            format!(
                "--keep: can't create the data directory '{}': {error}; give --history-file with a path that the \
                 server can write",
                directory.display()
            )
        })
    }

    /// The rules and the size limit, such as `1y, cam.*=7d, up to 4GiB`. `None` if nothing is kept.
    pub(crate) fn summary(&self) -> Option<String> {
        let rules = Vec::from_iter(self.retentions.iter().cloned());
        let (rules, bytes) = (joined(&rules, write_rule), show_size(self.bytes));
        (!self.retentions.keeps_nothing()).then(|| match &self.server {
            Some(server) => format!("{rules}, on the server {server}"),
            None if self.is_replica => format!("{rules}, up to {bytes}, as a replica"),
            None => format!("{rules}, up to {bytes}"),
        })
    }

    /// The values of `--keep`.
    pub fn rules(&self) -> Vec<String> {
        self.retentions.iter().map(write_rule).collect()
    }

    /// The lines for `--check-config`.
    pub(crate) fn explain(&self) -> Vec<String> {
        let has_others = self.retentions.iter().len() > 1;
        let lines = self.retentions.iter().map(|(pattern, retention)| {
            let channels = match has_others && patterns::is_all(pattern) {
                true => "all other channels".to_owned(),
                false => patterns::describe(pattern),
            };
            let effect = if *retention == Retention::Off {
                "keeps nothing, and deletes the archived messages".to_owned()
            } else if *retention == Retention::Latest {
                "keeps only the newest message".to_owned()
            } else if *retention == Retention::Forever {
                "keeps messages forever".to_owned()
            } else {
                format!("keeps messages for {retention}")
            };
            format!("archive: {channels}: {effect}")
        });
        let size = (!self.retentions.keeps_nothing()).then(|| {
            let bytes = show_size(self.bytes);
            match &self.server {
                Some(server) => {
                    format!("archive: read from the server {server}, which needs the same rules")
                }
                None => {
                    format!("archive: needs up to {bytes} of disk space in addition to the history")
                }
            }
        });
        lines.chain(size).collect()
    }
}

impl Check {
    pub(crate) fn history(&mut self) -> HistorySettings {
        let (limit, bytes) = (self.number("limit"), self.number("history-bytes"));
        HistorySettings {
            limit,
            channel_bytes: self.history_channel_bytes(bytes),
            bytes,
            file: self.path("history-file"),
        }
    }

    /// The bytes kept per channel, at most those of all channels together. By default at most a quarter of `all`, so that
    /// the history of a channel and its replays fit (L3.9).
    fn history_channel_bytes(&mut self, all: u64) -> u64 {
        let key = "history-channel-bytes";
        let default = table::get(key).default_number().unwrap_or(all);
        self.set_default(key, show_size(default.min(all / 4)));
        let bytes = self.number(key);
        let of_all = self.values.get("history-bytes");
        if bytes > all && of_all.is_none_or(|value| value != WRONG) && !self.incomplete {
            let [bytes, all] = [bytes, all].map(show_size);
            let origin = self.origin("history-bytes");
            let what = format!(
                "{bytes} is more than --history-bytes, which is {all} ({origin}): lower it, or raise --history-bytes"
            );
            self.refuse(key, what);
        }
        bytes
    }

    /// Reads the settings of the archive. If `history` has no file, `--keep` gives it one.
    pub(crate) fn archive(
        &mut self,
        history: &mut HistorySettings,
        peering: &Peering,
        has_keys: bool,
        env: Env<'_>,
    ) -> ArchiveSettings {
        let rules = self.list("keep", parse_rule, write_rule);
        self.refuse_conflict(&rules);
        let retentions = Arc::new(Retentions::new(rules));
        self.needs(
            "keep-bytes",
            "keep",
            "an archive: add --keep 1y, for example",
        );
        if !retentions.keeps_nothing() {
            self.require_history(history);
        }
        let show = |address: &Address| format!("https://{address}");
        let server = self.text("archive-server", Address::parse_typed, show);
        let is_replica = self.switch("replica");
        let is_closed = has_keys || self.given("replica-invitation").is_some();
        if is_replica {
            self.require_peer(peering, &retentions, server.is_some());
        }
        if server.is_some() {
            self.require_network(peering, &retentions);
            return ArchiveSettings {
                retentions: Arc::new(Retentions::clone(&retentions).into_remote()),
                bytes: self.number("keep-bytes"),
                is_replica,
                is_closed,
                data_directory: None,
                server,
            };
        }
        // Even `off` needs the file, to delete the messages in it.
        let implies_file = self.given("keep").is_some() && self.given("history-file").is_none();
        let data_directory = data_directory(env).filter(|_| implies_file);
        if let Some(directory) = &data_directory {
            let file = directory.join("history.db");
            self.values
                .insert("history-file", file.display().to_string());
            history.file = Some(file);
        }
        ArchiveSettings {
            retentions,
            bytes: self.number("keep-bytes"),
            is_replica,
            is_closed,
            data_directory,
            server: None,
        }
    }

    /// Reports what `--archive-server` lacks.
    fn require_network(&mut self, peering: &Peering, retentions: &Retentions) {
        let lacking = if retentions.keeps_nothing() {
            "the rules of the archive: add the same --keep as on the archive server"
        } else if !peering.dials() {
            "a path for its messages to the archive server: add --backbone or --peer"
        } else if peering.key == KeySource::None {
            "the peer key of the archive server: set MLES_PEER_KEY or --peer-key-file on both servers"
        } else {
            return;
        };
        self.lacks("archive-server", lacking);
    }

    /// Reports what `--replica` lacks.
    fn require_peer(&mut self, peering: &Peering, retentions: &Retentions, is_remote: bool) {
        let lacking = if retentions.keeps_nothing() {
            "an archive: add the same --keep as on the other server"
        } else if is_remote {
            "an archive of its own: remove --archive-server"
        } else if peering.peers.is_empty() && peering.file.is_none() && peering.url.is_none() {
            "the server that it copies: add --peer"
        } else if peering.key == KeySource::None {
            "a peer key: set MLES_PEER_KEY or --peer-key-file on both servers"
        } else {
            return;
        };
        self.lacks("replica", lacking);
    }

    /// Reports a pattern with two retentions. If the shorter one applied by accident, messages would be deleted.
    fn refuse_conflict(&mut self, rules: &[Rule]) {
        let conflict = rules.iter().enumerate().find_map(|(at, rule)| {
            let differs = |other: &&Rule| other.0 == rule.0 && other.1 != rule.1;
            Some([rules[..at].iter().find(differs)?, rule].map(write_rule))
        });
        if let Some([first, second]) = conflict {
            let what =
                format!("'{first}' and '{second}' apply to the same channels: remove one of them");
            self.refuse("keep", what);
        }
    }

    /// Reports a setting that turns the history off, because the archive gets its messages from the history.
    fn require_history(&mut self, history: &HistorySettings) {
        let limits = [
            ("limit", history.limit.into()),
            ("history-bytes", history.bytes),
            ("history-channel-bytes", history.channel_bytes),
        ];
        let zero = limits.into_iter().find(|(_, limit)| *limit == 0);
        if let Some((key, _)) = zero {
            let keep = self.origin("keep");
            let what = format!(
                "0 turns the history off, but the setting keep ({keep}) needs a history: remove one of the two settings"
            );
            self.refuse(key, what);
        }
    }
}

type Rule = (Channels, Retention);

/// Parses `RETENTION` or `PATTERN=RETENTION`.
fn parse_rule(text: &str) -> Result<Rule, String> {
    let (pattern, retention) = text.rsplit_once('=').unwrap_or(("*", text));
    let retention = parse_retention(retention.trim_matches(is_blank))?;
    let pattern = patterns::parse_in_rule(pattern).map_err(|why| format!("'{text}': {why}"))?;
    Ok((pattern, retention))
}

fn parse_retention(text: &str) -> Result<Retention, String> {
    let lowercase = text.to_ascii_lowercase();
    match time::duration(&lowercase).filter(|age| !age.is_zero()) {
        Some(_) if time::is_ambiguous(text) => {
            Err(format!("'{text}' could mean minutes or months: use h, d, w or y, such as 1h or 30d"))
        }
        // The history file and clients get the retention as a text, which has no smaller unit.
        Some(age) => Retention::parse(&Retention::For(age).to_string())
            .filter(|written| *written == Retention::For(age))
            .ok_or_else(|| format!("'{text}' is not a whole number of hours: round it, as in 1h or 36h")),
        None => Retention::parse(&lowercase).ok_or_else(|| format!(
            "'{text}' is not a retention: give a duration such as 36h, 7d, 2w or 1y, or forever, latest or off"
        )),
    }
}

/// The form that [`parse_rule`] accepts.
fn write_rule((pattern, retention): &Rule) -> String {
    match patterns::is_all(pattern) {
        true => retention.to_string(),
        false => format!("{}={retention}", patterns::write(pattern)),
    }
}
