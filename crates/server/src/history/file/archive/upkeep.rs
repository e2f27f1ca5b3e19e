//! Removes the messages that `--keep` and `--keep-bytes` no longer allow, a limited number in each transaction.

use std::collections::{BTreeMap, BinaryHeap};
use std::time::{Duration, Instant};

use mles_sansio::access::ReservedName;
use mles_sansio::history::Retention;
use mles_sansio::{EntryId, Name};

use super::guard::{Guard, is_sudden};
use super::notes::{FULL_AT, FULL_BYTES, note};
use super::room::{self, reserve_start};
use super::write::Tables;
use crate::history::config::ArchiveSettings;
use crate::history::file::tables::running::{self, INTERVAL as SWEEP_INTERVAL};
use crate::history::file::trouble::Trouble;

/// How long a channel without messages keeps its holes.
const HOLE_LIFETIME: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// Removing a file counts as this many rows.
const FILE_WORK: usize = 20;

#[derive(Debug, Default)]
pub(super) struct Upkeep {
    /// `None` makes a sweep due.
    swept_at: Option<Instant>,
    /// The running time up to which the guard has counted.
    counted_until: Option<Instant>,
    /// Channels that may have expired messages.
    expiring: Vec<(i64, Expiry)>,
    /// The size of all kept channels and its limit, in bytes.
    size: i64,
    limit: i64,
    /// The part of the size that the limit spares, when it was last measured.
    protected: i64,
    /// The growth since the last run. No new file is larger.
    added: i64,
    pub(super) has_expired: bool,
    is_shrinking: bool,
    has_warned_of_delay: bool,
    has_warned_of_size: bool,
}

/// The messages of a channel that have to go.
#[derive(Clone, Copy, Debug)]
enum Expiry {
    AllButNewest,
    /// This one, and the earlier ones of its server.
    UpTo(EntryId),
}

/// A row of the table `kept`.
struct Kept {
    id: i64,
    name: Name,
    bytes: i64,
    /// The retention by which messages are deleted.
    accepted: Retention,
    /// That of the settings, if a rule matches.
    wanted: Option<Retention>,
}

impl Upkeep {
    pub(super) fn grow(&mut self, bytes: i64) {
        self.size += bytes;
        self.added += bytes.max(0);
    }

    /// `None` until the archive is measured.
    pub(super) fn size(&self) -> Option<i64> {
        self.swept_at.map(|_| self.size)
    }

    /// The last transaction was rolled back.
    pub(super) fn start_over(&mut self) {
        self.swept_at = None;
    }

    pub(super) fn next_run(&self) -> Option<Instant> {
        let is_busy = !self.expiring.is_empty() || self.is_shrinking;
        self.swept_at
            .filter(|_| !is_busy)
            .map(|at| at + SWEEP_INTERVAL)
    }

    pub(super) fn is_sweep_due(&self, now: Instant) -> bool {
        self.swept_at.is_none_or(|at| at + SWEEP_INTERVAL <= now)
    }

    /// Removes up to `rows` messages. After a sweep, it returns the position before which each channel has expired.
    pub(super) fn run(
        &mut self,
        tables: &mut Tables<'_>,
        settings: &ArchiveSettings,
        mut rows: usize,
    ) -> Result<Vec<(Name, u64)>, Trouble> {
        let mut cutoffs = Vec::new();
        if self.is_sweep_due(tables.files.machine.now()) {
            cutoffs = self.sweep(tables, settings)?;
        }
        while rows > 0
            && let Some(&(channel, expiry)) = self.expiring.last()
        {
            let removed = expire(tables, channel, expiry, rows)?;
            self.has_expired |= removed > 0;
            if removed < rows {
                self.expiring.pop();
            }
            rows -= removed.max(1);
        }
        self.size += tables.store_growth()?;
        self.is_shrinking |= self.size > self.ceiling();
        if self.is_shrinking {
            self.protected = bytes_of(tables, Kept::is_protected)?;
            self.is_shrinking = self.size > self.target();
        }
        if std::mem::take(&mut self.added) > self.target() - self.protected && self.is_shrinking {
            self.expire_oversized_files(tables)?;
        }
        if self.is_shrinking && self.expiring.is_empty() {
            self.shrink(tables, rows)?;
            tables.store_growth()?;
        }
        Ok(cutoffs)
    }

    fn ceiling(&self) -> i64 {
        room::ceiling(self.limit, self.protected)
    }

    fn target(&self) -> i64 {
        room::target(self.limit, self.protected)
    }

    /// A file that can never fit would otherwise displace all older files of its channel first.
    fn expire_oversized_files(&mut self, tables: &mut Tables<'_>) -> Result<(), Trouble> {
        let target = self.target() - self.protected;
        for channel in kept_channels(tables)? {
            if channel.counts() && !channel.is_protected() && channel.bytes > target {
                while tables.expire_oldest_file(channel.id, target)?.is_some() {}
            }
        }
        self.size += tables.store_growth()?;
        Ok(())
    }

