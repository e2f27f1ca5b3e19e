//! Decides whether this machine's keys or those of the backup are newer.
//!
//! Each kind of evidence can mislead: a clock can be wrong, and a key that only one file lists may
//! be a new key or a deleted one. A restore therefore continues only if all evidence agrees.

use std::collections::{BTreeSet, HashSet};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use mles_common::io::clock::Clock;
use mles_sansio::access::Rule;
use mles_server::base::user::User;
use mles_server::keys::KeyList;
use mles_server::replicas::backup_record::Record;
use mles_server::replicas::bundle;
use mles_server::replicas::bundle::{Bundle, Named, SETTINGS, parse_keys};
use mles_server::replicas::invited::list;

use super::source::Source;
use super::{Choice, Restore, Stop};

/// The stored keys of the settings whose files decide who may connect, and what the operator calls those files.
pub(super) const ACCESS: [(&str, &str); 4] = [
    ("keys", "key file"),
    ("key-file", "shared key"),
    ("peer-key-file", "peer key"),
    ("replicas", "list of replicas"),
];

/// Whose keys the restored server uses.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Keys {
    Current,
    /// Those of an older backup. A kind of key that the backup lacks stays.
    Revived,
    /// Only those of a newer backup.
    Saved,
}

/// The reasons to take each side for the newer one.
#[derive(Default)]
struct Evidence {
    for_current: Vec<String>,
    for_backup: Vec<String>,
    /// Reasons for the backup that are too weak to make a key valid, such as a date.
    doubts: Vec<String>,
    differs: bool,
}

impl Restore<'_> {
    pub(super) fn choose_keys(&self, source: &Source) -> Result<Keys, Stop> {
        if self.current.history_of_invited_replica().is_some() {
            return self.keep_revocations(&source.bundle).map(|()| Keys::Saved);
        }
        let Evidence {
            for_current,
            for_backup,
            doubts,
            ..
        } = self.evidence(source);
        match self.keys {
            Some(Keys::Revived) if !for_backup.is_empty() => return Ok(Keys::Saved),
            Some(keys) => return Ok(keys),
            None if for_backup.is_empty() && doubts.is_empty() => return Ok(Keys::Current),
            None if for_current.is_empty() && !for_backup.is_empty() => return Ok(Keys::Saved),
            None => {}
        }

        let choice = |purpose: &str, reasons: Vec<String>, option| Choice {
            purpose: match reasons.is_empty() {
                true => purpose.to_owned(),
                false => format!("{purpose} ({})", reasons.join("; ")),
            },
            backup: self.backup.map(Path::to_owned),
            option: Some(option),
        };
        Err(Stop {
            why: "this machine and the backup have different keys, and it is not certain which are newer".to_owned(),
            choices: vec![
                choice("To use the keys of the backup", [for_backup, doubts].concat(), "--revive-keys"),
                choice("To keep the keys of this machine", for_current, "--keep-keys"),
            ],
        })
    }

    /// A key file that lies on a replica knows nothing of the main server's revocations. It can
    /// contain its own, though, if the replica was a main server before.
    fn keep_revocations(&self, backup: &Bundle) -> Result<(), Stop> {
        let revoked = || {
            let (_, current) = self.current_file("keys", backup)?;
            let saved = saved(backup, backup.named.get("keys")?.first()?)?;
            revoked(&current, saved).filter(|labels| !labels.is_empty())
        };
        let Some(labels) = revoked().filter(|_| self.keys != Some(Keys::Revived)) else {
            return Ok(());
        };
        Err(Stop {
            why: format!("only the former key file of this machine has revoked {labels}"),
            choices: vec![Choice {
                purpose: "To make these keys valid, until you repeat 'mles revoke'".to_owned(),
                backup: self.backup.map(Path::to_owned),
                option: Some(match self.backup {
                    Some(_) => "--revive-keys",
                    None => "--take-over --revive-keys",
                }),
            }],
        })
    }

    fn evidence(&self, source: &Source) -> Evidence {
        let mut evidence = Evidence::default();
        let backup = &source.bundle;
        let is_newer = |path: &Path| Some(path.metadata().ok()?.mtime() >= source.settings_time?);
        let changed = |path: &Path| format!("'{}' was changed after the backup", path.display());

        for (key, _) in ACCESS {
            let saved = backup
                .named
                .get(key)
                .and_then(|files| saved(backup, files.first()?));
            match (self.current_file(key, backup), saved) {
                (Some((path, current)), Some(saved)) if !self.is_withdrawn(key, backup) => {
                    if !evidence.compare(key, &current, saved) {
                        continue;
                    }
                    match is_newer(&path) {
                        Some(true) => evidence.for_current.push(changed(&path)),
                        Some(false) => evidence
                            .doubts
                            .push(format!("'{}' is older than the backup", path.display())),
                        None => {}
                    }
                }
                (current, saved)
                    if self.is_withdrawn(key, backup) || current.is_some() && saved.is_none() =>
                {
                    evidence.differs = true;
                    if is_newer(self.config_file) == Some(true) {
                        evidence.for_current.push(changed(self.config_file));
                    }
                }
                _ => {}
            }
        }
        evidence.for_current.dedup();

        // A replica makes its backups from a copy, which can be older than they are.
        let own = Record::read(&self.restored_inventory(source)).lineage;
        if evidence.differs && !source.is_from_replica && own.is_related_to(&source.lineage) {
            if own.includes(&source.lineage) {
                evidence
                    .for_current
                    .push("this machine has made or restored the backup".to_owned());
            } else if source.lineage.includes(&own) {
                evidence
                    .for_backup
                    .push("the backup was made on a later copy of this server".to_owned());
            } else {
                let doubt = "the backup was made on another copy of this server";
                evidence.doubts.push(doubt.to_owned());
            }
        }

        // A needless setup replaces a shared key with a key file.
        let is_foreign = !source.lineage.is_empty() && !own.is_related_to(&source.lineage);
        if is_foreign && self.is_withdrawn("key-file", backup) && !backup.named.contains_key("keys")
        {
            let doubt = "this machine does not know its shared key";
            evidence.doubts.push(doubt.to_owned());
        }
        evidence
    }

    /// Whether the operator has removed this setting from a server that is still closed.
    pub(super) fn is_withdrawn(&self, key: &str, backup: &Bundle) -> bool {
        let has = |key| self.current.path(key).is_some();
        backup.named.contains_key(key) && !has(key) && (has("keys") || has("key-file"))
    }

    /// The configuration file may be lost, or an option may have named the file.
    pub(super) fn current_file(&self, key: &str, backup: &Bundle) -> Option<(PathBuf, Vec<u8>)> {
        let former = || {
            let Named { name, origin } = backup.named.get(key)?.first()?;
            // Root's commands change the files that its settings name, so no backup may choose them.
            let origin = origin
                .clone()
                .filter(|_| *self.installer == User::current());
            Some(
                origin
                    .unwrap_or_else(|| self.config_file.with_file_name(self.file_name(key, name))),
            )
        };
        let path = self.current.path(key).cloned().or_else(former)?;
        let content = self.editor(&path).act(|| bundle::read(&path)).ok()?;
        (!content.is_empty()).then_some((path, content))
    }
}

