//! The thread that follows the key file while the server runs, and sends new rules to the node.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::sync::Arc;
use std::time::Duration;

use mles_common::io::file::NamedFile;
use mles_common::io::thread::lock;
use mles_common::resemblance::fold as fold_name;
use mles_sansio::access::{Rule, Rules};
use mles_sansio::{Input, Key, Name};

use super::counters::KeyCounters;
use super::narrow::narrow;
use super::survey::Survey;
use super::{KeyList, about, diagnosis, first_mistake, read_text};
use crate::base::inbox::Inbox;
use crate::base::periodic;
use crate::base::periodic::Trigger;
use crate::base::text_file::decode;

/// Notices changes of the file.
#[derive(Debug)]
pub struct KeysWatch {
    file: NamedFile,
    is_pipe: bool,
    shared: Option<Key>,
    peer_key: Option<Key>,
    /// The value of `--private-channels`.
    private_channels: u32,
    /// In use.
    pub(crate) rules: Arc<Rules>,
    /// Of the last text that was applied. The rules allow no more than that text does.
    digest: String,
    pub(crate) counters: Arc<KeyCounters>,
    /// What was last applied, or logged as a mistake.
    handled: Text,
    /// What the last check has found, if that was different.
    candidate: Option<Text>,
    /// Of the file when it last had the text `handled`.
    stamp: Option<Stamp>,
}

type Text = Result<Vec<u8>, String>;

/// Inode, size, and the time of the last change.
type Stamp = (u64, u64, i64, i64);

impl KeysWatch {
    /// Time between two checks.
    pub const INTERVAL: Duration = Duration::from_millis(500);

    /// Lets each key create this many private channels, and returns the new rules for the node.
    pub(crate) fn allow_private_channels(&mut self, limit: u32) -> Arc<Rules> {
        self.private_channels = limit;
        self.rules = Arc::new(Rules::clone(&self.rules).with_private_channels(limit));
        self.rules.clone()
    }

    /// Reads the file for the first time. Returns the warnings, too.
    ///
    /// # Errors
    /// One line that says what to do.
    pub(crate) fn new(
        file: &NamedFile,
        shared: Option<Key>,
        peer_key: Option<Key>,
    ) -> Result<(Self, Vec<String>), String> {
        let text = read_text(file)?;
        let list = KeyList::parse_for_server(&text, shared.as_ref());
        let list = list.map_err(|mistakes| first_mistake(&about(file, mistakes)))?;
        let list = list.with_peer_key(peer_key.clone());
        let (rules, counters) = (Arc::new(list.rules()), Arc::<KeyCounters>::default());
        lock(&counters.0).rules = rules.iter().len();
        let watch = Self {
            file: file.clone(),
            is_pipe: !file.path.is_file(),
            shared,
            peer_key,
            private_channels: 0,
            rules,
            counters,
            digest: digest(&text),
            handled: Ok(text),
            candidate: None,
            stamp: None,
        };
        watch.publish_rules();
        Ok((watch, list.warnings(file)))
    }

    /// Starts the thread, unless the file is a pipe, which can be read only once.
    pub(crate) fn start(mut self, inbox: Inbox) -> Result<Option<Trigger>, String> {
        if self.is_pipe {
            return Ok(None);
        }
        let check = move |asked| {
            if let Some(rules) = self.check(asked) {
                inbox.send(Input::SetRules(rules));
            }
            self.publish_rules();
            Self::INTERVAL
        };
        periodic::start("keys", Self::INTERVAL, check).map(Some)
    }

    /// Tells the control socket which text is in use.
    fn publish_rules(&self) {
        let mut usage = lock(&self.counters.0);
        (usage.applied, usage.digest) = (self.rules.clone(), self.digest.clone());
        usage.checks += 1;
    }

    /// Looks at the file. Returns its rules if they are new.
    ///
    /// A file that is being written may end anywhere, even before a line's last day. So a change has to stay for two
    /// checks, unless whole lines were appended, or somebody has `asked` for it.
    pub(crate) fn check(&mut self, asked: bool) -> Option<Arc<Rules>> {
        let found = fs::metadata(&self.file.path).ok();
        let stamp = found.map(|it| (it.ino(), it.size(), it.ctime(), it.ctime_nsec()));
        if !asked && stamp.is_some() && stamp == self.stamp {
            return None;
        }
        let (text, candidate) = (read_text(&self.file), self.candidate.take());
        self.stamp = None;
        if !asked && text == self.handled {
            self.stamp = stamp;
            return None;
        }
        let is_appended = matches!((&self.handled, &text), (Ok(old), Ok(new)) if new.starts_with(old) && new.ends_with(b"\n"));
        if !asked && !is_appended && candidate.as_ref() != Some(&text) {
            self.candidate = Some(text);
            return None;
        }
        self.handled = text;
        self.apply()
    }

