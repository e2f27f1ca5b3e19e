//! What happens in a run. A plan is plain data, so the shrinker can remove any of its steps.

use std::fmt;

use mles_sansio::client::ServerFeatures;

use crate::port::PortSetup;
pub(crate) use stage::{Edit, Stage};

mod damage;
mod disks;
mod generate;
pub(crate) mod mesh;
mod port;
pub(crate) mod small_replica;
mod stage;

/// Virtual time, in microseconds since the start of the run.
pub(crate) type Time = u64;
pub(crate) const MILLISECOND: Time = 1000;
pub(crate) const SECOND: Time = 1000 * MILLISECOND;
pub(crate) const HOUR: Time = 3600 * SECOND;
/// The true date at the start of a run.
pub(crate) const EPOCH: u64 = 1_800_000_000 * SECOND;
/// A clock that counts as right is at most this far ahead.
pub(crate) const SKEW_MAX: Time = 2 * SECOND;
/// The guest's key reads only the first channel, and no date before this time, unless the guest comes later.
pub(crate) const GUEST_FROM: Time = 40 * SECOND;
pub(crate) const CHANNELS: [&str; 3] = ["house.hall", "house.pump", "orders"];

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Plan {
    pub(crate) setup: Setup,
    pub(crate) steps: Vec<Step>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Setup {
    pub(crate) seed: u64,
    pub(crate) servers: Vec<ServerSetup>,
    pub(crate) channels: usize,
    pub(crate) members: Vec<ReaderSetup>,
    pub(crate) watchers: Vec<ReaderSetup>,
    pub(crate) limits: Limits,
    pub(crate) properties: Properties,
    pub(crate) port: Option<PortSetup>,
    pub(crate) stage: Option<Stage>,
}

impl Setup {
    /// The extensions that clients use on a server.
    pub(crate) fn features_of(&self, server: usize) -> ServerFeatures {
        let mut features = ServerFeatures::default();
        (features.marks_live, features.has_entries) = (true, self.stage.is_none());
        if let Some(port) = self.port.as_ref().filter(|_| self.servers[server].is_port) {
            features.marks_live &= port.features.marks_live;
            features.has_entries &= port.features.has_entries;
        }
        features
    }
}

/// What a run is judged by.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Properties {
    /// Those of `spec/history.md`, which need our storage on every server.
    History,
    /// Those of `spec/peering.md`.
    Peering,
    /// Only those of peering that hold at all times, because the plan may leave the network divided.
    Safety,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ServerSetup {
    pub(crate) peers: Vec<usize>,
    /// The retention of each channel; empty if no rule matches it.
    pub(crate) keep: Vec<&'static str>,
    pub(crate) skew: Time,
    pub(crate) is_replica: bool,
    pub(crate) is_port: bool,
}

/// Sizes are in bytes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Limits {
    pub(crate) window: usize,
    pub(crate) channel_bytes: u64,
    pub(crate) history_bytes: u64,
    pub(crate) link_bytes: u64,
    pub(crate) outbox: usize,
    pub(crate) archive_bytes: Option<u64>,
    /// How often the queues of storage are halved.
    pub(crate) scale: u32,
}