    /// Asks the guard, and lists the channels in which messages may expire.
    fn sweep(
        &mut self,
        tables: &Tables<'_>,
        settings: &ArchiveSettings,
    ) -> Result<Vec<(Name, u64)>, Trouble> {
        let now = tables.files.machine.now();
        self.swept_at = Some(now);
        let elapsed = self
            .counted_until
            .replace(now)
            .map_or(Duration::ZERO, |at| now - at);
        let mut channels = kept_channels(tables)?;
        let waits =
            |it: &Kept| it.bytes > 0 && it.wanted.is_some_and(|new| is_sudden(it.accepted, new));
        let mut guard = Guard::load(tables, settings)?;
        let delay = guard.check(settings, elapsed, channels.iter().any(waits));
        guard.store(tables)?;
        self.warn_of_delay(delay);
        forget_empty_channels(tables)?;
        super::senders::prune(tables.connection)?;
        super::repeats::prune(tables.connection)?;
        super::refused::settle(tables.connection)?;
        self.limit = i64::try_from(guard.bytes).unwrap_or(i64::MAX);
        // V9.17: with a higher limit, peers may supply what was removed.
        tables.execute(
            "DELETE FROM guard WHERE name = ? AND value < ?",
            (FULL_BYTES, self.limit),
        )?;
        self.size = channels
            .iter()
            .filter(|it| it.counts())
            .map(|it| it.bytes)
            .sum();
        self.protected = bytes_of(tables, Kept::is_protected)?;
        if tables.permanent_bytes()? < reserve_start(self.limit) {
            tables.reset_reserve()?;
        }
        self.expiring.clear();
        let mut cutoffs = Vec::new();
        for channel in &mut channels {
            let Some(wanted) = channel.wanted else {
                continue;
            };
            if wanted != channel.accepted && (delay.is_none() || !waits(channel)) {
                tables.set_retention(channel.id, wanted)?;
                channel.accepted = wanted;
            }
            let (position, arrival) = match channel.accepted {
                Retention::For(age) => match running::ago(tables.connection, age)? {
                    Some(note) => note,
                    None => continue,
                },
                Retention::Off => (i64::MAX, i64::MAX),
                Retention::Latest => {
                    self.expiring.push((channel.id, Expiry::AllButNewest));
                    continue;
                }
                Retention::Forever | _ => continue,
            };
            let ends = tables.newest_ids(channel.id, position, arrival)?;
            self.expiring
                .extend(ends.into_iter().map(|end| (channel.id, Expiry::UpTo(end))));
            if (0..i64::MAX).contains(&position) {
                cutoffs.push((channel.name.clone(), position as u64 + 1));
            }
        }
        Ok(cutoffs)
    }

    fn warn_of_delay(&mut self, delay: Option<Duration>) {
        let has_warned = std::mem::replace(&mut self.has_warned_of_delay, delay.is_some());
        if let Some(delay) = delay.filter(|_| !has_warned) {
            tracing::warn!(
                "--keep: the settings now keep less than before, so the server waits {} hours before it deletes \
                 those messages; if that is a mistake, correct --keep or --keep-bytes before then",
                delay.as_secs().div_ceil(60 * 60)
            );
        }
    }

    /// The largest channel of the largest group loses its oldest file, or else its oldest messages.
    fn shrink(&mut self, tables: &mut Tables<'_>, mut rows: usize) -> Result<(), Trouble> {
        if !std::mem::replace(&mut self.has_warned_of_size, true) {
            tracing::warn!(
                "--keep-bytes: the archive is full, so the largest channels that are not kept forever lose their \
                 oldest photos, files and messages early; raise --keep-bytes to keep more"
            );
        }
        let mut channels = kept_channels(tables)?;
        channels.retain(Kept::counts);
        self.size = channels.iter().map(|it| it.bytes).sum();
        channels.retain(|it| !it.is_protected());
        note(tables.connection, FULL_AT, tables.now)?;
        note(tables.connection, FULL_BYTES, self.limit as u64)?;
        let target = self.target();
        let (latest, others): (Vec<_>, Vec<_>) = channels
            .iter()
            .partition(|it| it.accepted == Retention::Latest);
        for mut groups in [groups_of(&others), groups_of(&latest)] {
            while rows > 0
                && self.size > target
                && let Some((total, mut group)) = pop_largest(&mut groups)
                && let Some((bytes, channel)) = group.pop()
            {
                // After a part of its messages, another channel may be the largest.
                let wanted = (self.size - target).min(bytes / 4 + 1);
                let (freed, work) = free_some(tables, channel, wanted, rows)?;
                (self.size, rows) = (self.size - freed, rows.saturating_sub(work));
                let left = if freed > 0 { bytes - freed } else { 0 };
                if left > 0 {
                    group.push((left, channel));
                }
                groups.put_back(total - (bytes - left), group);
            }
        }
        self.is_shrinking = rows == 0 && self.size > target;
        Ok(())
    }
}

impl Kept {
    /// A channel that no rule matches is neither served nor deleted, and does not count.
    fn counts(&self) -> bool {
        self.wanted.is_some()
    }

    /// Whether the size limit spares the channel. A shorter retention applies only after the guard's delay.
    fn is_protected(&self) -> bool {
        self.counts() && [Some(self.accepted), self.wanted].contains(&Some(Retention::Forever))
    }
}

