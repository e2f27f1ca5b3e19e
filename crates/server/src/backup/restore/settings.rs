//! Adapts the settings of a backup to this machine, and decides which of the current files stay in use.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::path::{Path, PathBuf};

use mles_common::io::clock::Clock;
use mles_common::io::text;
use mles_sansio::access::Rule;

use super::swap::parent;
use super::{Report, Restore};
use crate::backup::at;
use crate::backup::bundle::{self, Bundle, Named, SETTINGS, parse_keys};
use crate::config::key_variables::SECRETS;
use crate::config::settings;
use crate::config::settings_text::SettingsText;
use crate::keys::KeyList;

/// The stored keys of the settings whose files decide who may connect, and what the operator calls those files.
const ACCESS: [(&str, &str); 4] = [
    ("keys", "key file"),
    ("key-file", "shared key"),
    ("peer-key-file", "peer key"),
    ("replicas", "list of replicas"),
];

/// The new configuration file, and the files to put beside it.
pub(super) struct Plan<'a, 'r> {
    pub(super) text: SettingsText,
    pub(super) files: BTreeMap<&'a str, &'a [u8]>,
    restore: &'a Restore<'a>,
    bundle: &'a Bundle,
    report: &'r mut Report,
}

impl<'a, 'r> Plan<'a, 'r> {
    pub(super) fn new(
        restore: &'a Restore<'a>,
        bundle: &'a Bundle,
        config: &[u8],
        report: &'r mut Report,
    ) -> Result<Self, String> {
        let text = SettingsText(text::lossy(&text::decode(config)).into_owned());
        let mut plan = Self {
            text,
            files: BTreeMap::new(),
            restore,
            bundle,
            report,
        };
        for (key, what) in ACCESS {
            plan.choose_access(key, what)?;
        }
        for key in bundle
            .named
            .keys()
            .filter(|key| ACCESS.iter().all(|(access, _)| access != key))
        {
            // Another program maintains such files, as certbot renews a certificate.
            let origins: Option<Vec<_>> = plan
                .named(key)
                .iter()
                .map(|file| file.origin.clone())
                .collect();
            let current = restore
                .current
                .paths
                .get(key)
                .filter(|paths| Some(*paths) == origins.as_ref());
            match current.filter(|paths| paths.iter().all(|path| bundle::read(path).is_ok())) {
                Some(paths) => plan.text.set(key, paths),
                None => plan.use_backup(key),
            }
        }
        if let Some(directory) = restore.current.path("backup") {
            plan.text.set("backup", &[directory]);
        }
        plan.report_changes();
        Ok(plan)
    }

    fn report_changes(&mut self) {
        let current = self.restore.current;
        let keys = settings::all()
            .filter(|setting| !current.paths.contains_key(setting.stored_key()))
            .map(|setting| setting.key);
        let changed = keys.filter(|key| {
            current
                .settings
                .line(key)
                .is_some_and(|line| Some(line) != self.text.line(key))
        });
        let changed = Vec::from_iter(changed).join(", ");
        if !changed.is_empty() && current.history_of_invited_replica().is_none() {
            self.report.notes.push(format!(
                "These settings have changed back to those of the backup: {changed}"
            ));
        }
        if !["keys", "key-file"]
            .iter()
            .any(|key| self.text.contains(key) || current.secrets.contains_key(*key))
        {
            self.report
                .warnings
                .push("the restored server requires no key".to_owned());
        }
    }

    pub(super) fn set_path(&mut self, key: &str, path: &Path) {
        self.text.set(
            key,
            &[path
                .strip_prefix(parent(self.restore.config_file))
                .unwrap_or(path)],
        );
    }