impl Limits {
    pub(crate) const USUAL: Self = Self {
        window: 200,
        channel_bytes: 8 << 20,
        history_bytes: 64 << 20,
        link_bytes: 4 << 20,
        outbox: 1 << 20,
        archive_bytes: None,
        scale: 0,
    };
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct ReaderSetup {
    pub(crate) kind: Kind,
    pub(crate) server: usize,
    /// A feed reads all channels instead.
    pub(crate) channel: usize,
    pub(crate) key: Key,
}

impl ReaderSetup {
    pub(crate) fn usual(server: usize, channel: usize) -> Self {
        Self {
            kind: Kind::Usual,
            server,
            channel,
            key: Key::Operator,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    /// A member that wants every message since 1970.
    Everything,
    /// A member that starts with the usual replay.
    Usual,
    /// A member that starts with the newest two messages.
    Newest,
    SendOnly,
    /// Polls with `?since=ID`.
    Poller,
    FeedOfNames,
    FeedOfPrefix,
    Pages,
    Export,
}

impl Kind {
    pub(crate) fn is_feed(self) -> bool {
        matches!(self, Self::FeedOfNames | Self::FeedOfPrefix)
    }

    pub(crate) fn is_member(self) -> bool {
        self <= Self::SendOnly
    }

    pub(crate) fn is_snapshot(self) -> bool {
        matches!(self, Self::Pages | Self::Export)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Key {
    Operator,
    Guest,
    Revocable,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Step {
    pub(crate) at: Time,
    pub(crate) action: Action,
    /// The index of the member, watcher or server, whichever the action concerns.
    pub(crate) target: usize,
    pub(crate) channel: usize,
    /// The number of messages, and their size in bytes.
    pub(crate) count: usize,
    pub(crate) size: usize,
    /// How long a fault lasts.
    pub(crate) lasts: Time,
    /// Decides the remaining details.
    pub(crate) choice: usize,
}

/// Declares the actions, each with the kind of its target and its sentence in a story. Those after the
/// semicolon occur only on a [`Stage`], and are not in `ALL`.
macro_rules! actions {
    ($($action:ident: $target:ident $text:literal,)* ; $($edit:ident: $edit_target:ident $edit_text:literal,)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub(crate) enum Action { $($action,)* $($edit),* }

        impl Action {
            pub(crate) const ALL: &[Self] = &[$(Self::$action),*];

            pub(crate) fn target(self) -> Target {
                match self { $(Self::$action => Target::$target,)* $(Self::$edit => Target::$edit_target),* }
            }

            fn text(self) -> &'static str {
                match self { $(Self::$action => $text,)* $(Self::$edit => $edit_text),* }
            }
        }
    };
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    Member,
    Watcher,
    Server,
}

actions! {
    Send: Member "sends MESSAGES",
    Post: Server "gets MESSAGES for CHANNEL over HTTP",
    Join: Member "starts",
    Finish: Member "sends MESSAGES, and exits when they are confirmed",
    Watch: Watcher "reads for TIME",
    ReadPages: Server "serves the pages of CHANNEL",
    Quit: Member "is killed",
    Offline: Member "is offline for TIME",
    Move: Member "changes its server",
    Cut: Server "loses all connections",
    Partition: Server "is silently cut off from its peers for TIME",
    SlowLines: Server "has slow lines for TIME",
    Restart: Server "stops for TIME",
    Erase: Server "erases messages of CHANNEL",
    Delete: Server "deletes a message of CHANNEL",
    Revoke: Server "and all others revoke a key",
    Backup: Server "is backed up",
    Crash: Server "crashes, and is down for TIME",
    PowerCut: Server "has no power for TIME",
    FullDisk: Server "has a full disk for TIME",
    LowSpace: Server "has little free space for TIME",
    SlowDisk: Server "has a slow disk for TIME",
    StalledDisk: Server "has a stalled disk for TIME",
    ClockAhead: Server "has a clock that is ERROR ahead for TIME",
    ClockBehind: Server "has a clock that is ERROR behind for TIME",
    RollingUpdate: Server "gets a successor, and stops after TIME",
    Restore: Server "restarts from its backup",
    Wipe: Server "restarts with an empty disk",
    ToggleKeep: Server "restarts with keep turned off, or on again",
    Damage: Server "has 4 KiB of its file overwritten",
    DamagePayload: Server "has a payload file altered or made unreadable",
    DamageLog: Server "has a sector of its write-ahead log overwritten, if it is down",
    Downgrade: Server "restarts with a file of version 0.3.0",
    FailedSync: Server "has a disk whose syncs fail for TIME",
    NoRoom: Server "has only the reserve of its disk left for TIME",
    ;
    AddServer: Server "starts",
    AddPeer: Server "gets server OTHER as a peer",
    Say: Member "sends a text",
    CutLine: Server "is cut off from server OTHER",
    HealLine: Server "can reach server OTHER again",
    Kill: Server "crashes",
    Start: Server "restarts",
}

impl Action {
    /// Whether a server can lose messages by it, or be unable to tell whether it has.
    pub(crate) fn causes_doubt(self) -> bool {
        self >= Self::Crash && self != Self::RollingUpdate
    }
}

impl Step {
    /// How wrong a wrong clock is. No two servers have the same error.
    pub(crate) fn clock_error(&self) -> Time {
        [2 * HOUR, 30 * HOUR, 400 * 24 * HOUR][self.choice % 3] + self.target as Time * HOUR
    }
}

pub(crate) fn seconds(time: Time) -> String {
    format!("{}.{:03} s", time / SECOND, time % SECOND / MILLISECOND)
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = self
            .action
            .text()
            .replace("MESSAGES", &format!("{} x {} bytes", self.count, self.size))
            .replace("OTHER", &self.choice.to_string())
            .replace("CHANNEL", CHANNELS[self.channel])
            .replace("ERROR", &format!("{} h", self.clock_error() / HOUR))
            .replace("TIME", &seconds(self.lasts));
        write!(f, "{:?} {} {text}.", self.action.target(), self.target)
    }
}

impl fmt::Display for ReaderSetup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            kind,
            server,
            channel,
            key,
        } = *self;
        let channel = if kind.is_feed() {
            "all channels"
        } else {
            CHANNELS[channel]
        };
        let reads = match kind {
            Kind::Everything => "reads the whole archive of",
            Kind::Usual => "joins",
            Kind::Newest => "starts with the newest two messages of",
            Kind::SendOnly => "only sends to",
            Kind::Poller => "polls",
            Kind::FeedOfNames => "reads a feed with the names of",
            Kind::FeedOfPrefix => "reads a feed with a prefix for",
            Kind::Pages => "reads the pages of",
            Kind::Export => "exports",
        };
        let key = match key {
            Key::Operator => "",
            Key::Guest => ", with a guest's key",
            Key::Revocable => ", with a revocable key",
        };
        write!(f, "{reads} {channel} on server {server}{key}")
    }
}

impl fmt::Display for Limits {
    /// One line for each limit that is not the usual one.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lines = |limits: &Self| {
            [
                format!("A channel keeps {} messages in memory.", limits.window),
                format!("A channel keeps {} bytes in memory.", limits.channel_bytes),
                format!(
                    "All channels keep {} bytes in memory.",
                    limits.history_bytes
                ),
                format!("A link queues {} bytes.", limits.link_bytes),
                format!("An outbox holds {} bytes.", limits.outbox),
                format!(
                    "An archive holds {} bytes.",
                    limits.archive_bytes.unwrap_or(0)
                ),
                format!("The queues of storage are halved {} times.", limits.scale),
            ]
        };
        let usual = lines(&Self::USUAL);
        lines(self)
            .iter()
            .filter(|line| !usual.contains(line))
            .try_for_each(|line| writeln!(f, "{line}"))
    }
}