    fn apply(&mut self) -> Option<Arc<Rules>> {
        let text = self.handled.as_ref().map_err(String::clone);
        let list = text.and_then(|text| {
            let list = KeyList::parse_for_server(text, self.shared.as_ref());
            list.map_err(|mistakes| first_mistake(&about(&self.file, mistakes)))
        });
        lock(&self.counters.0).is_outdated = list.is_err();
        // A file without any readable line does not tell which keys the operator has deleted.
        let has_lines = |text: &&Vec<u8>| {
            !decode(text).trim_ascii().is_empty() && diagnosis::of_format(text).is_none()
        };
        let text = self.handled.as_ref().ok().filter(has_lines);
        if let Some(text) = text {
            self.digest = digest(text);
        }
        let (rules, warnings) = match list {
            Ok(list) => (
                list.rules(),
                list.with_peer_key(self.peer_key.clone())
                    .warnings(&self.file),
            ),
            Err(mistake) => {
                let narrowed = text.map(|text| narrow(&self.rules, &Survey::new(&decode(text))));
                let Some(rules) = narrowed.filter(|rules| !rules.iter().eq(self.rules.iter()))
                else {
                    tracing::warn!("{mistake}; the previous keys stay in use");
                    return None;
                };
                let warning = format!(
                    "{mistake}; the previous keys stay in use, except for access that the file removes"
                );
                (Rules::new(rules).with_resemblance(fold_name), vec![warning])
            }
        };
        let rules = rules.with_private_channels(self.private_channels);
        let former = std::mem::replace(&mut self.rules, Arc::new(rules));
        let (before, after) = (by_who(&former), by_who(&self.rules));
        let mut usage = lock(&self.counters.0);
        usage.rules = self.rules.iter().len();
        // Those that go now stay until the next change, with the sessions that this one closes.
        usage
            .by_who
            .retain(|who, _| before.contains_key(who) || after.contains_key(who));
        drop(usage);
        for warning in warnings {
            tracing::warn!("{warning}");
        }
        tracing::info!("keys reloaded: {}", changes(&before, &after));
        Some(self.rules.clone())
    }
}

/// Identifies the content of a key file.
pub(crate) fn digest(text: &[u8]) -> String {
    let hash = ring::digest::digest(&ring::digest::SHA256, text);
    data_encoding::HEXLOWER.encode(hash.as_ref())
}

type ByWho<'a> = BTreeMap<&'a Name, Vec<&'a Rule>>;

fn by_who(rules: &Rules) -> ByWho<'_> {
    let mut found = ByWho::new();
    for rule in rules.iter() {
        found.entry(&rule.who).or_default().push(rule);
    }
    found
}

/// Such as `added guest; removed bob, carol`.
fn changes(before: &ByWho<'_>, after: &ByWho<'_>) -> String {
    let list = |verb: &str, of: &ByWho<'_>, test: &dyn Fn(&Name) -> bool| {
        let names = of.keys().filter(|who| test(who)).map(|who| &***who);
        let names: Vec<&str> = names.collect();
        let (shown, more) = names.split_at(names.len().min(NAMES_MAX));
        let more = match more.len() {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        (!shown.is_empty()).then(|| format!("{verb} {}{more}", shown.join(", ")))
    };
    let has_changed = |who: &Name| before.get(who).is_some_and(|it| Some(it) != after.get(who));
    let is_open = |of: &ByWho<'_>, who: &Name| {
        of.get(who)
            .is_some_and(|rules| rules.iter().any(|it| it.key.is_none()))
    };
    let parts = [
        list("added", after, &|who| !before.contains_key(who)),
        list("changed", after, &has_changed),
        list("removed", before, &|who| !after.contains_key(who)),
        list("now open to anyone:", after, &|who| {
            is_open(after, who) && !is_open(before, who)
        }),
    ];
    let parts: Vec<_> = parts.into_iter().flatten().collect();
    match parts.is_empty() {
        true => "no changes".to_owned(),
        false => parts.join("; "),
    }
}

/// Names in one list of the log line.
const NAMES_MAX: usize = 10;