impl Evidence {
    /// Returns whether two files of a setting differ.
    fn compare(&mut self, key: &str, current: &[u8], saved: &[u8]) -> bool {
        if current.trim_ascii() == saved.trim_ascii() {
            return false;
        }
        self.differs = true;
        for (reasons, side, one, other) in [
            (&mut self.for_current, "this machine", current, saved),
            (&mut self.for_backup, "the backup", saved, current),
        ] {
            let revoked = match key {
                "keys" => revoked(one, other).unwrap_or_default(),
                "replicas" => list::removed(one, other).join(", "),
                _ => continue,
            };
            if !revoked.is_empty() {
                reasons.push(format!("only {side} has revoked {revoked}"));
            }
        }

        if let ("keys", Ok(current), Ok(saved)) = (key, parse_keys(current), parse_keys(saved)) {
            let known: HashSet<_> = rules(&current).flat_map(|rule| &rule.key).collect();
            if !rules(&saved)
                .flat_map(|rule| &rule.key)
                .any(|key| known.contains(key))
            {
                self.doubts
                    .push("this machine knows none of them".to_owned());
            }
        }
        true
    }
}

/// The labels of the keys that one file has revoked, and the other one admits.
fn revoked(one: &[u8], other: &[u8]) -> Option<String> {
    let one = parse_keys(one).ok()?;
    let mut revoked: HashSet<_> = rules(&one)
        .filter(|rule| rule.end == Some(0))
        .map(|rule| &rule.key)
        .collect();
    for rule in valid(&one) {
        revoked.remove(&rule.key);
    }
    Some(labels(
        valid(&parse_keys(other).ok()?).filter(|rule| revoked.contains(&rule.key)),
    ))
}

pub(super) fn saved<'a>(backup: &'a Bundle, file: &Named) -> Option<&'a [u8]> {
    Some(backup.files.get(&format!("{SETTINGS}{}", file.name))?)
}

fn rules(list: &KeyList) -> impl Iterator<Item = &Rule> {
    list.lines.iter().map(|(_, line)| &line.0)
}

pub(super) fn valid(list: &KeyList) -> impl Iterator<Item = &Rule> {
    let now = Clock::new().now().unix;
    rules(list).filter(move |rule| !rule.is_expired(now))
}

pub(super) fn labels<'a>(rules: impl Iterator<Item = &'a Rule>) -> String {
    Vec::from_iter(BTreeSet::from_iter(rules.map(|rule| &*rule.who))).join(", ")
}
