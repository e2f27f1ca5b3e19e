//! Turns the state of the partners into figures and warnings. Both ends of a link apply the same rules.

use mles_connection::json::time;
use mles_sansio::Name;
use mles_sansio::unstable::protection::{Coverage, Lack, Profile};

use super::partners::{Partner, Role};
use crate::base::problem::Code;
use crate::base::units::show_size;
use crate::replicas::invited;
use crate::replicas::status::{CopyStatus, CoverageStatus, LackStatus};

/// In microseconds.
const MINUTE: u64 = 60_000_000;

/// An older backlog causes a warning. Under steady traffic, confirmations are a minute apart (V10.4).
const LAG_MAX: u64 = 3 * MINUTE;

/// The warning for a replica's backup if [`complete_until`] returns `None`.
pub const INCOMPLETE: &str =
    "the replica can't confirm that it has all messages of the main server";

/// The code and the text of a warning.
type Warning = (Code, String);

#[derive(Clone, Debug, Default)]
pub(crate) struct Report {
    pub(super) own: Profile,
    pub(super) is_replica: bool,
    pub(super) is_invited: bool,
    pub(crate) partners: Vec<Partner>,
    pub(super) record_error: Option<String>,
    /// The copy of the settings on this replica.
    pub(crate) own_settings: Option<(String, invited::State)>,
    /// The invited replicas, with their copies of the settings.
    pub(crate) invited: Vec<(String, invited::State)>,
    /// Why the invited replicas are unknown.
    pub(crate) list_error: Option<String>,
}

/// One direction of a link: the holder has a copy of the owner's archive.
struct Direction<'a> {
    /// This name starts a sentence.
    holder: &'a str,
    owner: &'a str,
    holder_profile: &'a Profile,
    owner_profile: &'a Profile,
    /// Whether the holder is a replica of a server that requires keys.
    must_be_closed: bool,
    coverage: &'a Coverage,
}

impl Report {
    pub(crate) fn copies(&self) -> Vec<CopyStatus> {
        let copies = self.partners.iter().map(|partner| {
            let state = partner.state.as_ref();
            CopyStatus {
                name: partner.name.clone(),
                role: partner.role.name().to_owned(),
                address: partner.address.to_string(),
                is_linked: partner.is_linked,
                seen: time(partner.seen),
                there: state.map(|state| coverage_status(&state.there, &state.profile)),
                here: state.map(|state| coverage_status(&state.here, &self.own)),
            }
        });
        copies.collect()
    }

    /// The partners that may have messages which this archive lacks. Without `has_holes`, that is only a replica that
    /// this run has not compared, because the archive may come from a backup.
    pub(crate) fn partners_ahead(&self, has_holes: bool) -> Vec<String> {
        let is_ahead = |partner: &&Partner| match partner.state.as_ref().map(|state| &state.here) {
            Some(here) if here.until.is_some() => {
                let is_lacking =
                    here.backlog + here.lacking > 0 || here.is_failing || self.own.is_full;
                has_holes && (is_lacking || !partner.is_linked)
            }
            _ => has_holes || partner.role == Role::Replica,
        };
        let ahead = self.partners.iter().filter(is_ahead);
        ahead
            .map(|partner| format!("the {} {}", partner.role.name(), partner.name))
            .collect()
    }

    pub(crate) fn settings_copies(&self) -> impl Iterator<Item = &(String, invited::State)> {
        self.own_settings.iter().chain(&self.invited)
    }

    pub(crate) fn warnings(&self) -> Vec<Warning> {
        let mut warnings = Vec::new();
        if let Some(why) = &self.record_error {
            let text = format!("The server can't remember its replicas: {why}.");
            warnings.push((Code::ReplicaRecordFailed, text));
        }
        if let Some(why) = &self.list_error {
            let text = format!("No replica can copy the settings and keys: {why}.");
            warnings.push((Code::SettingsCopyBehind, text));
        }
        if self.is_replica && self.partners.is_empty() {
            let text =
                "This replica is not connected to an archive, so new messages are not copied.";
            warnings.push((Code::ReplicaAway, text.to_owned()));
        }
        for partner in &self.partners {
            if !partner.is_linked {
                warnings.push(away(partner.role, &partner.name));
            }
            warnings.extend(self.warnings_of(partner));
        }
        // A replica fetches the settings over HTTPS, which can work although its link never has.
        for (name, _) in &self.invited {
            if !self
                .partners
                .iter()
                .any(|partner| partner.is_replica_named(name))
            {
                warnings.push(away(Role::Replica, name));
            }
        }
        warnings.extend(
            self.settings_copies()
                .filter_map(|(name, state)| state.problem(name)),
        );
        warnings
    }

    fn warnings_of(&self, partner: &Partner) -> Vec<Warning> {
        let Partner { name, role, .. } = partner;
        let title = format!("{} {name}", role.name());
        let Some(state) = &partner.state else {
            let text = format!("The {title} has not said yet what this replica lacks.");
            return Vec::from_iter(
                (partner.is_linked && *role == Role::Upstream)
                    .then_some((Code::ReplicaUnconfirmed, text)),
            );
        };
        let there = Direction {
            holder: &format!("The {title}"),
            owner: "this server",
            holder_profile: &state.profile,
            owner_profile: &self.own,
            must_be_closed: *role == Role::Replica && self.own.is_closed,
            coverage: &state.there,
        };
        let here = Direction {
            holder: "This server",
            owner: &format!("the {title}"),
            holder_profile: &self.own,
            owner_profile: &state.profile,
            must_be_closed: *role != Role::Replica && state.profile.is_closed,
            coverage: &state.here,
        };
        if !partner.is_linked {
            return Vec::from_iter(here.lacks());
        }
        let warnings = [there, here].map(|copy| {
            [
                copy.delay(partner.seen),
                copy.lacks(),
                copy.fullness(),
                copy.openness(),
            ]
        });
        warnings.into_iter().flatten().flatten().collect()
    }
}