/// The size that counts towards the limit.
pub(super) fn counted_bytes(tables: &Tables<'_>) -> Result<i64, Trouble> {
    bytes_of(tables, Kept::counts)
}

fn bytes_of(tables: &Tables<'_>, matches: fn(&Kept) -> bool) -> Result<i64, Trouble> {
    let channels = kept_channels(tables)?.into_iter();
    Ok(channels.filter(matches).map(|it| it.bytes).sum())
}

/// Removes the channels without messages whose holes are old. A client that returns later still gets a gap notice,
/// because the archive does not know its position (V2.3).
fn forget_empty_channels(tables: &Tables<'_>) -> Result<(), Trouble> {
    let empty = "SELECT id FROM kept WHERE bytes = 0 \
                 AND NOT EXISTS (SELECT 1 FROM hole WHERE channel = kept.id AND found > ?)";
    let recent =
        [running::ago(tables.connection, HOLE_LIFETIME)?.map_or(0, |(position, _)| position)];
    tables.execute(
        &format!("DELETE FROM hole WHERE channel IN ({empty})"),
        recent,
    )?;
    // Otherwise the next start would turn the window's losses into holes again.
    tables.execute(
        &format!("DELETE FROM lost WHERE channel IN (SELECT name FROM kept WHERE id IN ({empty})) AND ts <= ?1"),
        recent,
    )?;
    tables
        .execute(&format!("DELETE FROM kept WHERE id IN ({empty})"), recent)
        .map(drop)
}

fn kept_channels(tables: &Tables<'_>) -> Result<Vec<Kept>, Trouble> {
    let select = "SELECT id, name, bytes, retention FROM kept";
    let mut select = tables.connection.prepare_cached(select)?;
    let rows = select.query_map([], |row| {
        let (name, accepted): (String, String) = (row.get(1)?, row.get(3)?);
        Ok(Kept {
            id: row.get(0)?,
            bytes: row.get(2)?,
            accepted: Retention::parse(&accepted).unwrap_or(Retention::Forever),
            wanted: tables.retentions.of(&name),
            name: name.into(),
        })
    })?;
    Ok(rows.collect::<Result<_, _>>()?)
}

/// Removes up to `most` messages that a retention does not keep. Returns their number.
fn expire(
    tables: &mut Tables<'_>,
    channel: i64,
    expiry: Expiry,
    most: usize,
) -> Result<usize, Trouble> {
    let Expiry::UpTo(end) = expiry else {
        return tables.expire_all_but_newest(channel, most as i64);
    };
    let values = [channel, end.server as i64, end.number as i64, most as i64];
    let rows = tables.rows("AND server = ? AND seq <= ? ORDER BY seq LIMIT ?", values)?;
    tables.expire(channel, &rows)?;
    Ok(rows.len())
}

/// Frees a file, or a few messages. Returns the freed bytes, and the work in rows.
fn free_some(
    tables: &mut Tables<'_>,
    channel: i64,
    wanted: i64,
    most: usize,
) -> Result<(i64, usize), Trouble> {
    if let Some(bytes) = tables.expire_oldest_file(channel, 0)? {
        return Ok((bytes, FILE_WORK));
    }
    let mut rows = tables.oldest(channel, i64::MAX, most.min(100) as i64)?;
    let mut freed = 0;
    rows.retain(|row| {
        let is_needed = freed < wanted;
        freed += if is_needed { row.bytes } else { 0 };
        is_needed
    });
    tables.expire(channel, &rows)?;
    Ok((freed, rows.len().max(1)))
}

/// The size and the id of each channel of a group, largest first.
type Group = BinaryHeap<(i64, i64)>;

/// Groups by their size. A channel without a dot in its name is a group of its own, unless the name is reserved.
struct Groups {
    by_size: BinaryHeap<(i64, usize)>,
    groups: Vec<Group>,
}

fn groups_of(channels: &[&Kept]) -> Groups {
    let mut by_prefix: BTreeMap<&str, Group> = BTreeMap::new();
    for channel in channels.iter().filter(|it| it.bytes > 0) {
        let prefix = match ReservedName::of(&channel.name) {
            Some(_) => "", // Y3.5
            None => channel.name.split_inclusive('.').next().unwrap_or_default(),
        };
        by_prefix
            .entry(prefix)
            .or_default()
            .push((channel.bytes, channel.id));
    }
    let groups: Vec<Group> = by_prefix.into_values().collect();
    let sizes = groups
        .iter()
        .map(|group| group.iter().map(|(bytes, _)| bytes).sum());
    let by_size = sizes.zip(0..).collect();
    Groups { by_size, groups }
}

fn pop_largest(groups: &mut Groups) -> Option<(i64, Group)> {
    let (size, index) = groups.by_size.pop()?;
    Some((size, std::mem::take(&mut groups.groups[index])))
}

impl Groups {
    fn put_back(&mut self, size: i64, group: Group) {
        if !group.is_empty() {
            self.by_size.push((size, self.groups.len()));
            self.groups.push(group);
        }
    }
}