impl fmt::Display for ServerSetup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let peers = Vec::from_iter(self.peers.iter().map(|peer| format!("server {peer}")));
        let mut facts = vec![if peers.is_empty() {
            "dials nobody".to_owned()
        } else {
            format!("dials {}", peers.join(" and "))
        }];
        let kept = CHANNELS
            .iter()
            .zip(&self.keep)
            .filter(|(_, keep)| !keep.is_empty());
        facts.extend(kept.map(|(channel, keep)| format!("keeps {channel} ({keep})")));
        facts.extend(self.is_replica.then(|| "is a replica".to_owned()));
        facts.extend((self.skew > 0).then(|| format!("is {} ahead", seconds(self.skew))));
        let port = if self.is_port { "(the port) " } else { "" };
        write!(f, "{port}{}", facts.join(", "))
    }
}

impl fmt::Display for Plan {
    /// The setup, as far as the steps use it.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.setup.stage.is_some() {
            return Ok(());
        }
        write!(f, "{}", self.setup.limits)?;
        for (index, server) in self.setup.servers.iter().enumerate() {
            writeln!(f, "Server {index} {server}.")?;
        }
        for (target, all) in [
            (Target::Member, &self.setup.members),
            (Target::Watcher, &self.setup.watchers),
        ] {
            for (index, reader) in all.iter().enumerate() {
                if self
                    .steps
                    .iter()
                    .any(|step| step.action.target() == target && step.target == index)
                {
                    writeln!(f, "{target:?} {index} {reader}.")?;
                }
            }
        }
        Ok(())
    }
}