impl Direction<'_> {
    fn delay(&self, now: u64) -> Option<Warning> {
        let Self {
            holder,
            owner,
            coverage,
            ..
        } = self;
        if coverage.is_failing {
            let problem = match self.holder_profile.is_full {
                true => "a full archive, a disk or a clock",
                false => "a disk or a clock",
            };
            let text = format!(
                "{holder} can't copy all messages of {owner}. Run 'mles status' on both servers, and fix any problem \
                 with {problem}."
            );
            return Some((Code::ReplicaFailing, text));
        }
        let Some(until) = coverage.until else {
            let text = format!(
                "{holder} may lack messages of {owner}. Wait until it has compared all channels."
            );
            return Some((Code::ReplicaUnconfirmed, text));
        };
        // A peer's clock that is ahead must not hide a backlog.
        let lag = now.abs_diff(until);
        (coverage.backlog > 0 && lag > LAG_MAX).then(|| {
            let minutes = lag / MINUTE;
            let text = format!(
                "{holder} is {minutes} minutes behind {owner}. If that lasts, check the network, and both servers' \
                 disks and clocks."
            );
            (Code::ReplicaBehind, text)
        })
    }

    fn lacks(&self) -> Option<Warning> {
        let Self {
            holder,
            owner,
            coverage,
            ..
        } = self;
        if coverage.lacking == 0 {
            return None;
        }
        let mut items = Vec::from_iter(coverage.examples.iter().map(describe_lack));
        if let more @ 1.. = coverage.lacking.saturating_sub(items.len() as u64) {
            items.push(format!("parts of other channels ({more})"));
        }
        let mut text = format!("{holder} lacks data of {owner}: {}.", items.join("; "));
        let is_payload = |(_, lack): &(Name, Lack)| matches!(lack, Lack::Payload { .. });
        if coverage.examples.iter().any(is_payload) && !self.holder_profile.is_full {
            text += " Give both servers the same --memory and --max-message.";
        }
        if !coverage.examples.iter().all(is_payload) {
            text += " Give both servers the same --keep.";
        }
        Some((Code::ReplicaLacking, text))
    }

    fn fullness(&self) -> Option<Warning> {
        let Self {
            holder,
            owner,
            holder_profile,
            ..
        } = self;
        // If the owner removes old messages as early as the holder, a higher limit does not help.
        let keeps_less = !self.owner_profile.is_full
            || holder_profile.keep_bytes < self.owner_profile.keep_bytes;
        (holder_profile.is_full && keeps_less).then(|| {
            let limit = show_size(holder_profile.keep_bytes);
            let text = format!("{holder} has reached its --keep-bytes of {limit}, so it may lack messages and files of {owner}. Raise that limit.");
            (Code::ReplicaFull, text)
        })
    }

    fn openness(&self) -> Option<Warning> {
        let Self { holder, owner, .. } = self;
        (self.must_be_closed && !self.holder_profile.is_closed).then(|| {
            let text = format!("{holder} has no keys, unlike {owner}, and will not start again without them. Give the replica a key file.");
            (Code::ReplicaOpen, text)
        })
    }
}

/// The time up to which a replica has all messages of its upstream, without any exception.
pub fn complete_until(copies: &[CopyStatus]) -> Option<&str> {
    let upstream = copies
        .iter()
        .find(|copy| copy.role == Role::Upstream.name())?;
    let here = upstream.here.as_ref()?;
    here.until
        .as_deref()
        .filter(|_| here.lacking == 0 && !here.is_full)
}

fn away(role: Role, name: &str) -> Warning {
    let mut text = format!(
        "The {} {name} is not connected, so new messages are not copied.",
        role.name()
    );
    if role == Role::Replica {
        text += &format!(" Start it and check its log, or run 'mles replica remove {name}'.");
    }
    (Code::ReplicaAway, text)
}

fn describe_lack((channel, lack): &(Name, Lack)) -> String {
    match lack {
        Lack::Payload { count: 1, id, size } => {
            format!("the file {id} ({size} bytes) in '{channel:.80}'")
        }
        Lack::Payload { count, id, size } => {
            format!("{count} files in '{channel:.80}', such as {id} ({size} bytes)")
        }
        Lack::Retention => format!("the older messages of '{channel:.80}'"),
        Lack::Channel => format!("the channel '{channel:.80}'"),
    }
}

fn coverage_status(coverage: &Coverage, holder: &Profile) -> CoverageStatus {
    CoverageStatus {
        until: coverage.until.map(time),
        backlog: coverage.backlog,
        is_failing: coverage.is_failing,
        is_full: holder.is_full,
        lacking: coverage.lacking,
        examples: coverage.examples.iter().map(lack_status).collect(),
    }
}

fn lack_status((channel, lack): &(Name, Lack)) -> LackStatus {
    let because = |reason: &str| LackStatus {
        channel: channel.to_string(),
        reason: reason.to_owned(),
        ..LackStatus::default()
    };
    match *lack {
        Lack::Payload { count, id, size } => LackStatus {
            files: Some(count),
            id: Some(id.to_string()),
            size: Some(size),
            ..because("payload")
        },
        Lack::Retention => because("retention"),
        Lack::Channel => because("channel"),
    }
}