    fn named(&self, key: &str) -> &'a [Named] {
        self.bundle.named.get(key).map_or(&[], Vec::as_slice)
    }

    fn saved(&self, file: &Named) -> Option<&'a [u8]> {
        Some(self.bundle.files.get(&format!("{SETTINGS}{}", file.name))?)
    }

    fn use_backup(&mut self, key: &str) {
        let files = self.named(key);
        if !files.is_empty() {
            self.text
                .set(key, &Vec::from_iter(files.iter().map(|file| &file.name)));
        }
        for file in files {
            let Some(content) = self.saved(file) else {
                continue;
            };
            self.files.insert(&file.name, content);
            if let Some(origin) = &file.origin {
                let path = self.restore.config_file.with_file_name(&file.name);
                self.report.notes.push(format!(
                    "The setting {} now names '{}' instead of '{}'.",
                    settings::named(key).map_or(key, |setting| setting.key),
                    path.display(),
                    origin.display()
                ));
            }
        }
    }

    /// The current file stays if it is readable, because it knows of the revocations since the backup.
    fn choose_access(&mut self, key: &str, what: &str) -> Result<(), String> {
        let current = self.restore.current;
        // A key file that lies on a replica knows nothing of the main server's revocations.
        let revives_keys =
            self.restore.revives_keys || current.history_of_invited_replica().is_some();
        let saved = self.named(key).first().and_then(|file| self.saved(file));
        let variable = SECRETS
            .iter()
            .find(|secret| secret.stored_key() == key && current.secrets.contains_key(key));
        if let Some(secret) = variable {
            self.text.disable(key);
            self.report
                .notes
                .push(format!("The {what} still comes from {}.", secret.variable));
        } else if !revives_keys && self.is_withdrawn(key) {
            self.text.disable(key);
            self.report.warnings.push(format!("the current settings have no {what}, so that of the backup stays invalid; --revive-keys restores it"));
        } else if let Some((path, content)) = self
            .current_file(key)
            .filter(|_| !revives_keys || saved.is_none())
        {
            self.set_path(key, &path);
            self.report
                .notes
                .push(format!("Kept the current {what}, '{}'.", path.display()));
            if key == "keys" {
                self.compare_keys(&content, saved).map_err(at(&path))?;
            } else if saved.is_some_and(|saved| saved != content) {
                self.report.notes.push(format!(
                    "The {what} of the backup stays invalid, unless you add --revive-keys."
                ));
            }
        } else if self.named(key).is_empty() {
            // A backup from before the server was closed must not open it.
            current
                .path(key)
                .into_iter()
                .for_each(|path| self.set_path(key, path));
        } else {
            self.use_backup(key);
            match saved {
                Some(saved) if key == "keys" => self.list_keys(saved),
                Some(saved) if key == "replicas" => self.list_replicas(saved),
                Some(_) => self
                    .report
                    .notes
                    .push(format!("The {what} of the backup is now valid.")),
                None => {}
            }
        }
        Ok(())
    }

    /// Whether the operator has removed this setting from a server that is still closed.
    fn is_withdrawn(&self, key: &str) -> bool {
        let has = |key| self.restore.current.path(key).is_some();
        !self.named(key).is_empty() && !has(key) && (has("keys") || has("key-file"))
    }

    /// The configuration file may be lost, or an option may have named the file.
    fn current_file(&self, key: &str) -> Option<(PathBuf, Vec<u8>)> {
        let former = || {
            let Named { name, origin } = self.named(key).first()?;
            Some(
                origin
                    .clone()
                    .unwrap_or_else(|| self.restore.config_file.with_file_name(name)),
            )
        };
        let path = self.restore.current.path(key).cloned().or_else(former)?;
        let content = bundle::read(&path)
            .ok()
            .filter(|content| !content.is_empty())?;
        Some((path, content))
    }

    fn compare_keys(&mut self, current: &[u8], saved: Option<&[u8]>) -> Result<(), String> {
        let current = parse_keys(current).map_err(|why| {
            format!("{why}; fix this key file, or add --revive-keys to use that of the backup")
        })?;
        let current: HashSet<_> = valid(&current).map(|rule| &rule.key).collect();
        let saved = saved.and_then(|saved| parse_keys(saved).ok());
        let revoked = labels(
            saved
                .iter()
                .flat_map(valid)
                .filter(|rule| !current.contains(&rule.key)),
        );
        if !revoked.is_empty() {
            self.report.notes.push(format!(
                "These keys of the backup stay invalid, unless you add --revive-keys: {revoked}"
            ));
        }
        Ok(())
    }

    fn list_replicas(&mut self, saved: &[u8]) {
        for name in crate::invited::list::names(saved) {
            self.report.notes.push(format!(
                "The replica {name} may copy all messages and keys. If you have removed it since the backup, run \
                 'mles replica remove {name}' before you start the server."
            ));
        }
    }

    fn list_keys(&mut self, saved: &[u8]) {
        let labels = labels(parse_keys(saved).iter().flat_map(valid));
        if !labels.is_empty() {
            self.report
                .notes
                .push(format!("These keys are now valid: {labels}"));
            self.report.notes.push("If you have revoked or replaced one of them since the backup, do so again before you start the server.".to_owned());
        }
    }
}

fn valid(list: &KeyList) -> impl Iterator<Item = &Rule> {
    let now = Clock::new().now().unix;
    list.lines
        .iter()
        .map(|(_, line)| &line.0)
        .filter(move |rule| !rule.is_expired(now))
}

fn labels<'a>(rules: impl Iterator<Item = &'a Rule>) -> String {
    Vec::from_iter(BTreeSet::from_iter(rules.map(|rule| &*rule.who))).join(", ")
}
